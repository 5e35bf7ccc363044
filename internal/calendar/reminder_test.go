package calendar_test

import (
	"context"
	"errors"
	"strings"
	"sync"
	"testing"
	"time"

	"grange/internal/calendar"
	"grange/internal/calendar/calendartest"
	"grange/internal/calendar/ical"
	"grange/internal/cluster/catalog"
	"grange/internal/identity/notify"
	"grange/internal/identity/people"
	"grange/internal/store/db"
)

const mailAlarm = "BEGIN:VALARM\nACTION:EMAIL\nTRIGGER:-PT5M\nATTENDEE:mailto:zoe@far.test\nEND:VALARM"

// reminderWorld records notifications.
type reminderWorld struct {
	*world
	origin time.Time
	// onNotify, if set, is called for each notification.
	onNotify func()

	mu       sync.Mutex
	notified []string
}

func newReminderWorld(t *testing.T) *reminderWorld {
	w := &reminderWorld{}
	w.world = &world{t: t, World: calendartest.New(t, func(o *calendar.Options) {
		o.ConsoleURL = "https://barn.example"
		o.Notify = func(ctx context.Context, personID string, m notify.Message) error {
			p, err := w.People.Person(ctx, personID)
			if err != nil {
				return err
			}
			w.mu.Lock()
			defer w.mu.Unlock()
			w.notified = append(w.notified, p.Name+": "+m.Title.String())
			if w.onNotify != nil {
				w.onNotify()
			}
			return nil
		}
	})}
	w.ada, _ = w.Member("ada")
	w.bob = w.Person("bob")
	w.origin = w.Now().UTC().Truncate(time.Second)
	return w
}

func (w *reminderWorld) stamp(hours int) string {
	return w.origin.Add(time.Duration(hours) * time.Hour).Format(ical.UTCLayout)
}

// in is the lines of an event of one hour.
func (w *reminderWorld) in(hours int) string { return "DTSTART:" + w.stamp(hours) + "\nDURATION:PT1H" }

// shortlyBefore moves the clock to four minutes before an hour.
func (w *reminderWorld) shortlyBefore(hours int) {
	w.Pass(w.origin.Add(time.Duration(hours)*time.Hour - 4*time.Minute).Sub(w.Now()))
}

// remindAt has two nodes deliver what is due shortly before an hour, and returns the notifications.
func (w *reminderWorld) remindAt(hours int) []string {
	w.t.Helper()
	w.shortlyBefore(hours)
	w.notified = nil
	w.Must(errOf(w.Calendars.Remind(w.t.Context())))
	w.Must(errOf(w.Elsewhere().Calendars.Remind(w.t.Context())))
	return w.notified
}

func (w *reminderWorld) inbox() []string {
	w.Settle()
	_, box := w.LogIn("ada")
	return w.Texts(box, "INBOX")
}

const untitled = "[ada: Reminder of an event]"

func TestRemindersFollowRecurringMovedAndDeletedEvents(t *testing.T) {
	w := newReminderWorld(t)
	next, err := w.Calendars.Remind(t.Context())
	if err != nil || !next.IsZero() || w.Store.HasServiceBucket(catalog.SystemBucket+"reminders") {
		t.Errorf("without reminders: next %v, %v, or a bucket was made", next, err)
	}
	w.put(w.Calendar("ada"), "a", w.in(2), "RRULE:FREQ=DAILY", "EXDATE:"+w.stamp(26), alarm)
	next, err = w.Calendars.Remind(t.Context())
	w.Must(err)
	w.is(next.Sub(w.origin), "1h55m0s")
	w.has(w.storedKeys(), "/r/a", "/n/")
	w.has(w.stored(), `"wake"`)
	w.is(w.remindAt(1), "[]")
	w.is(w.remindAt(2), untitled)
	w.is(w.remindAt(26), "[]")
	w.is(w.remindAt(50), untitled)

	w.put(w.Calendar("ada"), "a", w.in(60), alarm)
	w.is(w.remindAt(60), untitled)
	w.put(w.Calendar("ada"), "a", w.in(70), alarm)
	w.put(w.Calendar("ada"), "a", w.in(80), alarm)
	w.is(w.remindAt(70), "[]")
	w.shortlyBefore(80)
	w.put(w.Calendar("ada"), "a", w.in(80), "SUMMARY:edited while it is due", alarm)
	w.is(w.remindAt(80), untitled)

	w.put(w.Calendar("ada"), "missed", w.in(85), alarm)
	w.put(w.Calendar("ada"), "off", w.in(90), "STATUS:CANCELLED", alarm)
	w.put(w.Calendar("ada"), "far", w.in(24*500), alarm)
	w.put(w.Calendar("ada"), "a", w.in(90), alarm)
	w.Must(w.Calendar("ada").Remove(t.Context(), "a", always))
	w.is(w.remindAt(90), "[]")
	w.is(w.remindAt(24*400), "[]")
	w.is(w.remindAt(24*500), untitled)
	next, err = w.Calendars.Remind(t.Context())
	w.is([]any{next.IsZero(), err}, "[true <nil>]")
	w.has(w.storedKeys(), "/t/far", "!/r/", "!/n/")
}

