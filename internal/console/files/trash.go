package files

import (
	"strconv"
	"strings"

	"grange/internal/console/shell/spaces"
	"grange/internal/files"
)

// trashPage is what was deleted in a folder.
type trashPage struct {
	*spaces.Location
	entryRights
	files.Page
}

// Row describes an entry. That of a folder leads to what was deleted in it.
func (p trashPage) Row(e files.Entry) entryRow {
	row := entryRow{Entry: e, Name: p.NameOf(e.Path), URL: p.URL("/trash", e.Path), IsFolder: files.IsFolder(e.Path)}
	row.Kind, row.Icon = fileKind(e.Path)
	row.Folder = strings.TrimSuffix(strings.TrimPrefix(p.FolderOf(e.Path), p.Path), "/")
	return row
}

func showTrash(c *request, at *spaces.Location) (err error) {
	p := trashPage{Location: at}
	if p.entryRights, err = c.rightsAt(at); err != nil {
		return err
	}
	if p.HasTrash {
		if p.Page, err = at.Tree.Trash(c.Ctx, at.Path, c.Param("after")); err != nil {
			return err
		}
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
	seq, _ := strconv.ParseUint(c.Param("deletion"), 10, 64) // without one it is the latest
	if err := at.Tree.Undelete(c.Ctx, c.Field("chosen"), seq); err != nil {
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
