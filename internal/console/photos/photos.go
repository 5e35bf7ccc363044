// Package photos is the console's timeline: the pictures of all folders that a member can open, by date of taking.
package photos

import (
	"embed"
	"errors"
	"fmt"
	"net/url"
	"strings"
	"time"

	"grange/internal/console/shell"
	"grange/internal/console/shell/spaces"
	"grange/internal/files"
	"grange/internal/files/searchindex"
	"grange/internal/files/thumbnail"
	"grange/internal/store/access"
)

//go:embed pages/*.html
var templates embed.FS

const (
	// pageMemory is what a request holds besides, in bytes: a batch of the listing, and its page.
	pageMemory = 1 << 20
	// monthLayout is the form of the parameter "month".
	monthLayout = "2006-01"
)

// Application returns what the shell needs to serve the timeline.
func Application(opener spaces.Opener) shell.Application {
	show := func(c *shell.Request) error { return showTimeline(c, opener) }
	return shell.Application{
		Routes:    shell.OwnData([]*shell.Route{shell.Page("/photos", access.ListAllMyBuckets, show)}),
		Templates: templates,
		Assets:    []string{"photos.css", "photos.js", "sharing.css"},
		Sidebar:   "files-side",
		Sections: []shell.Section{
			{Destination: shell.Files, Path: "/photos", Label: "photos.title", Icon: "images", Order: 20},
		},
	}
}

// timelinePage is the data of the template "photos".
type timelinePage struct {
	Months []monthSection
	// Folder is the ID of the only top-level folder that is shown; "": all are.
	Folder  string
	Folders []files.TopFolder
	// Choices are all months that have pictures, the newest first.
	Choices []monthChoice
	// Newest and Older are URLs of other pages; "": there is none.
	Newest, Older string
	// Pending counts the pictures whose date of taking is not read yet, and which stand at their file's date.
	Pending int
	// Incomplete says that a folder has too many files to look through.
	Incomplete bool
}

type monthSection struct {
	Title string
	Tiles []shell.PictureTile
}

type monthChoice struct {
	Value, Title string
	Selected     bool
}

func showTimeline(c *shell.Request, opener spaces.Opener) error {
	if err := c.Budget.Take(pageMemory + thumbnail.ReadDatesMemory); err != nil {
		return err
	}
	folders, err := opener.Files.TopFolders(c.Ctx, c.Person())
	if err != nil {
		return fmt.Errorf("list top-level folders: %w", err)
	}
	page := &timelinePage{Folder: c.Param("folder")}
	var shown []files.TopFolder
	for _, folder := range folders {
		if folder.Site {
			continue
		}
		page.Folders = append(page.Folders, folder)
		if page.Folder == "" || page.Folder == folder.ID {
			shown = append(shown, folder)
		}
	}
	opener.Files.PrefetchIndexes(c.Ctx, shown)
	line := newTimeline(startOf(c))
	pictures := newCollector(c, line)
	for _, folder := range shown {
		err := opener.With(c, folder.ID, pictures.collect)
		if err != nil && !errors.Is(err, files.ErrNotFound) && !errors.Is(err, files.ErrDenied) {
			return err
		}
	}
	page.Pending = pictures.pending
	page.Incomplete = pictures.incomplete
	if c.WantsJSON() {
		return c.SendJSON(map[string]int{"pending": page.Pending}, nil)
	}
	if err := page.fill(c, line); err != nil {
		return err
	}
	return c.Show("photos", page)
}

// startOf reads where the page begins: behind the picture of "after", or at the end of "month". nil: at the newest.
func startOf(c *shell.Request) *position {
	if month, err := time.Parse(monthLayout, c.Param("month")); err == nil {
		return &position{taken: month.AddDate(0, 1, 0).Unix() - 1}
	}
	return parsePosition(c.Param("after"))
}

// fill turns the timeline into the sections and links of the page.
func (p *timelinePage) fill(c *shell.Request, line *timeline) error {
	photos, more := line.page()
	for i, one := range photos {
		if i == 0 || one.month() != photos[i-1].month() {
			p.Months = append(p.Months, monthSection{Title: monthTitle(c.Language, one.month())})
		}
		picture, err := spaces.NewPictures(c, one.at).At(one.path, one.etag)
		if err != nil {
			return err
		}
		section := &p.Months[len(p.Months)-1]
		section.Tiles = append(section.Tiles, shell.PictureTile{Picture: picture, Href: one.at.URL("", one.path)})
	}
	for _, month := range line.allMonths() {
		p.Choices = append(p.Choices, monthChoice{
			Value: month.Start().Format(monthLayout), Title: monthTitle(c.Language, month),
			Selected: len(photos) > 0 && month == photos[0].month(),
		})
	}
	query := url.Values{"folder": {p.Folder}}
	if line.hasNewer {
		p.Newest = "/photos?" + query.Encode()
	}
	if more {
		query.Set("after", photos[len(photos)-1].String())
		p.Older = "/photos?" + query.Encode()
	}
	return nil
}

func monthTitle(l *shell.Language, month searchindex.Month) string {
	start := month.Start()
	name := []rune(strings.Fields(l.Say("months"))[start.Month()-1])
	return l.Say("photos.month", strings.ToUpper(string(name[:1]))+string(name[1:]), start.Format("2006"))
}
