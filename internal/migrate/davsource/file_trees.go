package davsource

import (
	"context"
	"crypto/sha256"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"net/http"
	"net/url"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"time"

	"grange/internal/files"
	"grange/internal/migrate"
)

func (s *filesSource) logins(ctx context.Context, run *migrate.Run) ([]string, error) {
	if s.config.Owner != "" {
		return []string{s.config.Owner}, nil
	}
	logins, err := s.namedLogins()
	switch {
	case err != nil || len(logins) > 0:
		return logins, err
	case s.url != nil:
		return s.listedLogins(ctx)
	}
	above, _, _ := strings.Cut(s.Directory, userMark)
	if logins, err = s.loginDirectories(above); err != nil {
		return nil, err
	}
	return slices.DeleteFunc(logins, func(login string) bool {
		dir := strings.ReplaceAll(s.Directory, userMark, login)
		_, err := os.Stat(dir)
		if errors.Is(err, fs.ErrNotExist) { // such as Nextcloud's appdata_ID
			run.Notice(login, "there is no "+dir)
		}
		return errors.Is(err, fs.ErrNotExist)
	}), nil
}

// listedLogins are the folders in the place of {user}.
func (s *filesSource) listedLogins(ctx context.Context) (logins []string, err error) {
	above := *s.url
	above.Path, _, _ = strings.Cut(above.Path, userMark)
	above.RawPath = ""
	_, err = s.clientFor("").list(ctx, &above, "", func(r *davResource) {
		if r.is(nsDAV, "collection") {
			logins = append(logins, r.name())
		}
	})
	if err == nil && len(logins) == 0 {
		err = fmt.Errorf("%s has no folder of a user", above.Path)
	}
	return logins, err
}

func (s *filesSource) treeOf(ctx context.Context, login string) (fileTree, error) {
	if s.url == nil {
		return localTree(strings.ReplaceAll(s.Directory, userMark, login)), nil
	}
	client := s.clientFor(login)
	if s.config.Type == "nextcloud" {
		root := nextcloudRoot(s.url)
		id, err := client.nextcloudID(ctx, root)
		return &remoteTree{client: client, top: folderBelow(root, "files", id), isNextcloud: true}, err
	}
	top := *s.url
	top.Path, top.RawPath = strings.ReplaceAll(top.Path, userMark, login), ""
	return &remoteTree{client: client, top: folderBelow(&top)}, nil
}

// versionOf is short, since it is stored with each file.
func versionOf(size int64, modified time.Time, etag string) string {
	sum := sha256.Sum256(fmt.Appendf(nil, "%d %d %s", size, modified.UnixNano(), etag))
	return fmt.Sprintf("%x", sum[:8])
}

// remoteTree is a folder on a WebDAV server.
type remoteTree struct {
	client      *davClient
	top         *url.URL
	isNextcloud bool
}

func (t *remoteTree) list(ctx context.Context, folder string, omit func(string, string)) ([]files.SourceFile, error) {
	props := "<d:getcontentlength/><d:getlastmodified/><d:getetag/>"
	if t.isNextcloud {
		props += "<oc:share-types/><nc:mount-type/><nc:is-encrypted/>"
	}
	var all []files.SourceFile
	_, err := t.client.list(ctx, below(t.top, strings.Split(folder, "/")...), props, func(r *davResource) {
		value := func(local string) string { return r.props.child(nsDAV, local).value() }
		file := files.SourceFile{Path: folder + r.name()}
		file.Modified, _ = http.ParseTime(value("getlastmodified")) // without one, it gets today's
		size, badSize := strconv.ParseInt(value("getcontentlength"), 10, 64)
		switch {
		case r.name() == "" || strings.Contains(r.name(), "/"):
			omit(file.Path, "no file can have this name")
			return
		case r.is(nsDAV, "collection"):
			file.Path += "/"
		case badSize != nil || size < 0:
			omit(file.Path, "the server does not tell its size")
			return
		default:
			file.Size, file.Version = size, versionOf(size, file.Modified, value("getetag"))
		}
		if !t.isNextcloud || isOwnAtNextcloud(r, file.Path, omit) {
			all = append(all, file)
		}
	})
	return all, err
}

// isOwnAtNextcloud is false for what only appears among somebody's files.
func isOwnAtNextcloud(r *davResource, path string, omit func(path, reason string)) bool {
	switch mount := r.props.child(nsNextcloud, "mount-type").value(); {
	case mount == "shared": // it moves with its owner, and her run names the share
		omit(path, "")
		return false
	case mount != "":
		omit(path, fmt.Sprintf("it is a mount of the type %q: copy it once, by an entry with an owner", mount))
		return false
	case r.props.child(nsNextcloud, "is-encrypted").value() == "1":
		omit(path, "it is encrypted end to end, so only its owner's devices can copy it")
		return false
	}
	if r.props.child(nsOwnCloud, "share-types").child(nsOwnCloud, "share-type") != nil {
		omit(path+" (shares)", "it is copied, but its shares and links are not: its owner shares it again in the console")
	}
	return true
}

func (t *remoteTree) open(ctx context.Context, path string) (io.ReadCloser, error) {
	return t.client.get(ctx, below(t.top, strings.Split(path, "/")...))
}

// localTree is a directory on this machine. Its owner may have put links into it, so nothing outside of it is opened.
type localTree string

func (t localTree) list(_ context.Context, folder string, omit func(string, string)) ([]files.SourceFile, error) {
	dir, err := os.OpenInRoot(string(t), filepath.Join(".", folder))
	if err != nil {
		return nil, err
	}
	defer func() { _ = dir.Close() }()
	entries, err := dir.Readdir(-1)
	if err != nil {
		return nil, err
	}
	var all []files.SourceFile
	for _, info := range entries {
		file := files.SourceFile{Path: folder + info.Name(), Modified: info.ModTime()}
		switch {
		case info.IsDir():
			file.Path += "/"
		case info.Mode().IsRegular():
			file.Size, file.Version = info.Size(), versionOf(info.Size(), info.ModTime(), "")
		default:
			omit(file.Path, "it is a link or a special file")
			continue
		}
		all = append(all, file)
	}
	return all, nil
}

func (t localTree) open(_ context.Context, path string) (io.ReadCloser, error) {
	return os.OpenInRoot(string(t), path)
}
