// Package calendartest makes people with calendars, and mail around them, on a store in memory.
package calendartest

import (
	"context"
	"log/slog"
	"strings"
	"sync"
	"testing"

	"grange/internal/calendar"
	"grange/internal/identity/people"
	"grange/internal/mail/mailbox/mailboxtest"
	"grange/internal/mail/message"
	"grange/internal/mail/mta"
	"grange/internal/mail/mta/mtatest"
)

// World is one node. Its methods end the test when they fail.
type World struct {
	*mtatest.World
	Calendars *calendar.Service

	t    testing.TB
	o    calendar.Options
	keys *sync.Map // by name
}

// New makes a node with an empty store.
func New(t testing.TB, options ...func(*calendar.Options)) *World {
	w := &World{t: t, keys: &sync.Map{}}
	w.World = mtatest.New(t, func(o *mta.Options) {
		o.Arrived = func(ctx context.Context, personID string, c message.Content, vouched bool) error {
			return w.Calendars.Arrived(ctx, personID, c, vouched)
		}
	})
	w.o = calendar.Options{
		Store: w.Store, Catalog: w.Catalog, People: w.People, MTA: w.MTA, Fetch: w.Internet.Network.Fetch, Now: w.Now,
		Logger: slog.New(slog.NewTextHandler(t.Output(), nil)),
	}
	for _, change := range options {
		change(&w.o)
	}
	w.Calendars = calendar.New(w.o)
	return w
}

// Elsewhere is another node on the same store.
func (w *World) Elsewhere() *World {
	other := *w
	other.Calendars = calendar.New(w.o)
	return &other
}

// Home begins a request of somebody.
func (w *World) Home(name string) *calendar.Home {
	w.t.Helper()
	p, err := w.People.PersonByName(w.t.Context(), name)
	w.Must(err)
	key, ok := w.keys.Load(name)
	if !ok {
		login, err := w.People.LogInProgram(w.t.Context(), mailboxtest.Attempt(name, mailboxtest.Password), people.ForFiles)
		w.Must(err)
		key = login.Private
		w.keys.Store(name, key)
	}
	h, err := w.Calendars.Home(w.t.Context(), p, p.PrivateKeys(key.([]byte)))
	w.Must(err)
	w.t.Cleanup(h.Close)
	return h
}

// Calendar begins a request of somebody, and opens her first calendar.
func (w *World) Calendar(name string) *calendar.Collection {
	w.t.Helper()
	c, err := w.Home(name).Open(w.t.Context(), calendar.Calendar, calendar.FirstCalendar)
	w.Must(err)
	return c
}

// Event is one with a UID and further lines.
func Event(uid string, lines ...string) []byte {
	head := "BEGIN:VCALENDAR\nVERSION:2.0\nPRODID:test\nBEGIN:VEVENT\nUID:" + uid + "\nDTSTAMP:20260101T000000Z\n"
	return []byte(strings.ReplaceAll(head+strings.Join(lines, "\n")+"\nEND:VEVENT\nEND:VCALENDAR\n", "\n", "\r\n"))
}
