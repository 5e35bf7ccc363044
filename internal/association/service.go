// Package association is the affairs of the people who run all this: who is a member or a user since when, what they
// have paid, who holds which office, and the circles in which they work. The books and the votes stand on it, in
// packages of their own.
//
// Settings and offices are in the catalog, where they change together with the journal. All else is records in the
// bucket "_association", which are changed in a [Step]. Nothing here ever takes a login or a file from anybody.
//
// The formats are in docs/formats/association.md.
package association

import (
	"cmp"
	"context"
	"errors"
	"log/slog"
	"slices"
	"strings"
	"sync"
	"time"
	"unicode"
	"unicode/utf8"

	"golang.org/x/time/rate"

	"grange/internal/calendar/ical"
	"grange/internal/cluster/catalog"
	"grange/internal/identity/audit"
	"grange/internal/identity/people"
	"grange/internal/lib/phrase"
	"grange/internal/mail/mta"
	"grange/internal/store"
	"grange/internal/store/access"
	"grange/internal/store/db"
)

var (
	// ErrNotFound reports that there is no such record.
	ErrNotFound = db.ErrNotFound
	// ErrDenied reports something that takes an office which who asks does not hold.
	ErrDenied = phrase.NewError(phrase.Denied, "error.forbidden", "this takes an office in the association")
)

// Refuse returns a *phrase.Error that says why a request is invalid.
func Refuse(why phrase.Phrase) error { return &phrase.Error{Phrase: why} }

// Say puts a phrase of this program into words.
func Say(l phrase.Language, p phrase.Phrase) string {
	text, _ := l.Say(p) // a test sees to it that all languages have all texts
	return text
}

// Options are what the service is made of. Those without a default are needed.
type Options struct {
	Store   *store.Store
	Catalog *catalog.Client
	People  *people.People
	// MTA sends letters. Default: none are sent.
	MTA *mta.MTA
	// Name is that of the association until its settings have one, and URL where the console is; "": not known.
	Name, URL string
	// Language finds one by its code. Default: all is English.
	Language func(code string) (phrase.Language, bool)
	Now      func() time.Time
	Logger   *slog.Logger
}

// Service starts nothing, and may be used concurrently.
type Service struct {
	Options
	committer db.Committer

	mu    sync.Mutex
	paces map[string]*rate.Limiter // by person
}

// New makes the service.
func New(o Options) *Service {
	o.Logger = cmp.Or(o.Logger, slog.New(slog.DiscardHandler))
	return &Service{Options: o, committer: db.Committer{RootKey: "root"}, paces: map[string]*rate.Limiter{}}
}

// Office is a task that the association has given to somebody.
type Office string

// The offices.
const (
	Chair     Office = "chair"
	Secretary Office = "secretary"
	Treasurer Office = "treasurer"
	Auditor   Office = "auditor"
)

const maxOfficeHolders = 20

// Offices are all of them, in their usual order.
var Offices = []Office{Chair, Secretary, Treasurer, Auditor}

// duties says whose business each action is.
var duties = map[access.Action][]Office{
	access.AssociationReadRegister: Offices,
	access.AssociationKeepRegister: {Chair, Secretary, Treasurer},
	access.AssociationReadBooks:    {Chair, Treasurer, Auditor},
	access.AssociationKeepBooks:    {Treasurer},
	access.AssociationPreside:      {Chair, Secretary},
}

var associationSetting = db.Setting[Settings]{Prefix: catalog.PeopleSettings + "association"}

// Settings are what the association says of itself.
type Settings struct {
	// On shows the pages, and sends reminders.
	On bool `json:"on"`
	// Officers are the ids of people.
	Officers map[Office][]string `json:"officers,omitempty"`
	Profile
}

// Profile is the settings that officers change themselves.
type Profile struct {
	// Name, Address and Registration (RNA, SIREN or the like) stand on receipts.
	Name         string `json:"name"`
	Address      string `json:"address,omitempty"`
	Registration string `json:"registration,omitempty"`
	// Currency is a sign or a code, such as "€".
	Currency string `json:"currency"`
	// Zone says when a day begins, and Language is that of people who have chosen none.
	Zone     string `json:"zone"`
	Language string `json:"language,omitempty"`
	// FirstMonth begins the financial year.
	FirstMonth time.Month `json:"first_month"`
	// Suggested is for one person and one year. Everybody pays what she likes.
	Suggested map[Status]Cents `json:"suggested,omitempty"`
	// ByYear has dues hold to the end of the financial year, instead of for twelve months.
	ByYear   bool   `json:"by_year,omitempty"`
	HowToPay string `json:"how_to_pay,omitempty"`
	// Public shows the page of figures to everybody. Calendar is a public one on it, as "owner/name".
	Public   bool   `json:"public,omitempty"`
	Calendar string `json:"calendar,omitempty"`
}

// Location is that of Zone.
func (p *Profile) Location() *time.Location {
	zone, _ := ical.Zone(p.Zone) // it was checked
	return cmp.Or(zone, time.UTC)
}

