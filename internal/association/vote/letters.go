package vote

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"log/slog"
	"slices"
	"strconv"
	"strings"
	"time"

	"grange/internal/association"
	"grange/internal/calendar/ical"
	"grange/internal/identity/people"
	"grange/internal/lib/phrase"
	"grange/internal/mail/message"
)

func (m *Sitting) mailed() *map[string]association.Day {
	if m.Assembly == nil {
		return &m.Announced
	}
	return &m.Assembly.Mailed
}

// notice names what the roll is to be told now; "": nothing.
func (m *Sitting) notice() string {
	switch a := m.Assembly; {
	case a == nil && m.Votes[0].TakesBallots(m.today):
		return "vote " + m.ID
	case a != nil && (a.Stage == Planned || a.Stage == CalledOff):
		return "assembly " + m.ID + " " + strconv.Itoa(a.Sequence)
	}
	return ""
}

// Invited are those to whom the present notice was sent.
func (m *Sitting) Invited() []*Voter {
	return m.those(func(v *Voter) bool { return (*m.mailed())[v.ID] != "" })
}

// Unreached are those to whom no mail can go.
func (m *Sitting) Unreached() []*Voter {
	return m.those(func(v *Voter) bool {
		day, tried := (*m.mailed())[v.ID]
		return tried && day == ""
	})
}

// uninvited lists those who lack the notice, and last those whom it has failed to reach.
func (s Service) uninvited(ctx context.Context, m *Sitting) ([]*association.Party, error) {
	members, err := s.Affairs.Roll(ctx, m.Day)
	parties := map[string]*association.Party{}
	for _, p := range members {
		parties[p.ID] = p
	}
	var first, again []*association.Party
	for _, v := range m.Roll {
		p := cmp.Or(parties[v.ID], &association.Party{ID: v.ID, Person: v.Person})
		if day, tried := (*m.mailed())[v.ID]; !tried {
			first = append(first, p)
		} else if day == "" {
			again = append(again, p)
		}
	}
	return slices.Concat(first, again), err
}

// Invite mails the notice of an assembly, or of a vote by itself, to those of the roll who do not have it. It stops
// before a browser would give up, and goes on when it is called again. A letter that went just before a crash is held
// back by its idempotency key.
func (s Service) Invite(ctx context.Context, by *people.Person, id string) error {
	const batch, patience = 25, 20 * time.Second
	m, err := s.Sitting(ctx, by, id)
	if err != nil || !m.Presides || m.notice() == "" {
		return cmp.Or(err, association.ErrDenied)
	}
	settings, err := s.Affairs.Settings()
	parties, failure := s.uninvited(ctx, m)
	if err = cmp.Or(err, failure); err != nil {
		return err
	}
	letter := func(l phrase.Language) message.Draft {
		if m.Assembly == nil {
			return s.letterAbout(l, m, phrase.New("vote.subject", m.Votes[0].Title))
		}
		return s.invitation(l, settings, m)
	}
	for some := range slices.Chunk(parties, batch) {
		mailed := map[string]association.Day{}
		for _, p := range some {
			switch err := s.Affairs.Mail(ctx, p, m.notice(), letter); {
			case err == nil:
				mailed[p.ID] = s.Affairs.Today(settings)
			case errors.Is(err, association.ErrUnreachable):
				mailed[p.ID] = ""
			default: // one full mailbox must not keep the others from being invited
				mailed[p.ID], failure = "", err
			}
		}
		if err := s.noteMailed(ctx, m, mailed); err != nil || s.Affairs.Now().Sub(m.now) > patience {
			return cmp.Or(err, failure)
		}
	}
	return failure
}

func (s Service) noteMailed(ctx context.Context, was *Sitting, mailed map[string]association.Day) error {
	return s.Affairs.Change(ctx, partitions+was.ID, func(t *association.Step) error {
		m, err := readHead(ctx, t)
		if err != nil || m.notice() != was.notice() {
			return cmp.Or(err, refuse("affairs.changed"))
		}
		for voter, day := range mailed {
			set(m.mailed(), voter, cmp.Or((*m.mailed())[voter], day))
		}
		sittingTable.Put(t.Txn, "", m)
		return nil
	})
}

// letterAbout says how a vote by itself stands.
func (s Service) letterAbout(l phrase.Language, m *Sitting, subject phrase.Phrase) message.Draft {
	v := m.Votes[0]
	lines := []string{strings.TrimSpace(v.Title + "\n\n" + v.Text), association.Say(l, v.Outcome()) + " " +
		association.Say(l, v.Manner())}
	if s.Affairs.URL != "" {
		lines = append(lines, s.Affairs.URL+"/votes/"+m.ID+"/"+v.ID)
	}
	return message.Draft{Subject: association.Say(l, subject), Text: strings.Join(lines, "\n\n") + "\n"}
}

// handOn publishes a vote that is counted, or writes to the teller whose turn it is. In an assembly she is in the room.
func (s Service) handOn(ctx context.Context, by *people.Person, r Ref) error {
	m, err := s.Sitting(ctx, by, r.Sitting)
	if err != nil {
		return err
	}
	next := m.Vote(r.Vote).NextTeller()
	if next == nil || next.Person == by.ID || m.Assembly != nil {
		return s.Publish(ctx, by, r)
	}
	teller := &association.Party{ID: next.Person, Person: next.Person}
	err = s.Affairs.Mail(ctx, teller, "teller "+m.ID, func(l phrase.Language) message.Draft {
		return s.letterAbout(l, m, phrase.New("vote.subject.teller", m.Votes[0].Title))
	})
	if err != nil && !errors.Is(err, association.ErrUnreachable) { // the page says whose turn it is, too
		s.Affairs.Logger.WarnContext(ctx, "a teller was not told of her turn", slog.String("vote", m.ID),
			slog.Any("error", err))
	}
	return nil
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
		"\n\n" + a.Agenda + "\n\n" + association.Say(l, m.Words())
	if m.ProxiesMax > 0 {
		text += " " + association.Say(l, phrase.New("assembly.letter.proxy"))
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
