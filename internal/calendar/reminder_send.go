package calendar

import (
	"cmp"
	"context"
	"fmt"
	"net/mail"
	"net/url"
	"strconv"
	"strings"
	"time"

	"grange/internal/calendar/ical"
	"grange/internal/identity/notify"
	"grange/internal/identity/people"
	"grange/internal/lib/phrase"
	mime "grange/internal/mail/message"
	"grange/internal/mail/mta"
)

const (
	// maxDailyReminders is how many mails and notifications the calendars of one account cause in a day of UTC.
	maxDailyReminders = 500
	// After an outage a reminder is sent up to maxReminderDelay late while its event is not over, and up to
	// reminderGrace late in any case.
	maxReminderDelay = 24 * time.Hour
	reminderGrace    = 15 * time.Minute
)

// dueReminder is a firing for one person.
type dueReminder struct {
	ical.Firing
	to *people.Person
	// title and location are empty for a sealed event, unless its owner has allowed the title.
	title, location string
	// path is the event's page in the console.
	path string
	// key is the same for each attempt at this firing.
	key string
}

// sendPlan delivers the due firings of an event, and counts them. Of several that were missed, each person gets the
// last by each channel.
func (a *account) sendPlan(ctx context.Context, h *head, name string, now time.Time) (sent int, err error) {
	plan, err := a.readPlan(ctx, h, name)
	if plan == nil {
		return 0, unlessFinal(err)
	}
	after := time.Unix(max(plan.After, now.Add(-maxReminderDelay).Unix()), 0)
	firings, err := plan.times.Firings(after, now, h.Properties.Location())
	if err != nil {
		return 0, unlessFinal(err)
	}
	last := map[[2]string]ical.Firing{}
	for _, f := range firings {
		if now.Before(f.Instance.End) || now.Sub(f.At) < reminderGrace {
			last[[2]string{actionOf(f.Alarm), ical.Value(f.Alarm, alarmRecipient)}] = f
		}
	}
	for _, f := range last {
		r, err := a.describeFiring(ctx, h, name, f)
		if r != nil {
			err = a.s.sendReminder(ctx, r)
			sent++
		}
		if unlessFinal(err) != nil {
			return sent, err
		}
	}
	return sent, nil
}

// describeFiring returns nil if the recipient may not see the event now.
func (a *account) describeFiring(ctx context.Context, h *head, name string, f ical.Firing) (*dueReminder, error) {
	to, err := a.s.owner(ical.Value(f.Alarm, alarmRecipient))
	if err != nil || to.IsGroup() {
		return nil, err
	}
	right, err := a.s.rightOf(to.person, a.owner, h)
	if right == None {
		return nil, err
	}
	r := &dueReminder{Firing: f, to: to.person, title: ical.Text(f.Alarm, "SUMMARY")}
	r.key = hashed(h.ID, name, to.ID, strconv.FormatInt(f.At.Unix(), 10))
	query := url.Values{"in": {h.Name}, "name": {name}}
	if to.ID != a.owner.ID {
		query.Set("in", a.owner.ID+foreignMark+h.ID)
	}
	if id := f.Instance.RecurrenceID; !id.IsZero() && !f.Instance.AllDay { // that of a date depends on the reader's zone
		query.Set("at", strconv.FormatInt(id.Unix(), 10))
	}
	r.path = "/calendar/event?" + query.Encode()
	if r.Instance.Start.Location() == time.UTC {
		r.Instance.Start = r.Instance.Start.In(h.Properties.Location())
	}
	if h.Private {
		return r, nil
	}
	e, err := a.entry(ctx, h, name)
	if err != nil || e == nil || e.Class != public && right != Own && e.Author != to.ID {
		return nil, err
	}
	event, err := ical.ParseObject(e.data)
	if err != nil {
		return nil, err
	}
	part := cmp.Or(counterpartsIn(event)(f.Instance.RecurrenceID), event.Master(), event.Parts()[0])
	r.title = fmt.Sprintf("%.*s", maxReminderTitle, ical.Text(part, "SUMMARY"))
	r.location = fmt.Sprintf("%.*s", maxReminderTitle, ical.Text(part, "LOCATION"))
	return r, nil
}

func (s *Service) sendReminder(ctx context.Context, r *dueReminder) error {
	language := s.language(r.to)
	start := r.Instance.Start
	when := Words{language}.When(start, r.Instance.End.In(start.Location()), r.Instance.AllDay)
	if !r.Instance.AllDay {
		when += " (" + start.Location().String() + ")"
	}
	subject := phrase.New("cal.reminder.untitled")
	if r.title != "" {
		subject = phrase.New("cal.reminder", strings.Join(strings.Fields(r.title), " "))
	}
	if actionOf(r.Alarm) == emailAction {
		return s.mailReminder(ctx, r, say(language, subject), when)
	}
	if s.o.Notify != nil {
		s.warn(ctx, "notify of an event", s.o.Notify(ctx, r.to.ID, notify.Message{
			Title: subject, Body: phrase.New("invitation.when", when), Path: r.path, Tag: r.key,
			TTL: min(max(r.Instance.End.Sub(r.At), reminderGrace), maxReminderDelay),
		}))
	}
	return nil
}

// mailReminder writes to the recipient's mailbox, or else to her verified address. The alarm's ATTENDEE is ignored.
func (s *Service) mailReminder(ctx context.Context, r *dueReminder, subject, when string) error {
	addresses, err := s.addressesOf(r.to)
	if err != nil || s.o.MTA == nil || !isMailable(addresses[0]) {
		return err
	}
	language := s.language(r.to)
	lines := []string{subject, "", say(language, phrase.New("invitation.when", when))}
	if r.location != "" {
		lines = append(lines, say(language, phrase.New("invitation.where", r.location)))
	}
	if s.o.ConsoleURL != "" {
		lines = append(lines, "", s.o.ConsoleURL+r.path)
	}
	if r.title == "" {
		lines = append(lines, "", say(language, phrase.New("cal.reminder.sealed")))
	}
	cause := mta.Cause{Person: r.to.ID, Automatic: true}
	err = s.o.MTA.NotifyFor(ctx, cause, say(language, phrase.New("cal.reminder.sender")), mime.Draft{
		To:      []*mail.Address{{Name: r.to.Label(), Address: addresses[0]}},
		Subject: subject + " – " + when, Text: strings.Join(lines, "\r\n"),
	}, "event reminder "+r.key)
	if err != nil && (mta.StatusOf(err).Permanent() || s.o.Now().Sub(r.At) > reminderGrace && ctx.Err() == nil) {
		s.warn(ctx, "mail a reminder", err) // one full mailbox must not hold up a group's other reminders for long
		return nil
	}
	return err
}

// notifyOfInvitation tells the owner's browsers of a member's invitation once the step is stored. One that comes by
// mail is announced as that mail.
func (t *step) notifyOfInvitation(ctx context.Context, event *ical.Object) {
	if t.s.o.Notify == nil || !t.owner.active() {
		return
	}
	title := fmt.Sprintf("%.*s", maxReminderTitle, ical.Text(cmp.Or(event.Master(), event.Parts()[0]), "SUMMARY"))
	m := notify.Message{Title: phrase.New("invitation", title), Path: "/calendar", Tag: hashed("invitation", event.UID)}
	t.txn.AfterCommit(func(uint64) { t.s.warn(ctx, "notify of an invitation", t.s.o.Notify(ctx, t.owner.ID, m)) })
}
