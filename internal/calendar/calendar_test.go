package calendar_test

import (
	"bytes"
	"fmt"
	"maps"
	"math/rand/v2"
	"net/http"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"grange/internal/calendar"
	"grange/internal/calendar/ical"
	"grange/internal/cluster/catalog"
	"grange/internal/identity/people"
	"grange/internal/mail/mailbox/mailboxtest"
	"grange/internal/store"
)

// phone keeps a copy by sync tokens.
type phone struct {
	token string
	has   map[string]string
}

func (p *phone) sync(w *world, c *calendar.Collection, limit int) (more bool, err error) {
	if p.has == nil {
		p.has = map[string]string{}
	}
	token, more, err := c.Changes(w.t.Context(), p.token, limit, func(name string, o *calendar.Object) error {
		if delete(p.has, name); o != nil {
			p.has[name] = string(o.Data)
		}
		return nil
	})
	if err == nil {
		p.token = token
	}
	return more, err
}

func TestPhonesThatSyncInPagesWhileItChangesEndWithTheSame(t *testing.T) {
	w, random := newWorld(t), rand.New(rand.NewPCG(1, 2))
	c, truth := w.Calendar("ada"), map[string]string{}
	var phones []*phone
	for i := range 200 {
		if name := fmt.Sprint(random.IntN(20)); truth[name] != "" && random.IntN(3) == 0 {
			w.Must(c.Remove(t.Context(), name, always))
			delete(truth, name)
		} else {
			lines := []string{fmt.Sprint("x-odd;b=1;a=2:", i), at(1, 9, 10)}
			w.put(c, name, lines...)
			truth[name] = string(event(name, lines...))
		}
		if i%20 == 0 {
			phones = append(phones, &phone{})
		}
		w.Must(errOf(phones[random.IntN(len(phones))].sync(w, c, 1+random.IntN(3))))
	}
	for _, p := range phones {
		var err error
		for more := true; more; w.Must(err) {
			more, err = p.sync(w, c, 2)
		}
		if !maps.Equal(p.has, truth) || p.token != w.Calendar("ada").Token {
			t.Errorf("%d objects at %s, want %d", len(p.has), p.token, len(truth))
		}
	}
}

func TestASyncTokenHoldsNinetyDaysAndNotAcrossARestore(t *testing.T) {
	w := newWorld(t)
	w.put(w.Calendar("ada"), "a", at(1, 9, 10))
	var inUse phone
	w.Must(errOf(inUse.sync(w, w.Calendar("ada"), 0)))
	inDrawer := phone{token: inUse.token}
	w.later(400) // a calendar that does not change does not age
	w.Must(w.Calendar("ada").Remove(t.Context(), "a", always))
	w.later(89)
	w.Must(errOf(inUse.sync(w, w.Calendar("ada"), 0)))
	w.is(inUse.has, "map[]")
	w.later(8)
	w.fails(errOf(inDrawer.sync(w, w.Calendar("ada"), 0)), calendar.ErrToken)
	w.Must(errOf(inUse.sync(w, w.Calendar("ada"), 0)))
	w.has(w.stored(), "!item d/")
	w.eachBucket(func(b *catalog.Bucket) {
		restored := catalog.DocumentChange{Bucket: b.ID, Name: store.RestoredDocument, Content: []byte("today")}
		w.Must(errOf(w.Catalog.SetDocument(t.Context(), restored)))
	})
	w.fails(errOf(inUse.sync(w, w.Calendar("ada"), 0)), calendar.ErrToken)
}

func TestWhatSheKeepsForHerselfIsLockedAndNotLostByAReset(t *testing.T) {
	w, ctx := newWorld(t), t.Context()
	w.put(w.Calendar("ada"), "a", at(1, 9, 10), "SUMMARY:Oncologist")
	w.Must(w.Calendar("ada").Share(ctx, "bob", calendar.Read))
	w.fails(w.Calendar("ada").MakePrivate(ctx), calendar.ErrShared)
	w.Must(w.Calendar("ada").Share(ctx, "bob", calendar.None))
	w.Must(w.Calendar("ada").MakePrivate(ctx))
	w.put(w.Calendar("bob"), "b", at(2, 9, 10), "SUMMARY:Lawyer", byBob, "ATTENDEE:mailto:ada@example.org")
	w.has(w.stored(), "20900601T09", "item w/", "!Oncologist", "!Lawyer", "!mailto")

	_, link, err := w.People.RecoveryLink(ctx, mailboxtest.Operator, w.ada.ID, nil)
	w.Must(err)
	again := mailboxtest.Attempt("ada", "difference engine")
	session, _, err := w.People.AcceptRecovery(ctx, link, "", again.Password, again.Client, "test")
	w.Must(err)
	calendars := func() []*calendar.Collection {
		login, err := w.People.LogInProgram(ctx, again, people.ForFiles)
		w.Must(err)
		h, err := w.Calendars.Home(ctx, login.Person, login.Person.PrivateKeys(login.Private))
		w.Must(err)
		t.Cleanup(h.Close)
		all, err := h.Collections(ctx, calendar.Calendar)
		w.Must(err)
		return all
	}
	w.fails(errOf(new(phone).sync(w, calendars()[0], 0)), calendar.ErrLocked) // an empty list would wipe her phone
	w.put(calendars()[1], "new", at(3, 9, 10))
	w.Must(errOf(w.People.Reopen(ctx, session, again, mailboxtest.Password)))
	w.has(w.text(calendars()...), "Oncologist", "UID:new", "Lawyer")
}

