package calendar

import (
	"cmp"
	"errors"
	"io"
	"net/url"
	"slices"
	"strings"
	"time"

	"grange/internal/calendar"
	"grange/internal/calendar/ical"
	"grange/internal/console/shell"
	"grange/internal/console/shell/picker"
	"grange/internal/identity/people"
	"grange/internal/lib/phrase"
	"grange/internal/store/access"
)

// ownCollections is what it takes to ask for these pages. The rest is for package calendar to decide.
const ownCollections = access.PeopleReadPerson

// collectionRoutes are what calendars and address books have in common. "in" names a collection, "name" an object.
func collectionRoutes(base string) []*route {
	return []*route{
		shell.Page(base+"/all", ownCollections, inHome(showCollections)),
		shell.Form(base+"/all", "", ownCollections, inHome(createCollection)),
		shell.Form(base+"/all", "undelete", ownCollections, inHome(changeDeletedCollection)),
		shell.Form(base+"/all", "purge", ownCollections, inHome(changeDeletedCollection)).AfterLogin(),
		shell.Page(base+"/settings", ownCollections, inCollection(showCollection)),
		shell.Form(base+"/settings", "", ownCollections, inCollection(changeCollection)),
		shell.Form(base+"/settings", "share", ownCollections, inCollection(shareCollection)),
		shell.Form(base+"/settings", "import", ownCollections, inCollection(importCollection)).Streaming(),
		shell.Form(base+"/settings", "import-table", ownCollections, inCollection(previewContacts)).Streaming(),
		shell.Form(base+"/settings", "export", ownCollections, inCollection(exportCollection)).Streaming(),
		shell.Form(base+"/settings", "delete", ownCollections, inCollection(deleteCollection)),
		shell.Page(base+"/history", ownCollections, inCollection(showHistory)),
		shell.Form(base+"/history", "", ownCollections, inCollection(undoChange)),
		shell.Form(base+"/history", "forget", ownCollections, inCollection(forgetHistory)).AfterLogin(),
	}
}

// shelf is her calendars, or her address books.
type shelf struct {
	calendar.Words
	home *calendar.Home
	kind calendar.Kind
	// All are those that she can open. Locked ones wait for a key that she has lost.
	All, Locked []*calendar.Collection
	In          *calendar.Collection // that the page is about; nil: none
	Zone        *time.Location
	// DAV is where strangers and programs find them; "": nowhere.
	DAV string

	language *shell.Language
}

// withShelf opens one for as long as a function runs.
func (c *request) withShelf(kind calendar.Kind, use func(*shelf) error) error {
	if c.app.Calendars == nil {
		return shell.ErrNoPage
	}
	keys, err := c.Session.PrivateKeys()
	if err != nil {
		return err
	}
	home, err := c.app.Calendars.Home(c.Ctx, c.Person(), keys)
	if err != nil {
		return err
	}
	defer home.Close()
	home.Address = c.Actor().Address
	s := &shelf{home: home, kind: kind, Zone: c.TimeZone(), DAV: c.app.DAVURL, language: c.Language}
	s.Language = c.Language.Phrases()
	all, err := home.Collections(c.Ctx, kind)
	for _, one := range all {
		// Her first calendar got its name before her language was known.
		if one.Name == calendar.FirstCalendar && one.DisplayName == phrase.New("first-calendar").String() {
			one.DisplayName = c.Language.Say("phrase.first-calendar")
		}
		locked, failure := one.IsLocked(c.Ctx)
		if err = cmp.Or(err, failure); locked {
			s.Locked = append(s.Locked, one)
		} else {
			s.All = append(s.All, one)
		}
	}
	if err != nil {
		return err
	}
	s.In = s.named(c.Param("in"))
	return use(s)
}

func (s *shelf) named(name string) *calendar.Collection {
	for _, one := range slices.Concat(s.All, s.Locked) {
		if one.Name == name {
			return one
		}
	}
	return nil
}

func inHome(handle func(*request, *shelf) error) func(*request) error {
	return func(c *request) error {
		kind := calendar.Calendar
		if strings.HasPrefix(c.HTTP.URL.Path, "/contacts") {
			kind = calendar.AddressBook
		}
		return c.withShelf(kind, func(s *shelf) error { return handle(c, s) })
	}
}

