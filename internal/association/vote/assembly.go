package vote

import (
	"cmp"
	"context"
	"slices"
	"time"

	"grange/internal/association"
	"grange/internal/identity/people"
	"grange/internal/lib/phrase"
)

// Stage is how far an assembly is. It never goes back.
type Stage string

// The stages. Only one that is planned can be called off.
const (
	Planned   Stage = "planned"
	Begun     Stage = "begun"
	Ended     Stage = "ended"
	Signed    Stage = "signed"
	CalledOff Stage = "called-off"
)

// Notice is what an invitation says.
type Notice struct {
	Title  string    `json:"title"`
	Starts time.Time `json:"starts"`
	Place  string    `json:"place"`
	Agenda string    `json:"agenda"`
}

func (n Notice) same(other Notice) bool {
	n.Starts, other.Starts = n.Starts.UTC(), other.Starts.UTC()
	return n == other
}

// Assembly is a meeting of the members.
type Assembly struct {
	Notice
	Stage Stage `json:"stage"`
	// Sequence counts the changes of the notice (RFC 5545, 3.8.7.4).
	Sequence int `json:"sequence,omitempty"`
	// Mailed is the day on which each voter was sent the present notice; "": she could not be reached.
	Mailed map[string]association.Day `json:"mailed,omitempty"`
	// Present is false for who came and has left.
	Present map[string]bool `json:"present,omitempty"`
	Began   time.Time       `json:"began,omitzero"`
	Ended   time.Time       `json:"ended,omitzero"`
}

// IsPresent tells whether a voter is in the assembly now. For a vote by itself, everybody is.
func (m *Sitting) IsPresent(v *Voter) bool {
	return v != nil && (m.Assembly == nil || m.Assembly.Present[v.ID])
}

func (m *Sitting) hasVoice(v *Voter) bool {
	return v.hasVote() && (m.IsPresent(v) || m.IsPresent(m.Holder(v)))
}

// Voices counts the electors who are present or represented.
func (m *Sitting) Voices() int { return len(m.those(m.hasVoice)) }

// preside changes an assembly that is at a stage.
func (s Service) preside(ctx context.Context, by *people.Person, id string, at Stage, f func(step) error) error {
	return s.change(ctx, by, id, func(t step) error {
		if !t.Presides || t.Assembly == nil {
			return association.ErrDenied
		}
		if t.Assembly.Stage != at {
			return refuse("assembly.not-now")
		}
		err := f(t)
		t.save()
		return err
	})
}

func (t step) setNotice(n Notice) error {
	t.Assembly.Notice, t.Day = n, association.DayOf(n.Starts.In(t.Settings.Location()))
	if t.Day < t.Today {
		return refuse("vote.past")
	}
	return cmp.Or(association.CheckName(n.Title), association.CheckName(n.Place), association.CheckTexts(8000, n.Agenda))
}

// Plan makes an assembly, once for an id from association.NewID.
func (s Service) Plan(ctx context.Context, by *people.Person, id string, terms Terms, n Notice) error {
	m := &Sitting{ID: id, Terms: terms, Assembly: &Assembly{Stage: Planned}}
	same := func(was *Sitting) bool { return was.Assembly.same(n) }
	return s.create(ctx, by, m, same, func(t step) error { return t.setNotice(n) })
}

// Replan changes one that has not begun. If the notice or the terms change, everybody is to be invited again.
func (s Service) Replan(ctx context.Context, by *people.Person, id string, terms Terms, n Notice) error {
	return s.preside(ctx, by, id, Planned, func(t step) error {
		a := t.Assembly
		if !a.same(n) || t.Terms != terms {
			a.Sequence, a.Mailed = a.Sequence+1, nil
		}
		for _, p := range t.Proxies {
			if t.heldBy(p.Holder) > terms.ProxiesMax {
				return refuse("vote.proxies-max")
			}
		}
		t.Terms = terms
		return cmp.Or(terms.check(), t.setNotice(n))
	})
}

// CallOff says that one will not be held. Invite then tells the members so.
func (s Service) CallOff(ctx context.Context, by *people.Person, id string) error {
	return s.preside(ctx, by, id, Planned, func(t step) error {
		a := t.Assembly
		a.Stage, a.Sequence, a.Mailed = CalledOff, a.Sequence+1, nil
		return nil
	})
}

// Begin opens an assembly on its day, and freezes the roll.
func (s Service) Begin(ctx context.Context, by *people.Person, id string) error {
	return s.preside(ctx, by, id, Planned, func(t step) error {
		if t.Today != t.Day {
			return refuse("assembly.other-day")
		}
		if len(t.Roll) == 0 {
			return association.Refuse(phrase.New("vote.few-voices", 0, 1))
		}
		t.Assembly.Stage, t.Assembly.Began = Begun, t.Now
		rollTable.Put(t.Txn, "", &t.Roll)
		return nil
	})
}

// Attend notes who has come and who has left. Others stay as they are, so two people can keep the door.
func (s Service) Attend(ctx context.Context, by *people.Person, id string, came, left []string) error {
	return s.preside(ctx, by, id, Begun, func(t step) error {
		for i, voter := range slices.Concat(came, left) {
			switch {
			case t.Voter(voter) == nil:
				return association.ErrNotFound
			case i >= len(came) && len(t.Votes) == 0: // she has taken part in nothing, or it was a slip
				delete(t.Assembly.Present, voter)
			case i < len(came) || t.Assembly.Present[voter]:
				set(&t.Assembly.Present, voter, i < len(came))
			}
		}
		return nil
	})
}