func TestSharingShowsNoPrivateEventAndEndsAtOnce(t *testing.T) {
	w, ctx := newWorld(t), t.Context()
	hers := w.Calendar("ada")
	w.put(hers, "before", at(1, 9, 10), "SUMMARY:Deleted before")
	w.Must(hers.Remove(ctx, "before", always))
	w.is(w.as("bob", hers), "<nil>")
	w.Must(hers.Share(ctx, "bob", calendar.Read))
	w.put(hers, "a", at(1, 9, 10), "SUMMARY:Choir")
	w.put(hers, "b", at(2, 9, 10), "SUMMARY:Doctor")
	var his phone
	w.Must(errOf(his.sync(w, w.as("bob", hers), 0)))
	w.put(hers, "b", at(2, 9, 10), "SUMMARY:Doctor", "CLASS:PRIVATE")
	w.put(hers, "c", at(3, 9, 10), "SUMMARY:Bank", "CLASS:CONFIDENTIAL")
	w.Must(errOf(his.sync(w, w.as("bob", hers), 0)))
	w.has(fmt.Sprint(his.has), "Choir", "!20900602", "20900603", "!Bank")
	w.is(len(w.history(w.as("bob", hers))), "1")
	w.fails(w.as("bob", hers).Remove(ctx, "a", always), calendar.ErrDenied)

	w.Must(hers.Share(ctx, "bob", calendar.Write))
	shared := w.as("bob", hers)
	w.put(shared, "a", at(1, 11, 12), "SUMMARY:Choir")
	w.is(w.history(w.Calendar("ada"))[0].By, "bob")
	w.fails(shared.Remove(ctx, "b", always), calendar.ErrDenied)
	w.fails(errOf(shared.Move(ctx, "c", always, w.Calendar("bob"), "c", false)), calendar.ErrDenied)
	w.fails(shared.Undo(ctx, 2), calendar.ErrNotFound)
	w.fails(shared.Publish(ctx, true), calendar.ErrDenied)
	w.Must(shared.SetProperties(ctx, func(p *calendar.Properties) { p.DisplayName = "Boss" }))
	w.is(w.as("bob", hers).Title()+w.Calendar("ada").Title(), "BossPersonal")

	w.Must(hers.Share(ctx, "bob", calendar.None))
	w.fails(shared.Remove(ctx, "a", always), calendar.ErrNotFound)
	w.fails(errOf(w.Home("bob").Open(ctx, calendar.Calendar, shared.Name)), calendar.ErrNotFound)
}

func TestASecretLinkTellsItsLastUseAndCanBeRevoked(t *testing.T) {
	w, ctx := newWorld(t), t.Context()
	c := w.Calendar("ada")
	w.put(c, "a", at(1, 9, 10), "SUMMARY:Choir", byAda, withBob, alarm)
	w.put(c, "b", at(2, 9, 10), "SUMMARY:Doctor", "CLASS:PRIVATE")
	for busyOnly, want := range map[bool][]string{false: {"Choir", "!20900602"}, true: {"!Choir", "20900602"}} {
		code, err := w.Home("ada").NewLink(ctx, "Mum", busyOnly, c)
		w.Must(err)
		l, err := w.Calendars.Linked(ctx, code)
		w.Must(err)
		w.has(w.text(l.Calendars...), append(want, "!Doctor", "!mailto", "!VALARM")...)
		w.fails(l.Calendars[0].Remove(ctx, "a", always), calendar.ErrDenied)
		w.fails(errOf(w.Calendars.Published(ctx, "ada", c.Name)), calendar.ErrNotFound)
		listed, err := w.Home("ada").Links(ctx)
		if w.Must(err); len(listed) != 1 || listed[0].Code != code || listed[0].Used.IsZero() {
			t.Errorf("links: %+v", listed)
		}
		w.fails(w.Home("bob").RevokeLink(ctx, l.ID), calendar.ErrNotFound)
		w.Must(w.Home("ada").RevokeLink(ctx, l.ID))
		w.fails(errOf(w.Calendars.Linked(ctx, code)), calendar.ErrNotFound)
	}
}

