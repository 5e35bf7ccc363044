package calendar

import (
	"cmp"
	"context"
	"errors"
	"strings"

	"grange/internal/identity/audit"
	"grange/internal/identity/people"
	"grange/internal/identity/userdata"
	"grange/internal/lib/format"
	"grange/internal/store/db"
)

var sharings = db.Setting[sharing]{Prefix: sharingSetting} // by owner, collection

// issuer is the id to store with a share of a group's collection; "" for a person's own, and before format 6.
func (c *Collection) issuer() string {
	if c.Owner.IsGroup() && c.home.s.o.People.HasFormat(format.Six) {
		return c.home.Person.ID
	}
	return ""
}

// storedAccount reads an owner's list of collections without any key; nil: the owner has none.
func (s *Service) storedAccount(ctx context.Context, o userdata.Owner) (*account, error) {
	if !s.o.Store.HasServiceBucket(bucketName(o.Account)) {
		return nil, nil
	}
	owner, err := s.owner(o.ID)
	if errors.Is(err, ErrNotFound) && o.IsGroup { // it was deleted, and its data stayed
		owner = groupOwner(&people.Group{ID: o.ID, Name: o.Name, Account: o.Account})
	} else if err != nil {
		return nil, unlessMissing(err)
	}
	return s.load(ctx, s.o.Store, owner, nil, &parseShare{service: s})
}

func (h *head) title() string { return cmp.Or(h.Properties.DisplayName, h.Name) }

// shareGrants lists the shares and publications of a person's collections, and those in the groups that she manages
// unless another manager is known to have made them. A group's do not lapse with her rights: all its managers see them.
func (s *Service) shareGrants(ctx context.Context, p *people.Person) (all []people.Grant, _ error) {
	owners, err := s.snapshot().ManagedOwners(p)
	if err != nil {
		return nil, err
	}
	for _, o := range owners {
		var a *account
		err := sharings.Scan(o.Catalog, o.ID+"/", func(row db.Row[sharing]) (err error) {
			if a == nil {
				a, err = s.storedAccount(ctx, o)
			}
			if a == nil {
				return err
			}
			if h := a.byID(strings.TrimPrefix(row.Key, o.ID+"/")); h.live() {
				all = append(all, s.grantsIn(p, a.owner, h, row.Value)...)
			}
			return nil
		})
		if err != nil {
			return nil, err
		}
	}
	return all, nil
}

func (s *Service) grantsIn(p *people.Person, o Owner, h *head, shared *sharing) (all []people.Grant) {
	c := &Collection{ID: h.ID, Owner: o, OwnName: h.Name}
	add := func(g people.Grant, issuer string, entry audit.Entry, end func(*sharing)) {
		if issuer != "" && issuer != p.ID {
			return
		}
		g.Lapsed = !o.active()
		if o.IsGroup() {
			g.Groups = []string{o.ID}
		}
		g.Revoke = func(ctx context.Context, by people.Actor) error {
			return s.o.People.Amend(ctx, by, func(a *people.Amendment) error {
				a.Note(entry)
				return editSharing(a, c.place(), func(now *sharing) error {
					end(now)
					return nil
				})
			})
		}
		all = append(all, g)
	}
	if shared.Public {
		add(people.Grant{Kind: people.GrantPublicCalendar, ID: h.ID, Name: h.title()}, shared.PublishedBy,
			c.journal(audit.CalendarUnpublished, ""), func(now *sharing) { now.Public = false })
	}
	kind := map[Kind]people.GrantKind{Calendar: people.GrantCalendarShare, AddressBook: people.GrantContactsShare}[h.Kind]
	for to, given := range shared.Grants {
		with, err := s.owner(to)
		if to == o.ID || errors.Is(err, ErrNotFound) { // the former restricts the group's members
			continue
		}
		add(people.Grant{Kind: kind, ID: h.ID + "/" + to, Name: with.Name, PrivateName: "(" + h.title() + ")"}, given.By,
			c.journal(audit.CollectionUnshared, " → "+with.Name), func(now *sharing) { delete(now.Grants, to) })
	}
	return all
}
