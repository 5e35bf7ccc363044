// Package vote is how the association and its circles decide: votes, and assemblies from invitation to signed minutes.
//
// A [Sitting] is a roll with its proxies and its votes: an assembly, or one vote by itself. Each has a partition, and
// each change of it is one association.Step. So nobody votes twice or too late, whichever nodes are asked.
//
// How ballots are kept secret is in mix.go, against whom in docs/officers/secret-ballots.md. The formats are in
// docs/formats/votes.md.
package vote

import (
	"cmp"
	"context"
	"errors"
	"slices"
	"strconv"
	"strings"
	"time"

	"grange/internal/association"
	"grange/internal/association/vote/tally"
	"grange/internal/identity/people"
	"grange/internal/lib/phrase"
	"grange/internal/store/access"
	"grange/internal/store/db"
)

const (
	listPartition = "sittings"
	partitions    = "sitting/" // id

	rollMax     = 4000 // so that a roll, and all ballots of a vote, fit into one item each
	sittingsMax = 5000 // of the association, or of a circle
	keepYears   = 10   // under Object Lock
)

// The tables of a sitting's partition. The first three have one row, whose key is empty.
var (
	sittingTable = db.Table[Sitting]{Prefix: "sitting"}
	rollTable    = db.Table[[]*Voter]{Prefix: "roll"}
	minutesTable = db.Table[Minutes]{Prefix: "minutes"}
	voteTable    = db.Table[Vote]{Prefix: "vote/"}        // by id
	ballotTable  = db.Table[envelope]{Prefix: "ballot/"}  // by vote, voter
	deputyTable  = db.Table[[]*Deputy]{Prefix: "deputy/"} // by vote, voter
	mixTable     = db.Table[[][]byte]{Prefix: "mix/"}     // by vote, how many layers are off
)

// seriesTable holds the ids of the sittings of each Series, the latest first, in listPartition.
var seriesTable db.Table[[]string]

// Service may be copied, and used concurrently.
type Service struct{ Affairs *association.Service }

// New makes the one of a node.
func New(affairs *association.Service) Service { return Service{affairs} }

// Voter is a party of the register, or in a circle a person.
type Voter struct {
	ID string `json:"id"`
	// Name is followed by the login that votes for it, in square brackets, unless they are the same.
	Name string `json:"name"`
	// Person is the id of who logs in for it; "": nobody does.
	Person string `json:"person,omitempty"`
	NoVote bool   `json:"no_vote,omitempty"`

	place int // on the roll
}

// withLogin adds what nobody can choose for the occasion to a name that somebody could.
func withLogin(name string, p *people.Person) string {
	if strings.EqualFold(name, p.Name) {
		return name
	}
	return name + " [" + p.Name + "]"
}

func nameOf(p *people.Person) string { return withLogin(p.Label(), p) }

// Terms are what the statutes say.
type Terms struct {
	// Quorum is a number of voters, or a share of them such as "1/3" or "25%"; "": there is none.
	Quorum string `json:"quorum,omitempty"`
	// ProxiesMax is how many one voter may hold.
	ProxiesMax int `json:"proxies_max,omitempty"`
}

// needed is the quorum among so many voters, rounded up.
func (t Terms) needed(voters int) (int, error) {
	text := strings.NewReplacer("%", "/100", " ", "").Replace(t.Quorum)
	if part, whole, ok := tally.Fraction(text); ok {
		return (voters*part + whole - 1) / whole, nil
	}
	n, err := strconv.ParseUint(cmp.Or(text, "0"), 10, 16)
	if err != nil {
		return 0, refuse("vote.bad-quorum")
	}
	return int(n), nil
}

func (t Terms) check() error {
	_, err := t.needed(0)
	return cmp.Or(err, association.CheckTexts(20, t.Quorum))
}

