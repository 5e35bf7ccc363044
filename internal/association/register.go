package association

import (
	"bytes"
	"cmp"
	"context"
	"crypto/rand"
	"crypto/sha256"
	"errors"
	"fmt"
	"path"
	"slices"
	"strings"

	"grange/internal/identity/people"
	"grange/internal/lib/phrase"
	"grange/internal/store/access"
	"grange/internal/store/db"
)

var (
	partyTable  = db.Table[Party]{Prefix: "party/"}     // by id
	personTable = db.Table[struct{}]{Prefix: "person/"} // an index by person, party
)

const (
	// ownMax is for how many parties a person can ask by herself.
	ownMax = 5
)

// NewID makes one for a party, without letters that look like digits.
func NewID() string {
	for {
		if id := rand.Text()[:8]; !strings.ContainsAny(id, "IO") {
			return id
		}
	}
}

// Party reads one, in a step of Affairs. Who may see it is for the caller to know, as with all that a Step does.
func (t *Step) Party(ctx context.Context, id string) (*Party, error) {
	return partyTable.Get(ctx, t, id)
}

// Parties lists all by name.
func (t *Step) Parties(ctx context.Context) (all []*Party, err error) {
	folded := map[*Party]string{}
	err = partyTable.Scan(ctx, t, "", func(_ string, p *Party) error {
		all, folded[p] = append(all, p), phrase.Fold(p.Name)
		return nil
	})
	slices.SortStableFunc(all, func(a, b *Party) int { return cmp.Compare(folded[a], folded[b]) })
	return all, err
}

func (t *Step) partiesOf(ctx context.Context, personID string) (all []*Party, err error) {
	if personID == "" {
		return nil, nil
	}
	err = personTable.Scan(ctx, t, personID+"/", func(key string, _ *struct{}) error {
		p, err := t.Party(ctx, path.Base(key))
		all = append(all, p)
		return err
	})
	if err != nil {
		return nil, err
	}
	slices.SortStableFunc(all, func(a, b *Party) int { return cmp.Compare(a.People, b.People) })
	return all, nil
}

// save writes a party, if it has changed. Nobody is there twice as herself: she would have two votes.
func (t *Step) save(ctx context.Context, p *Party) error {
	was, err := t.Party(ctx, p.ID)
	if errors.Is(err, ErrNotFound) {
		was = &Party{}
	} else if err != nil || bytes.Equal(db.Encode(was), db.Encode(p)) {
		return err
	}
	if was.Version() != p.Version() {
		t.changed = append(t.changed, p.ID)
	}
	before := was.Person
	if before != "" && before != p.Person {
		personTable.Delete(t.Txn, before+"/"+p.ID)
	}
	partyTable.Put(t.Txn, p.ID, p)
	if p.Person == "" {
		return p.check()
	}
	if before != p.Person {
		personTable.Put(t.Txn, p.Person+"/"+p.ID, &struct{}{})
	}
	hers, err := t.partiesOf(ctx, p.Person)
	if len(hers) > 1 && hers[1].People == 0 {
		return Refuse(phrase.New("affairs.twice"))
	}
	return cmp.Or(err, p.check())
}

func (t *Step) edit(ctx context.Context, id string, f func(*Party) error) error {
	p, err := t.Party(ctx, id)
	if err != nil {
		return err
	}
	if err := f(p); err != nil {
		return err
	}
	return t.save(ctx, p)
}

// AddParty makes one that is nothing yet, for somebody who has paid or given.
func (t *Step) AddParty(ctx context.Context, c Contact) (*Party, error) {
	p := &Party{ID: NewID(), Contact: c}
	return p, t.save(ctx, p)
}

// RecordPayment notes one, once for its id. Dues admit who has never had their status: the human who books them decides
// so. They neither bring back somebody whose time was ended, nor give a login a second vote: that takes an Answer.
func (t *Step) RecordPayment(ctx context.Context, partyID string, paid Payment) error {
	return t.edit(ctx, partyID, func(p *Party) error {
		if s := paid.Status; s != "" && !p.hasHad(s) {
			hers, err := t.partiesOf(ctx, p.Person)
			switch {
			case err != nil:
				return err
			case s != Member || !slices.ContainsFunc(hers, func(other *Party) bool { return other.hasHad(Member) }):
				p.admit(s, paid.Day)
			case p.Pledged(s) == nil:
				p.Pledges = append(p.Pledges, Pledge{Status: s, Day: paid.Day})
			}
		}
		t.pay(p, paid)
		return checkAmount(paid.Amount)
	})
}

func (t *Step) pay(p *Party, paid Payment) {
	if p.stays(paid.Status) {
		p.dropPledge(paid.Status)
	} else if asked := p.Pledged(paid.Status); asked != nil {
		asked.Amount = 0 // it is paid, and still waits for an officer
	}
	if !slices.ContainsFunc(p.Payments, func(one Payment) bool { return one.ID == paid.ID }) {
		p.Payments = append(p.Payments, paid)
		p.recount(t.Settings, paid.Status, paid.Day)
	}
}

