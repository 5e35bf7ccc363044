package files

import (
	"errors"
	"strings"

	"grange/internal/console/shell"
	"grange/internal/console/shell/spaces"
	"grange/internal/files"
	"grange/internal/lib/id"
	"grange/internal/store"
)

// owned is a page about a bucket of the requester.
func owned(handle func(*request, *spaces.Location) error) func(*request) error {
	return func(c *request) error {
		return c.app.Spaces.With(c.Request, c.HTTP.PathValue("bucket"), func(at *spaces.Location) error {
			return handle(c, at)
		})
	}
}

func showSpaces(c *request) error {
	all, err := c.app.Spaces.Owners(c.Request)
	if err != nil {
		return err
	}
	first := ""
	if len(all[0].Spaces) == 0 {
		first = c.Language.Say("files.first", spaces.AsBucketName(c.Person().Name))
	}
	return c.Show("files", struct {
		Owners []spaces.Owner
		First  string // the name that is proposed to who has no space yet
	}{all, first})
}

func createSpace(c *request) error {
	account, name, err := spaces.ParseNewBucket(c.Request)
	if err == nil {
		err = c.app.Spaces.Files.Create(c.Ctx, c.Person(), account, name)
	}
	if err != nil {
		return err
	}
	return c.Redirect("/files/" + name)
}

// listPage is a folder, what a search found in it, or its trash.
type listPage struct {
	*spaces.Location
	files.Page
	Search   string
	HasTrash bool
}

// showPath shows a folder or a file.
func showPath(c *request, at *spaces.Location) (err error) {
	if err := c.findLocks(at); err != nil {
		return err
	}
	if !at.IsFolder() {
		return showFile(c, at)
	}
	p := listPage{Location: at, Search: strings.TrimSpace(c.Param("search"))}
	if p.Search != "" {
		p.Page, err = at.Tree.Search(c.Ctx, at.Path, p.Search, c.Param("after"))
	} else {
		p.Page, err = at.Tree.List(c.Ctx, at.Path, c.Param("after"))
	}
	if err == nil && at.Link == nil {
		p.HasTrash, err = at.Tree.HasTrash(c.Ctx)
	}
	if err != nil {
		return err
	}
	return c.Show("folder", p)
}

func showFile(c *request, at *spaces.Location) error {
	o, err := at.Tree.File(c.Ctx, at.Path, nil)
	if err != nil {
		return err
	}
	defer o.Close()
	p := struct {
		*spaces.Location
		File          *store.Object
		Preview       string // its address; "": there is none
		Versions      []files.Entry
		Before, After string // paths
	}{Location: at, File: o}
	if shell.PreviewOf(at.Path).Fits(o.Size) {
		p.Preview, err = c.contentURL(at, "", shell.Inline)
		c.AllowPreviews()
	}
	if err == nil && at.Link == nil {
		p.Versions, err = at.Tree.Versions(c.Ctx, at.Path)
	}
	if err == nil {
		p.Before, p.After, err = at.Tree.Beside(c.Ctx, at.Path)
	}
	if err != nil && !errors.Is(err, files.ErrDenied) { // who may not list is shown the file alone
		return err
	}
	return c.Show("file", p)
}

// download leads to the content of a file, or to a folder as an archive.
func download(c *request, at *spaces.Location) error {
	to, err := c.contentURL(at, c.Param("version"), shell.Attachment)
	if err != nil {
		return err
	}
	return c.Redirect(to)
}

func makeFolder(c *request, at *spaces.Location) error {
	path := at.Path + strings.Trim(c.Field("name"), " /") + "/"
	if err := at.Tree.Put(c.Ctx, files.Source{Path: path}, nil); err != nil {
		return err
	}
	return c.Redirect(at.URL("", path))
}

// deleteChosen asks no question, so it deletes only where that can be undone.
func deleteChosen(c *request, at *spaces.Location) error {
	kept, err := at.Tree.HasTrash(c.Ctx)
	switch {
	case err != nil:
		return err
	case !kept:
		return shell.FormError("trash.off")
	case !c.HTTP.PostForm.Has("chosen"):
		return shell.FormError("folder.choose")
	}
	for _, path := range c.HTTP.PostForm["chosen"] {
		if err := at.Tree.Delete(c.Ctx, path); err != nil {
			return err
		}
	}
	return c.Done("trashed", at.URL("", at.Path))
}

func restoreVersion(c *request, at *spaces.Location) error {
	version, err := id.ParseVersion(c.Field("version"))
	if err != nil {
		return shell.ErrForm
	}
	if err := at.Tree.Restore(c.Ctx, at.Path, version); err != nil {
		return err
	}
	return c.Done("restored", at.URL("", at.Path))
}

func showChange(c *request, at *spaces.Location) error {
	kept, err := at.Tree.HasTrash(c.Ctx)
	if err != nil {
		return err
	}
	return c.Show("rename", listPage{Location: at, HasTrash: kept})
}

func movePath(c *request, at *spaces.Location) error {
	name := strings.Trim(c.Field("name"), " /")
	if name == "" {
		return files.ErrPath
	}
	to := strings.TrimPrefix(strings.Trim(c.Field("folder"), " /")+"/"+name, "/")
	if at.IsFolder() {
		to += "/"
	}
	if err := at.Tree.Move(c.Ctx, at.Path, to); err != nil {
		return err
	}
	return c.Done("saved", at.URL("", to))
}

// deletePath deletes a file, a folder, or the space itself. What cannot be undone takes the name.
func deletePath(c *request, at *spaces.Location) error {
	kept, err := at.Tree.HasTrash(c.Ctx)
	if err == nil && (!kept || at.Path == "") {
		err = c.ConfirmName("confirm", at.Name())
	}
	if err != nil {
		return err
	}
	if at.Path == "" {
		if err := at.Tree.Remove(c.Ctx); err != nil {
			return err
		}
		return c.Done("gone", "/files")
	}
	if err := at.Tree.Delete(c.Ctx, at.Path); err != nil {
		return err
	}
	if kept {
		return c.Done("trashed", at.URL("", at.FolderOf(at.Path)))
	}
	return c.Done("gone", at.URL("", at.FolderOf(at.Path)))
}

func showTrash(c *request, at *spaces.Location) (err error) {
	p := listPage{Location: at}
	if p.HasTrash, err = at.Tree.HasTrash(c.Ctx); err == nil && p.HasTrash {
		p.Page, err = at.Tree.Trash(c.Ctx, at.Path, c.Param("after"))
	}
	if err != nil {
		return err
	}
	return c.Show("trash", p)
}

func keepDeleted(c *request, at *spaces.Location) error {
	if err := at.Tree.KeepDeleted(c.Ctx); err != nil {
		return err
	}
	return c.Done("saved", at.URL("/trash", at.Path))
}

func undelete(c *request, at *spaces.Location) error {
	if err := at.Tree.Undelete(c.Ctx, c.Field("chosen")); err != nil {
		return err
	}
	return c.Done("restored", at.URL("", at.Path))
}

func emptyTrash(c *request, at *spaces.Location) error {
	if err := c.ConfirmName("confirm", at.Top); err != nil {
		return err
	}
	if err := at.Tree.EmptyTrash(c.Ctx); err != nil {
		return err
	}
	return c.Done("gone", at.URL("/trash", ""))
}
