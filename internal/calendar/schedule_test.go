package calendar_test

import (
	"errors"
	"fmt"
	"regexp"
	"strings"
	"sync"
	"testing"
	"time"

	"grange/internal/calendar"
	"grange/internal/identity/people"
	"grange/internal/lib/id"
	"grange/internal/mail/mailbox/mailboxtest"
	"grange/internal/mail/message"
	"grange/internal/mail/mta"
	"grange/internal/mail/mta/mtatest"
)

const (
	byAda   = "ORGANIZER:mailto:ada@example.org"
	byBob   = "ORGANIZER:mailto:bob@people.invalid"
	byZoe   = "ORGANIZER:mailto:zoe@far.test"
	withAda = "ATTENDEE:mailto:ada@example.org"
	withBob = "ATTENDEE:mailto:bob@people.invalid"
	withZoe = "ATTENDEE:mailto:zoe@far.test"
	withVan = "ATTENDEE;PARTSTAT=ACCEPTED:mailto:van@rooms.invalid"
	alarm   = "BEGIN:VALARM\nACTION:DISPLAY\nTRIGGER:-PT5M\nEND:VALARM"
)

func answers(e *calendar.Event) (all []string) {
	for _, line := range e.Part.Props["ATTENDEE"] {
		all = append(all, calendar.StatusOf(&line))
	}
	return all
}

func (w *world) busy(address string) (all []string) {
	w.t.Helper()
	periods, err := w.Home("ada").FreeBusy(w.t.Context(), address, june.From, june.To)
	w.Must(err)
	for _, p := range periods {
		all = append(all, p.Start.Format("2/15-")+p.End.Format("15"))
	}
	return all
}

func invitation(from, method string, data []byte) string {
	return "From: <" + from + ">\r\nSubject: x\r\nContent-Type: text/calendar\r\n\r\n" +
		strings.Replace(string(data), "BEGIN:VEVENT", "METHOD:"+method+"\r\nBEGIN:VEVENT", 1)
}

// mailIn brings Ada a message from a server.
func (w *world) mailIn(by *mtatest.Server, from, method string, data []byte) {
	w.t.Helper()
	text := invitation(from, method, data)
	e := mta.Envelope{Client: by.IP, Hello: "mx.far.test", From: "zoe@far.test", To: []string{"ada@example.org"}}
	w.Must(errOf(w.MTA.Receive(w.t.Context(), e, strings.NewReader(text))))
	w.Settle()
}

// mailed are the calendars in the mails that a server has got.
func (w *world) mailed(to *mtatest.Server) (all []string) {
	w.t.Helper()
	w.Settle()
	for _, m := range to.Mails() {
		top, err := message.Parse(strings.NewReader(m.Wire))
		w.Must(err)
		data, err := calendar.InMail(top)
		w.Must(err)
		all = append(all, top.Header.Text("Subject")+"\n"+string(data))
	}
	return all
}

func TestAnInvitationAndItsAnswersNeedNoMail(t *testing.T) {
	w, ctx := newWorld(t), t.Context()
	w.Person("eve")
	lines := []string{
		at(1, 9, 10), "RRULE:FREQ=DAILY;COUNT=3", byAda, withBob, "ATTENDEE:mailto:eve@people.invalid",
		alarm,
	}
	first := w.put(w.Calendar("ada"), "a", lines...)
	w.has(w.text(w.Calendar("bob")), "UID:a", "!VALARM", "!SCHEDULE-")
	w.has(string(w.objects(w.open("bob", calendar.Inbox, calendar.InboxName))[0].Data), "METHOD:REQUEST")
	w.Must(w.edit(w.Calendar("bob")).Reply(ctx, calendar.Accepted))

	// Her phone has not seen the answer when it changes the title.
	renamed := event("a", append([]string{"SUMMARY:Tea"}, lines...)...)
	w.Must(errOf(w.Calendar("ada").Put(ctx, "a", renamed, calendar.Conditions{IfScheduleTag: first.ScheduleTag})))
	for _, name := range []string{"ada", "bob", "eve"} {
		e := w.edit(w.Calendar(name))
		w.is(fmt.Sprint(e.Title, answers(e)), "Tea[ACCEPTED NEEDS-ACTION]")
	}
	w.Must(w.edit(w.Calendar("bob"), 2, 9).Delete(ctx))
	w.is(answers(w.edit(w.Calendar("ada"), 2, 9)), "[DECLINED NEEDS-ACTION]")
	w.move(w.edit(w.Calendar("ada"), 3, 9), time.Hour)
	w.is(w.edit(w.Calendar("bob"), 3, 9).Answer+w.edit(w.Calendar("bob")).Answer, "NEEDS-ACTIONACCEPTED")
	w.is(w.busy("bob@people.invalid"), "[1/09-10 3/10-11]")

	without := w.edit(w.Calendar("ada"), 1, 9)
	without.Guests, without.Title = without.Guests[:1], "Present for Eve"
	w.Must(without.Save(ctx))
	w.is(w.agenda(w.Calendar("eve")), "[2/09 3/10]")
	w.has(w.text(w.Calendar("eve")), "!Present")

	w.Must(w.Calendar("ada").Remove(ctx, "a", always))
	w.is(w.agenda(w.Calendar("eve")), "[]")
	w.Must(w.Calendar("ada").Undo(ctx, w.history(w.Calendar("ada"))[0].Sequence))
	w.is(w.agenda(w.Calendar("eve")), "[2/09 3/10]")
	w.has(w.stored(), "!item x/")
}

