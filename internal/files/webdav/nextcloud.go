package webdav

// Nextcloud's paths show a files.SyncView. They are served in place, since drives do not follow a redirect of a PUT.

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net/http"
	"regexp"
	"strings"

	"grange/internal/files"
	"grange/internal/files/dav"
	"grange/internal/identity/people"
	"grange/internal/lib/format"
)

const (
	nextcloudOldPrefix      = "/remote.php/webdav/"
	nextcloudFilesPrefix    = "/remote.php/dav/files/"
	nextcloudUploadsPrefix  = "/remote.php/dav/uploads/"
	nextcloudTrashPrefix    = "/remote.php/dav/trashbin/"
	nextcloudVersionsPrefix = "/remote.php/dav/versions/"
	nextcloudRoot           = "/remote.php/dav/"
)

// NextcloudMounts serve a person's files and chunked uploads to Nextcloud's apps, and to drives with its address.
func NextcloudMounts(f *files.Files, region string) (mounts []dav.Mount) {
	handlers := map[string]func(*call, context.Context) error{
		nextcloudOldPrefix: (*call).serveSync, nextcloudFilesPrefix: (*call).serveSync,
		nextcloudUploadsPrefix: (*call).serveUploads, nextcloudTrashPrefix: (*call).serveTrash,
		nextcloudVersionsPrefix: (*call).serveVersions, nextcloudRoot: (*call).search,
	}
	for _, folder := range []string{"", dav.NextcloudFolder} {
		for prefix, handle := range handlers {
			mount := Mount(f, region)
			mount.Prefix = folder + prefix
			mount.Nextcloud = true
			if prefix == nextcloudRoot { // which calendars and contacts have for their other methods
				mount.OnlyMethod = "SEARCH"
			}
			mount.Prefetch = func(ctx context.Context, _ *dav.Request, p *people.Person) { f.PrefetchSync(ctx, p) }
			mount.Serve = func(ctx context.Context, q *dav.Request) (err error) {
				c := newCall(q, f, region)
				lists, _ := parseIf(strings.Join(q.Header.Values("If"), " ")) // serve refuses a malformed one
				c.how.Tokens = tokensOf(lists)
				c.view, err = f.OpenSyncView(ctx, q.Person, c.how)
				if errors.Is(err, format.ErrNotYet) {
					return c.explain(err)
				}
				if err != nil { // never a 404, for which an app would delete its copies
					return files.WithoutNames(err)
				}
				defer c.view.Close()
				return c.explain(handle(c, ctx))
			}
			mounts = append(mounts, mount)
		}
	}
	return append(mounts, directMount(f, region))
}

var repeatedSlashes = regexp.MustCompile("//+")

// cutOwnPrefix cuts a URL's path behind a prefix and the login that follows it, if that is one of the person's. Else it
// is files.ErrNotFound. The apps join paths carelessly, so repeated slashes count as one.
func (c *call) cutOwnPrefix(ctx context.Context, urlPath, prefix string) (base, below string, err error) {
	urlPath = repeatedSlashes.ReplaceAllString(urlPath, "/")
	if strings.HasPrefix(urlPath, dav.NextcloudFolder+"/") {
		prefix = dav.NextcloudFolder + prefix
	}
	if !strings.HasPrefix(urlPath+"/", prefix) {
		return "", "", files.ErrNotFound
	}
	below = urlPath[min(len(prefix), len(urlPath)):]
	if strings.HasSuffix(prefix, nextcloudOldPrefix) {
		return prefix, below, nil
	}
	login, below, _ := strings.Cut(below, "/")
	own, err := c.files.IsCalled(ctx, c.Person, login)
	if err == nil && !own {
		err = files.ErrNotFound
	}
	return prefix + login + "/", below, err
}

var errFormerMount = dav.Refuse(http.StatusConflict,
	"A group folder or a share that you no longer have had this name. Rename your folder to sync it.")

// findInView is find for one of Nextcloud's paths.
func (c *call) findInView(ctx context.Context, urlPath string) (*resource, error) {
	base, below, err := c.cutOwnPrefix(ctx, urlPath, nextcloudOldPrefix)
	if errors.Is(err, files.ErrNotFound) {
		base, below, err = c.cutOwnPrefix(ctx, urlPath, nextcloudFilesPrefix)
	}
	if err != nil {
		return nil, err
	}
	below = strings.TrimSuffix(below, "/")
	if err := checkPath("root/" + below); below != "" && err != nil {
		return nil, err
	}
	mount, path, err := c.view.Resolve(ctx, below)
	if err != nil {
		return nil, err
	}
	return c.findInMount(ctx, base, mount, path)
}

