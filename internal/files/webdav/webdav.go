// Package webdav serves people's files by WebDAV with locks (RFC 4918, classes 1, 2 and 3), quota properties (RFC 4331)
// and partial uploads. /files/ lists a person's top-level folders, and /files/NAME/PATH is a path of a files.Tree.
//
// A lock on a path where nothing is stores no file. The path shows as an empty file for as long as the lock holds, so a
// program that never sends the content leaves nothing behind.
package webdav

import (
	"cmp"
	"context"
	"errors"
	"io/fs"
	"net/http"
	"slices"
	"strings"
	"time"
	"unicode/utf8"

	"grange/internal/cluster/index/object"
	"grange/internal/files"
	"grange/internal/files/dav"
	"grange/internal/identity/people"
	"grange/internal/lib/barrier"
	"grange/internal/lib/format"
	"grange/internal/store"
)

// Prefix begins all paths.
const Prefix = "/files/"

const (
	allowed = "OPTIONS, GET, HEAD, PUT, PATCH, DELETE, MKCOL, COPY, MOVE, PROPFIND, PROPPATCH, LOCK, UNLOCK"
	// lockBytes is the memory of a lock besides its texts.
	lockBytes = 256
)

// Mount serves the files. The region is what policies are told.
func Mount(f *files.Files, region string) dav.Mount {
	return dav.Mount{
		Name: "files", Prefix: Prefix,
		Options: map[string]string{
			"DAV": "1, 2, 3, sabredav-partialupdate", "Allow": allowed, "MS-Author-Via": "DAV", "Accept-Patch": patchType,
		},
		Prefetch: func(ctx context.Context, q *dav.Request, p *people.Person) {
			bucket, _, _ := strings.Cut(strings.TrimPrefix(q.URL.Path, Prefix), "/")
			f.PrefetchNamed(ctx, p, bucket)
		},
		Serve: func(ctx context.Context, q *dav.Request) error {
			c := newCall(q, f, region)
			defer c.close()
			return c.explain(c.serve(ctx))
		},
	}
}

func newCall(q *dav.Request, f *files.Files, region string) *call {
	return &call{Request: q, files: f, names: map[string]*files.Tree{}, how: q.FilesRequest(region)}
}

func (c *call) close() {
	for _, t := range c.trees {
		t.Close()
	}
}

// call is one request.
type call struct {
	*dav.Request
	*resource // that it names
	files     *files.Files
	how       files.Request
	trees     []*files.Tree          // that it has opened
	names     map[string]*files.Tree // the same, by the names that its URLs gave
	lists     []list                 // of its If header
	body      *upload
	parts     *files.StoredParts // of the chunks that body reads, or nil
	view      *files.SyncView    // nil unless the request has a path of Nextcloud; it closes the trees then
}

// resource is what a URL names in a bucket.
type resource struct {
	tree    *files.Tree
	locks   []files.Lock // of the bucket
	path    string       // with a slash at its end if a folder is there
	typed   string       // path in the spelling of the request
	info    *files.Info  // nil: nothing is stored there
	base    string       // the path of the bucket's top folder in URLs
	isMount bool         // the tree is in a files.SyncView, and not its root
	// homeOf is the view whose home folder the tree is, if any.
	homeOf *files.SyncView
}

var methods = map[string]func(*call, context.Context) error{
	"GET": (*call).get, "HEAD": (*call).get, "PUT": (*call).put, "PATCH": (*call).put, "DELETE": (*call).delete,
	"MKCOL": (*call).mkcol, "COPY": (*call).transfer, "MOVE": (*call).transfer, "PROPFIND": (*call).propfind,
	"PROPPATCH": (*call).proppatch, "LOCK": (*call).lock, "UNLOCK": (*call).unlock,
}

var errTop = dav.Refuse(http.StatusForbidden,
	`At the top there are only folders. They are renamed and deleted in the console.`)

func (c *call) serve(ctx context.Context) (err error) {
	method, reads := methods[c.Method], c.Method == "GET" || c.Method == "HEAD" || c.Method == "PROPFIND"
	switch {
	case method == nil:
		return dav.ErrMethod
	case strings.Contains(c.RequestURI, "#"):
		return dav.Refuse(http.StatusBadRequest, `A "#" in a name must be written as %23.`)
	case len(c.URL.Path) <= len(Prefix):
		return c.serveTop(ctx)
	}
	if c.lists, err = parseIf(strings.Join(c.Header.Values("If"), " ")); err != nil {
		return err
	}
	c.how.Tokens = tokensOf(c.lists)
	c.resource, err = c.find(ctx, c.URL.Path)
	if errors.Is(err, files.ErrNotFound) && !reads && c.Method != http.MethodDelete {
		if errors.Is(err, files.ErrFormerMount) {
			return errFormerMount
		}
		return c.makeBucket(ctx)
	}
	if err == nil {
		err = c.checkIf(ctx)
	}
	if err == nil && !reads {
		err = c.Check(c.etag())
	}
	if err != nil {
		return err
	}
	c.body = &upload{ReadCloser: c.Body, began: time.Now(), holds: func() error {
		t, err := c.reopen(ctx)
		if err == nil {
			t.Close()
		}
		return err
	}}
	c.Body = c.body
	if c.view != nil {
		if err := c.prepareSync(ctx); err != nil {
			return err
		}
	}
	return method(c, ctx)
}