// payNothing is dues of 0, which hold as any others do, and are not in the books.
func (t *Step) payNothing(p *Party, s Status) {
	if p.dropPledge(s); p.IsDue(s, t.Today) {
		t.pay(p, Payment{ID: fmt.Sprint(t.Today, "-", s), Status: s, Day: t.Today})
	}
}

// DropPayment takes one back. The party keeps its status.
func (t *Step) DropPayment(ctx context.Context, partyID, paymentID string) error {
	return t.edit(ctx, partyID, func(p *Party) error {
		if i := slices.IndexFunc(p.Payments, func(one Payment) bool { return one.ID == paymentID }); i >= 0 {
			dropped := p.Payments[i]
			p.Payments = slices.Delete(p.Payments, i, i+1)
			p.recount(t.Settings, dropped.Status, dropped.Day)
		}
		return nil
	})
}

// viewed is View for one value of Affairs.
func viewed[T any](ctx context.Context, s *Service, read func(*Step) (T, error)) (found T, err error) {
	err = s.View(ctx, Affairs, func(t *Step) (err error) {
		found, err = read(t)
		return err
	})
	return found, err
}

func (s *Service) parties(ctx context.Context) ([]*Party, error) {
	return viewed(ctx, s, func(t *Step) ([]*Party, error) { return t.Parties(ctx) })
}

// Register lists all parties for an officer, by name.
func (s *Service) Register(ctx context.Context, by people.Actor) ([]*Party, error) {
	if err := s.May(by, access.AssociationReadRegister); err != nil {
		return nil, err
	}
	return s.parties(ctx)
}

// Roll lists who is a member on a day, with those who have no vote.
func (s *Service) Roll(ctx context.Context, d Day) ([]*Party, error) {
	all, err := s.parties(ctx)
	return slices.DeleteFunc(all, func(p *Party) bool { return !p.Is(Member, d) }), err
}

// PartiesOf lists those for which a person logs in, herself first.
func (s *Service) PartiesOf(ctx context.Context, personID string) ([]*Party, error) {
	return viewed(ctx, s, func(t *Step) ([]*Party, error) { return t.partiesOf(ctx, personID) })
}

// Party reads one for itself or an officer.
func (s *Service) Party(ctx context.Context, by people.Actor, id string) (*Party, error) {
	p, err := viewed(ctx, s, func(t *Step) (*Party, error) { return t.Party(ctx, id) })
	if err != nil || p.Person != by.Person && s.May(by, access.AssociationReadRegister) != nil {
		return nil, cmp.Or(err, ErrNotFound)
	}
	return p, nil
}

// Version changes with all that Save sets.
func (p *Party) Version() string {
	return fmt.Sprintf("%.8x", sha256.Sum256(db.Encode(&Party{
		Person: p.Person, Contact: p.Contact, NoVote: p.NoVote,
		Periods: p.Periods,
	})))
}

// keep is a step of an officer.
func (s *Service) keep(ctx context.Context, by people.Actor, f func(*Step) error) error {
	return s.Change(ctx, Affairs, func(t *Step) error {
		if err := s.May(by, access.AssociationKeepRegister); err != nil {
			return err
		}
		defer t.Audit(ctx, by)
		return f(t)
	})
}

// Save has an officer make a party, or set the login, contact, vote and periods of one that still has a version.
func (s *Service) Save(ctx context.Context, by people.Actor, said *Party, version string) error {
	return s.keep(ctx, by, func(t *Step) error {
		p, err := t.Party(ctx, said.ID)
		switch {
		case errors.Is(err, ErrNotFound) && IsID(said.ID):
			p = &Party{ID: said.ID}
		case err != nil:
			return err
		case p.Version() != version && p.Version() != said.Version():
			return Refuse(phrase.New("affairs.changed"))
		}
		for _, status := range Statuses {
			if p.Is(status, t.Today) && !said.Is(status, t.Today.Add(1, 0, 0)) {
				p.dropPledge(status)
			}
		}
		p.Person, p.Contact, p.NoVote, p.Periods = said.Person, said.Contact, said.NoVote, said.Periods
		return cmp.Or(t.takeOverRequest(ctx, p), t.save(ctx, p))
	})
}

// IsID tells whether a text is like those of NewID.
func IsID(text string) bool {
	return len(text) == 8 && strings.Trim(text, "ABCDEFGHIJKLMNOPQRSTUVWXYZ234567") == ""
}

// takeOverRequest is for somebody who has asked to join because her login was not yet in her record.
func (t *Step) takeOverRequest(ctx context.Context, p *Party) error {
	hers, err := t.partiesOf(ctx, p.Person)
	if len(hers) > 0 && hers[0].ID != p.ID && hers[0].People+p.People == 0 && t.dropIfNothing(hers[0]) {
		p.FormerIDs = append(p.FormerIDs, hers[0].ID)
		for _, asked := range hers[0].Pledges {
			if p.dropPledge(asked.Status); !p.stays(asked.Status) || p.IsDue(asked.Status, t.Today) {
				p.Pledges = append(p.Pledges, asked)
			}
		}
	}
	return err
}

