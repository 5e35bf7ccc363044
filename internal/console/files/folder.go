package files

import (
	"cmp"
	"net/http"
	"net/url"
	"slices"
	"strconv"
	"strings"

	"grange/internal/console/shell"
	"grange/internal/console/shell/spaces"
	"grange/internal/files"
	"grange/internal/store/access"
)

// rowsPerPage is how many entries a page shows. All of them fit into the ZIP archive of a selection.
const rowsPerPage = files.MaxArchiveSelection

// entryRights say which actions a page offers.
type entryRights struct {
	Member   bool // not the visitor of a link
	Writable bool
	Manages  bool
	HasTrash bool // the bucket keeps what is deleted
	Restores bool // and the requester may see that
	Starred  bool
}

func (c *request) rightsAt(at *spaces.Location) (r entryRights, err error) {
	if at.Link != nil {
		return r, nil
	}
	r = entryRights{Member: true, Writable: at.Tree.Writable(), Manages: at.Tree.Manages()}
	r.HasTrash, err = at.Tree.HasTrash(c.Ctx)
	r.Restores = r.HasTrash && at.Tree.May(access.ListBucketVersions, at.Path) == nil
	return r, err
}

// pager is the position of a page in a listing. Its URLs are "" where there is no such page.
type pager struct {
	First, Last, Total int // the first and last entry count from 1
	PreviousURL        string
	NextURL            string
}

// cutPage returns the page that the query asks for. link makes the URL of a page of a part of the listing.
func (c *request) cutPage(l *files.Listing, link func(after, page string) string) ([]files.Entry, pager) {
	pages := max(1, (len(l.Entries)+rowsPerPage-1)/rowsPerPage)
	page := min(max(1, c.OffsetParam("page")), pages)
	p := pager{First: (page-1)*rowsPerPage + 1, Last: min(page*rowsPerPage, len(l.Entries)), Total: len(l.Entries)}
	if page > 1 {
		p.PreviousURL = link(c.Param("after"), strconv.Itoa(page-1))
	}
	if page < pages {
		p.NextURL = link(c.Param("after"), strconv.Itoa(page+1))
	} else if l.Next != "" {
		p.NextURL = link(l.Next, "")
	}
	return slices.Clone(l.Entries[p.First-1 : p.Last]), p // so that the rest can be collected
}

// folderPage is a page of a folder, or of what a search found in it.
type folderPage struct {
	*spaces.Location
	entryRights
	Entries []files.Entry
	Pager   pager
	Search  string
	Order   files.SortOrder
	// InParts says that the folder is too large to be sorted as a whole.
	InParts  bool
	Grid     bool
	Pictures *spaces.Pictures
	// HasOffice says that there is an office server.
	HasOffice bool
	// Dialog names the form that was refused, if it stands in a dialog.
	Dialog string

	position []string // names and values of the query that lead to this page
}

// showPath shows a folder or a file.
func showPath(c *request, at *spaces.Location) error {
	if err := c.findLocks(at); err != nil {
		return err
	}
	rights, err := c.rightsAt(at)
	if err != nil {
		return err
	}
	if rights.Starred, err = at.Tree.IsStarred(c.Ctx, at.Path); err != nil {
		return err
	}
	if !at.IsFolder() {
		return showFile(c, at, rights)
	}
	p := &folderPage{
		Location: at, entryRights: rights, Search: strings.TrimSpace(c.Param("search")), Order: c.sortOrder(),
		HasOffice: c.app.Office != nil, position: c.position(),
	}
	listing, err := c.listFolder(at, p.Order)
	if err != nil {
		return err
	}
	p.Entries, p.Pager = c.cutPage(listing, func(after, page string) string {
		return at.URL("", at.Path, "search", p.Search, "after", after, "page", page)
	})
	if err := at.Tree.ReadOwnDates(c.Ctx, p.Entries); err != nil {
		return err
	}
	p.InParts = p.Search == "" && (listing.Next != "" || c.Param("after") != "")
	p.Grid = c.showsGrid(listing.Entries)
	if slices.Contains([]string{"folder", "text", "document", "rename"}, c.Route.Form) {
		p.Dialog = c.Route.Form
	}
	p.Pictures = spaces.NewPictures(c.Request, at)
	c.allowFormsTo(c.ContentURL) // the download of a selection is redirected there
	return c.Show("folder", p)
}

// listFolder lists the folder, or searches it, as the query says.
func (c *request) listFolder(at *spaces.Location, order files.SortOrder) (*files.Listing, error) {
	search := strings.TrimSpace(c.Param("search"))
	if search == "" {
		return at.Tree.ListSorted(c.Ctx, at.Path, c.Param("after"), order)
	}
	found, err := at.Tree.Search(c.Ctx, at.Path, search, c.Param("after"))
	files.SortEntries(found.Entries, order)
	return &files.Listing{Entries: found.Entries, Next: found.Next}, err
}

// position returns the names and values in the query that say which page of a folder is shown.
func (c *request) position() []string {
	return []string{"search", c.Param("search"), "after", c.Param("after"), "page", c.Param("page")}
}

// allowFormsTo lets the page's forms lead to another origin.
func (c *request) allowFormsTo(origin string) {
	const name = "Content-Security-Policy"
	h := c.Writer.Header()
	h.Set(name, strings.Replace(h.Get(name), "form-action", "form-action "+origin, 1))
}