// YearEnd is the last day of the financial year that a day is in.
func (p *Profile) YearEnd(d Day) Day {
	next := DayOf(time.Date(d.Time().Year(), p.FirstMonth, 1, 0, 0, 0, 0, time.UTC))
	if next <= d {
		next = next.Add(1, 0, 0)
	}
	return next.Add(0, 0, -1)
}

func (s *Service) settingsIn(v catalog.View) (*Settings, uint64, error) {
	row, err := associationSetting.GetRow(v, "")
	if errors.Is(err, db.ErrNotFound) {
		return &Settings{Profile: Profile{Name: s.Name, Currency: "€", Zone: "UTC", FirstMonth: time.January}}, 0, nil
	}
	return row.Value, row.Revision, err
}

// Settings are as of the last look at the catalog, with which every request that has a login begins, or later.
func (s *Service) Settings() (*Settings, error) {
	found, _, err := s.settingsIn(s.Catalog.View())
	return found, err
}

// Today is the day where the association is.
func (s *Service) Today(settings *Settings) Day { return DayOf(s.Now().In(settings.Location())) }

// Allows tells whether a person holds an office for one of the actions access.Association….
func (s *Settings) Allows(p *people.Person, action access.Action) bool {
	q := access.Request{Who: p.Principal(p.Account), Action: action}
	for _, office := range duties[action] {
		q.Managers = append(q.Managers, s.Officers[office]...)
	}
	return p.State == people.Active && access.Decide(q).Allowed
}

// May is ErrDenied unless somebody may do that. An actor who is no person has the admin token, and so the disks.
func (s *Service) May(by people.Actor, action access.Action) error {
	if by.Person == "" {
		return nil
	}
	settings, err := s.Settings()
	p, failure := people.Snapshot{View: s.Catalog.View()}.Person(by.Person)
	if err != nil || failure != nil || !settings.Allows(p, action) {
		return cmp.Or(err, failure, ErrDenied)
	}
	return nil
}

// amend is for administrators, and for those who may do the action.
func (s *Service) amend(
	ctx context.Context, by people.Actor, action access.Action, entry audit.Entry, edit func(*Settings) error,
) error {
	return s.People.Amend(ctx, by, func(a *people.Amendment) error {
		settings, revision, err := s.settingsIn(a.View)
		if err == nil && s.May(by, access.PeopleManage) != nil {
			err = s.May(by, action)
		}
		if err != nil {
			return err
		}
		err = edit(settings)
		a.Write(associationSetting.Change("", settings, revision))
		a.Note(entry)
		return err
	})
}

// Turn has an administrator show or hide the service. Nothing is deleted.
func (s *Service) Turn(ctx context.Context, by people.Actor, on bool) error {
	return s.amend(ctx, by, access.PeopleManage, audit.Entry{Action: audit.AffairsChanged}, func(s *Settings) error {
		s.On = on
		return nil
	})
}

// Appoint has an administrator give an office to a person, or take it from her.
func (s *Service) Appoint(ctx context.Context, by people.Actor, p *people.Person, office Office, holds bool) error {
	entry := audit.Entry{Action: audit.OfficeTaken, Person: p.ID, Name: p.Name, Detail: string(office)}
	if holds {
		entry.Action = audit.OfficeGiven
	}
	return s.amend(ctx, by, access.PeopleManage, entry, func(s *Settings) error {
		holders := slices.DeleteFunc(s.Officers[office], func(id string) bool { return id == p.ID })
		if holds {
			holders = append(holders, p.ID)
		}
		if s.Officers == nil {
			s.Officers = map[Office][]string{}
		}
		s.Officers[office] = holders
		if !slices.Contains(Offices, office) || len(holders) > maxOfficeHolders {
			return Refuse(phrase.New("affairs.too-many"))
		}
		return nil
	})
}

// SetProfile replaces it.
func (s *Service) SetProfile(ctx context.Context, by people.Actor, p Profile) error {
	if err := p.check(); err != nil {
		return err
	}
	entry := audit.Entry{Action: audit.AffairsChanged}
	return s.amend(ctx, by, access.AssociationKeepRegister, entry, func(s *Settings) error {
		s.Profile = p
		return nil
	})
}

func (p *Profile) check() error {
	if _, err := ical.Zone(p.Zone); err != nil || p.FirstMonth < time.January || p.FirstMonth > time.December {
		return Refuse(phrase.New("affairs.zone", p.Zone))
	}
	return cmp.Or(CheckName(p.Name), CheckName(p.Currency), checkAmount(p.Suggested[Member]),
		checkAmount(p.Suggested[User]),
		CheckTexts(2000, p.Address, p.Registration, p.Zone, p.Language, p.HowToPay, p.Calendar))
}

// CheckName refuses what is not one line of 1 to 200 characters.
func CheckName(text string) error {
	if strings.TrimSpace(text) == "" || strings.ContainsFunc(text, unicode.IsControl) {
		return Refuse(phrase.New("affairs.name"))
	}
	return CheckTexts(200, text)
}

// CheckTexts refuses what is no UTF-8, or has more than so many characters.
func CheckTexts(most int, texts ...string) error {
	for _, text := range texts {
		if !utf8.ValidString(text) || utf8.RuneCountInString(text) > most {
			return Refuse(phrase.New("affairs.text", most))
		}
	}
	return nil
}
