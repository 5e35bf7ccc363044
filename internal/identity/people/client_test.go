package people_test

import (
	"errors"
	"strings"
	"testing"

	"grange/internal/identity/audit"
	"grange/internal/identity/people"
)

func TestAddressesOfClients(t *testing.T) {
	w := newWorld(t)
	for address, c := range map[string]struct{ confidential, public bool }{
		"https://cloud.example.org/login?x=1": {true, true},
		"http://127.0.0.1/callback":           {true, true},
		"http://[::1]:80/callback":            {true, true},
		"http://localhost":                    {true, true},
		"http://cloud.example.org/":           {true, false},
		"org.example.app:/callback":           {false, true},
		"app:/callback":                       {false, false},
		"javascript:alert(1)":                 {false, false},
		"https://cloud.example.org/#x":        {false, false},
		"https://cloud.example.org/#":         {false, false},
		"https://ada@cloud.example.org/":      {false, false},
		"https:///x":                          {false, false},
		"/callback":                           {false, false},
		"https://cloud.example.org/\" x":      {false, false},
		"":                                    {false, false},
	} {
		for _, public := range []bool{false, true} {
			s := people.ClientSettings{Name: "Cloud", RedirectURIs: []string{address}}
			_, _, err := w.CreateClient(t.Context(), operator, s, public)
			if want := !public && c.confidential || public && c.public; (err == nil) != want {
				t.Errorf("%q, public %v: %v, want that it may be: %v", address, public, err, want)
			} else if err != nil {
				w.refused(address, err, people.AddressInvalid)
			}
		}
	}
}

// A program on somebody's own machine listens on the port that is free; all else is compared letter by letter.
func TestLoopbackPortsAreFree(t *testing.T) {
	w := newWorld(t)
	s := people.ClientSettings{Name: "Phone", RedirectURIs: []string{
		"http://127.0.0.1/cb?x=1", "http://[::1]/cb", "https://cloud.example.org/cb",
	}}
	public, _, err := w.CreateClient(t.Context(), operator, s, true)
	if err != nil {
		t.Fatal(err)
	}
	confidential, _, err := w.CreateClient(t.Context(), operator, s, false)
	if err != nil {
		t.Fatal(err)
	}
	for address, want := range map[string]bool{
		"http://127.0.0.1:5000/cb?x=1":     true,
		"http://[::1]:5000/cb":             true,
		"http://127.0.0.1:5000/cb":         false,
		"http://127.0.0.1:5000/CB?x=1":     false,
		"http://127.0.0.2:5000/cb?x=1":     false,
		"http://localhost:5000/cb?x=1":     false,
		"http://a@127.0.0.1:5000/cb?x=1":   false,
		"http://127.0.0.1:5000/cb?x=1#":    false,
		"https://127.0.0.1:5000/cb?x=1":    false,
		"https://cloud.example.org:444/cb": false,
		"":                                 false,
	} {
		if got := public.RedirectsTo(address); got != want {
			t.Errorf("%s: %v, want %v", address, got, want)
		}
		if confidential.RedirectsTo(address) {
			t.Errorf("%s is taken for a client that has a secret", address)
		}
	}
	for _, address := range s.RedirectURIs {
		if !public.RedirectsTo(address) || !confidential.RedirectsTo(address) {
			t.Errorf("%s is not taken", address)
		}
	}
}

func TestClientsAreChangedAndDeleted(t *testing.T) {
	w := newWorld(t)
	s := people.ClientSettings{Name: "Cloud", RedirectURIs: []string{"https://cloud.example.org/"}}
	c, secret, err := w.CreateClient(t.Context(), operator, s, false)
	if err != nil || !c.Opens(secret) || c.Opens("") || c.Opens(secret+"x") {
		t.Fatalf("a new client: %v", err)
	}
	s.Groups = []string{"nobody"}
	if _, _, err := w.CreateClient(t.Context(), operator, s, false); !errors.Is(err, people.ErrNotFound) {
		t.Errorf("a client for a group that is none: %v", err)
	}
	next, err := w.RenewClientSecret(t.Context(), operator, c.ID)
	if err != nil {
		t.Fatal(err)
	}
	c, err = w.UpdateClient(t.Context(), operator, c.ID, func(s *people.ClientSettings) { s.Name = "Files" })
	if err != nil || c.Name != "Files" || c.Opens(secret) || !c.Opens(next) {
		t.Errorf("after the changes: %+v, %v", c, err)
	}
	if err := w.DeleteClient(t.Context(), operator, c.ID); err != nil {
		t.Fatal(err)
	}
	if all, err := w.Clients(t.Context()); err != nil || len(all) != 0 {
		t.Errorf("after the deletion there are %d clients, %v", len(all), err)
	}
	journal, err := w.AuditLog().Read(t.Context(), "", "", 2)
	if err != nil {
		t.Fatal(err)
	}
	if e := journal.Entries; e[0].Action != audit.ClientDeleted || e[1].Action != audit.ClientChanged {
		t.Errorf("journal: %+v", e)
	}
}

func TestRecipesAreComplete(t *testing.T) {
	w := newWorld(t)
	for i := range people.Recipes {
		r := &people.Recipes[i]
		s, err := r.Settings(" cloud.example.org/")
		if err != nil {
			t.Fatal(err)
		}
		c, secret, err := w.CreateClient(t.Context(), operator, s, false)
		if err != nil {
			t.Errorf("%s: %v", r.ID, err)
			continue
		}
		text, err := r.Text("cloud.example.org", "https://example.org/", c, secret)
		for _, want := range []string{c.ID, secret, "https://example.org"} {
			if err != nil || !strings.Contains(text, want) {
				t.Errorf("%s does not name %s, %v:\n%s", r.ID, want, err, text)
			}
		}
		for _, left := range []string{"{base}", "{issuer}", "{client}", "{secret}", "org//"} {
			if strings.Contains(text, left) {
				t.Errorf("%s has %s left:\n%s", r.ID, left, text)
			}
		}
		if _, err := r.Settings("https://cloud.example.org/'; rm -r /"); err == nil {
			t.Errorf("%s takes an address that is a command", r.ID)
		}
	}
}