// makeBucket answers a write outside of her buckets. A newcomer has none, and her sync program asks for a folder.
func (c *call) makeBucket(ctx context.Context) error {
	name := strings.TrimSuffix(strings.TrimPrefix(c.URL.Path, Prefix), "/")
	hidden := strings.HasPrefix(name, ".") || strings.HasPrefix(name, "$") // a file manager's trash or index
	if c.view != nil || c.Method != "MKCOL" || c.ContentLength != 0 || hidden || name != strings.TrimSpace(name) {
		return errTop
	}
	err := c.files.CreateOnDrive(ctx, c.Person, name)
	if errors.Is(err, files.ErrFolderName) {
		return errTop
	}
	if err == nil {
		c.W.WriteHeader(http.StatusCreated)
	}
	return err
}

// reopen opens the bucket of the request anew, if the person still may.
func (c *call) reopen(ctx context.Context) (*files.Tree, error) {
	ctx = barrier.Unshared(ctx)
	p, err := c.PersonNow(ctx)
	if err != nil {
		return nil, err
	}
	t, err := c.files.Open(ctx, p, c.tree.ID(), c.how)
	if err == nil && t.Top().Access < min(c.tree.Top().Access, files.WriteAccess) {
		t.Close()
		return nil, files.ErrDenied
	}
	return t, err
}

// find looks up the path of a URL. It is files.ErrNotFound outside of the person's buckets.
func (c *call) find(ctx context.Context, urlPath string) (r *resource, err error) {
	if c.view != nil {
		return c.findInView(ctx, urlPath)
	}
	below, ok := strings.CutPrefix(strings.TrimSuffix(urlPath, "/"), Prefix)
	if err := checkPath(below); err != nil || !ok {
		return nil, cmp.Or(err, files.ErrNotFound)
	}
	bucket, path, _ := strings.Cut(below, "/")
	r = &resource{base: Prefix + bucket + "/"}
	if r.tree, err = c.open(ctx, bucket); err != nil {
		return nil, err
	}
	if r.locks, err = r.tree.Locks(ctx); err != nil {
		return nil, err
	}
	r.typed = path
	if r.path, err = c.matchSpelling(ctx, r.tree, path); err != nil {
		return nil, err
	}
	if strings.HasSuffix(urlPath, "/") && r.path != "" { // S3 can make a file and a folder of one name
		r.info, err = r.tree.Stat(ctx, r.path+"/")
	}
	if r.info == nil && err == nil {
		r.info, err = r.tree.Stat(ctx, r.path)
	}
	if r.info != nil {
		r.path = r.info.Path
	}
	return r, err
}

// checkPath refuses a path that is not in UTF-8, or has an empty name, "." or "..".
func checkPath(path string) error {
	if !utf8.ValidString(path) {
		return dav.Refuse(http.StatusBadRequest, "Names must be in UTF-8.")
	}
	if !fs.ValidPath(path) {
		return files.ErrNotFound
	}
	return nil
}

func (c *call) open(ctx context.Context, bucket string) (*files.Tree, error) {
	if t := c.names[bucket]; t != nil {
		return t, nil
	}
	t, err := c.files.OpenNamed(ctx, c.Person, bucket, c.how)
	if err != nil {
		return nil, err
	}
	if i := slices.IndexFunc(c.trees, func(open *files.Tree) bool { return open.ID() == t.ID() }); i >= 0 {
		t.Close() // one folder under two of its names
		t = c.trees[i]
	}
	c.names[bucket] = t
	return t, c.adopt(ctx, t)
}

// adopt adds a tree to those of the request, and counts the memory of its locks.
func (c *call) adopt(ctx context.Context, t *files.Tree) error {
	if slices.Contains(c.trees, t) {
		return nil
	}
	c.trees = append(c.trees, t)
	locks, err := t.Locks(ctx)
	for i := 0; err == nil && i < len(locks); i++ {
		err = c.Take(lockBytes + len(locks[i].Key) + len(locks[i].Note))
	}
	return err
}