// dropIfNothing deletes a party that has never been or paid anything.
func (t *Step) dropIfNothing(p *Party) bool {
	if !p.isNothing() {
		return false
	}
	t.changed = append(t.changed, p.ID)
	partyTable.Delete(t.Txn, p.ID)
	if p.Person != "" {
		personTable.Delete(t.Txn, p.Person+"/"+p.ID)
	}
	return true
}

// Answer has an officer admit a party from today on, or turn its pledge down. What it has pledged is still to be paid.
func (s *Service) Answer(ctx context.Context, by people.Actor, id string, status Status, admit bool) error {
	return s.keep(ctx, by, func(t *Step) error {
		return t.edit(ctx, id, func(p *Party) error {
			if admit && p.Pledged(status) == nil && !p.stays(status) {
				return Refuse(phrase.New("affairs.changed"))
			}
			t.changed = append(t.changed, id)
			if !admit {
				p.dropPledge(status)
			} else if p.admit(status, t.Today); cmp.Or(p.Pledged(status), &Pledge{}).Amount == 0 {
				t.payNothing(p, status)
			}
			return nil
		})
	})
}

// Forget has an officer take the name and the addresses from a party that has left. Its dates and amounts stay, so that
// earlier figures do, and so does what the books and the minutes say.
func (s *Service) Forget(ctx context.Context, by people.Actor, id string) error {
	return s.keep(ctx, by, func(t *Step) error {
		if p, err := t.Party(ctx, id); err != nil || t.dropIfNothing(p) {
			return err
		}
		return t.edit(ctx, id, func(p *Party) error {
			if slices.ContainsFunc(p.Periods, func(one Period) bool { return one.Until == "" || one.Until > t.Today }) {
				return Refuse(phrase.New("affairs.not-left"))
			}
			p.Person, p.Contact, p.Pledges = "", Contact{Name: p.ID, People: p.People}, nil
			return nil
		})
	})
}

// own is a step of a person about a party of hers.
func (s *Service) own(ctx context.Context, by *people.Person, id string, f func(*Step, *Party) error) error {
	return s.paced(ctx, by, func(t *Step) error {
		return t.edit(ctx, id, func(p *Party) error {
			if p.Person != by.ID {
				return ErrNotFound
			}
			return f(t, p)
		})
	})
}

// Apply has a person ask for a status, for herself or an organisation, and gives the id of that party. It may be
// repeated. She does not choose the id: a word that stands in the transfers of others would make them look like hers.
func (s *Service) Apply(
	ctx context.Context, by *people.Person, c Contact, status Status, amount Cents,
) (id string, err error) {
	err = s.paced(ctx, by, func(t *Step) error {
		hers, err := t.partiesOf(ctx, by.ID)
		p := &Party{ID: NewID(), Person: by.ID, Contact: c}
		if i := slices.IndexFunc(hers, func(p *Party) bool { return p.Name == c.Name && p.People == c.People }); i >= 0 {
			p = hers[i]
		} else if err != nil || len(hers) >= ownMax {
			return cmp.Or(err, Refuse(phrase.New("affairs.too-many")))
		}
		if id = p.ID; p.stays(status) {
			return nil
		}
		return cmp.Or(t.pledge(p, status, amount), t.save(ctx, p))
	})
	return id, err
}

// Pledge has a person say what a party of hers will pay. Who has the status and says 0 has renewed it.
func (s *Service) Pledge(ctx context.Context, by *people.Person, id string, status Status, amount Cents) error {
	return s.own(ctx, by, id, func(t *Step, p *Party) error { return t.pledge(p, status, amount) })
}

func (t *Step) pledge(p *Party, s Status, amount Cents) error {
	switch p.dropPledge(s); {
	case !slices.Contains(Statuses, s):
		return ErrNotFound
	case amount == 0 && p.Is(s, t.Today) && p.PeriodOn(s, t.Today).Until == "":
		t.payNothing(p, s)
	default:
		p.Pledges = append(p.Pledges, Pledge{s, t.Today, amount})
	}
	return checkAmount(amount)
}

// Resign has a person end a status of a party of hers with today, or take back that she has asked for it.
func (s *Service) Resign(ctx context.Context, by *people.Person, id string, status Status) error {
	return s.own(ctx, by, id, func(t *Step, p *Party) error {
		p.Periods = slices.DeleteFunc(p.Periods, func(one Period) bool { return one.Status == status && one.Since > t.Today })
		if p.dropPledge(status); p.Is(status, t.Today) {
			p.PeriodOn(status, t.Today).Until = t.Today
		}
		return nil
	})
}

// SetAddresses has a person say where a party of hers is reached. Its name stands on receipts and rolls: that is for
// an officer to change.
func (s *Service) SetAddresses(ctx context.Context, by *people.Person, id, email, address string) error {
	return s.own(ctx, by, id, func(_ *Step, p *Party) error {
		p.Email, p.Address = email, address
		return nil
	})
}