func inCollection(handle func(*request, *shelf) error) func(*request) error {
	return inHome(func(c *request, s *shelf) error {
		if s.In == nil {
			return calendar.ErrNotFound
		}
		return handle(c, s)
	})
}

// Calendars tells which kind it has.
func (s *shelf) Calendars() bool { return s.kind == calendar.Calendar }

// URL is the address of a page about this kind. more are names and values for its query, in turn.
func (s *shelf) URL(page string, more ...any) string {
	if s.Calendars() {
		return shell.WithQuery("/calendar"+page, more...)
	}
	return shell.WithQuery("/contacts"+page, more...)
}

// About is URL for a page about the collection.
func (s *shelf) About(page string, more ...any) string {
	return s.URL(page, append(more, "in", s.In.Name)...)
}

// Writable are those into which she can put something new.
func (s *shelf) Writable() []*calendar.Collection {
	return slices.DeleteFunc(slices.Clone(s.All), func(one *calendar.Collection) bool {
		return !one.Writable() || !one.Takes("VEVENT")
	})
}

// Owns tells whether she decides about a collection.
func (*shelf) Owns(one *calendar.Collection) bool { return one.Right == calendar.Own }

func showCollections(c *request, s *shelf) error {
	p := struct {
		*shelf
		Deleted []*calendar.Collection
		Owners  []people.Owner
		Links   []*calendar.Link
	}{shelf: s}
	var errs [3]error
	p.Deleted, errs[0] = s.home.Deleted(c.Ctx, s.kind)
	p.Owners, errs[1] = c.People.Owners(c.Ctx, c.Person())
	p.Links, errs[2] = s.home.Links(c.Ctx)
	if err := errors.Join(errs[:]...); err != nil {
		return err
	}
	return c.Show("collections", p)
}

func createCollection(c *request, s *shelf) (err error) {
	p := calendar.Properties{DisplayName: strings.TrimSpace(c.Field("title"))}
	if s.Calendars() {
		p.Color, p.TimeZone = calendar.Colors[len(s.All)%len(calendar.Colors)], s.Zone.String()
	}
	owner, name := cmp.Or(c.Field("owner"), c.Person().ID), cmp.Or(c.Field("address"), shell.Slug(p.DisplayName))
	switch {
	case s.Calendars() && c.Field("as") == "room":
		s.In, err = s.home.CreateRoom(c.Ctx, owner, name, p)
	case s.Calendars() && c.Field("as") == "feed":
		s.In, err = s.home.Subscribe(c.Ctx, owner, name, c.Field("feed"), p)
	default:
		s.In, err = s.home.CreateFor(c.Ctx, owner, s.kind, name, p)
	}
	if err != nil {
		return err
	}
	return c.Done("saved", s.About("/settings"))
}

func changeDeletedCollection(c *request, s *shelf) error {
	change := s.home.Undelete
	if c.Route.Form == "purge" {
		change = s.home.Purge
	}
	owner, collection, _ := strings.Cut(c.Field("which"), ".")
	return c.Saved(s.URL("/all"), change(c.Ctx, owner, collection))
}

func createCalendarLink(c *request, s *shelf) error {
	chosen := slices.DeleteFunc(slices.Clone(s.All), func(one *calendar.Collection) bool {
		return !slices.Contains(c.HTTP.PostForm["shows"], one.Name)
	})
	if len(chosen) == 0 {
		return shell.FormError("cal.link.choose")
	}
	_, err := s.home.NewLink(c.Ctx, c.Field("for"), c.Field("busy") != "", chosen...)
	return c.Saved(s.URL("/all")+"#links", err)
}

func revokeCalendarLink(c *request, s *shelf) error {
	return c.Saved(s.URL("/all"), s.home.RevokeLink(c.Ctx, c.Field("link")))
}

type collectionPage struct {
	*shelf
	Shares   []calendar.Share
	Imported calendar.Imported
	// Public is its address without an extension; "": it has none.
	Public    string
	IsDefault bool
}

// Snippet shows the calendar on a home page.
func (p *collectionPage) Snippet() string {
	return shell.EmbedCode(p.Public+".html", p.In.Title())
}