func TestOpenInvitationsAreFoundHoweverFullHerYearIs(t *testing.T) {
	w := newWorld(t)
	w.put(w.Calendar("ada"), "answered", at(1, 9, 10), byAda, withBob)
	w.Must(w.edit(w.Calendar("bob")).Reply(t.Context(), calendar.Accepted))
	w.put(w.Calendar("ada"), "off", at(2, 9, 10), byAda, withBob)
	w.Must(w.Calendar("ada").Remove(t.Context(), "off", always))
	w.put(w.Calendar("ada"), "open", at(29, 9, 10), "RRULE:FREQ=DAILY", byAda, withBob)
	for i := range 100 {
		w.put(w.Calendar("bob"), fmt.Sprint(i), at(1, 7, 8), "RRULE:FREQ=DAILY")
	}
	open, err := calendar.Unanswered(t.Context(), june, w.Calendar("bob"))
	if w.Must(err); len(open) != 1 || open[0].Start.Day() != 29 {
		t.Errorf("got %v, want that of the 29th", open)
	}
}

func TestNobodyInvitesInAnothersNameOrTakesOverHerMeeting(t *testing.T) {
	w, ctx := newWorld(t), t.Context()
	eve := w.Person("eve")
	w.Must(errOf(w.People.Update(ctx, people.Actor{Person: eve.ID}, eve.ID,
		people.PersonUpdate{Email: new("zoe@far.test")})))
	w.put(w.Calendar("bob"), "a", at(1, 9, 10), byBob, withAda, withZoe)
	w.is(w.agenda(w.Calendar("eve")), "[]")
	w.has(w.text(w.Calendar("bob")), "SCHEDULE-STATUS=5.2:mailto:zoe")

	w.put(w.Calendar("eve"), "b", at(2, 9, 10), byBob, withAda)
	w.put(w.Calendar("eve"), "a", at(3, 9, 10), "SEQUENCE:9", "ORGANIZER:mailto:eve@people.invalid", withAda, withBob)
	w.put(w.Calendar("eve"), "a", at(1, 9, 10), byBob, "ATTENDEE;PARTSTAT=ACCEPTED:mailto:eve@people.invalid")
	w.is(w.agenda(w.Calendar("ada")), "[1/09]")
	w.has(w.text(w.Calendar("bob")), "!eve@", "!CANCELLED")

	// Nor by way of another calendar in which she may write.
	other, err := w.Home("bob").Create(ctx, calendar.Calendar, "other", calendar.Properties{})
	w.Must(err)
	w.Must(other.Share(ctx, "eve", calendar.Write))
	for day := 4; day < 6; day++ {
		w.put(w.as("eve", other), "a", at(day, 9, 10), byBob, withAda)
	}
	w.is(w.agenda(w.Calendar("ada")), "[1/09]")
}