// Sitting is an assembly, or one vote by itself.
type Sitting struct {
	ID string `json:"id"`
	// Circle is the id of a group; "": it is of the whole association.
	Circle string `json:"circle,omitempty"`
	// Day is that of the roll.
	Day association.Day `json:"day"`
	Terms
	// Proxies are by the voter who gave them. Nobody both gives and holds one.
	Proxies map[string]Proxy `json:"proxies,omitempty"`
	// Withdrawn has the voters who took a proxy back. Only they can give theirs again.
	Withdrawn map[string]bool `json:"withdrawn,omitempty"`
	// Announced is as Assembly.Mailed, for a vote by itself.
	Announced map[string]association.Day `json:"announced,omitempty"`
	Assembly  *Assembly                  `json:"assembly,omitempty"`

	// Roll follows the register until an assembly begins, and never changes after that.
	Roll  []*Voter `json:"-"`
	Votes []*Vote  `json:"-"`
	// Reader is who asks, and Presides whether she runs the sitting.
	Reader   *people.Person `json:"-"`
	Presides bool           `json:"-"`

	voters map[string]*Voter
	// now and today are when it was read.
	now   time.Time
	today association.Day
}

// Voter is nil for who is not on the roll.
func (m *Sitting) Voter(id string) *Voter { return m.voters[id] }

// Vote is nil if there is none with that id.
func (m *Sitting) Vote(id string) *Vote {
	if i := slices.IndexFunc(m.Votes, func(v *Vote) bool { return v.ID == id }); i >= 0 {
		return m.Votes[i]
	}
	return nil
}

func (m *Sitting) those(are func(*Voter) bool) []*Voter {
	return slices.DeleteFunc(slices.Clone(m.Roll), func(v *Voter) bool { return !are(v) })
}

func (v *Voter) hasVote() bool { return v != nil && !v.NoVote }

// Electors are those of the roll who have a vote.
func (m *Sitting) Electors() []*Voter { return m.those((*Voter).hasVote) }

// Needed is the quorum as a number.
func (m *Sitting) Needed() int {
	n, _ := m.needed(len(m.Electors())) // it was checked
	return n
}

func refuse(key string) error { return association.Refuse(phrase.New(key)) }

func (s Service) people() people.Snapshot { return people.Snapshot{View: s.Affairs.Catalog.View()} }

// Presides tells whether somebody holds the votes of a circle, or with "" those of the association.
func (s Service) Presides(p *people.Person, circle string) (bool, error) {
	if circle == "" {
		settings, err := s.Affairs.Settings()
		return err == nil && settings.Allows(p, access.AssociationPreside), err
	}
	g, err := s.people().Group(circle)
	if errors.Is(err, people.ErrNotFound) {
		return false, nil
	}
	return err == nil && slices.Contains(g.Managers, p.ID), err
}

// readsAll tells whether somebody reads also the sittings in which she had no part.
func (s Service) readsAll(ctx context.Context, t *association.Step, p *people.Person, circle string) (bool, error) {
	if p.Belongs(circle) || t.Settings.Allows(p, access.AssociationPreside) {
		return true, nil
	}
	hers, err := s.Affairs.PartiesOf(ctx, p.ID)
	return slices.ContainsFunc(hers, func(p *association.Party) bool { return p.Is(association.Member, t.Today) }), err
}

func (s Service) currentRoll(ctx context.Context, m *Sitting) (roll []*Voter, err error) {
	if m.Circle == "" {
		roll, err = s.membersOn(ctx, m.Day)
	} else {
		var members []*people.Person
		members, err = s.Affairs.People.Members(ctx, m.Circle)
		for _, p := range members {
			if p.State == people.Active {
				roll = append(roll, &Voter{ID: p.ID, Name: nameOf(p), Person: p.ID})
			}
		}
	}
	if len(roll) > rollMax {
		return nil, refuse("affairs.too-many")
	}
	return roll, err
}

