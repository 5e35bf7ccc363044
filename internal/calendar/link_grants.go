package calendar

import (
	"context"
	"slices"
	"strings"

	"grange/internal/identity/audit"
	"grange/internal/identity/people"
)

// linkGrants lists the secret links that a person has made. A link has lapsed when it shows no calendar any more.
func (s *Service) linkGrants(_ context.Context, p *people.Person) (all []people.Grant, _ error) {
	v, prefix := s.o.Catalog.View(), linkSetting+p.ID+"/"
	linkIDs, err := settingNames(v, prefix)
	if err != nil {
		return nil, err
	}
	for _, linkID := range linkIDs {
		l, _, err := setting[link](v, prefix+linkID)
		if err != nil {
			return nil, err
		}
		g := people.Grant{
			Kind: people.GrantCalendarLink, ID: linkID, PrivateName: l.Title, Created: l.Created, Lapsed: true,
			Revoke: func(ctx context.Context, by people.Actor) error {
				return unlessMissing(s.revokeLink(ctx, by, p, linkID))
			},
		}
		for _, place := range l.Places {
			ownerID, _, _ := strings.Cut(place, "/")
			o, err := s.owner(ownerID)
			if unlessMissing(err) != nil {
				return nil, err
			}
			if err == nil && owns(p, o) && p.State == people.Active {
				g.Lapsed = false
			}
			if ownerID != p.ID && !slices.Contains(g.Groups, ownerID) {
				g.Groups = append(g.Groups, ownerID)
			}
		}
		all = append(all, g)
	}
	return all, nil
}

// revokeLink ends a link of its maker for whoever may do that.
func (s *Service) revokeLink(ctx context.Context, by people.Actor, maker *people.Person, linkID string) error {
	err := s.o.People.Amend(ctx, by, func(a *people.Amendment) error {
		a.Note(audit.Entry{Action: audit.CalendarLinkRevoked, Person: maker.ID, Name: maker.Name})
		return dropLink(a, maker.ID, linkID)
	})
	if err != nil {
		return err
	}
	s.warn(ctx, "forget the last use of a link", unlessMissing(s.change(ctx, personOwner(maker), nil, func(t *step) error {
		t.set(usedKeys+linkID, nil)
		return nil
	})))
	return nil
}