func TestInvitationsLeaveByMailAndAnswersComeBack(t *testing.T) {
	w, ctx := newWorld(t), t.Context()
	far := w.Internet.Server("far.test")
	choir := w.Group("choir", w.bob, w.ada)
	c, err := w.Home("bob").CreateFor(ctx, choir.ID, calendar.Calendar, "dates", calendar.Properties{})
	w.Must(err)
	w.put(w.Calendar("ada"), "past", "DTSTART:20010101T100000Z", byAda, withZoe)
	w.Must(errOf(w.Calendar("ada").Import(ctx, event("imported", at(1, 9, 10), byAda, withZoe))))
	w.put(w.as("ada", c), "a", at(1, 9, 10), "SUMMARY:Thé", byAda, withZoe)
	w.put(w.as("ada", c), "a", at(1, 9, 10), "SUMMARY:Thé", byAda, withZoe, alarm)
	w.is(len(w.mailed(far)), "1")
	w.has(w.mailed(far)[0], "Invitation: Thé", "METHOD:REQUEST", "!SCHEDULE-")

	yes := event("a", byAda, "ATTENDEE;PARTSTAT=ACCEPTED:mailto:zoe@far.test")
	w.mailIn(far, "yves@far.test", "REPLY", yes)
	w.is(answers(w.edit(w.as("bob", c))), "[NEEDS-ACTION]")
	w.mailIn(far, "zoe@far.test", "REPLY", yes)
	w.is(answers(w.edit(w.as("bob", c))), "[ACCEPTED]")
	w.move(w.edit(w.as("ada", c)), time.Hour)
	w.mailIn(far, "zoe@far.test", "REPLY", yes) // to the old time
	w.is(answers(w.edit(w.as("bob", c))), "[NEEDS-ACTION]")
	w.Must(w.as("ada", c).Remove(ctx, "a", always))
	w.has(w.mailed(far)[2], "METHOD:CANCEL", "SEQUENCE:2")
}

func TestSpammersGetNoPlaceInTheCalendarAndNoAnswer(t *testing.T) {
	w, ctx := newWorld(t), t.Context()
	far := w.Internet.Server("far.test")
	book := w.open("ada", calendar.AddressBook, calendar.FirstAddressBook)
	w.Must(errOf(book.Put(ctx, "z", card("z", "FN:Zoe", "EMAIL:Zoe@far.test", "EMAIL:zoe@work.test"), always)))
	spam := event("spam", at(1, 9, 10), "ORGANIZER:mailto:spam@far.test",
		"ATTENDEE;PARTSTAT=ACCEPTED:mailto:ada@example.org")
	w.mailIn(far, "spam@far.test", "REQUEST", spam)
	w.mailIn(far, "zoe@work.test", "REQUEST", event("forged", at(1, 9, 10), "ORGANIZER:mailto:zoe@work.test", withAda))
	w.is(w.agenda(w.Calendar("ada")), "[]")
	_, name, err := w.Home("ada").Adopt(ctx, spam)
	w.Must(err)
	w.Must(w.Calendar("ada").Remove(ctx, name, always))
	w.is(w.mailed(far), "[]")

	w.mailIn(far, "zoe@far.test", "REQUEST", event("a", at(2, 9, 10), "RRULE:FREQ=DAILY;COUNT=3", byZoe, withAda))
	w.mailIn(far, "zoe@far.test", "REQUEST", event("a", at(3, 11, 12), "RECURRENCE-ID:20900603T090000Z", byZoe, withAda))
	w.mailIn(far, "zoe@far.test", "CANCEL", event("a", "RECURRENCE-ID:20900604T090000Z", byZoe, withAda))
	w.mailIn(far, "spam@far.test", "CANCEL", event("a", "ORGANIZER:mailto:spam@far.test", withAda))
	w.is(w.agenda(w.Calendar("ada")), "[2/09 3/11]")
	w.Must(w.edit(w.Calendar("ada")).Reply(ctx, calendar.Accepted))
	w.has(w.mailed(far)[0], "METHOD:REPLY", "ACCEPTED")
}