func TestReminderMailGoesOnceThoughTheNodeDies(t *testing.T) {
	w := newReminderWorld(t)
	w.put(w.Calendar("ada"), "a", w.in(2), "SUMMARY:Dentist", mailAlarm)
	w.put(w.Calendar("ada"), "b", w.in(2), alarm)
	w.shortlyBefore(2)
	dying, die := context.WithCancel(t.Context())
	defer die()
	w.onNotify = die // after the mail, before the plans are advanced
	_, _ = w.Calendars.Remind(dying)
	w.onNotify = nil
	w.is(w.remindAt(2), untitled)
	mails := w.inbox()
	w.is(len(mails), "1")
	w.has(strings.Join(mails, ""), "Reminder of an event", "https://barn.example/calendar/event", "!Dentist", "!zoe@")
	w.has(w.stored(), "!Dentist")
}

func TestLostWakeUpIsRepaired(t *testing.T) {
	w := newReminderWorld(t)
	w.put(w.Calendar("ada"), "a", w.in(2), alarm)
	queue, err := db.SystemPartition(t.Context(), w.Store, catalog.SystemBucket+"reminders", "due")
	w.Must(errors.Join(err, queue.DeleteAll(t.Context())))
	w.is(w.remindAt(2), "[]")
	w.Must(w.Calendars.Resend(t.Context()))
	w.is(w.remindAt(2), untitled)
}

func TestSealedEventIsNamedOnlyWithConsent(t *testing.T) {
	w := newReminderWorld(t)
	w.put(w.Calendar("ada"), "a", w.in(2), "RRULE:FREQ=DAILY", "SUMMARY:Dentist", "LOCATION:Lille", alarm)
	consent := func(given bool) {
		e := w.edit(w.Calendar("ada"))
		e.TitleInReminders = given
		w.Must(e.Save(t.Context()))
	}
	consent(true)
	w.is(w.remindAt(2), "[ada: Reminder: Dentist]")
	w.has(w.stored(), "Dentist", "!Lille")
	consent(false)
	w.is(w.remindAt(26), untitled)
	w.has(w.stored(), "!Dentist")
}

func TestReminderGoesToWhoAddedItWhileSheHasTheRight(t *testing.T) {
	w := newReminderWorld(t)
	shared := w.Calendar("ada")
	w.Must(shared.Share(t.Context(), "bob", calendar.Write))
	lines := []string{w.in(2), "RRULE:FREQ=DAILY", "SUMMARY:Choir"}
	w.put(w.Calendar("ada"), "a", lines...)
	w.put(w.as("bob", shared), "a", append(lines, alarm)...)
	w.put(w.Calendar("ada"), "a", append(lines, "LOCATION:Hall", alarm)...)
	w.is(w.remindAt(2), "[bob: Reminder: Choir]")
	w.Must(errOf(w.People.SetState(t.Context(), people.Actor{Name: "test"}, w.bob.ID, people.Suspended)))
	w.is(w.remindAt(26), "[]")
	w.Must(errOf(w.People.SetState(t.Context(), people.Actor{Name: "test"}, w.bob.ID, people.Active)))
	w.is(w.remindAt(50), "[bob: Reminder: Choir]")
	w.Must(w.Calendar("ada").Share(t.Context(), "bob", calendar.None))
	w.is(w.remindAt(74), "[]")
}

