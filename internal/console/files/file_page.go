package files

import (
	"errors"
	"strings"

	"grange/internal/console/shell"
	"grange/internal/console/shell/spaces"
	"grange/internal/files"
	"grange/internal/files/textfile"
	"grange/internal/files/thumbnail"
	"grange/internal/lib/document"
	"grange/internal/lib/id"
	"grange/internal/store"
	"grange/internal/store/access"
)

type filePage struct {
	*spaces.Location
	entryRights
	File          files.Entry
	Preview       string // its URL; "": there is none
	Icon          string
	Versions      []files.Entry
	Before, After string // paths, in the order of the folder's page
	// Editable says that the text editor may open the file, and InOffice that the office server may.
	Editable, InOffice bool
	Dialog             string // as in folderPage
	// CanUndo says that she has replaced the file herself, in a share whose history she may not see.
	CanUndo bool
	// Document is the content of a text document or a spreadsheet. Unreadable may say why there is none.
	Document   *documentPreview
	Unreadable string
	PDFViewer  string // the URL for browsers that have no viewer
}

// Action is the URL of a form about the file.
func (p *filePage) Action(do string) string { return p.URL("", p.Path, "do", do) }

// IsHEIC tells whether the preview is one that the page's script converts.
func (p *filePage) IsHEIC() bool { return thumbnail.IsHEIC(p.Path) }

func showFile(c *request, at *spaces.Location, rights entryRights) error {
	o, err := at.Tree.File(c.Ctx, at.Path, nil)
	if err != nil {
		return err
	}
	defer o.Close()
	p := &filePage{
		Location: at, entryRights: rights, File: files.Entry{Size: o.Size, Modified: files.Changed(&o.Version)},
		Editable: rights.Member && isText(at.Path) && at.Tree.May(access.PutObject, at.Path) == nil,
		InOffice: rights.Member && c.app.Office != nil && isOfficeFile(at.Path),
	}
	_, p.Icon = fileKind(at.Path)
	if c.Route.Form == "rename" {
		p.Dialog = c.Route.Form
	}
	if err := c.addPreview(p, o); err != nil {
		return err
	}
	if rights.Restores {
		if p.Versions, err = at.Tree.Versions(c.Ctx, at.Path); err != nil {
			return err
		}
	}
	if !rights.Restores {
		replaced, err := at.Tree.OwnOverwrite(c.Ctx, o, at.Path)
		if err != nil {
			return err
		}
		p.CanUndo = replaced != nil
	}
	listing, err := at.Tree.ListSorted(c.Ctx, at.FolderOf(at.Path), "", c.sortOrder())
	switch {
	case err == nil:
		p.Before, p.After = listing.Neighbors(at.Path)
	case !errors.Is(err, files.ErrDenied): // who may not list is shown the file alone
		return err
	}
	return c.Show("file", p)
}

func (c *request) addPreview(p *filePage, o *store.Object) (err error) {
	if document.HasStructure(p.Path) {
		if err := c.addDocument(p, o); err != nil || p.Document != nil {
			return err
		}
	}
	if p.Preview, err = c.previewURL(p.Location, &o.Version); err != nil {
		return err
	}
	if isPDF(p.Path) {
		p.PDFViewer = c.pdfViewerURL(p.Preview)
	}
	if !isText(p.Path) {
		return nil
	}
	text, err := c.readText(o)
	if errors.Is(err, textfile.ErrTooLarge) || errors.Is(err, textfile.ErrNotText) {
		return nil // the browser shows what it can
	}
	if err == nil && (isMarkdown(p.Path) || text.Encoding != textfile.UTF8) {
		p.Preview += "&" + renderParam + "=1"
	}
	return err
}

// download leads to the content of a file, or to a folder as an archive.
func download(c *request, at *spaces.Location) error {
	to, err := c.contentURL(at, c.Param("version"), shell.Attachment)
	if err != nil {
		return err
	}
	return c.Redirect(to)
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

// showChange is the page on which a browser without scripts renames an entry of a folder.
func showChange(c *request, at *spaces.Location) error {
	rights, err := c.rightsAt(at)
	if err != nil {
		return err
	}
	return c.Show("rename", trashPage{Location: at, entryRights: rights})
}

// movePath renames. With the field "folder" it also moves.
func movePath(c *request, at *spaces.Location) error {
	name := strings.Trim(c.Field("name"), " /")
	if name == "" {
		return files.ErrPath
	}
	folder := at.FolderOf(at.Path)
	if c.HTTP.PostForm.Has("folder") {
		folder = c.Field("folder")
	}
	to := strings.TrimPrefix(strings.Trim(folder, " /")+"/"+name, "/")
	if at.IsFolder() {
		to += "/"
	}
	if err := at.Tree.Move(c.Ctx, at.Path, to); err != nil {
		return err
	}
	return c.Done("saved", at.URL("", to))
}
