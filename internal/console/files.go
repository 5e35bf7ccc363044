package console

import (
	"errors"
	"net/url"
	"strings"

	"grange/internal/cluster/catalog"
	"grange/internal/files"
	"grange/internal/lib/id"
	"grange/internal/netx/exchange"
	"grange/internal/netx/sigv4"
	"grange/internal/store"
	"grange/internal/web/site"
)

// Pages call a bucket a space.

// location is a file or folder that a page is about, as its owner or the visitor of a link has it.
type location struct {
	tree  *files.Tree
	Base  string // the address of the top folder
	Top   string // and what it is called
	Path  string
	Locks []heldLock
	// Of a visitor:
	Link  *files.Link
	Maker string
	pass  string
}

// owned is a page about a bucket of who asks.
func owned(handle func(*call, *location) error) func(*call) error {
	return func(c *call) error {
		name := c.r.PathValue("bucket")
		tree, err := c.server.o.Files.Open(c.ctx, c.person(), name, c.filesRequest())
		if err != nil {
			return err
		}
		defer tree.Close()
		return handle(c, &location{tree: tree, Base: "/files/" + name, Top: name, Path: c.param("path")})
	}
}

func (c *call) param(name string) string { return c.r.URL.Query().Get(name) }

func (c *call) filesRequest() files.Request {
	return files.Request{
		ID: c.id, Address: c.server.o.Browsers.Attempt(c.r).Client.String(),
		Facts: &exchange.Origin{Request: c.r, Signed: &sigv4.Result{Anonymous: true}, Region: c.server.o.S3.Region},
	}
}

// URL is the address of a page about a path. more are names and values for its query, in turn.
func (l *location) URL(page, path string, more ...string) string {
	q := url.Values{}
	for more = append(more, "path", path); len(more) > 0; more = more[2:] {
		if more[1] != "" {
			q.Set(more[0], more[1])
		}
	}
	return strings.TrimSuffix(l.Base+page+"?"+strings.ReplaceAll(q.Encode(), "%2F", "/"), "?")
}

// NameOf is what a path is called.
func (l *location) NameOf(path string) string {
	if path == "" {
		return l.Top
	}
	if _, name := files.Split(path); name != "" {
		return name
	}
	return "/" // S3 clients can make a folder without a name
}

// FolderOf is the folder that a path is in.
func (*location) FolderOf(path string) string {
	folder, _ := files.Split(path)
	return folder
}

// Above are the folders on the way to the path, from the top.
func (l *location) Above() (paths []string) {
	if l.Link != nil && !files.IsFolder(l.Link.Path) {
		return nil
	}
	for i := range len(l.Path) {
		if i == 0 || l.Path[i-1] == '/' {
			paths = append(paths, l.Path[:i])
		}
	}
	return paths
}

// Methods that templates use.

func (l *location) Name() string            { return l.NameOf(l.Path) }
func (l *location) IsFolder() bool          { return files.IsFolder(l.Path) }
func (*location) KindOf(path string) string { return previewOf(path).kind }
func (*location) KeepDays() int             { return files.KeepDays }

// owner is somebody with her buckets, told apart.
type owner struct {
	files.Owner
	Spaces []store.Summary
	Sites  []*site.Site
}

func (c *call) owners() ([]owner, error) {
	found, err := c.server.o.Files.Owners(c.ctx, c.person())
	all := make([]owner, len(found))
	for i := range found {
		all[i].Owner = found[i]
		for _, b := range found[i].Buckets {
			if shown, err := site.Read(b.Bucket); err == nil {
				all[i].Sites = append(all[i].Sites, shown)
			} else {
				all[i].Spaces = append(all[i].Spaces, b)
			}
		}
	}
	return all, err
}

// asBucketName makes the name of a person or group fit into that of a bucket.
var asBucketName = strings.NewReplacer(".", "-", "_", "-").Replace

func showSpaces(c *call) error {
	all, err := c.owners()
	if err != nil {
		return err
	}
	first := ""
	if len(all[0].Spaces) == 0 {
		first = c.language.say("files.first", asBucketName(c.person().Name))
	}
	return c.show("files", struct {
		Owners []owner
		First  string // the name that is proposed to who has no space yet
	}{all, first})
}

// newBucket reads for whom a space or site is to be, and its name.
func (c *call) newBucket() (account id.Account, name string, err error) {
	if account, err = id.ParseAccount(c.field("owner")); err != nil {
		return account, "", errForm
	}
	c.wrong = "name"
	name = strings.Join(strings.Fields(strings.ToLower(c.field("name"))), "-")
	if catalog.ValidBucketName(name) != nil || strings.Contains(name, ".") { // no certificate with a star covers a dot
		err = sentence("files.space.hint")
	}
	return account, name, err
}

func createSpace(c *call) error {
	account, name, err := c.newBucket()
	if err == nil {
		err = c.server.o.Files.Create(c.ctx, c.person(), account, name)
	}
	if err != nil {
		return err
	}
	return c.leadTo("/files/" + name)
}

// listPage is a folder, what a search found in it, or its trash.
type listPage struct {
	*location
	files.Page
	Search   string
	HasTrash bool
}