// membersOn takes a member who has given up her login for one who has none.
func (s Service) membersOn(ctx context.Context, d association.Day) (roll []*Voter, _ error) {
	parties, err := s.Affairs.Roll(ctx, d)
	for _, p := range parties {
		v := &Voter{ID: p.ID, Name: p.Name, NoVote: p.NoVote}
		switch login, err := s.people().Person(p.Person); {
		case errors.Is(err, people.ErrNotFound):
		case err != nil:
			return nil, err
		case login.State == people.Active || login.State == people.Suspended:
			v.Name, v.Person = withLogin(p.Name, login), p.Person
		}
		roll = append(roll, v)
	}
	return roll, err
}

func (m *Sitting) setRoll(roll []*Voter) {
	m.Roll, m.voters = roll, make(map[string]*Voter, len(roll))
	for i, v := range roll {
		m.voters[v.ID], v.place = v, i
	}
}

func (m *Sitting) openVotes() []*Vote {
	return slices.DeleteFunc(slices.Clone(m.Votes), func(v *Vote) bool { return v.State != Open })
}

// step is a sitting inside an association.Step.
type step struct {
	*association.Step
	*Sitting
}

// save also keeps who has had a voice in the open votes until now.
func (t step) save() {
	sittingTable.Put(t.Txn, "", t.Sitting)
	for _, v := range t.openVotes() {
		before := v.Able.size() + v.Present.size()
		if t.admit(v); v.Able.size()+v.Present.size() > before {
			v.Grew = t.Now
		}
		t.saveVote(v)
	}
}

func (t step) saveVote(v *Vote) { voteTable.Put(t.Txn, v.ID, v) }

// readHead reads a sitting without its roll, and checks no right.
func readHead(ctx context.Context, t *association.Step) (*Sitting, error) {
	m, err := sittingTable.Get(ctx, t, "")
	if err != nil {
		return nil, err
	}
	m.now, m.today = t.Now, t.Today
	err = voteTable.Scan(ctx, t, "", func(_ string, v *Vote) error {
		m.Votes, v.Opened = append(m.Votes, v), cmp.Or(v.Opened, m.Day.Time())
		return nil
	})
	slices.SortFunc(m.Votes, func(a, b *Vote) int { return a.Number - b.Number })
	return m, err
}

// readWhole checks no right, either.
func (s Service) readWhole(ctx context.Context, t *association.Step) (*Sitting, error) {
	m, err := readHead(ctx, t)
	if err != nil {
		return nil, err
	}
	frozen, err := rollTable.Get(ctx, t, "")
	if err == nil {
		m.Roll = *frozen
	} else if errors.Is(err, association.ErrNotFound) {
		m.Roll, err = s.currentRoll(ctx, m)
	}
	if err != nil {
		return nil, err
	}
	m.setRoll(m.Roll)
	m.dropVoidProxies()
	for _, v := range m.openVotes() {
		m.admit(v)
	}
	return m, nil
}

// read is the one place that says who may see a sitting.
func (s Service) read(ctx context.Context, t *association.Step, by *people.Person) (*Sitting, error) {
	m, err := s.readWhole(ctx, t)
	if err != nil {
		return nil, err
	}
	m.Reader = by
	takesPart := m.hasTeller(by) || slices.ContainsFunc(m.Roll, func(v *Voter) bool { return v.Person == by.ID })
	if m.Presides, err = s.Presides(by, m.Circle); err != nil || m.Presides || takesPart {
		return m, err
	}
	if reads, err := s.readsAll(ctx, t, by, m.Circle); !reads {
		return nil, cmp.Or(err, association.ErrDenied)
	}
	return m, nil
}

type stepper func(context.Context, string, func(*association.Step) error) error

func (s Service) within(ctx context.Context, run stepper, by *people.Person, id string, f func(step) error) error {
	if !association.IsID(id) {
		return association.ErrNotFound
	}
	return run(ctx, partitions+id, func(t *association.Step) error {
		m, err := s.read(ctx, t, by)
		if err != nil {
			return err
		}
		return f(step{t, m})
	})
}

// view does not wait for a pause between ballots. What it must see together is final before a state says so.
func (s Service) view(ctx context.Context, by *people.Person, id string, f func(step) error) error {
	return s.within(ctx, s.Affairs.Peek, by, id, f)
}