// Action is the URL of a form after which this page is shown again.
func (p *folderPage) Action(do string) string {
	return p.URL("", p.Path, append([]string{"do", do}, p.position...)...)
}

// ViewURL is this page as a "list" or a "grid".
func (p *folderPage) ViewURL(view string) string {
	return p.URL("", p.Path, append([]string{"view", view}, p.position...)...)
}

// sortColumn is the heading of a column.
type sortColumn struct {
	Key                 files.SortKey
	URL                 string
	Current, Descending bool
}

// Columns are the headings. Each reverses the order if it is the current one; dates and sizes begin with the largest.
func (p *folderPage) Columns() (columns []sortColumn) {
	for _, key := range []files.SortKey{files.SortByName, files.SortByDate, files.SortBySize} {
		column := sortColumn{Key: key, Current: key == p.Order.Key, Descending: p.Order.Descending}
		next := files.SortOrder{Key: key, Descending: key != files.SortByName}
		if column.Current {
			next.Descending = !p.Order.Descending
		}
		column.URL = p.URL("", p.Path, "search", p.Search, "sort", formatOrder(next))
		columns = append(columns, column)
	}
	return columns
}

// entryRow is an entry as a row or a tile shows it.
type entryRow struct {
	files.Entry
	Name, URL  string
	Kind, Icon string
	IsFolder   bool
	// Folder is where a search found the entry.
	Folder string
}

// Row describes an entry.
func (p *folderPage) Row(e files.Entry) entryRow {
	row := entryRow{Entry: e, Name: p.NameOf(e.Path), URL: p.URL("", e.Path), IsFolder: files.IsFolder(e.Path)}
	row.Kind, row.Icon = fileKind(e.Path)
	if p.Search != "" {
		row.Folder = strings.TrimSuffix(strings.TrimPrefix(p.FolderOf(e.Path), p.Path), "/")
	}
	return row
}

// The browser remembers how folders are shown.
const (
	sortCookie = "grange-files-sort"
	viewCookie = "grange-files-view"
)

// preference returns a parameter of the query and has the browser keep it, or else what it has kept. It is "" unless
// it is among the choices.
func (c *request) preference(param, cookie string, choices ...string) string {
	if value := c.Param(param); slices.Contains(choices, value) {
		http.SetCookie(c.Writer, &http.Cookie{
			Name: cookie, Value: value, Path: "/", MaxAge: 365 * 24 * 60 * 60, HttpOnly: true, Secure: c.Browsers.Secure,
			SameSite: http.SameSiteLaxMode,
		})
		return value
	}
	if kept, err := c.HTTP.Cookie(cookie); err == nil && slices.Contains(choices, kept.Value) {
		return kept.Value
	}
	return ""
}

// sortOrder is the order that the requester has chosen last.
func (c *request) sortOrder() files.SortOrder {
	text := c.preference("sort", sortCookie, "name", "-name", "date", "-date", "size", "-size")
	key, descending := strings.CutPrefix(cmp.Or(text, "name"), "-")
	return files.SortOrder{Key: files.SortKey(key), Descending: descending}
}

func formatOrder(o files.SortOrder) string {
	if o.Descending {
		return "-" + string(o.Key)
	}
	return string(o.Key)
}

// showsGrid follows the requester's choice. Until she makes one, a folder with mostly pictures is a grid.
func (c *request) showsGrid(entries []files.Entry) bool {
	if view := c.preference("view", viewCookie, "list", "grid"); view != "" {
		return view == "grid"
	}
	return spaces.MostlyPictures(entries)
}

// newPath is the path in a folder of the name that a field of the form has.
func (c *request) newPath(folder, field string) (string, error) {
	c.InvalidField = field
	name := strings.Trim(c.Field(field), " /")
	if name == "" || !files.IsFolder(folder) {
		return "", files.ErrPath
	}
	return folder + name, nil
}

// createFolder makes the folder that a form names, and returns its path.
func (c *request) createFolder(tree *files.Tree, parent, field string) (string, error) {
	path, err := c.newPath(parent, field)
	if err != nil {
		return "", err
	}
	if found, err := tree.Stat(c.Ctx, path); found != nil || err != nil {
		return "", cmp.Or(err, files.ErrExists)
	}
	return path + "/", tree.Put(c.Ctx, files.Source{Path: path + "/"}, nil)
}

func makeFolder(c *request, at *spaces.Location) error {
	path, err := c.createFolder(at.Tree, at.Path, "name")
	if err != nil {
		return err
	}
	return c.Redirect(at.URL("", path))
}

// renameEntry renames an entry of the page's folder, or what the page is about.
func renameEntry(c *request, at *spaces.Location) error {
	c.InvalidField = "name"
	from := c.Field("chosen")
	to, err := at.Tree.RenameEntry(c.Ctx, from, c.TrimmedField("name"))
	if err != nil {
		return err
	}
	next := at.URL("", at.Path, c.position()...)
	if from == at.Path {
		next = at.URL("", to)
	}
	return c.RedirectWithToast(next, shell.Toast{Text: c.Language.Say("folder.renamed", at.NameOf(to))})
}

// postedFields are the fields of the request's form, for a page that asks a question and then sends them again.
func (c *request) postedFields(without ...string) url.Values {
	fields := url.Values{}
	for name, values := range c.HTTP.PostForm {
		if name != shell.TokenField && !slices.Contains(without, name) {
			fields[name] = values
		}
	}
	return fields
}
