package lists

import (
	"context"
	"slices"

	"grange/internal/identity/people"
	"grange/internal/identity/userdata"
	"grange/internal/store/db"
)

// This file hands over the lists of an owner who leaves, and erases her from the others.

func holderFor(o userdata.Owner) (h Holder) {
	h.Person, h.Group = o.IDs()
	return h
}

// holdings lists the lists that have no other active owner, and those that follow a group.
func (s *Service) holdings(ctx context.Context, o userdata.Owner) (all []userdata.Holding, _ error) {
	err := s.eachList(ctx, o.Catalog, func(l *openList) error {
		owns, hasOthers := slices.Contains(l.Owners, holderFor(o)), false
		err := eachHolder(l.view, withoutHolder(l.Owners, holderFor(o)), func(personID string, _ []string) {
			hasOthers = hasOthers || personID != o.ID
		})
		if err != nil || (!owns || hasOthers) && l.FollowGroup != o.ID {
			return err
		}
		all = append(all, userdata.Holding{
			Type: userdata.MailingList, ID: l.ID, Name: l.Address,
			HandOver: func(ctx context.Context, by people.Actor, to userdata.Owner) error {
				return s.changeRoles(ctx, by, l.Address, func(settings *Settings) {
					settings.Owners = append(withoutHolder(settings.Owners, holderFor(o)), holderFor(to))
					settings.unfollow(o.ID)
				})
			},
		})
		return nil
	})
	return all, err
}

func withoutHolder(holders []Holder, gone Holder) []Holder {
	return slices.DeleteFunc(slices.Clone(holders), func(h Holder) bool { return h == gone })
}

func (s *Settings) unfollow(groupID string) {
	if s.FollowGroup == groupID {
		s.FollowGroup = ""
	}
}

// changeRoles is Update for an actor whose rights the caller has checked.
func (s *Service) changeRoles(ctx context.Context, by people.Actor, list string, change func(*Settings)) error {
	_, err := s.Update(ctx, Caller{actor: by, operator: true}, list, func(settings *Settings) error {
		change(settings)
		return nil
	})
	return err
}

func (s *Service) eraseRoles(ctx context.Context, by people.Actor, o userdata.Owner) error {
	return s.eachList(ctx, o.Catalog, func(l *openList) error {
		if !slices.Contains(slices.Concat(l.Owners, l.Moderators, l.Posters), holderFor(o)) && l.FollowGroup != o.ID {
			return nil
		}
		return s.changeRoles(ctx, by, l.Address, func(settings *Settings) {
			for _, role := range settings.roleLists() {
				*role.holders = withoutHolder(*role.holders, holderFor(o))
			}
			settings.unfollow(o.ID)
		})
	})
}

func (s *Service) eraseSubscriptions(ctx context.Context, _ people.Actor, o userdata.Owner) error {
	return s.eachList(ctx, o.Catalog, func(l *openList) error {
		_, err := subscriberTable.Upsert(ctx, l.items, l.keyOfPerson(o.ID), func(*Subscriber, bool) error {
			return db.DeleteRow
		})
		return err
	})
}
