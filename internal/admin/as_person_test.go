package admin

import (
	"errors"
	"slices"
	"testing"
	"time"

	"grange/internal/identity/people"
	"grange/internal/store/access"
)

func TestAClientInTheProcessHasTheRightsOfItsPerson(t *testing.T) {
	w := newWorld(t)
	session, ada := access.Credential{Kind: access.BrowserSession}, &access.Person{ID: "ada", Administrator: true}
	if _, err := As(w.server, &access.Principal{Credential: session, Person: ada}, people.Actor{}).
		Status(t.Context()); err != nil {
		t.Errorf("an administrator: %v", err)
	}
	for name, who := range map[string]*access.Principal{
		"nobody": nil, "a stranger": access.Anonymous,
		"a member":           {Credential: session, Person: &access.Person{ID: "bob"}},
		"a login that ended": {Credential: session, Person: ada, Ends: time.Now().Add(-time.Second)},
	} {
		for _, rt := range w.server.routes() {
			if rt.action == access.AdminReadHealth {
				continue
			}
			err := As(w.server, who, people.Actor{}).call(t.Context(), rt.method, rt.path, nil, nil, nil)
			if !errors.Is(err, &Error{Code: Unauthorized}) {
				t.Errorf("%s, %s: got %v, want a refusal", name, rt.pattern(), err)
			}
		}
	}
}

func TestTheJournalGoesByRoutesThatExist(t *testing.T) {
	for pattern := range journaled {
		if !slices.ContainsFunc((&Server{}).routes(), func(rt route) bool { return rt.pattern() == pattern }) {
			t.Errorf("there is no route %s", pattern)
		}
	}
}
