package vote

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"slices"
	"strconv"
	"time"

	"grange/internal/association"
	"grange/internal/ical"
	"grange/internal/message"
	"grange/internal/people"
	"grange/internal/phrase"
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
	return s.create(ctx, by, m, func(t step) error { return t.setNotice(n) })
}

// Replan changes one that has not begun. If the notice changes, everybody is to be invited again.
func (s Service) Replan(ctx context.Context, by *people.Person, id string, terms Terms, n Notice) error {
	return s.preside(ctx, by, id, Planned, func(t step) error {
		a := t.Assembly
		if a.Starts, n.Starts = a.Starts.UTC(), n.Starts.UTC(); a.Notice != n {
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
		if t.Today < t.Day {
			return refuse("assembly.not-now")
		}
		if len(t.Roll) == 0 {
			return association.Refuse(phrase.New("vote.few-voices", 0, 1))
		}
		t.Assembly.Stage, t.Assembly.Began = Begun, t.Now
		association.Put(t.Step, rollKey, &t.Roll)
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

// Invited are those to whom the present notice was sent.
func (m *Sitting) Invited() []*Voter {
	return m.those(func(v *Voter) bool { return m.Assembly.Mailed[v.ID] != "" })
}

// Unreached are those to whom no mail can go.
func (m *Sitting) Unreached() []*Voter {
	return m.those(func(v *Voter) bool {
		day, tried := m.Assembly.Mailed[v.ID]
		return tried && day == ""
	})
}

// Invite mails the notice to those of the roll who do not have it. It stops before a browser would give up, and goes
// on when it is called again. A letter that went just before a crash is held back by its idempotency key.
func (s Service) Invite(ctx context.Context, by *people.Person, id string) error {
	const batch, patience = 25, 20 * time.Second
	m, err := s.Sitting(ctx, by, id)
	if err != nil || !m.Presides || m.Assembly == nil {
		return cmp.Or(err, association.ErrDenied)
	}
	a, began := m.Assembly, s.Affairs.Now()
	if a.Stage != Planned && a.Stage != CalledOff {
		return refuse("assembly.not-now")
	}
	settings, err := s.Affairs.Settings()
	roll, failure := s.Affairs.Roll(ctx, m.Day)
	if err = cmp.Or(err, failure); err != nil {
		return err
	}
	var first, again []*association.Party
	for _, p := range roll {
		if day, tried := a.Mailed[p.ID]; !tried {
			first = append(first, p)
		} else if day == "" {
			again = append(again, p)
		}
	}
	letter := func(l phrase.Language) message.Draft { return s.invitation(l, settings, m) }
	for some := range slices.Chunk(slices.Concat(first, again), batch) {
		mailed := map[string]association.Day{}
		for _, p := range some {
			switch err := s.Affairs.Mail(ctx, p, "assembly "+id+" "+strconv.Itoa(a.Sequence), letter); {
			case err == nil:
				mailed[p.ID] = s.Affairs.Today(settings)
			case errors.Is(err, association.ErrUnreachable):
				mailed[p.ID] = ""
			default: // one full mailbox must not keep the others from being invited
				mailed[p.ID], failure = "", err
			}
		}
		err := s.preside(ctx, by, id, a.Stage, func(t step) error {
			if t.Assembly.Sequence != a.Sequence {
				return refuse("assembly.not-now")
			}
			for voter, day := range mailed {
				set(&t.Assembly.Mailed, voter, cmp.Or(t.Assembly.Mailed[voter], day))
			}
			return nil
		})
		if err != nil || s.Affairs.Now().Sub(began) > patience {
			return cmp.Or(err, failure)
		}
	}
	return failure
}

// When is a time as the clocks of the association show it.
func When(t time.Time, settings *association.Settings) phrase.Phrase {
	t = t.In(settings.Location())
	return phrase.New("assembly.when", association.DayOf(t).Time(), t.Format("15:04"), settings.Zone)
}

func (s Service) invitation(l phrase.Language, settings *association.Settings, m *Sitting) message.Draft {
	a, calendar, event := m.Assembly, ical.NewCalendar(), ical.NewComponent("VEVENT")
	subject := phrase.New("assembly.subject", a.Title)
	text := association.Say(l, phrase.New("assembly.letter", settings.Name, When(a.Starts, settings), a.Place)) +
		"\n\n" + a.Agenda
	if m.ProxiesMax > 0 {
		text += "\n\n" + association.Say(l, phrase.New("assembly.letter.proxy"))
	}
	if a.Stage == CalledOff {
		subject = phrase.New("assembly.off", a.Title, When(a.Starts, settings))
		text = association.Say(l, subject)
		ical.SetValue(event, "STATUS", "CANCELLED")
	}
	if s.Affairs.URL != "" {
		text += "\n\n" + s.Affairs.URL + "/assemblies/" + m.ID
	}
	ical.SetValue(event, "UID", "grange-assembly-"+m.ID)
	ical.SetValue(event, "SEQUENCE", strconv.Itoa(a.Sequence))
	ical.SetValue(event, "DTSTAMP", s.Affairs.Now().UTC().Format(ical.UTCLayout))
	ical.SetValue(event, "DTSTART", a.Starts.UTC().Format(ical.UTCLayout))
	ical.SetValue(event, "DURATION", "PT2H")
	ical.SetText(event, "SUMMARY", a.Title)
	ical.SetText(event, "LOCATION", a.Place)
	ical.SetText(event, "DESCRIPTION", text)
	calendar.Children = append(calendar.Children, event)
	return message.Draft{Subject: association.Say(l, subject), Text: text + "\n", Attachments: []message.Attachment{
		{Name: "assembly.ics", MediaType: "text/calendar", Content: bytes.NewReader(ical.Encode(calendar))},
	}}
}