// ZoneName is that of the calendar, or for one that has none, hers.
func (p *collectionPage) ZoneName() string {
	if p.In.TimeZone == "" {
		return p.Zone.String()
	}
	return p.In.Location().String()
}

// Reason tells why an import left something out.
func (p *collectionPage) Reason(note calendar.ImportNote) string {
	return p.Language.SentenceOr(&note.Reason, "")
}

func showCollection(c *request, s *shelf) error {
	return showCollectionAfter(c, s, calendar.Imported{Stored: c.OffsetParam("done")})
}

func showCollectionAfter(c *request, s *shelf, imported calendar.Imported) (err error) {
	p := &collectionPage{shelf: s, Imported: imported}
	var public bool
	if p.Shares, public, err = s.In.Shares(); err != nil {
		return err
	}
	if public {
		p.Public = s.DAV + "/dav/public/" + s.In.Owner.Name + "/" + url.PathEscape(s.In.OwnName)
	}
	first, err := s.home.Default(c.Ctx)
	p.IsDefault = err == nil && first.ID == s.In.ID
	return c.Show("collection", p)
}

func changeCollection(c *request, s *shelf) error {
	err := s.In.SetProperties(c.Ctx, func(p *calendar.Properties) {
		p.DisplayName, p.Color = strings.TrimSpace(c.Field("title")), c.Field("color")
		p.Description, p.Transparent = c.Field("description"), c.Field("busy") == ""
		if zone := strings.TrimSpace(c.Field("its-zone")); zone != p.Location().String() {
			p.TimeZone = zone
		}
	})
	if err == nil && c.Field("default") != "" {
		err = s.home.SetDefault(c.Ctx, s.In.Name)
	}
	return c.Saved(s.About("/settings"), err)
}

func shareCollection(c *request, s *shelf) (err error) {
	switch how := c.Field("how"); how {
	case "private":
		err = s.In.MakePrivate(c.Ctx)
	case "publish", "withdraw":
		if s.In.TimeZone == "" { // else its page would tell times in UTC
			err = s.In.SetProperties(c.Ctx, func(p *calendar.Properties) { p.TimeZone = s.Zone.String() })
		}
		err = cmp.Or(err, s.In.Publish(c.Ctx, how == "publish"))
	case "read":
		err = shareWithPicked(c, s, calendar.Read)
	case "write":
		err = shareWithPicked(c, s, calendar.Write)
	default:
		err = s.In.Share(c.Ctx, c.Field("with"), calendar.None)
	}
	return c.Saved(s.About("/settings"), err)
}

// shareWithPicked gives a right to each person and group in the field "with".
func shareWithPicked(c *request, s *shelf, right calendar.Right) error {
	entries, err := c.app.Picker.Resolve(c.Request, "with", picker.Sharing)
	if err != nil {
		return err
	}
	if len(entries) == 0 {
		c.InvalidField = "with"
		return shell.FormError("cal.with.nobody")
	}
	for _, entry := range entries {
		var name string
		if entry.Group != nil {
			name = entry.Group.Name
		} else {
			name = entry.Person.Name
		}
		if err := s.In.Share(c.Ctx, name, right); err != nil {
			return err
		}
	}
	return nil
}

func importCollection(c *request, s *shelf) error {
	return c.ReceiveFile(calendar.ImportMax, func(data []byte) error { return importContent(c, s, data) })
}

func importContent(c *request, s *shelf, data []byte) error {
	n, err := s.In.Import(c.Ctx, data)
	if err != nil || n.Stored+n.Refused == 0 {
		return cmp.Or(err, ical.ErrSyntax)
	}
	if len(n.Notes) > 0 { // they do not fit into an address
		return showCollectionAfter(c, s, n)
	}
	return c.Redirect(s.About("/settings", "done", n.Stored))
}

func exportCollection(c *request, s *shelf) error {
	name := shell.Slug(s.In.Title()) + s.kind.Extension()
	return c.SendDownload(name, "application/octet-stream", func(w io.Writer) error {
		return calendar.Export(c.Ctx, w, "", s.In)
	})
}

func deleteCollection(c *request, s *shelf) error { return c.Saved(s.URL("/all"), s.In.Delete(c.Ctx)) }