func TestInvitationsKeepToHerLimitsForMailAndWaitInTheOutbox(t *testing.T) {
	w, ctx := newWorld(t), t.Context()
	far := w.Internet.Server("far.test")
	w.Must(w.MTA.ChangeLimits(ctx, mailboxtest.Operator, w.ada.ID, mta.LimitsChange{PerHour: new(1)}))
	w.put(w.Calendar("ada"), "a", at(1, 9, 10), byAda, withZoe, "ATTENDEE:mailto:yves@far.test")
	w.is(len(w.mailed(far)), "1")
	for range 2 {
		w.Pass(3 * time.Hour)
		w.Must(w.Elsewhere().Calendars.Resend(ctx))
		w.is(len(w.mailed(far)), "2")
	}
	w.Must(w.MTA.ChangeLimits(ctx, mailboxtest.Operator, w.ada.ID, mta.LimitsChange{Stopped: new(true)}))
	w.move(w.edit(w.Calendar("ada")), time.Hour)
	w.has(w.text(w.Calendar("ada")), "SCHEDULE-STATUS=5.1:mailto:zoe", "SCHEDULE-STATUS=5.1:mailto:yves")
}

func TestAnInvitationThatLeftButStaysInTheOutboxDoesNotLeaveAgain(t *testing.T) {
	w := newWorld(t)
	far, hers, written := w.Internet.Server("far.test"), w.Calendar("ada"), 0
	outboxKey := regexp.MustCompile(`x/[0-9a-f]{12}`)
	w.Groups.Before(func(_ id.Group, command []byte) error {
		if outboxKey.Match(command) {
			if written++; written == 2 { // the first has put it there
				return errors.New("the node dies")
			}
		}
		return nil
	})
	w.put(hers, "a", at(1, 9, 10), byAda, withZoe)
	w.is(len(w.mailed(far)), "1")
	w.Pass(time.Hour)
	w.Must(w.Elsewhere().Calendars.Resend(t.Context()))
	w.is([]int{written, len(w.mailed(far))}, "[3 1]")
}

func (w *world) van() *calendar.Collection {
	van, err := w.Home("ada").CreateRoom(w.t.Context(), w.ada.ID, "van", calendar.Properties{})
	w.Must(err)
	return van
}

func TestTheVanIsNeverBookedTwice(t *testing.T) {
	w := newWorld(t)
	van := w.van()
	var all sync.WaitGroup
	for i := range 8 {
		c := w.Elsewhere().Calendar([]string{"ada", "bob"}[i%2])
		all.Go(func() {
			for day := 1; day <= 3; day++ {
				w.put(c, fmt.Sprint(i, "-", day), at(day, 1+i, 12), []string{byAda, byBob}[i%2], withVan, "TRANSP:TRANSPARENT")
			}
		})
	}
	all.Wait()
	w.Pass(time.Hour)
	w.Must(w.Calendars.Resend(t.Context()))
	both := w.text(w.Calendar("ada"), w.Calendar("bob"))
	w.is([]int{strings.Count(both, "ACCEPTED"), strings.Count(both, "DECLINED"), len(w.agenda(w.as("ada", van)))},
		"[3 21 3]")
}

func TestABookingFollowsItsMeeting(t *testing.T) {
	w, ctx := newWorld(t), t.Context()
	van := w.van()
	w.fails(errOf(w.Home("bob").CreateRoom(ctx, w.bob.ID, "van", calendar.Properties{})), calendar.ErrExists)
	n, err := van.Import(ctx, append(event("x", at(2, 10, 12)), event("y", at(2, 11, 13))...))
	w.Must(err)
	w.is(describe(n), "1 stored, 1 refused; y (2090-06-02): It is already booked at that time.")
	for _, rule := range []string{"DAILY", "YEARLY"} {
		w.put(w.Calendar("bob"), "a", at(1, 9, 10), "RRULE:FREQ="+rule, byBob, withVan)
		w.is(answers(w.edit(w.Calendar("bob"))), "[DECLINED]")
	}
	w.put(w.Calendar("bob"), "a", at(1, 9, 10), "RRULE:FREQ=DAILY;COUNT=3", byBob, withVan, "SUMMARY:Divorce")
	w.is(w.busy("van@rooms.invalid"), "[1/09-10 2/09-12 3/09-10]")
	w.has(w.text(w.as("ada", van)), "SUMMARY:bob", "!Divorce")
	w.fails(errOf(van.Put(ctx, "z", event("z", "DTSTART;VALUE=DATE:20900603"), always)), calendar.ErrBooked)

	w.move(w.edit(w.Calendar("bob"), 2, 9), time.Hour)
	w.is(append(answers(w.edit(w.Calendar("bob"))), answers(w.edit(w.Calendar("bob"), 2, 9))...), "[ACCEPTED DECLINED]")
	w.is(w.busy("van@rooms.invalid"), "[1/09-10 2/10-12 3/09-10]")
	w.Must(w.Calendar("bob").Remove(ctx, "a", always))
	w.is(w.busy("van@rooms.invalid"), "[2/10-12]")

	// Who looks after the van takes a booking away: he is told.
	w.put(w.Calendar("bob"), "b", at(5, 9, 10), byBob, withVan)
	w.Must(van.Undo(ctx, w.history(w.as("ada", van))[0].Sequence))
	w.is(answers(w.edit(w.Calendar("bob"))), "[DECLINED]")
}

