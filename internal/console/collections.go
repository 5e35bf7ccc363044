package console

import (
	"archive/zip"
	"cmp"
	"errors"
	"fmt"
	"io"
	"net/url"
	"slices"
	"strings"
	"time"

	"grange/internal/calendar"
	"grange/internal/calendar/ical"
	"grange/internal/identity/people"
	"grange/internal/lib/phrase"
	"grange/internal/store/access"
)

// ownCollections is what it takes to ask for these pages. The rest is for package calendar to decide.
const ownCollections = access.PeopleReadPerson

// zoneCookie is the time zone of the browser, which calendar.js tells.
const zoneCookie = "grange-zone"

// collectionRoutes are what calendars and address books have in common. "in" names a collection, "name" an object.
func collectionRoutes(base string) []*route {
	return []*route{
		page(base+"/all", ownCollections, inHome(showCollections)),
		form(base+"/all", "", ownCollections, inHome(createCollection)),
		form(base+"/all", "undelete", ownCollections, inHome(changeDeletedCollection)),
		form(base+"/all", "purge", ownCollections, inHome(changeDeletedCollection)).afterLogin(),
		page(base+"/settings", ownCollections, inCollection(showCollection)),
		form(base+"/settings", "", ownCollections, inCollection(changeCollection)),
		form(base+"/settings", "share", ownCollections, inCollection(shareCollection)),
		form(base+"/settings", "import", ownCollections, inCollection(importCollection)).transfer(),
		form(base+"/settings", "export", ownCollections, inCollection(exportCollection)).transfer(),
		form(base+"/settings", "delete", ownCollections, inCollection(deleteCollection)),
		page(base+"/history", ownCollections, inCollection(showHistory)),
		form(base+"/history", "", ownCollections, inCollection(undoChange)),
		form(base+"/history", "forget", ownCollections, inCollection(forgetHistory)).afterLogin(),
	}
}

// HasCalendars tells templates whether there are such pages.
func (v *view) HasCalendars() bool { return v.server.o.Calendars != nil }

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

	language *language
}

// withShelf opens one for as long as a function runs.
func (c *call) withShelf(kind calendar.Kind, use func(*shelf) error) error {
	if c.server.o.Calendars == nil {
		return errNoPage
	}
	keys, err := c.session.PrivateKeys()
	if err != nil {
		return err
	}
	home, err := c.server.o.Calendars.Home(c.ctx, c.person(), keys)
	if err != nil {
		return err
	}
	defer home.Close()
	home.Address = c.actor().Address
	s := &shelf{home: home, kind: kind, Zone: c.zone(), DAV: c.server.o.Devices.DAV, language: c.language}
	s.Language = c.language.phrases()
	all, err := home.Collections(c.ctx, kind)
	for _, one := range all {
		locked, failure := one.IsLocked(c.ctx)
		if err = cmp.Or(err, failure); locked {
			s.Locked = append(s.Locked, one)
		} else {
			s.All = append(s.All, one)
		}
	}
	if err != nil {
		return err
	}
	s.In = s.named(c.param("in"))
	return use(s)
}

// zone is that in which a form was shown, else that of the browser, else UTC.
func (c *call) zone() *time.Location {
	name := c.field("zone")
	if told, err := c.r.Cookie(zoneCookie); err == nil {
		name = cmp.Or(name, told.Value)
	}
	if zone, err := ical.Zone(fmt.Sprintf("%.40s", name)); err == nil {
		return zone
	}
	return time.UTC
}

func (s *shelf) named(name string) *calendar.Collection {
	for _, one := range slices.Concat(s.All, s.Locked) {
		if one.Name == name {
			return one
		}
	}
	return nil
}

func inHome(handle func(*call, *shelf) error) func(*call) error {
	return func(c *call) error {
		kind := calendar.Calendar
		if strings.HasPrefix(c.r.URL.Path, "/contacts") {
			kind = calendar.AddressBook
		}
		return c.withShelf(kind, func(s *shelf) error { return handle(c, s) })
	}
}

