package files

import (
	"net/url"
	"strings"

	"grange/internal/console/shell/spaces"
	"grange/internal/files"
)

// searchPage is a page of what a search has found in all of a person's folders.
type searchPage struct {
	Search  string
	Results []searchRow
	NextURL string // "": this is the last page
}

type searchRow struct {
	entryRow
	FolderURL string
}

func showSearch(c *request) error {
	p := searchPage{Search: strings.TrimSpace(c.Param("search"))}
	all, how := c.app.Spaces.Files, c.app.Spaces.FilesRequest(c.Request)
	results, next, err := all.Search(c.Ctx, c.Person(), p.Search, c.Param("after"), how)
	if err != nil {
		return err
	}
	for _, r := range results {
		at := &spaces.Location{Base: "/files/" + r.Folder.ID}
		parent := at.FolderOf(r.Path)
		row := entryRow{Entry: r.Entry, Name: at.NameOf(r.Path), URL: at.URL("", r.Path), IsFolder: files.IsFolder(r.Path)}
		row.Kind, row.Icon = fileKind(r.Path)
		row.Folder = strings.TrimSuffix(r.Folder.Name+"/"+parent, "/")
		p.Results = append(p.Results, searchRow{row, at.URL("", parent)})
	}
	if next != "" {
		p.NextURL = "/search?" + url.Values{"search": {p.Search}, "after": {next}}.Encode()
	}
	return c.Show("file-search", p)
}
