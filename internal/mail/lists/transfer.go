package lists

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"slices"

	"grange/internal/identity/people"
	"grange/internal/identity/userdata"
	"grange/internal/lib/format"
	"grange/internal/store/db"
)

// maxFormerSecrets bounds through how many clusters a list's opt-outs can move.
const maxFormerSecrets = 16

// carriedSubscriptions are the rows that the CSV files of an export lack. Both values are by the list's address.
func (s *Service) carriedSubscriptions() userdata.CarriedSettings {
	return userdata.CarriedSettings{
		userdata.Carry("list-subscriptions", userdata.OfPeople, s.exportDormant, inEachList(s, (*openList).importDormant)),
		userdata.Carry("list-opt-outs", userdata.OfAssociation, s.exportOptOuts, inEachList(s, (*openList).importOptOuts)),
	}
}

// inEachList imports a value for each list. A list that fails does not hold up the others.
func inEachList[T any](
	s *Service, merge func(*openList, context.Context, *userdata.Transfer, T) (bool, error),
) func(context.Context, *userdata.Transfer, map[string]T) (bool, error) {
	return func(ctx context.Context, t *userdata.Transfer, all map[string]T) (changed bool, failed error) {
		for address, value := range all {
			l, err := s.open(ctx, address)
			if err == nil {
				var merged bool
				merged, err = merge(l, ctx, t, value)
				changed = changed || merged
			}
			if err != nil {
				failed = errors.Join(failed, fmt.Errorf("list %s: %w", address, err))
			}
		}
		return changed, failed
	}
}

// dormantSubscription is a subscription or opt-out of somebody who is suspended or leaving, and so in no roster.
type dormantSubscription struct {
	Status  Status `json:"status"`
	Digest  bool   `json:"digest,omitempty"`
	Follows bool   `json:"follows,omitempty"`
	Alias   string `json:"alias,omitempty"`
}

func (s *Service) exportDormant(ctx context.Context, t *userdata.Transfer) (map[string]dormantSubscription, error) {
	if p, err := activePerson(t.Owner.Catalog, t.Owner.ID); p != nil || err != nil {
		return nil, err
	}
	all := map[string]dormantSubscription{}
	err := s.eachList(ctx, t.Owner.Catalog, func(l *openList) error {
		row, err := find(ctx, subscriberTable, l.items, l.keyOfPerson(t.Owner.ID))
		if row != nil {
			all[l.Address] = dormantSubscription{row.Status, row.Digest, row.Follows, row.Alias}
		}
		return err
	})
	return all, err
}

func (l *openList) importDormant(ctx context.Context, t *userdata.Transfer, d dormantSubscription) (bool, error) {
	if !slices.Contains([]Status{Active, Paused, Bouncing, Awaiting, optedOut, removed}, d.Status) {
		return false, fmt.Errorf("%w: %.20q is no status", userdata.ErrBadSetting, d.Status)
	}
	entry := &Subscriber{
		Key: l.keyOfPerson(t.Owner.ID), Person: t.Owner.ID, Status: d.Status, Digest: d.Digest, Follows: d.Follows,
		Since: l.now(),
	}
	if l.s.o.People.HasFormat(format.Six) {
		entry.Alias = d.Alias
	}
	return l.addAbsent(ctx, t, roster{entry})
}

// addAbsent stores the entries that have no row yet.
func (l *openList) addAbsent(ctx context.Context, t *userdata.Transfer, entries roster) (added bool, err error) {
	err = l.change(ctx, entries, func(_ *Subscriber, stored bool) error {
		added = added || !stored
		if stored || t.DryRun {
			return db.SkipWrite
		}
		return nil
	})
	return added, err
}

// hashedOptOuts are the outside addresses that have unsubscribed. Only their keys are known, each under one of Secrets.
type hashedOptOuts struct {
	Secrets [][]byte `json:"secrets"`
	Keys    []string `json:"keys"`
}

func (s *Service) exportOptOuts(ctx context.Context, t *userdata.Transfer) (map[string]hashedOptOuts, error) {
	all := map[string]hashedOptOuts{}
	err := s.eachList(ctx, t.Owner.Catalog, func(l *openList) error {
		found := hashedOptOuts{Secrets: append([][]byte{l.Secret}, l.FormerSecrets...)}
		err := subscriberTable.Scan(ctx, l.items, "", func(key string, row *Subscriber) error {
			if row.Status == optedOut && row.Person+row.Party == "" {
				found.Keys = append(found.Keys, key)
			}
			return nil
		})
		if len(found.Keys) > 0 {
			all[l.Address] = found
		}
		return err
	})
	return all, err
}

func (l *openList) importOptOuts(ctx context.Context, t *userdata.Transfer, in hashedOptOuts) (bool, error) {
	if !l.s.o.People.HasFormat(format.Six) {
		return false, format.ErrNotYet
	}
	var entries roster
	for _, key := range in.Keys {
		if len(key) != keyLength || len(in.Keys) > maxRosterRows {
			return false, userdata.ErrBadSetting
		}
		entries = append(entries, &Subscriber{Key: key, Status: optedOut})
	}
	if !t.DryRun {
		if err := l.adoptSecrets(ctx, t.By, in.Secrets); err != nil {
			return false, err
		}
	}
	return l.addAbsent(ctx, t, entries)
}

func (l *openList) adoptSecrets(ctx context.Context, by people.Actor, secrets [][]byte) error {
	return l.s.o.People.Amend(ctx, by, func(e *people.Amendment) error {
		row, err := listByID(e.View, l.ID)
		if err != nil {
			return err
		}
		all := slices.Concat(row.Value.FormerSecrets, secrets)
		slices.SortFunc(all, bytes.Compare)
		row.Value.FormerSecrets = slices.CompactFunc(all, bytes.Equal)
		if len(row.Value.FormerSecrets) > maxFormerSecrets {
			return fmt.Errorf("%w: more than %d secrets", userdata.ErrBadSetting, maxFormerSecrets)
		}
		e.Write(listSettings.Change(l.ID, row.Value, row.Revision))
		return nil
	})
}

// importedOptOut finds the opt-out that a subscriber made in another cluster; nil: there is none.
func (l *openList) importedOptOut(all roster, s *Subscriber) *Subscriber {
	for _, secret := range l.FormerSecrets {
		if found := all.byKey((&storedList{Secret: secret}).keyOf(s.identity())); found != nil {
			return found
		}
	}
	return nil
}