func (c *call) isFinder() bool { return strings.HasPrefix(c.UserAgent(), "WebDAVFS/") }
func (c *call) isExplorer() bool {
	return strings.HasPrefix(c.UserAgent(), "Microsoft-WebDAV-MiniRedir/")
}

func (c *call) matchSpelling(ctx context.Context, t *files.Tree, path string) (string, error) {
	if c.isFinder() {
		return t.MatchOrCompose(ctx, path)
	}
	return t.MatchSpelling(ctx, path)
}

func (r *resource) url(path string) string {
	if r.homeOf != nil {
		path = r.homeOf.HomePath(path)
	}
	return r.base + path
}

// emptyETag is the entity tag of no content, which is its MD5.
const emptyETag = "d41d8cd98f00b204e9800998ecf8427e"

// shown is what clients see at the path; nil: nothing.
func (r *resource) shown() *files.Info {
	for i := 0; r.info == nil && i < len(r.locks); i++ {
		if r.locks[i].Key == r.path {
			return r.reserved(r.path)
		}
	}
	return r.info
}

// reserved is the empty file that stands for a lock on a path where nothing is stored.
func (r *resource) reserved(path string) *files.Info {
	return &files.Info{Path: path, ETag: emptyETag, Modified: r.tree.Bucket.Created, Stored: r.tree.Bucket.Created}
}

// etag is what conditions are held against; "": there is nothing.
func (c *call) etag() string {
	switch shown := c.shown(); {
	case shown == nil, c.info == nil && c.Header.Get("If-None-Match") == "*":
		return ""
	case files.IsFolder(shown.Path):
		return "/" // which is there, and has no tag that a client knows
	default:
		return shown.ETag
	}
}

// condition makes sure that what the request's conditions were held against is still so when its change commits.
func (c *call) condition() object.Condition {
	conditional := c.Header.Get("If-Match")+c.Header.Get("If-None-Match") != "" || len(c.lists) > 0
	if !conditional || files.IsFolder(c.path) {
		return object.Condition{}
	}
	return c.info.Unchanged()
}

var refusals = []struct {
	cause  error
	answer *dav.Error
}{
	{files.ErrNotFound, dav.ErrNotFound},
	{store.ErrNoBucket, dav.ErrNotFound},
	{store.ErrNoObject, dav.ErrPrecondition}, // it was there when the request began
	{files.ErrDenied, dav.ErrDenied},
	{files.ErrExists, dav.Refuse(http.StatusMethodNotAllowed, "There is a file or a folder of this name.")},
	{files.ErrNoFolder, dav.Refuse(http.StatusConflict, "The folder for this does not exist.")},
	{files.ErrPath, dav.Refuse(http.StatusForbidden, "This name or place is not possible.")},
	{files.ErrTooManyMoves, dav.Refuse(http.StatusInsufficientStorage, "Too many moves are still running.")},
	{files.ErrTooMany, dav.Refuse(http.StatusInsufficientStorage, "Too many files are locked.")},
	{files.ErrResume, dav.Refuse(http.StatusConflict, "The upload that broke off was not kept. Send the whole file.")},
	{files.ErrOffset, errRange},
	{store.ErrNoSpace, dav.Refuse(http.StatusInsufficientStorage, "The disks are full.")},
	{store.ErrSizeMismatch, dav.Refuse(http.StatusBadRequest, "The content does not have the announced length.")},
	{store.ErrLocked, dav.Refuse(http.StatusForbidden, "Object Lock protects this file.")},
	{store.ErrDirectory, dav.Refuse(http.StatusForbidden, "This is a part of a program's replicated directory.")},
	{store.ErrKeyNeeded, dav.Refuse(http.StatusForbidden, "An S3 program has encrypted this file with its own key.")},
	{format.ErrNotYet, dav.Refuse(http.StatusNotImplemented, "This works once the servers' upgrade is finished.")},
}

// explain is the one place where what files refuse becomes an answer.
func (c *call) explain(err error) error {
	if errors.Is(err, store.ErrFileLocked) {
		root := c.URL.Path
		if e, ok := errors.AsType[*files.LockedError](err); ok && len(c.trees) == 1 {
			root = c.url(e.Lock.Key)
		}
		name := "lock-token-submitted"
		if c.Method == "LOCK" {
			name = "no-conflicting-lock"
		}
		return &dav.Error{Status: http.StatusLocked, Condition: dav.D(name, dav.Href(root)), Message: "It is locked."}
	}
	for _, r := range refusals {
		if errors.Is(err, r.cause) {
			err = r.answer
		}
	}
	if e, ok := errors.AsType[*dav.Error](err); ok && e.Status == http.StatusMethodNotAllowed {
		c.W.Header().Set("Allow", allowed)
	}
	return files.WithoutNames(err)
}