func TestAMeetingKeepsItsRoomThroughAMoveAndAnothersUndo(t *testing.T) {
	w, ctx := newWorld(t), t.Context()
	w.van()
	choir := w.Group("choir", w.bob, w.ada)
	c, err := w.Home("bob").CreateFor(ctx, choir.ID, calendar.Calendar, "dates", calendar.Properties{})
	w.Must(err)
	lines := []string{at(1, 9, 10), byAda, withVan}
	w.put(w.Calendar("ada"), "a", lines...)
	w.put(w.as("ada", c), "a", lines...)
	w.Must(w.Calendar("ada").Remove(ctx, "a", always))
	w.is(w.busy("van@rooms.invalid"), "[1/09-10]")
	w.Must(c.Remove(ctx, "a", always))
	w.is(w.busy("van@rooms.invalid"), "[]")
	w.Must(c.Undo(ctx, w.history(w.as("bob", c))[0].Sequence))
	w.is(w.busy("van@rooms.invalid"), "[1/09-10]")

	w.Must(w.People.Leave(ctx, mailboxtest.Operator, w.ada.ID, choir.ID))
	w.fails(errOf(c.Put(ctx, "a", event("a", at(2, 9, 10), byAda, withVan), always)), calendar.ErrDenied)
	w.Must(errOf(w.Calendar("bob").Import(ctx, event("b", at(1, 9, 10), byBob, withVan))))
	w.has(w.text(w.Calendar("bob")), "UID:b", "!van@")
}

func TestNobodyWritesOnHerPublicPageByInvitingHer(t *testing.T) {
	w, ctx := newWorld(t), t.Context()
	w.Must(w.Calendar("ada").Publish(ctx, true))
	w.put(w.Calendar("bob"), "a", at(1, 9, 10), byBob, withAda)
	for _, want := range []string{"[]", "[1/09]"} {
		page, err := w.Calendars.Published(ctx, "ada", calendar.FirstCalendar)
		w.Must(err)
		w.is(w.agenda(page), want)
		w.Must(w.edit(w.Calendar("ada")).Reply(ctx, calendar.Accepted))
	}
}

// Whatever an organizer mails about an event, its guest can still read her calendar, and others ask when she is free.
func FuzzNoMessageLocksHerOut(f *testing.F) {
	series := event("a", "DTSTART;VALUE=DATE:20900601", "RRULE:FREQ=DAILY;COUNT=3", byZoe, withAda)
	for _, lines := range []string{
		"RECURRENCE-ID;RANGE=THISANDFUTURE:00010101T000000Z", "RECURRENCE-ID;TZID=Europe/Paris:20900602T000000",
		at(1, 9, 10) + "\nEND:VEVENT\nBEGIN:VEVENT\nUID:a\nRECURRENCE-ID:20900601T090000Z",
	} {
		f.Add("CANCEL", lines)
		f.Add("REQUEST", lines)
	}
	f.Fuzz(func(t *testing.T, method, lines string) {
		w := newWorld(t)
		w.Must(errOf(w.Calendar("ada").Put(t.Context(), "a", series, always)))
		text := invitation("zoe@far.test", method, event("a", byZoe, withAda, lines))
		w.Must(w.Calendars.Arrived(t.Context(), w.ada.ID, strings.NewReader(text), true))
		w.agenda(w.Calendar("ada"))
		w.busy("ada@example.org")
	})
}
