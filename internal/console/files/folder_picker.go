package files

import (
	"cmp"
	"net/http"
	"net/url"
	"slices"
	"strings"

	"grange/internal/console/shell"
	"grange/internal/console/shell/spaces"
	"grange/internal/files"
)

// The folder picker stands between a form and its handler. The form is posted to folderPickerURL. The picker carries
// its fields from step to step, and posts them to the handler with "space" and "folder". It answers only to POST, so
// no link from elsewhere can choose the handler. folder-picker.js shows the steps in a dialog.

const folderPickerPath = "/folder-picker"

// folderPickerURL begins a choice. verb is "move", "copy" or "save"; action is the path of the handler. start may be
// the ID of a top-level folder and a folder in it.
func folderPickerURL(verb, action string, start ...string) string {
	q := url.Values{"verb": {verb}, "action": {action}}
	if len(start) == 2 {
		q.Set("space", start[0])
		q.Set("path", start[1])
	}
	return folderPickerPath + "?" + q.Encode()
}

type folderPickerPage struct {
	*spaces.Location // nil: there is no folder to write in
	Verb, Action     string
	Fields           url.Values
	Places           []files.TopFolder
	Folders          []files.Entry
	Pager            pager
	// IsSource says that everything to be moved is in this folder already.
	IsSource bool
}

// Step is the URL that shows a folder.
func (p *folderPickerPage) Step(space, path string) string {
	return folderPickerURL(p.Verb, p.Action, space, path)
}

func showFolderPicker(c *request) error { return c.showFolderPickerAt(c.Param("path")) }

func (c *request) showFolderPickerAt(path string) error {
	if c.HTTP.Method != http.MethodPost {
		return c.Redirect("/files")
	}
	p := &folderPickerPage{
		Verb: c.Param("verb"), Action: c.Param("action"), Fields: c.postedFields("space", "folder", "new-folder"),
	}
	if !slices.Contains([]string{"move", "copy", "save"}, p.Verb) || !isLocalPath(p.Action) || !files.IsFolder(path) {
		return shell.ErrForm
	}
	places, err := c.app.Spaces.Files.TopFolders(c.Ctx, c.Person())
	if err != nil {
		return err
	}
	space := c.Param("space")
	p.Places = slices.DeleteFunc(places, func(top files.TopFolder) bool {
		return top.Access < files.WriteAccess || top.File != "" || top.Site && top.ID != space
	})
	if len(p.Places) == 0 {
		return c.Show("folder-picker", p)
	}
	if !slices.ContainsFunc(p.Places, func(top files.TopFolder) bool { return top.ID == space }) {
		space = p.Places[0].ID
		path = ""
	}
	return c.app.Spaces.With(c.Request, space, func(at *spaces.Location) error {
		at.Path = path
		p.Location = at
		if err := c.listDestinations(p); err != nil {
			return err
		}
		return c.Show("folder-picker", p)
	})
}

// listDestinations lists the subfolders, without those that are being moved or copied.
func (c *request) listDestinations(p *folderPickerPage) error {
	listing, err := p.Tree.ListSorted(c.Ctx, p.Path, c.Param("after"), files.SortOrder{})
	if err != nil {
		return err
	}
	var chosen []string
	if c.Field("source") == p.Tree.ID() {
		chosen = c.HTTP.PostForm["chosen"]
	}
	destinations := &files.Listing{Next: listing.Next}
	for _, e := range listing.Entries {
		if files.IsFolder(e.Path) && !slices.Contains(chosen, e.Path) {
			destinations.Entries = append(destinations.Entries, e)
		}
	}
	p.Folders, p.Pager = c.cutPage(destinations, func(after, page string) string {
		return p.Step(p.Tree.ID(), p.Path) + "&" + url.Values{"after": {after}, "page": {cmp.Or(page, "1")}}.Encode()
	})
	p.IsSource = p.Verb == "move" && len(chosen) > 0 &&
		!slices.ContainsFunc(chosen, func(path string) bool { return p.FolderOf(path) != p.Path })
	return nil
}

// makeFolderInPicker makes a folder, and shows it.
func makeFolderInPicker(c *request) error {
	return c.app.Spaces.With(c.Request, c.Param("space"), func(at *spaces.Location) error {
		path, err := c.createFolder(at.Tree, at.Path, "new-folder")
		if err != nil {
			return err
		}
		return c.showFolderPickerAt(path)
	})
}

func isLocalPath(target string) bool {
	u, err := url.Parse(target)
	return err == nil && u.Host == "" && strings.HasPrefix(target, "/") && !strings.HasPrefix(target, "//") &&
		!strings.Contains(target, `\`)
}

// Owns tells whether a place is the requester's own.
func (*folderPickerPage) Owns(top files.TopFolder) bool { return top.Kind == files.OwnFolder }
