package calendar

// Members find each other by the same rules as in the console's people picker: by name only with a common group or with
// consent to the members' directory, and else only by the exact username or main address.

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"

	"grange/internal/identity/people"
	"grange/internal/mail/mta"
)

// Principal is somebody, or something, to invite or to share with.
type Principal struct {
	// Name is unique among people and groups, and among rooms.
	Name, Label string
	// Type is INDIVIDUAL, GROUP or ROOM (RFC 5545, 3.2.3).
	Type string
	// Addresses are without "mailto:", and only those that the requester may see. A group has none.
	Addresses []string
}

// findsByName tells whether the requester may see the full name of a person or a group.
func (h *Home) findsByName(o Owner) bool {
	if o.IsGroup() {
		return h.Person.IsAdministrator() || h.Person.Belongs(o.ID)
	}
	return h.Person.Knows(o.person) || o.person.Profile != nil
}

// labelOf is the full name of a person or a group, or the username if the requester may not see that.
func (h *Home) labelOf(o Owner) string {
	if h.findsByName(o) {
		return o.Label
	}
	return o.Name
}

// isAlias reports that an address of another member is neither her main one nor made of her username.
func (h *Home) isAlias(p party, address string) bool {
	if !p.isPerson() || p.id == h.Person.ID || strings.HasSuffix(address, peopleDomain) {
		return false
	}
	hosted, err := mta.OwnAddresses(h.s.o.Catalog.View(), p.id)
	return err != nil || len(hosted) == 0 || hosted[0] != address
}

// personPrincipal always has an address at which invitations reach the person, if only the one made of her username.
func (h *Home) personPrincipal(p *people.Listed) (Principal, error) {
	found := Principal{Name: p.Name, Label: h.labelOf(personOwner(p.Person)), Type: "INDIVIDUAL"}
	address := p.Name + peopleDomain
	shown := cmp.Or(p.Profile, &people.Profile{})
	switch {
	case p.ID == h.Person.ID:
		var err error
		found.Addresses, err = h.Addresses()
		return found, err
	case p.Address != "" && (h.Person.Knows(p.Person) || shown.ShowAddress):
		address = p.Address
	case shown.ShowEmail && p.EmailIsHers():
		address = Address(p.Email)
	}
	found.Addresses = []string{address}
	return found, nil
}

func (h *Home) groupPrincipal(g *people.Group) Principal {
	return Principal{Name: g.Name, Label: h.labelOf(groupOwner(g)), Type: "GROUP"}
}

// Principals lists the people and groups that the requester finds by name, and all rooms.
func (h *Home) Principals(ctx context.Context) (all []Principal, err error) {
	d, err := h.s.o.People.Directory(ctx)
	if err != nil {
		return nil, fmt.Errorf("list the principals: %w", err)
	}
	for _, p := range d.People {
		if !h.findsByName(personOwner(p.Person)) {
			continue
		}
		one, err := h.personPrincipal(p)
		if err != nil {
			return nil, err
		}
		all = append(all, one)
	}
	for _, g := range d.Groups {
		if h.findsByName(groupOwner(g.Group)) {
			all = append(all, h.groupPrincipal(g.Group))
		}
	}
	slices.SortFunc(all, func(a, b Principal) int { return cmp.Compare(a.Name, b.Name) })
	rooms, err := h.Rooms(ctx)
	return append(all, rooms...), err
}

// ExactPrincipals returns the people and groups that are named by their exact username or main address, listed in the
// directory or not. Aliases and contact addresses do not tell whose they are.
func (h *Home) ExactPrincipals(ctx context.Context, names ...string) (all []Principal, _ error) {
	d, err := h.s.o.People.Directory(ctx)
	if err != nil {
		return nil, fmt.Errorf("look up a principal: %w", err)
	}
	for _, name := range names {
		name = strings.TrimSuffix(Address(name), peopleDomain)
		if p := d.PersonByMail(name); p != nil && strings.EqualFold(p.Address, name) {
			one, err := h.personPrincipal(p)
			if err != nil {
				return nil, err
			}
			one.Addresses = []string{p.Address}
			all = append(all, one)
		} else if p := d.Person(name); p != nil && p.Name == name {
			one, err := h.personPrincipal(p)
			if err != nil {
				return nil, err
			}
			all = append(all, one)
		} else if g := d.Group(name); g != nil && g.Name == name {
			all = append(all, h.groupPrincipal(g.Group))
		}
	}
	return all, nil
}