func (s Service) change(ctx context.Context, by *people.Person, id string, f func(step) error) error {
	return s.within(ctx, s.Affairs.Change, by, id, f)
}

// Sitting reads one.
func (s Service) Sitting(ctx context.Context, by *people.Person, id string) (m *Sitting, err error) {
	err = s.view(ctx, by, id, func(t step) error {
		m = t.Sitting
		return nil
	})
	return m, err
}

// Series names a list of sittings: the assemblies, or the single votes of the association or of a circle.
type Series struct {
	Assemblies bool
	Circle     string
}

func (l Series) key() string {
	if l.Assemblies {
		return "assemblies"
	}
	return "votes/" + l.Circle
}

func (l Series) ids(ctx context.Context, t *association.Step) ([]string, error) {
	ids, err := seriesTable.Get(ctx, t, l.key())
	if errors.Is(err, association.ErrNotFound) {
		return nil, nil
	}
	return *cmp.Or(ids, new([]string)), err
}

// ErrFormUsed reports that something else was made under that id.
var ErrFormUsed = refuse("vote.form-used")

// create stores a sitting, once for its id. It is listed first: a crash leaves an id that List skips, and never a vote
// that members cannot find.
func (s Service) create(
	ctx context.Context, by *people.Person, m *Sitting, same func(*Sitting) bool, fill func(step) error,
) error {
	if presides, err := s.Presides(by, m.Circle); !presides || !association.IsID(m.ID) {
		return cmp.Or(err, association.ErrDenied)
	}
	write := func(t *association.Step) error {
		switch was, err := readHead(ctx, t); {
		case err == nil && (was.series() != m.series() || was.Terms != m.Terms || !same(was)):
			return ErrFormUsed
		case !errors.Is(err, association.ErrNotFound):
			return err
		}
		err := cmp.Or(m.check(), fill(step{t, m}))
		sittingTable.Put(t.Txn, "", m)
		return err
	}
	if err := s.Affairs.View(ctx, partitions+m.ID, write); err != nil { // what is refused is not listed
		return err
	}
	err := s.Affairs.Change(ctx, listPartition, func(t *association.Step) error {
		ids, err := m.series().ids(ctx, t)
		if err != nil || slices.Contains(ids, m.ID) {
			return err
		}
		if len(ids) >= sittingsMax {
			return refuse("affairs.too-many")
		}
		seriesTable.Put(t.Txn, m.series().key(), new(slices.Insert(ids, 0, m.ID)))
		return nil
	})
	if err != nil {
		return err
	}
	return s.Affairs.Change(ctx, partitions+m.ID, write)
}

func (m *Sitting) series() Series { return Series{m.Assembly != nil, m.Circle} }

// List gives a page of the sittings that somebody may see, the latest first, without their rolls. next is where the
// next page begins; 0: there is none.
func (s Service) List(ctx context.Context, by *people.Person, l Series, from int) (page []*Sitting, next int, _ error) {
	const pageMax = 12
	var ids []string
	var readsAll bool
	err := s.Affairs.View(ctx, listPartition, func(t *association.Step) (err error) {
		if ids, err = l.ids(ctx, t); err == nil {
			readsAll, err = s.readsAll(ctx, t, by, l.Circle)
		}
		return err
	})
	if err != nil || from < 0 || from >= len(ids) {
		return nil, 0, err
	}
	if ids = ids[from:]; len(ids) > pageMax {
		ids, next = ids[:pageMax], from+pageMax
	}
	for _, id := range ids {
		var m *Sitting
		err := s.Affairs.Peek(ctx, partitions+id, func(t *association.Step) (err error) {
			if readsAll {
				m, err = readHead(ctx, t)
			} else {
				m, err = s.read(ctx, t, by)
			}
			return err
		})
		switch {
		case errors.Is(err, association.ErrNotFound) || errors.Is(err, association.ErrDenied):
		case err != nil:
			return nil, 0, err
		case m.series() == l: // else somebody has given the id of another's sitting as that of a new one
			page = append(page, m)
		}
	}
	return page, next, nil
}