func TestAPublicAddressOutlivesANewNameButNotThePerson(t *testing.T) {
	w, ctx := newWorld(t), t.Context()
	c := w.Calendar("ada")
	w.Must(c.Publish(ctx, true))
	w.Must(c.Share(ctx, "bob", calendar.Read))
	w.Must(errOf(w.Home("ada").NewLink(ctx, "", false, c)))
	w.Must(errOf(w.Home("ada").CreateRoom(ctx, w.ada.ID, "van", calendar.Properties{})))
	w.Must(errOf(w.People.Update(ctx, mailboxtest.Operator, w.ada.ID, people.PersonUpdate{Name: new("augusta")})))
	w.later(200)
	w.Must(errOf(w.Calendars.Published(ctx, "ada", c.Name)))
	w.Must(errOf(w.People.SetState(ctx, mailboxtest.Operator, w.ada.ID, people.Leaving)))
	w.fails(errOf(w.Calendars.Published(ctx, "ada", c.Name)), calendar.ErrNotFound)
	w.Must(w.People.Erase(ctx, mailboxtest.Operator, w.ada.ID))
	w.later(1)
	w.is(w.stored(), "")
	w.Must(w.Catalog.View().EachRevision(catalog.PeopleSettings+"calendar/", func(name string, _ uint64) error {
		return fmt.Errorf("%s is left", name)
	}))
}

func TestADeletedCalendarComesBackForNinetyDaysSharedWithNobody(t *testing.T) {
	w, ctx := newWorld(t), t.Context()
	c := w.Calendar("ada")
	w.put(c, "a", at(1, 9, 10))
	w.Must(c.Share(ctx, "bob", calendar.Read))
	w.Must(c.Delete(ctx))
	w.later(89)
	w.fails(w.Home("bob").Undelete(ctx, w.ada.ID, c.ID), calendar.ErrNotFound)
	w.Must(w.Home("ada").Undelete(ctx, w.ada.ID, c.ID))
	w.is(w.agenda(w.Calendar("ada")), "[1/09]")
	w.is(w.as("bob", c), "<nil>")
	w.Must(c.Delete(ctx))
	w.later(91)
	w.has(w.stored(), "!/"+c.ID)
}

func TestAllThatAPhoneHasDeletedIsUndoneAtOnce(t *testing.T) {
	w, ctx := newWorld(t), t.Context()
	book := w.open("ada", calendar.AddressBook, calendar.FirstAddressBook)
	var file []byte
	for i := range 400 {
		file = append(file, card(fmt.Sprint(i), "FN:Zoe")...)
	}
	for range 2 {
		n, err := book.Import(ctx, file)
		w.Must(err)
		w.is(describe(n), "400 stored, 0 refused")
	}
	before := w.text(book)
	for _, o := range w.objects(book) {
		w.Must(book.Remove(ctx, o.Name, always))
	}
	w.Must(errOf(book.Put(ctx, "other", card("7", "FN:Garbled"), always)))
	w.is(len(w.history(book)), "801")
	w.Must(errOf(book.UndoFrom(ctx, 401)))
	w.is(w.text(book) == before, "true")
}

func TestWhoIsOverHerQuotaCanStillMakeRoom(t *testing.T) {
	w, ctx := newWorld(t), t.Context()
	n := people.NewPerson{Name: "eve", Password: mailboxtest.Password, BytesMax: 100_000}
	_, _, err := w.People.Create(ctx, mailboxtest.Operator, n)
	w.Must(err)
	c, long := w.Calendar("eve"), "DESCRIPTION:"+strings.Repeat("x", 60_000)
	w.put(c, "a", at(1, 9, 10), long)
	w.fails(errOf(c.Put(ctx, "b", event("b", at(1, 9, 10), long), always)), store.ErrQuota)
	w.Must(c.Remove(ctx, "a", always))
	w.Must(c.ForgetHistory(ctx))
	w.put(c, "b", at(1, 9, 10), long)
}

