package association

import (
	"cmp"
	"errors"
	"path"
	"slices"
	"strings"
	"time"

	"grange/internal/association"
	"grange/internal/calendar"
	"grange/internal/console/shell"
	"grange/internal/identity/people"
	"grange/internal/lib/phrase"
	"grange/internal/store/access"
)

// ourAffairs is what it takes to ask for these pages. What takes an office is for package association to decide.
const ourAffairs = access.PeopleReadGroups

var routes = slices.Concat(
	membershipRoutes, registerRoutes, circleRoutes, voteRoutes, assemblyRoutes,
	[]*route{
		shell.Page("/affairs", ourAffairs, inAffairs(showAffairs)),
		shell.Form("/affairs", "", ourAffairs, inAffairs(changeProfile)).AfterLogin(), // it says where money goes
		shell.Form("/affairs", "turn", access.PeopleManage, inAffairs(turnAffairs)),
		shell.Form("/affairs", "appoint", access.PeopleManage, inAffairs(appoint)).AfterLogin(),
	},
	booksRoutes,
)

// affairs is the association as somebody finds it. Templates get it from the function "affairs".
type affairs struct {
	*association.Settings
	Today association.Day

	service *association.Service
	req     *request
}

// Affairs is nil where there are no such pages.
func (c *request) Affairs() (*affairs, error) {
	if s := c.app.Affairs; s != nil && c.affairs == nil {
		settings, err := s.Settings()
		if err != nil {
			return nil, err
		}
		c.affairs = &affairs{settings, s.Today(settings), s, c}
	}
	return c.affairs, nil
}

func inAffairs(handle func(*request, *affairs) error) func(*request) error {
	return func(c *request) error {
		a, err := c.Affairs()
		if a == nil || !a.On && (c.Route.Path != "/affairs" || !c.Person().IsAdministrator()) {
			return cmp.Or(err, shell.ErrNoPage)
		}
		return handle(c, a)
	}
}

// May tells whether she holds an office for an action such as "KeepBooks".
func (a *affairs) May(action string) bool {
	return a.Allows(a.req.Person(), access.Action("association:"+action))
}

// Money writes an amount.
func (a *affairs) Money(c association.Cents) string {
	return c.In(a.req.Language.Phrases(), a.Currency)
}

// Sentence puts a phrase into her words; nil is none.
func (a *affairs) Sentence(p *phrase.Phrase) string {
	return a.req.Language.Phrases().SentenceOr(p, "")
}

// Date writes a day.
func (a *affairs) Date(d association.Day) string { return a.req.Language.Day(d.Time()) }

// Who is a person by her id; nil: there is none.
func (a *affairs) Who(personID string) *people.Person {
	p, _ := people.Snapshot{View: a.service.Catalog.View()}.Person(personID) // a page does without a name
	return p
}

func showAffairs(c *request, a *affairs) error {
	if a.On && c.LoginIsOld() && (c.Person().IsAdministrator() || a.May("KeepRegister")) {
		return c.AskLogin("again") // before she types, not afterwards
	}
	everybody, err := c.People.Directory(c.Ctx)
	if err != nil {
		return err
	}
	return c.Show("affairs", struct {
		Offices  []association.Office
		Statuses []association.Status
		People   []*people.Listed
		Months   []string // from 1 on
	}{association.Offices, association.Statuses, byLabel(everybody), strings.Fields("- " + c.Language.Say("months"))})
}

func byLabel(d *people.Directory) []*people.Listed {
	return slices.SortedFunc(slices.Values(d.People), func(a, b *people.Listed) int {
		return cmp.Compare(strings.ToLower(a.Label()), strings.ToLower(b.Label()))
	})
}

func turnAffairs(c *request, a *affairs) error {
	if a.Language == "" { // the first time
		a.Language, a.Zone = c.Language.Code, c.TimeZone().String()
		if err := a.service.SetProfile(c.Ctx, c.Actor(), a.Profile); err != nil {
			return err
		}
	}
	return c.Saved("/affairs", a.service.Turn(c.Ctx, c.Actor(), c.Field("turn") == "on"))
}

func appoint(c *request, a *affairs) error {
	p := a.Who(c.Field("give") + c.Field("take"))
	if p == nil {
		return shell.ErrNoPage
	}
	return c.Saved("/affairs", a.service.Appoint(c.Ctx, c.Actor(), p, association.Office(c.Field("office")),
		c.Field("take") == ""))
}

func changeProfile(c *request, a *affairs) (err error) {
	p := association.Profile{
		Name: c.TextField("name"), Address: c.TextField("address"), Registration: c.TextField("registration"),
		Currency: c.TextField("currency"), Zone: c.TextField("its-zone"), Language: c.Field("its-language"),
		FirstMonth: time.Month(shell.ParseUint32(c.Field("month"))), ByYear: c.Field("by-year") != "",
		HowToPay: c.TextField("how"),
		Public:   c.Field("public") != "", Suggested: map[association.Status]association.Cents{},
	}
	for _, s := range association.Statuses {
		if p.Suggested[s], err = association.ParseCents(c.Field(string(s))); err != nil {
			return err
		}
	}
	if p.Calendar, err = c.publicCalendar(c.TextField("calendar")); err != nil {
		return err
	}
	return c.Saved("/affairs", a.service.SetProfile(c.Ctx, c.Actor(), p))
}

// publicCalendar makes "owner/name" of any address of one.
func (c *request) publicCalendar(address string) (string, error) {
	if address == "" || c.app.Calendars == nil {
		return "", nil
	}
	if _, rest, ok := strings.Cut(address, "/dav/public/"); ok {
		address = strings.TrimSuffix(rest, path.Ext(rest))
	}
	owner, name, _ := strings.Cut(address, "/")
	_, err := c.app.Calendars.Published(c.Ctx, owner, name)
	if errors.Is(err, calendar.ErrNotFound) {
		err = shell.FormError("affairs.calendar.none")
	}
	return address, err
}
