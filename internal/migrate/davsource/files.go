package davsource

import (
	"context"
	"crypto/sha256"
	"encoding/hex"
	"errors"
	"fmt"
	"io"
	"slices"
	"strings"
	"sync"

	"golang.org/x/sync/errgroup"

	"grange/internal/admin"
	"grange/internal/admin/adminclient"
	"grange/internal/files"
	"grange/internal/lib/panics"
	"grange/internal/migrate"
)

const (
	// userMark stands for each login in a URL or a directory.
	userMark = "{user}"
	// parallelFiles is how many files of one owner move at a time.
	parallelFiles = 4
	// maxBatchFiles keeps a batch of the longest paths below the admin API's limit for a body.
	maxBatchFiles = 128
)

// FilesConfig is a [[files]] entry of a plan.
type FilesConfig struct {
	// Type is "nextcloud", "webdav" or "directory".
	Type string `toml:"type"`
	Access
	// Owner is the person or group that gets a single tree, whose url or directory has no {user}.
	Owner string `toml:"owner,omitempty"`
	// Buckets gives the bucket for a login or the owner. Default: the name here and "-files".
	Buckets map[string]string `toml:"buckets,omitempty"`
}

// fileTree is one owner's files at a source. Paths are those of files.SourceFile.
type fileTree interface {
	// list returns what is directly in a folder. It tells omit of what it passes over.
	list(ctx context.Context, folder string, omit func(path, reason string)) ([]files.SourceFile, error)
	open(ctx context.Context, path string) (io.ReadCloser, error)
}

type filesSource struct {
	*sourceAccess
	config FilesConfig
}

// NewFiles checks a plan entry, and connects to nothing.
func NewFiles(config FilesConfig, base migrate.Base) (migrate.Source, error) {
	access, err := openAccess(config.Access, base)
	if err != nil {
		return nil, err
	}
	config.Type = strings.ToLower(config.Type)
	perUser := strings.Contains(access.location(), userMark)
	switch {
	case !slices.Contains([]string{"nextcloud", "webdav", "directory"}, config.Type):
		return nil, errors.New(`type must be "nextcloud", "webdav" or "directory"`)
	case (config.Type == "directory") != (access.url == nil):
		return nil, errors.New(`the type "directory" takes directory, and the others take url`)
	case config.Type == "nextcloud" && (access.passwords == nil || config.Owner != ""):
		return nil, errors.New("a Nextcloud needs passwords_file and takes no owner: its administrators cannot read " +
			"others' files")
	case config.Owner != "" && (perUser || access.passwords != nil || len(config.Users) > 0):
		return nil, errors.New("owner is for a single tree, without {user}, users or passwords_file")
	case config.Owner == "" && !perUser && access.passwords == nil:
		return nil, errors.New("say whose files these are: give owner, or put {user} into the url or the directory")
	}
	return &filesSource{sourceAccess: access, config: config}, nil
}

// Name implements migrate.Source.
func (s *filesSource) Name() string { return "files " + s.location() }

// Sync implements migrate.Source.
func (s *filesSource) Sync(ctx context.Context, run *migrate.Run) error {
	logins, err := s.logins(ctx, run)
	if err != nil {
		return fmt.Errorf("list the users: %w", err)
	}
	return s.eachLogin(ctx, run, logins, func(ctx context.Context, login string) error {
		owner, expected := s.nameHere(run, login)
		if owner == "" {
			run.Conflict(login, refusedPerson)
			return nil
		}
		tree, err := s.treeOf(ctx, login)
		if err != nil {
			return err
		}
		t := &treeSync{
			run: run, tree: tree, login: login, expected: expected && run.Mode == migrate.Preview, seen: map[string]bool{},
			target: files.MigrationTarget{Owner: owner, Bucket: s.config.Buckets[login], Origin: s.origin(login)},
		}
		return t.copy(ctx)
	})
}

// treeSync is one run's work on one owner's files.
type treeSync struct {
	run    *migrate.Run
	tree   fileTree
	login  string
	target files.MigrationTarget
	// expected says that a preview takes the owner for granted.
	expected bool
	// seen has every path at the source, and unread those below which it was not listed.
	seen   map[string]bool
	unread []string
	batch  []files.SourceFile
}

func (t *treeSync) item(path string) string { return t.login + ": " + path }

func (t *treeSync) omit(path, reason string) {
	t.unread = append(t.unread, path)
	if reason != "" {
		t.run.Omit(t.item(path), reason)
	}
}

func (t *treeSync) copy(ctx context.Context) error {
	for folders := []string{""}; len(folders) > 0; {
		folder := folders[len(folders)-1]
		folders = folders[:len(folders)-1]
		members, err := t.tree.list(ctx, folder, t.omit)
		if err != nil && (folder == "" || ctx.Err() != nil) {
			return fmt.Errorf("list the files: %w", err)
		}
		if err != nil {
			t.omit(folder, err.Error())
			continue
		}
		for _, file := range members {
			if err := files.CheckPath(file.Path); err != nil { // which also ends a loop of folders
				t.omit(strings.ToValidUTF8(file.Path, "?"), err.Error())
				continue
			}
			t.seen[file.Path] = true
			if files.IsFolder(file.Path) {
				folders = append(folders, file.Path)
			}
			if err := t.add(ctx, file); err != nil {
				return err
			}
		}
	}
	if err := t.addGone(ctx); err != nil {
		return err
	}
	return t.flush(ctx)
}