func TestReminderFollowsTheOrganizerWhileTheGuestIsAway(t *testing.T) {
	w := newReminderWorld(t)
	w.put(w.Calendar("bob"), "a", w.in(2), "RRULE:FREQ=DAILY", "SUMMARY:Allotment", byBob, withAda)
	w.is(w.notified, "[ada: Invitation: Allotment]")
	e := w.edit(w.Calendar("ada"))
	e.Reminders = []calendar.Reminder{{Lead: 5 * time.Minute, Notify: true}}
	w.Must(e.SaveReminders(t.Context()))
	w.put(w.Calendar("bob"), "a", w.in(5), "RRULE:FREQ=DAILY", "SUMMARY:Allotment", byBob, withAda)
	w.Person("eve")
	w.put(w.Calendar("eve"), "a", w.in(2), "ORGANIZER:mailto:eve@people.invalid", withAda) // not its organizer
	w.is(w.remindAt(2), "[]")
	w.is(w.remindAt(5), untitled)
	w.has(w.stored(), "!Allotment")
	w.Must(w.Calendar("bob").Remove(t.Context(), "a", always))
	w.is(w.remindAt(29), "[]")
}

func TestEditKeepsTheAlarmsOfOtherClients(t *testing.T) {
	w := newWorld(t)
	w.put(w.Calendar("ada"), "a", at(1, 9, 10), "X-OTHER:kept",
		"BEGIN:VALARM\nACTION:AUDIO\nTRIGGER:-PT1H\nATTACH:Chord\nX-WR-ALARMUID:1\nEND:VALARM",
		"BEGIN:VALARM\nACTION:NONE\nTRIGGER;VALUE=DATE-TIME:19760401T005545Z\nEND:VALARM",
		"BEGIN:VALARM\nACTION:DISPLAY\nTRIGGER;RELATED=END:-PT5M\nEND:VALARM", alarm)
	e := w.edit(w.Calendar("ada"))
	w.is(e.Reminders, "[{5m0s true false} {1h0m0s true false}]")
	e.Title = "Tea"
	e.Reminders = []calendar.Reminder{e.Reminders[1], {Lead: 24 * time.Hour, Notify: true, Mail: true}}
	w.Must(e.Save(t.Context()))
	w.has(w.text(w.Calendar("ada")), "X-OTHER:kept", "ATTACH:Chord", "X-WR-ALARMUID:1", "ACTION:NONE", "RELATED=END",
		"!TRIGGER:-PT5M", "ACTION:DISPLAY\r\nDESCRIPTION:Tea\r\nTRIGGER:-P1D",
		"ACTION:EMAIL\r\nATTENDEE:mailto:ada@example.org\r\nDESCRIPTION:Tea\r\nSUMMARY:Tea\r\nTRIGGER:-P1D")
	w.is(w.edit(w.Calendar("ada")).Reminders, "[{1h0m0s true false} {24h0m0s true true}]")
}

func TestImportedAndRestoredEventsAreRemindedOfOnce(t *testing.T) {
	w, ctx := newReminderWorld(t), t.Context()
	imported := calendar.MigrationBatch{
		Owner: "ada", Origin: "old", Collection: calendar.CollectionSpec{Kind: calendar.Calendar, Name: "old"},
		Objects: []calendar.NamedObject{{Name: "kept", Data: event("kept", w.in(2), alarm)}},
	}
	w.put(w.Calendar("ada"), "lost", w.in(4), alarm)
	w.Must(errOf(w.Calendars.Migrate(ctx, calendar.Operator{}, &imported)))
	w.Home("ada") // which takes what waited for her key
	w.eachBucket(func(b *catalog.Bucket) {
		backup, err := calendar.OpenBackup(ctx, w.Store, b)
		w.Must(err)
		w.Must(errOf(w.Calendars.Restore(ctx, w.ada.ID, backup, "copy")))
	})
	private := w.Calendar("ada")
	w.is(w.remindAt(2), untitled)
	w.is(w.remindAt(4), untitled)

	w.put(private, "later", w.in(6), alarm)
	original := w.Calendar("ada")
	w.eachBucket(func(b *catalog.Bucket) {
		backup, err := calendar.OpenBackup(ctx, w.Store, b)
		w.Must(err)
		w.Must(errOf(w.Calendars.Restore(ctx, w.ada.ID, backup, "again")))
	})
	w.Must(original.Remove(ctx, "later", always))
	w.Home("ada")
	w.is(w.remindAt(6), untitled)
}

func TestEventsSavedUnderAClockThatWasAheadAreReminded(t *testing.T) {
	const year = 365 * 24 * time.Hour
	w := newReminderWorld(t)
	w.Pass(year)
	w.put(w.Calendar("ada"), "once", w.in(2), alarm)
	w.put(w.Calendar("ada"), "daily", w.in(5), "RRULE:FREQ=DAILY", alarm)
	w.Pass(-year)
	for _, hour := range []int{2, 5, 29} {
		w.Calendar("ada") // a sealed calendar is planned during its owner's requests
		w.is(w.remindAt(hour), untitled)
	}
}