func TestMergedContactsLoseNothingAndStayInTheirGroups(t *testing.T) {
	w, ctx := newWorld(t), t.Context()
	book := w.open("ada", calendar.AddressBook, calendar.FirstAddressBook)
	w.Must(errOf(book.Import(ctx, bytes.Join([][]byte{
		card("one", "FN:Zoé Martin", "TEL:06 12 34 56 78"), card("two", "FN:Zozo", "TEL:+33612345678", "EMAIL:z@far.test"),
		card("g", "FN:Choir", "X-ADDRESSBOOKSERVER-KIND:group", "X-ADDRESSBOOKSERVER-MEMBER:urn:uuid:two"),
		card("three", "FN:Yves"),
	}, nil))))
	all, err := calendar.Contacts(ctx, "", book)
	w.Must(err)
	pairs := calendar.Doubles(all)
	w.is(len(pairs), "1")
	w.Must(book.Merge(ctx, pairs[0][0].Name, pairs[0][1].Name))
	w.has(w.text(book), "Zozo", "urn:uuid:one", "!two")
	found, err := calendar.Contacts(ctx, "ZOE 061234 far.test", book)
	w.Must(err)
	w.is(len(found), "1")
}

func TestAFeedIsFollowedAndOneThatBreaksDeletesNothing(t *testing.T) {
	w, ctx := newWorld(t), t.Context()
	var served atomic.Value
	both := string(ical.Join("", [][]byte{event("a", at(1, 9, 10), alarm), event("b", at(2, 9, 10))}))
	served.Store(both)
	w.Internet.Web("school.test", func(to http.ResponseWriter, _ *http.Request) { fmt.Fprint(to, served.Load()) })
	for _, address := range []string{"file:///etc/passwd", "http://127.0.0.1:1/", ""} {
		w.fails(errOf(w.Home("ada").Subscribe(ctx, w.ada.ID, "school", address, calendar.Properties{})), calendar.ErrFeed)
	}
	w.is(w.Internet.Dialled(), "[]")
	c, err := w.Home("ada").Subscribe(ctx, w.ada.ID, "school", "webcal://school.test/", calendar.Properties{})
	w.Must(err)
	w.has(w.text(c), "UID:a", "UID:b", "!VALARM")
	w.fails(c.Remove(ctx, w.objects(c)[0].Name, always), calendar.ErrDenied)
	for _, text := range []string{
		strings.ReplaceAll(both, "DTSTAMP:2026", "DTSTAMP:2027"), "<html>",
		both[:len(both)-99],
	} {
		served.Store(text)
		w.later(1)
		w.is(w.as("ada", c).Token, c.Token)
	}
	served.Store(string(event("b", at(3, 9, 10))))
	w.later(1)
	w.is(w.agenda(w.as("ada", c)), "[3/09]")
}

func TestAnAttachmentIsThereAsLongAsItsEvent(t *testing.T) {
	w, ctx := newWorld(t), t.Context()
	c, plan := w.Calendar("ada"), bytes.Repeat([]byte("plan "), 300_000)
	w.put(c, "a", at(1, 9, 10))
	_, _, err := c.ChangeAttachment(ctx, "a", always, calendar.AttachmentChange{Add: &calendar.Attachment{Data: plan}})
	w.Must(err)
	code, room := ical.Value(w.edit(c).Part, "ATTACH"), func(int) error { return nil }
	w.has(w.stored(), "!plan plan", "!"+code)
	for range 2 {
		w.Must(c.Remove(ctx, "a", always))
		w.fails(errOf(w.Calendars.Attachment(ctx, code, room)), calendar.ErrNotFound)
		w.later(8)
		w.later(80)
		w.Must(c.Undo(ctx, w.history(w.Calendar("ada"))[0].Sequence))
	}
	got, err := w.Calendars.Attachment(ctx, code, room)
	w.Must(err)
	w.is(bytes.Equal(got.Data, plan), "true")
	w.Must(c.Remove(ctx, "a", always))
	w.later(8)
	w.later(91)
	w.has(w.stored(), "!item f/", "!item g/")
}

func TestASeriesThatIsMovedTakesItsExceptionsAlong(t *testing.T) {
	w, ctx := newWorld(t), t.Context()
	c := w.Calendar("ada")
	w.put(c, "a", "DTSTART;TZID=Europe/Paris:20900601T110000", "DURATION:PT1H", "RRULE:FREQ=WEEKLY;BYDAY=TH", "X-MINE:1")
	w.Must(w.edit(c, 8, 9).Delete(ctx))
	w.move(w.edit(c, 15, 9), 5*time.Hour)
	w.is(w.agenda(c), "[1/09 15/14 22/09 29/09]")
	w.move(w.edit(c), 25*time.Hour)
	w.is(w.agenda(c), "[2/10 15/14 23/10 30/10]")
	w.has(w.text(c), "X-MINE:1", "DTSTART;TZID=Europe/Paris:20900602T120000")
}

func (w *world) move(e *calendar.Event, by time.Duration) {
	w.t.Helper()
	e.Start, e.End = e.Start.Add(by), e.End.Add(by)
	w.Must(e.Save(w.t.Context()))
}
