package console

import (
	"cmp"
	"errors"
	"path"
	"slices"
	"strings"
	"time"

	"grange/internal/association"
	"grange/internal/calendar"
	"grange/internal/identity/people"
	"grange/internal/lib/phrase"
	"grange/internal/store/access"
)

// ourAffairs is what it takes to ask for these pages. What takes an office is for package association to decide.
const ourAffairs = access.PeopleReadGroups

var affairsRoutes = slices.Concat(
	membershipRoutes, registerRoutes, circleRoutes, voteRoutes, assemblyRoutes,
	[]*route{
		page("/affairs", ourAffairs, inAffairs(showAffairs)),
		form("/affairs", "", ourAffairs, inAffairs(changeProfile)).afterLogin(), // it says where money goes
		form("/affairs", "turn", access.PeopleManage, inAffairs(turnAffairs)),
		form("/affairs", "appoint", access.PeopleManage, inAffairs(appoint)).afterLogin(),
	},
	booksRoutes,
)

// affairs is the association as somebody finds it. Templates have it as .Affairs.
type affairs struct {
	*association.Settings
	Today association.Day

	service *association.Service
	call    *call
}

// Affairs is nil where there are no such pages.
func (c *call) Affairs() (*affairs, error) {
	if s := c.server.o.Affairs; s != nil && c.affairs == nil {
		settings, err := s.Settings()
		if err != nil {
			return nil, err
		}
		c.affairs = &affairs{settings, s.Today(settings), s, c}
	}
	return c.affairs, nil
}

func inAffairs(handle func(*call, *affairs) error) func(*call) error {
	return func(c *call) error {
		a, err := c.Affairs()
		if a == nil || !a.On && (c.route.path != "/affairs" || !c.person().IsAdministrator()) {
			return cmp.Or(err, errNoPage)
		}
		return handle(c, a)
	}
}

// InAffairs tells whether the page is one of them.
func (v *view) InAffairs() bool {
	return slices.ContainsFunc(strings.Fields("/affairs /membership /register /circles /votes /assemblies /books"), v.At)
}

// May tells whether she holds an office for an action such as "KeepBooks".
func (a *affairs) May(action string) bool {
	return a.Allows(a.call.person(), access.Action("association:"+action))
}

// Money writes an amount.
func (a *affairs) Money(c association.Cents) string {
	return c.In(a.call.language.phrases(), a.Currency)
}

// Sentence puts a phrase into her words; nil is none.
func (a *affairs) Sentence(p *phrase.Phrase) string {
	return a.call.language.phrases().SentenceOr(p, "")
}

// Date writes a day.
func (a *affairs) Date(d association.Day) string { return a.call.language.day(d.Time()) }

// Who is a person by her id; nil: there is none.
func (a *affairs) Who(personID string) *people.Person {
	p, _ := people.Snapshot{View: a.service.Catalog.View()}.Person(personID) // a page does without a name
	return p
}

// lines is what was typed into a field of several.
func (c *call) lines(name string) string {
	return strings.TrimSpace(strings.ReplaceAll(c.field(name), "\r", ""))
}

func showAffairs(c *call, a *affairs) error {
	if a.On && c.loginIsOld() && (c.person().IsAdministrator() || a.May("KeepRegister")) {
		return c.askLogin("again") // before she types, not afterwards
	}
	everybody, err := c.server.o.People.Directory(c.ctx)
	if err != nil {
		return err
	}
	return c.show("affairs", struct {
		Offices  []association.Office
		Statuses []association.Status
		People   []*people.Listed
		Months   []string // from 1 on
	}{association.Offices, association.Statuses, byLabel(everybody), strings.Fields("- " + c.language.say("months"))})
}

func byLabel(d *people.Directory) []*people.Listed {
	return slices.SortedFunc(slices.Values(d.People), func(a, b *people.Listed) int {
		return cmp.Compare(strings.ToLower(a.Label()), strings.ToLower(b.Label()))
	})
}

func turnAffairs(c *call, a *affairs) error {
	if a.Language == "" { // the first time
		a.Language, a.Zone = c.language.Code, c.zone().String()
		if err := a.service.SetProfile(c.ctx, c.actor(), a.Profile); err != nil {
			return err
		}
	}
	return c.saved("/affairs", a.service.Turn(c.ctx, c.actor(), c.field("turn") == "on"))
}

func appoint(c *call, a *affairs) error {
	p := a.Who(c.field("give") + c.field("take"))
	if p == nil {
		return errNoPage
	}
	return c.saved("/affairs", a.service.Appoint(c.ctx, c.actor(), p, association.Office(c.field("office")),
		c.field("take") == ""))
}

func changeProfile(c *call, a *affairs) (err error) {
	p := association.Profile{
		Name: c.lines("name"), Address: c.lines("address"), Registration: c.lines("registration"),
		Currency: c.lines("currency"), Zone: c.lines("its-zone"), Language: c.field("its-language"),
		FirstMonth: time.Month(number32(c.field("month"))), ByYear: c.field("by-year") != "", HowToPay: c.lines("how"),
		Public: c.field("public") != "", Suggested: map[association.Status]association.Cents{},
	}
	for _, s := range association.Statuses {
		if p.Suggested[s], err = association.ParseCents(c.field(string(s))); err != nil {
			return err
		}
	}
	if p.Calendar, err = c.publicCalendar(c.lines("calendar")); err != nil {
		return err
	}
	return c.saved("/affairs", a.service.SetProfile(c.ctx, c.actor(), p))
}

// publicCalendar makes "owner/name" of any address of one.
func (c *call) publicCalendar(address string) (string, error) {
	if address == "" || c.server.o.Calendars == nil {
		return "", nil
	}
	if _, rest, ok := strings.Cut(address, "/dav/public/"); ok {
		address = strings.TrimSuffix(rest, path.Ext(rest))
	}
	owner, name, _ := strings.Cut(address, "/")
	_, err := c.server.o.Calendars.Published(c.ctx, owner, name)
	if errors.Is(err, calendar.ErrNotFound) {
		err = sentence("affairs.calendar.none")
	}
	return address, err
}
