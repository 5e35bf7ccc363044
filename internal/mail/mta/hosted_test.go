package mta_test

import (
	"slices"
	"testing"

	"grange/internal/identity/people"
	"grange/internal/mail/mta"
	"grange/internal/mail/mta/mtatest"
)

func TestOnlyVerifiedAddressesOfOnePersonAreListed(t *testing.T) {
	w := mtatest.New(t)
	ada, _ := w.Member("ada")
	w.Address("countess@example.org", mta.Owner{Person: ada.ID})
	cases := map[string]struct {
		email   string
		byHer   bool
		hosted  string
		wantAll []string
	}{
		"typed":    {email: "typed@far.test", byHer: true},
		"borrower": {email: "ada@example.org", byHer: true},
		"mistaken": {email: "countess@example.org"},
		"vouched":  {email: "vouched@far.test", wantAll: []string{"vouched@far.test"}},
		"both":     {email: "b@far.test", hosted: "b@example.org", wantAll: []string{"b@example.org", "b@far.test"}},
		"role":     {hosted: "postmaster@example.org"},
		"wife":     {email: "couple@far.test"},
		"husband":  {email: "Couple@far.test"},
	}
	for name, c := range cases {
		p, by := w.Person(name), operator
		if c.byHer {
			by = as(p)
		}
		w.Must(errOf(w.People.Update(t.Context(), by, p.ID, people.PersonUpdate{Email: &c.email})))
		if c.hosted != "" {
			w.Address(c.hosted, mta.Owner{Person: p.ID})
		}
	}
	d, err := w.People.Directory(t.Context())
	w.Must(err)
	for name, c := range cases {
		if got := d.Person(name).VerifiedEmails; !slices.Equal(got, c.wantAll) {
			t.Errorf("%s: got %q, want %q", name, got, c.wantAll)
		}
	}
	if found := d.PersonByMail("ada@example.org"); found == nil || found.ID != ada.ID {
		t.Errorf("her address leads to %+v", found)
	}
}
