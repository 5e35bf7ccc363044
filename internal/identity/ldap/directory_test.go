package ldap_test

import (
	"context"
	"fmt"
	"iter"
	"net/netip"
	"slices"
	"strings"
	"sync"
	"time"

	"grange/internal/identity/ldap"
)

// people is a directory in memory. Who is in the group readers may read everything.
type people struct {
	mu      sync.Mutex
	people  []*ldap.Person // in the order of their names, and of their ids
	groups  []*ldap.Group
	secrets map[string]string // passwords by name
	passes  int               // how often somebody began to go through all
	slow    error             // what Bind says instead
}

// association has ada, who is in the board and on Unix machines, bob, who is neither, and a program that may read all.
func association() *people {
	day := time.Date(2026, 3, 1, 12, 0, 0, 0, time.UTC)
	d := &people{secrets: map[string]string{"ada": "lovelace", "bob": "builder", "nextcloud": "reads"}}
	d.people = []*ldap.Person{
		{
			Name: "ada", ID: "1", GivenName: "Ada", Surname: "Lovelace",
			DisplayName: "Ada Lovelace", Mail: []string{"ada@example.org", "countess@example.org"}, Language: "en",
			Groups: []string{"Board", "everybody"}, Created: day,
			Unix: &ldap.Unix{User: 10001, Group: 10000, Home: "/home/ada", Shell: "/bin/bash"},
		},
		{
			Name: "bob", ID: "2", DisplayName: "Bob (the, builder)",
			Mail: []string{"Bob@Example.org"}, Groups: []string{"everybody"},
		},
		{Name: "nextcloud", ID: "3", Groups: []string{"readers"}},
	}
	d.groups = []*ldap.Group{
		{Name: "Board", ID: "b", Description: "who decides", Members: []string{"ada"}, Number: 10000, Created: day},
		{Name: "everybody", ID: "e", Members: []string{"ada", "bob"}},
		{Name: "readers", ID: "r", Members: []string{"nextcloud"}},
	}
	return d
}

// large has many people, all of them in the group everybody, and many groups.
func large(persons, groups int) *people {
	d := association()
	for i := range persons {
		d.people = append(d.people, &ldap.Person{
			Name: fmt.Sprintf("p%05d", i), ID: fmt.Sprintf("p%05d", i), GivenName: "Person", Surname: fmt.Sprintf("Nº %d", i),
			Mail:   []string{fmt.Sprintf("p%05d@example.org", i)},
			Groups: []string{"everybody", fmt.Sprintf("team%03d", i%groups)},
			Unix:   &ldap.Unix{User: uint32(20000 + i), Group: 10000, Home: "/home/x", Shell: "/bin/sh"},
		})
		d.groups[1].Members = append(d.groups[1].Members, d.people[len(d.people)-1].Name)
	}
	for i := range groups {
		d.groups = append(d.groups, &ldap.Group{
			Name: fmt.Sprintf("team%03d", i), ID: fmt.Sprintf("t%03d", i), Members: []string{"ada"},
		})
	}
	return d
}

func (d *people) Bind(_ context.Context, name, password string, _ netip.Addr) (ldap.Reader, error) {
	d.mu.Lock()
	defer d.mu.Unlock()
	if d.slow != nil {
		return ldap.Reader{}, d.slow
	}
	if secret, ok := d.secrets[name]; !ok || secret != password {
		return ldap.Reader{}, ldap.ErrRefused
	}
	return ldap.Reader{Name: name, All: name == "nextcloud", Credential: password}, nil
}

func (d *people) Again(ctx context.Context, r ldap.Reader) (ldap.Reader, error) {
	return d.Bind(ctx, r.Name, r.Credential.(string), netip.Addr{})
}

func (d *people) Person(_ context.Context, name string) (*ldap.Person, error) {
	i, ok := slices.BinarySearchFunc(d.people, name, func(p *ldap.Person, name string) int {
		return strings.Compare(p.Name, name)
	})
	if !ok {
		return nil, ldap.ErrNotFound
	}
	return d.people[i], nil
}

func (d *people) PersonByMail(_ context.Context, address string) (*ldap.Person, error) {
	return find(d.people, func(p *ldap.Person) bool {
		return slices.ContainsFunc(p.Mail, func(m string) bool { return strings.ToLower(m) == address })
	})
}

func (d *people) Group(_ context.Context, name string) (*ldap.Group, error) {
	return find(d.groups, func(g *ldap.Group) bool { return strings.ToLower(g.Name) == name })
}

func find[T any](all []*T, is func(*T) bool) (*T, error) {
	if i := slices.IndexFunc(all, is); i >= 0 {
		return all[i], nil
	}
	return nil, ldap.ErrNotFound
}

func (d *people) People(_ context.Context, after string) iter.Seq2[*ldap.Person, error] {
	return following(d, d.people, func(p *ldap.Person) bool { return p.ID > after })
}

func (d *people) Groups(_ context.Context, after string) iter.Seq2[*ldap.Group, error] {
	return following(d, d.groups, func(g *ldap.Group) bool { return g.ID > after })
}

func following[T any](d *people, all []*T, is func(*T) bool) iter.Seq2[*T, error] {
	return func(yield func(*T, error) bool) {
		d.mu.Lock()
		d.passes++
		d.mu.Unlock()
		for _, t := range all {
			if is(t) && !yield(t, nil) {
				return
			}
		}
	}
}