// findInMount looks up a path of a mount. base is the URL of the view's root.
func (c *call) findInMount(ctx context.Context, base string, m files.SyncMount, path string) (r *resource, err error) {
	if r, err = c.openMount(ctx, base, m); err != nil {
		return nil, err
	}
	r.typed = path
	if r.path, err = c.matchSpelling(ctx, r.tree, path); err != nil {
		return nil, err
	}
	if r.info, err = r.tree.StatForSync(ctx, r.path); r.info != nil {
		r.path = r.info.Path
	}
	return r, err
}

// openMount is the top folder of a mount, without its info.
func (c *call) openMount(ctx context.Context, base string, m files.SyncMount) (r *resource, err error) {
	r = &resource{base: base + m.Prefix, isMount: m.Prefix != ""}
	if !r.isMount {
		r.homeOf = c.view
	}
	if r.tree, err = c.view.Open(ctx, m); err != nil {
		return nil, err
	}
	if err := c.adopt(ctx, r.tree); err != nil {
		return nil, err
	}
	r.locks, err = r.tree.Locks(ctx)
	return r, err
}

// openMounts opens the home folder and all other mounts.
func (c *call) openMounts(ctx context.Context, base string) (all []*resource, _ error) {
	mounts, err := c.view.Mounts(ctx)
	if err == nil {
		err = c.view.FindDisplaced(ctx)
	}
	if err != nil {
		return nil, err
	}
	for _, m := range append([]files.SyncMount{c.view.Home()}, mounts...) {
		r, err := c.openMount(ctx, base, m)
		if err != nil {
			return nil, err
		}
		all = append(all, r)
	}
	return all, nil
}

// serveSync answers a request for a file or a folder.
func (c *call) serveSync(ctx context.Context) error {
	if c.Method == http.MethodPut && c.Header.Get("OC-Chunked") != "" {
		return c.putNamedChunk(ctx)
	}
	return c.serve(ctx)
}

// prepareSync does what Nextcloud adds to a method, once the request's conditions hold.
func (c *call) prepareSync(ctx context.Context) error {
	switch c.Method {
	case http.MethodGet, http.MethodHead, "MKCOL":
		c.announceID(ctx)
	case http.MethodPut, http.MethodPatch:
		c.announceID(ctx)
		return c.makeParents(ctx)
	}
	return nil
}

// announceID has a successful answer tell the ID of the request's file or folder, and repeat its ETag in a header that
// proxies leave alone. An app that misses the ID gets it with its next listing.
func (c *call) announceID(ctx context.Context) {
	h := c.W.Header()
	c.W.Before = func() {
		if etag := h.Get("ETag"); etag != "" {
			h.Set("OC-ETag", etag)
		}
		if fileID, err := c.presentID(ctx); err == nil {
			h.Set("OC-FileId", globalID(fileID))
		}
	}
}

func (c *call) presentID(ctx context.Context) (files.FileID, error) {
	index, err := c.view.Index(ctx, c.tree)
	info := c.info
	if err == nil && info == nil {
		info, err = c.tree.StatForSync(ctx, c.path)
	}
	if err != nil || info == nil {
		return 0, cmp.Or(err, files.ErrNotFound)
	}
	return index.FileID(ctx, info)
}

// globalID is oc:id: the number, and then a name of the server that does not begin with a digit.
func globalID(fileID files.FileID) string { return fmt.Sprintf("%08docgrange", fileID) }

// makeParents makes the folders above an upload that asks for that, as the iOS app's do.
func (c *call) makeParents(ctx context.Context) error {
	if c.Header.Get("X-NC-WebDAV-Auto-Mkcol") != "1" || c.info != nil {
		return nil
	}
	for end, char := range c.path {
		if char != '/' {
			continue
		}
		if err := c.tree.MakeFolder(ctx, c.path[:end]); err != nil && !errors.Is(err, files.ErrExists) {
			return err
		}
	}
	return nil
}
