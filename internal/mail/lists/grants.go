package lists

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	"grange/internal/identity/people"
	"grange/internal/lib/format"
	"grange/internal/store/db"
)

// This file lists and ends the roles that a person has given, and the moderation links that she was sent.

// roleList is the holders of one role.
type roleList struct {
	name    string
	holders *[]Holder
}

func (s *Settings) roleLists() []roleList {
	return []roleList{{"owner", &s.Owners}, {"moderator", &s.Moderators}, {"poster", &s.Posters}}
}

// key names a holder's role in storedList.Issuers.
func (r roleList) key(h Holder) string { return r.name + " " + h.Person + h.Group + h.Address }

// noteIssuer records who has given the roles that are new since before, and forgets those that have ended.
func (l *storedList) noteIssuer(personID string, before *Settings) {
	issuers := map[string]string{}
	for i, role := range l.roleLists() {
		for _, h := range *role.holders {
			issuer := personID
			if slices.Contains(*before.roleLists()[i].holders, h) {
				issuer = l.Issuers[role.key(h)]
			}
			if issuer != "" && issuer != h.Person {
				issuers[role.key(h)] = issuer
			}
		}
	}
	l.Issuers = issuers
}

// roleGrants lists the roles that a person has given in the lists that she still owns. They do not lapse with her
// rights: all owners see them.
func (s *Service) roleGrants(ctx context.Context, p *people.Person) (all []people.Grant, _ error) {
	err := s.eachList(ctx, s.o.Catalog.View(), func(l *openList) error {
		rights, err := Caller{actor: people.Actor{Person: p.ID}}.roles(l.view, &l.Settings)
		if !rights.Own {
			return err
		}
		for i, role := range l.roleLists() {
			for _, h := range *role.holders {
				if l.Issuers[role.key(h)] != p.ID {
					continue
				}
				all = append(all, people.Grant{
					Kind: people.GrantListRole, ID: l.ID + role.key(h),
					Name: l.Address + " → " + strings.Join(s.HolderNames([]Holder{h}), ""),
					Revoke: func(ctx context.Context, by people.Actor) error {
						return s.changeRoles(ctx, by, l.Address, func(settings *Settings) {
							holders := settings.roleLists()[i].holders
							*holders = withoutHolder(*holders, h)
						})
					},
				})
			}
		}
		return nil
	})
	return all, err
}

// moderationGrants lists, once for each list, the held posts whose moderation links were mailed to a person.
func (s *Service) moderationGrants(ctx context.Context, p *people.Person) (all []people.Grant, _ error) {
	isHers := func(h Holder) bool {
		return h.Person == p.ID || p.Belongs(h.Group)
	}
	err := s.eachList(ctx, s.o.Catalog.View(), func(l *openList) error {
		if !slices.ContainsFunc(l.tokenHolders(), isHers) {
			return nil
		}
		held, err := l.held(ctx, l.items)
		if slices.ContainsFunc(held, func(h *HeldMessage) bool { return h.hasLinkFor(p.ID) }) {
			all = append(all, people.Grant{
				Kind: people.GrantModerationLink, ID: l.ID, Name: l.Address, Lapsed: p.State != people.Active,
				Revoke: func(ctx context.Context, _ people.Actor) error { return l.revokeModerationLinks(ctx, p.ID) },
			})
		}
		return err
	})
	return all, err
}

// tokenHolders are those whose moderation tokens count.
func (l *storedList) tokenHolders() []Holder {
	return slices.Concat(l.Moderators, l.Owners, []Holder{administrators})
}

func (h *HeldMessage) hasLinkFor(personID string) bool {
	return h.Reason != HeldJunk && !slices.Contains(h.LinksRevoked, personID)
}

func (l *openList) revokeModerationLinks(ctx context.Context, personID string) error {
	if err := l.s.o.Catalog.Allow(ctx, format.Six); err != nil {
		return err
	}
	return l.commit(ctx, func(tx *db.Txn) error {
		held, err := l.held(ctx, tx)
		for _, h := range held {
			if h.hasLinkFor(personID) {
				h.LinksRevoked = append(h.LinksRevoked, personID)
				heldTable.Put(tx, h.ID, h)
			}
		}
		return err
	})
}

// archiveFacts are what an archive token depends on. A member's ends with her sessions, since whoever could read her
// mail has it.
func (l *openList) archiveFacts(who *Subscriber, issued time.Time) []string {
	facts := []string{issued.Format(time.DateOnly)}
	if p, _ := activePerson(l.view, who.Person); p != nil && l.s.o.People.HasFormat(format.Six) {
		facts = append(facts, fmt.Sprint(p.Epoch))
	}
	return facts
}