// showPath shows a folder or a file.
func showPath(c *call, at *location) (err error) {
	if err := c.findLocks(at); err != nil {
		return err
	}
	if !at.IsFolder() {
		return showFile(c, at)
	}
	p := listPage{location: at, Search: strings.TrimSpace(c.param("search"))}
	if p.Search != "" {
		p.Page, err = at.tree.Search(c.ctx, at.Path, p.Search, c.param("after"))
	} else {
		p.Page, err = at.tree.List(c.ctx, at.Path, c.param("after"))
	}
	if err == nil && at.Link == nil {
		p.HasTrash, err = at.tree.HasTrash(c.ctx)
	}
	if err != nil {
		return err
	}
	return c.show("folder", p)
}

func showFile(c *call, at *location) error {
	o, err := at.tree.File(c.ctx, at.Path, nil)
	if err != nil {
		return err
	}
	defer o.Close()
	p := struct {
		*location
		File          *store.Object
		Preview       string // its address; "": there is none
		Versions      []files.Entry
		Before, After string // paths
	}{location: at, File: o}
	if previewOf(at.Path).fits(o.Size) {
		p.Preview, err = c.contentURL(at, "", inline)
		c.allowPreviews()
	}
	if err == nil && at.Link == nil {
		p.Versions, err = at.tree.Versions(c.ctx, at.Path)
	}
	if err == nil {
		p.Before, p.After, err = at.tree.Beside(c.ctx, at.Path)
	}
	if err != nil && !errors.Is(err, files.ErrDenied) { // who may not list is shown the file alone
		return err
	}
	return c.show("file", p)
}

// download leads to the content of a file, or to a folder as an archive.
func download(c *call, at *location) error {
	to, err := c.contentURL(at, c.param("version"), attachment)
	if err != nil {
		return err
	}
	return c.leadTo(to)
}

func makeFolder(c *call, at *location) error {
	path := at.Path + strings.Trim(c.field("name"), " /") + "/"
	if err := at.tree.Put(c.ctx, files.Source{Path: path}, nil); err != nil {
		return err
	}
	return c.leadTo(at.URL("", path))
}

// deleteChosen asks no question, so it deletes only where that can be undone.
func deleteChosen(c *call, at *location) error {
	kept, err := at.tree.HasTrash(c.ctx)
	switch {
	case err != nil:
		return err
	case !kept:
		return sentence("trash.off")
	case !c.r.PostForm.Has("chosen"):
		return sentence("folder.choose")
	}
	for _, path := range c.r.PostForm["chosen"] {
		if err := at.tree.Delete(c.ctx, path); err != nil {
			return err
		}
	}
	return c.done("trashed", at.URL("", at.Path))
}

func restoreVersion(c *call, at *location) error {
	version, err := id.ParseVersion(c.field("version"))
	if err != nil {
		return errForm
	}
	if err := at.tree.Restore(c.ctx, at.Path, version); err != nil {
		return err
	}
	return c.done("restored", at.URL("", at.Path))
}

func showChange(c *call, at *location) error {
	kept, err := at.tree.HasTrash(c.ctx)
	if err != nil {
		return err
	}
	return c.show("rename", listPage{location: at, HasTrash: kept})
}

func movePath(c *call, at *location) error {
	name := strings.Trim(c.field("name"), " /")
	if name == "" {
		return files.ErrPath
	}
	to := strings.TrimPrefix(strings.Trim(c.field("folder"), " /")+"/"+name, "/")
	if at.IsFolder() {
		to += "/"
	}
	if err := at.tree.Move(c.ctx, at.Path, to); err != nil {
		return err
	}
	return c.done("saved", at.URL("", to))
}

// deletePath deletes a file, a folder, or the space itself. What cannot be undone takes the name.
func deletePath(c *call, at *location) error {
	kept, err := at.tree.HasTrash(c.ctx)
	if err == nil && (!kept || at.Path == "") {
		err = c.typedName("confirm", at.Name())
	}
	if err != nil {
		return err
	}
	if at.Path == "" {
		if err := at.tree.Remove(c.ctx); err != nil {
			return err
		}
		return c.done("gone", "/files")
	}
	if err := at.tree.Delete(c.ctx, at.Path); err != nil {
		return err
	}
	if kept {
		return c.done("trashed", at.URL("", at.FolderOf(at.Path)))
	}
	return c.done("gone", at.URL("", at.FolderOf(at.Path)))
}

func showTrash(c *call, at *location) (err error) {
	p := listPage{location: at}
	if p.HasTrash, err = at.tree.HasTrash(c.ctx); err == nil && p.HasTrash {
		p.Page, err = at.tree.Trash(c.ctx, at.Path, c.param("after"))
	}
	if err != nil {
		return err
	}
	return c.show("trash", p)
}

func keepDeleted(c *call, at *location) error {
	if err := at.tree.KeepDeleted(c.ctx); err != nil {
		return err
	}
	return c.done("saved", at.URL("/trash", at.Path))
}

func undelete(c *call, at *location) error {
	if err := at.tree.Undelete(c.ctx, c.field("chosen")); err != nil {
		return err
	}
	return c.done("restored", at.URL("", at.Path))
}

func emptyTrash(c *call, at *location) error {
	if err := c.typedName("confirm", at.Top); err != nil {
		return err
	}
	if err := at.tree.EmptyTrash(c.ctx); err != nil {
		return err
	}
	return c.done("gone", at.URL("/trash", ""))
}
