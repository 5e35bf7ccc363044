package association

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net/mail"
	"strings"

	"grange/internal/identity/people"
	"grange/internal/lib/phrase"
	"grange/internal/mail/message"
	"grange/internal/mail/mta"
)

// ErrUnreachable reports that no mail can go to a party: it has no address that works, or the association no domain.
var ErrUnreachable = errors.New("association: no mail can be sent")

// remindDays is how long before dues end the first reminder goes, and how long afterwards the last.
const remindDays = 30

// personOf is empty for a party without a login.
func (s *Service) personOf(p *Party) (*people.Person, error) {
	found, err := people.Snapshot{View: s.Catalog.View()}.Person(p.Person)
	if errors.Is(err, people.ErrNotFound) {
		return &people.Person{}, nil
	}
	return found, err
}

// Mail writes to a party in its language. write gives subject, text and attachments. once is an idempotency key.
func (s *Service) Mail(ctx context.Context, to *Party, once string, write func(phrase.Language) message.Draft) error {
	settings, err := s.Settings()
	person, failure := s.personOf(to)
	if err = cmp.Or(err, failure); err != nil {
		return err
	}
	own, err := mta.OwnAddresses(s.Catalog.View(), person.ID)
	address := cmp.Or(append([]string{to.Email, person.Email}, own...)...)
	if err != nil || address == "" || s.MTA == nil {
		return cmp.Or(err, ErrUnreachable)
	}
	letter := write(s.LanguageOf(cmp.Or(person.Language, settings.Language)))
	letter.To = []*mail.Address{{Name: to.Name, Address: address}}
	if err = s.MTA.Notify(ctx, settings.Name, letter, once+" "+to.ID); err != nil && mta.StatusOf(err).Permanent() {
		return ErrUnreachable
	}
	return err
}

// LanguageOf is English for a code that is not known.
func (s *Service) LanguageOf(code string) phrase.Language {
	if s.Language != nil {
		if l, ok := s.Language(code); ok {
			return l
		}
	}
	return phrase.English()
}

// reminderOn is the day of the reminder that is to go now; "": none is. One that was missed is not made up for.
func (p *Party) reminderOn(s Status, today Day) Day {
	until, period := p.PaidUntil(s), p.PeriodOn(s, today)
	if until == "" || period == nil || period.Until != "" && period.Until <= until {
		return ""
	}
	for _, days := range []int{-remindDays, 0, remindDays} {
		if due := until.Add(0, 0, days); due <= today && today < due.Add(0, 0, remindDays) && p.Reminded[s] != due {
			return due
		}
	}
	return ""
}

// Remind writes to those whose dues end soon, today, or have ended. One node calls it a few times a day.
func (s *Service) Remind(ctx context.Context) error {
	settings, err := s.Settings()
	if err != nil || !settings.On {
		return err
	}
	all, err := s.parties(ctx)
	for _, p := range all {
		for _, status := range Statuses {
			if failure := s.remind(ctx, settings, p, status); !errors.Is(failure, ErrUnreachable) { // the register shows those
				err = cmp.Or(err, failure)
			}
		}
	}
	return err
}

func (s *Service) remind(ctx context.Context, settings *Settings, p *Party, status Status) error {
	due, until := p.reminderOn(status, s.Today(settings)), p.PaidUntil(status)
	if due == "" {
		return nil
	}
	err := s.Mail(ctx, p, fmt.Sprint("reminder ", status, due), func(l phrase.Language) message.Draft {
		subject := phrase.New("reminder.ends", status.dues(), until.Time())
		if until < s.Today(settings) {
			subject = phrase.New("reminder.ended", status.dues(), until.Time())
		}
		lines := []string{
			Say(l, phrase.New("reminder.hello", p.Name)), Say(l, subject) + ".",
			Say(l, phrase.New("reminder.price", settings.Suggests(p, status).In(l, settings.Currency))),
			strings.TrimSpace(settings.HowToPay + "\n" + Say(l, phrase.New("reminder.reference", p.ID))),
		}
		if p.Person != "" && s.URL != "" {
			lines = append(lines, s.URL+"/membership")
		}
		return message.Draft{Subject: Say(l, subject), Text: strings.Join(append(lines, settings.Name), "\n\n")}
	})
	if err != nil {
		return err
	}
	return s.Change(ctx, Affairs, func(t *Step) error {
		return t.edit(ctx, p.ID, func(p *Party) error {
			if p.Reminded == nil {
				p.Reminded = map[Status]Day{}
			}
			p.Reminded[status] = due
			return nil
		})
	})
}

func (s Status) dues() phrase.Phrase {
	if s == Member {
		return phrase.New("dues.member")
	}
	return phrase.New("dues.user")
}