func inCollection(handle func(*call, *shelf) error) func(*call) error {
	return inHome(func(c *call, s *shelf) error {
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
		return withQuery("/calendar"+page, more...)
	}
	return withQuery("/contacts"+page, more...)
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

func showCollections(c *call, s *shelf) error {
	p := struct {
		*shelf
		Deleted []*calendar.Collection
		Owners  []people.Owner
		Links   []*calendar.Link
	}{shelf: s}
	var errs [3]error
	p.Deleted, errs[0] = s.home.Deleted(c.ctx, s.kind)
	p.Owners, errs[1] = c.server.o.People.Owners(c.ctx, c.person())
	p.Links, errs[2] = s.home.Links(c.ctx)
	if err := errors.Join(errs[:]...); err != nil {
		return err
	}
	return c.show("collections", p)
}

// slug makes a name for addresses of a title.
func slug(title string) string {
	words := strings.FieldsFunc(phrase.Fold(title), func(r rune) bool {
		return (r < 'a' || r > 'z') && (r < '0' || r > '9')
	})
	return cmp.Or(fmt.Sprintf("%.30s", strings.Join(words, "-")), calendar.NewID()[:8])
}

func createCollection(c *call, s *shelf) (err error) {
	p := calendar.Properties{DisplayName: strings.TrimSpace(c.field("title"))}
	if s.Calendars() {
		p.Color, p.TimeZone = calendar.Colors[len(s.All)%len(calendar.Colors)], s.Zone.String()
	}
	owner, name := cmp.Or(c.field("owner"), c.person().ID), cmp.Or(c.field("address"), slug(p.DisplayName))
	switch {
	case s.Calendars() && c.field("as") == "room":
		s.In, err = s.home.CreateRoom(c.ctx, owner, name, p)
	case s.Calendars() && c.field("as") == "feed":
		s.In, err = s.home.Subscribe(c.ctx, owner, name, c.field("feed"), p)
	default:
		s.In, err = s.home.CreateFor(c.ctx, owner, s.kind, name, p)
	}
	if err != nil {
		return err
	}
	return c.done("saved", s.About("/settings"))
}

func changeDeletedCollection(c *call, s *shelf) error {
	change := s.home.Undelete
	if c.route.do == "purge" {
		change = s.home.Purge
	}
	owner, collection, _ := strings.Cut(c.field("which"), ".")
	return c.saved(s.URL("/all"), change(c.ctx, owner, collection))
}

// saved leads on, unless there is an error.
func (c *call) saved(next string, err error) error {
	if err != nil {
		return err
	}
	return c.done("saved", next)
}

func createCalendarLink(c *call, s *shelf) error {
	chosen := slices.DeleteFunc(slices.Clone(s.All), func(one *calendar.Collection) bool {
		return !slices.Contains(c.r.PostForm["shows"], one.Name)
	})
	if len(chosen) == 0 {
		return sentence("cal.link.choose")
	}
	_, err := s.home.NewLink(c.ctx, c.field("for"), c.field("busy") != "", chosen...)
	return c.saved(s.URL("/all")+"#links", err)
}

func revokeCalendarLink(c *call, s *shelf) error {
	return c.saved(s.URL("/all"), s.home.RevokeLink(c.ctx, c.field("link")))
}

type collectionPage struct {
	*shelf
	Shares     []calendar.Share
	Principals []calendar.Principal
	Imported   calendar.Imported
	// Public is its address without an extension; "": it has none.
	Public    string
	IsDefault bool
}

// Snippet shows the calendar on a home page.
func (p *collectionPage) Snippet() string {
	return frameFor(p.Public+".html", p.In.Title())
}

// ZoneName is that of the calendar, or for one that has none, hers.
func (p *collectionPage) ZoneName() string {
	if p.In.TimeZone == "" {
		return p.Zone.String()
	}
	return p.In.Location().String()
}

func showCollection(c *call, s *shelf) (err error) {
	p := &collectionPage{shelf: s, Imported: calendar.Imported{Stored: c.position("done"), Refused: c.position("skipped")}}
	var public bool
	if p.Shares, public, err = s.In.Shares(); err != nil {
		return err
	}
	if public {
		p.Public = s.DAV + "/dav/public/" + s.In.Owner.Name + "/" + url.PathEscape(s.In.OwnName)
	}
	if p.Principals, err = s.home.Principals(c.ctx); err != nil {
		return err
	}
	first, err := s.home.Default(c.ctx)
	p.IsDefault = err == nil && first.ID == s.In.ID
	return c.show("collection", p)
}

func changeCollection(c *call, s *shelf) error {
	err := s.In.SetProperties(c.ctx, func(p *calendar.Properties) {
		p.DisplayName, p.Color = strings.TrimSpace(c.field("title")), c.field("color")
		p.Description, p.Transparent = c.field("description"), c.field("busy") == ""
		if zone := strings.TrimSpace(c.field("its-zone")); zone != p.Location().String() {
			p.TimeZone = zone
		}
	})
	if err == nil && c.field("default") != "" {
		err = s.home.SetDefault(c.ctx, s.In.Name)
	}
	return c.saved(s.About("/settings"), err)
}

func shareCollection(c *call, s *shelf) (err error) {
	switch how := c.field("how"); how {
	case "private":
		err = s.In.MakePrivate(c.ctx)
	case "publish", "withdraw":
		if s.In.TimeZone == "" { // else its page would tell times in UTC
			err = s.In.SetProperties(c.ctx, func(p *calendar.Properties) { p.TimeZone = s.Zone.String() })
		}
		err = cmp.Or(err, s.In.Publish(c.ctx, how == "publish"))
	default:
		right := map[string]calendar.Right{"read": calendar.Read, "write": calendar.Write}[how]
		if err = s.In.Share(c.ctx, c.field("with"), right); errors.Is(err, calendar.ErrNotFound) {
			err = calendar.UnknownGuest(c.field("with"))
		}
	}
	return c.saved(s.About("/settings"), err)
}

func importCollection(c *call, s *shelf) error {
	return c.receiveFile(calendar.ImportMax, func(data []byte) error {
		n, err := s.In.Import(c.ctx, data)
		if err != nil || n == (calendar.Imported{}) {
			return cmp.Or(err, ical.ErrSyntax)
		}
		return c.leadTo(s.About("/settings", "done", n.Stored, "skipped", n.Refused))
	})
}

// receiveFile reads the file of a form into memory. Of one that has more than so many bytes it reads one more.
func (c *call) receiveFile(most int64, use func(data []byte) error) error {
	var data []byte
	err := c.receiveForm(func(_ string, file io.Reader) (err error) {
		data, err = io.ReadAll(c.share.Reader(io.LimitReader(file, most+1)))
		return err
	})
	if err != nil {
		return err
	}
	return use(data)
}

// pageFrom is so many of a list, and where the next page begins; 0: there is none.
func pageFrom[T any](all []T, from, most int) (page []T, next int) {
	if page = all[min(from, len(all)):]; len(page) > most {
		return page[:most], from + most
	}
	return page, 0
}

func exportCollection(c *call, s *shelf) error {
	return c.sendExport(slug(s.In.Title())+s.kind.Extension(), "application/octet-stream", func(w io.Writer) error {
		return calendar.Export(c.ctx, w, "", s.In)
	})
}

// exportCollections adds her own calendars and address books to the archive of all her data.
func (c *call) exportCollections(archive *zip.Writer) error {
	add := func(s *shelf) error {
		for _, one := range s.All {
			if one.Owner.ID != c.person().ID {
				continue
			}
			name := s.URL("/")[1:] + url.PathEscape(one.Name) + s.kind.Extension()
			file, err := archive.CreateHeader(&zip.FileHeader{Name: name, Method: zip.Deflate, Modified: c.server.o.Now()})
			if err == nil {
				err = calendar.Export(c.ctx, file, "", one)
			}
			if err != nil {
				return err
			}
		}
		return nil
	}
	return errors.Join(c.withShelf(calendar.Calendar, add), c.withShelf(calendar.AddressBook, add))
}

func deleteCollection(c *call, s *shelf) error { return c.saved(s.URL("/all"), s.In.Delete(c.ctx)) }
