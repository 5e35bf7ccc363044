// Package associationtest makes an association, with mail, on a store in memory.
package associationtest

import (
	"testing"

	"grange/internal/association"
	"grange/internal/identity/people"
	"grange/internal/mail/mailbox/mailboxtest"
	"grange/internal/mail/mta/mtatest"
	"grange/internal/store/storetest"
)

// World is one node. Its methods end the test when they fail.
type World struct {
	*mtatest.World
	// Affairs is turned on. association.New(Affairs.Options) is another node.
	Affairs *association.Service
	t       testing.TB
}

// New makes "The Barn", without anybody.
func New(t testing.TB, options ...storetest.Option) *World {
	boxes := mailboxtest.On(t, storetest.New(t, options...))
	w := &World{World: mtatest.On(t, boxes, mtatest.NewInternet(t)), t: t}
	w.Affairs = association.New(association.Options{
		Store: w.Store, Catalog: w.Catalog, People: w.People, MTA: w.MTA, Now: w.Now,
		Name: "The Barn", URL: "https://example.org",
	})
	w.Must(w.Affairs.Turn(t.Context(), mailboxtest.Operator, true))
	return w
}

// Login makes a person, with offices if any are named. She has no password, which would take time.
func (w *World) Login(name string, offices ...association.Office) (*people.Person, people.Actor) {
	w.t.Helper()
	p, _, err := w.People.Create(w.t.Context(), mailboxtest.Operator, people.NewPerson{Name: name})
	w.Must(err)
	for _, office := range offices {
		w.Must(w.Affairs.Appoint(w.t.Context(), mailboxtest.Operator, p, office, true))
	}
	return p, people.Actor{Person: p.ID, Name: p.Name}
}

// Admit makes a person a member since 2020.
func (w *World) Admit(p *people.Person) *association.Party {
	w.t.Helper()
	party := &association.Party{
		ID: association.NewID(), Person: p.ID, Contact: association.Contact{Name: p.Label()},
		Periods: []association.Period{{Status: association.Member, Since: "2020-01-01"}},
	}
	w.Must(w.Affairs.Save(w.t.Context(), mailboxtest.Operator, party, ""))
	return party
}