func (t *treeSync) add(ctx context.Context, file files.SourceFile) error {
	t.batch = append(t.batch, file)
	if len(t.batch) < maxBatchFiles {
		return nil
	}
	return t.flush(ctx)
}

// addGone finds what an earlier run copied and the source no longer has. A source without any file may be a disk that
// is not mounted, so nothing is removed then.
func (t *treeSync) addGone(ctx context.Context) error {
	query := admin.ImportedFilesQuery{Target: t.target}
	for {
		page, err := migrate.Call(ctx, t.run.Target, func(c *adminclient.Client) (admin.ImportedFiles, error) {
			return c.ImportedFiles(ctx, query)
		})
		if isNoOwner(err) { // flush says so, if there is anything to copy
			return nil
		}
		if err != nil {
			return fmt.Errorf("list the files of earlier runs: %w", err)
		}
		if len(t.seen) == 0 && len(page.Paths) > 0 {
			t.run.Conflict(t.login, "the source is empty now, so nothing that earlier runs copied is removed")
			return nil
		}
		for _, path := range page.Paths {
			isAbove := func(unread string) bool { return strings.HasPrefix(path, unread) }
			if t.seen[path] || slices.ContainsFunc(t.unread, isAbove) {
				continue
			}
			if err := t.add(ctx, files.SourceFile{Path: path, Gone: true}); err != nil {
				return err
			}
		}
		if page.Next == "" {
			return nil
		}
		query.After = page.Next
	}
}

func (t *treeSync) flush(ctx context.Context) error {
	batch := t.batch
	t.batch = nil
	if t.run.Mode == migrate.Verify {
		err := eachFile(ctx, len(batch), func(ctx context.Context, i int) error { return t.hash(ctx, &batch[i]) })
		if err != nil {
			return err
		}
	}
	if len(batch) == 0 {
		return nil
	}
	results, err := migrate.Call(ctx, t.run.Target, func(c *adminclient.Client) ([]files.MigrationResult, error) {
		return c.ImportFiles(ctx, admin.FilesImport{Target: t.target, DryRun: t.run.Mode != migrate.Apply, Files: batch})
	})
	switch {
	case isNoOwner(err) && t.expected:
		results = slices.Repeat([]files.MigrationResult{{Outcome: files.Created}}, len(batch))
	case isNoOwner(err):
		return errNobody
	case err != nil:
		return err
	case len(results) != len(batch):
		return fmt.Errorf("the cluster answers for %d of %d files", len(results), len(batch))
	}
	return eachFile(ctx, len(batch), func(ctx context.Context, i int) (err error) {
		file, result := batch[i], results[i]
		isDue := result.Outcome == files.Created || result.Outcome == files.Updated
		if isDue && file.Size > 0 && t.run.Mode == migrate.Apply {
			if result, err = t.upload(ctx, file); err != nil {
				return err
			}
		}
		kind := map[bool]string{true: "folders", false: "files"}[files.IsFolder(file.Path)]
		record(t.run, kind, t.item(file.Path), string(result.Outcome), result.Reason, file.Size)
		return nil
	})
}

func eachFile(ctx context.Context, count int, do func(ctx context.Context, i int) error) error {
	work, ctx := errgroup.WithContext(ctx)
	work.SetLimit(parallelFiles)
	for i := range count {
		work.Go(func() (err error) {
			defer panics.Recover("migration of one file", &err)
			return do(ctx, i)
		})
	}
	return work.Wait()
}

// hash reads a file for a verification. One that cannot be read is named, and compared by its version only.
func (t *treeSync) hash(ctx context.Context, file *files.SourceFile) error {
	if file.Size == 0 {
		return nil
	}
	hash := sha256.New()
	content, err := t.tree.open(ctx, file.Path)
	if err == nil {
		_, err = io.Copy(hash, content)
		err = errors.Join(err, content.Close())
	}
	if err != nil && ctx.Err() == nil {
		t.run.Differ(t.item(file.Path), "it cannot be read at the source: "+err.Error())
		return nil
	}
	file.SHA256 = hex.EncodeToString(hash.Sum(nil))
	return ctx.Err()
}

// sourceReader remembers a failure of the source, which the HTTP client would report as one of the cluster.
type sourceReader struct {
	io.Reader
	mu      sync.Mutex // the transport may still read after the call has returned
	failure error
}

func (r *sourceReader) Read(p []byte) (int, error) {
	n, err := r.Reader.Read(p)
	if err != nil && !errors.Is(err, io.EOF) {
		r.mu.Lock()
		defer r.mu.Unlock()
		r.failure = err
	}
	return n, err
}

func (r *sourceReader) err() error {
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.failure
}

// upload streams one file. Its error is fatal: any other is in the result.
func (t *treeSync) upload(ctx context.Context, file files.SourceFile) (files.MigrationResult, error) {
	result, err := migrate.Call(ctx, t.run.Target, func(c *adminclient.Client) (files.MigrationResult, error) {
		content, err := t.tree.open(ctx, file.Path)
		if err != nil {
			return files.MigrationResult{}, err
		}
		defer func() { _ = content.Close() }()
		source := &sourceReader{Reader: content}
		result, err := c.ImportFile(ctx, admin.FileImport{Target: t.target, File: file}, source)
		if failure := source.err(); err != nil && failure != nil {
			return result, fmt.Errorf("read it at the source: %w", failure)
		}
		return result, err
	})
	if err != nil && !migrate.IsFatal(err) {
		return files.MigrationResult{Outcome: files.Refused, Reason: err.Error()}, nil
	}
	return result, err
}
