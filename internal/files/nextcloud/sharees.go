package nextcloud

// This file finds whom to share with, by the rules of the console's picker: a member finds by name those whose full
// name she may see, and her groups. Anybody else is found by the exact username or main hosted address.

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strconv"
	"strings"

	"grange/internal/files"
	"grange/internal/files/dav"
	"grange/internal/identity/people"
	"grange/internal/lib/phrase"
)

const maxSharees = 200

var errNoRecipient = phrase.NewError(phrase.Invalid, "app-share.recipient", "")

func (c *shareCall) findRecipient(ctx context.Context, isGroup bool, name string) (files.Recipient, error) {
	directory, err := c.People.Directory(ctx)
	if err != nil {
		return files.Recipient{}, fmt.Errorf("read the people: %w", err)
	}
	name = strings.ToLower(name)
	if g := directory.Group(name); g != nil && isGroup {
		return files.Recipient{Group: g.Group}, nil
	}
	if p := directory.Person(name); p != nil && !isGroup && p.Name == name {
		return files.Recipient{Person: p.Person}, nil
	}
	return files.Recipient{}, errNoRecipient
}

type sharee struct {
	shareType   int
	name, label string
	isExact     bool
}

func findSharees(directory *people.Directory, viewer *people.Person, query string) (found []sharee) {
	words := strings.Fields(phrase.FoldForSearch(query))
	consider := func(s sharee, address string, isVisible bool) {
		s.isExact = query != "" && (strings.EqualFold(query, s.name) || strings.EqualFold(query, address))
		searched := phrase.FoldForSearch(s.label + " " + s.name)
		isMissing := func(word string) bool { return !strings.Contains(searched, word) }
		if s.isExact || isVisible && !slices.ContainsFunc(words, isMissing) {
			found = append(found, s)
		}
	}
	for _, p := range directory.People {
		if p.ID != viewer.ID {
			s := sharee{shareType: dav.PersonShare, name: p.Name, label: p.LabelFor(viewer)}
			consider(s, p.Address, viewer.Knows(p.Person) || p.Profile != nil)
		}
	}
	for _, g := range directory.Groups {
		s := sharee{shareType: dav.GroupShare, name: g.Name, label: g.Name}
		isVisible := viewer.IsAdministrator() || viewer.Belongs(g.ID)
		if isVisible {
			s.label = g.Label()
		}
		consider(s, g.Address, isVisible)
	}
	rank := map[bool]int{false: 1}
	slices.SortStableFunc(found, func(a, b sharee) int {
		return cmp.Or(rank[a.isExact]-rank[b.isExact], strings.Compare(a.label, b.label))
	})
	return found
}

func (s *server) serveSharees(ctx context.Context, q *dav.Request) error {
	directory, err := s.People.Directory(ctx)
	if err != nil {
		return fmt.Errorf("read the people: %w", err)
	}
	query := q.URL.Query()
	number := func(name string, fallback int) int {
		n, err := strconv.Atoi(query.Get(name))
		if err != nil || n < 1 {
			return fallback
		}
		return min(n, maxSharees)
	}
	const maxQueryBytes = 256
	search := strings.TrimSpace(query.Get("search"))
	found := findSharees(directory, q.Person, search[:min(len(search), maxQueryBytes)])
	perPage := number("perPage", maxSharees)
	found = found[min(len(found), (number("page", 1)-1)*perPage):]

	// The Android app fails if one of these lists is missing.
	partial, exact := object{}, object{}
	for _, list := range []string{"users", "groups", "remotes", "remote_groups", "emails"} {
		partial[list], exact[list] = []object{}, []object{}
	}
	for _, one := range found[:min(len(found), perPage)] {
		to, list := partial, "users"
		if one.isExact {
			to = exact
		}
		if one.shareType == dav.GroupShare {
			list = "groups"
		}
		to[list] = append(to[list].([]object), object{
			"label": one.label, "shareWithDisplayNameUnique": one.name,
			"value": object{"shareType": one.shareType, "shareWith": one.name},
		})
	}
	partial["exact"] = exact
	return sendOCS(q, partial)
}
