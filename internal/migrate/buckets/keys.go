package buckets

import (
	"cmp"
	"context"
	"errors"
	"maps"
	"slices"
	"time"

	"grange/internal/admin"
	"grange/internal/admin/adminclient"
	"grange/internal/migrate"
)

// The facts of a key. They are written in the order of their names, so a key is disabled before it stops being expired.
const (
	createFact   = "creates buckets"
	disabledFact = "disabled"
	expiryFact   = "expiry"
	nameFact     = "name"
	wholeFact    = "whole account"
)

func keyFacts(k admin.Key) facts {
	f := facts{
		createFact: yesIf(k.CreateBuckets), disabledFact: yesIf(k.Disabled), nameFact: cmp.Or(k.Name, k.ID),
		wholeFact: yesIf(!k.Narrowed),
	}
	if k.Expires != nil {
		f[expiryFact] = k.Expires.UTC().Truncate(time.Millisecond).Format(time.RFC3339Nano)
	}
	return f
}

func (s *syncer) syncKeys(ctx context.Context, keys []admin.Key) error {
	err := forEach(ctx, maxParallelBuckets, keys, func(ctx context.Context, k *admin.Key) error {
		err := s.syncKey(ctx, k)
		if err != nil {
			s.block("key " + k.ID)
		}
		return s.reportFailure("key "+k.ID, err)
	})
	if err != nil || len(s.source.config.Only) > 0 {
		return err
	}
	gone := maps.Clone(s.records[keyRecords])
	for _, k := range keys {
		delete(gone, k.ID)
	}
	for _, id := range slices.Sorted(maps.Keys(gone)) {
		if gone[id].Source != s.source.name {
			continue
		}
		s.block("aliases of " + id) // they go with the key, if the operator deletes it
		if err := s.reportFailure("key "+id, s.disableDeletedKey(ctx, id)); err != nil {
			return err
		}
	}
	return nil
}

// keyMerge is the merge that makes the cluster's key like k.
func (s *syncer) keyMerge(ctx context.Context, k *admin.Key) *factMerge {
	return &factMerge{
		item: "key " + k.ID, table: keyRecords, id: k.ID, record: s.records[keyRecords][k.ID], want: keyFacts(*k),
		read: func(c *adminclient.Client) (facts, error) {
			here, err := c.Key(ctx, k.ID, false)
			return keyFacts(here), err
		},
		write: func(c *adminclient.Client, name, value string) error {
			changes := map[string]admin.KeyChange{
				createFact: {CreateBuckets: &k.CreateBuckets}, disabledFact: {Disabled: &k.Disabled},
				expiryFact: {Expires: cmp.Or(k.Expires, new(time.Time))}, nameFact: {Name: &value},
				wholeFact: {Narrowed: &k.Narrowed},
			}
			_, err := c.ChangeKey(ctx, k.ID, changes[name])
			return err
		},
	}
}

func (s *syncer) syncKey(ctx context.Context, k *admin.Key) error {
	if s.isBlocked("account "+k.Account) || s.isBlocked("user "+k.Account+"/"+k.User) {
		return errors.New("its account or user did not move")
	}
	m := s.keyMerge(ctx, k)
	here, err := migrate.Call(ctx, s.run.Target, func(c *adminclient.Client) (admin.Key, error) {
		return c.Key(ctx, k.ID, true)
	})
	isMissing := errors.Is(err, errNotFound)
	switch {
	case isMissing:
	case err != nil:
		return err
	case here.Account != k.Account || here.User != k.User:
		return conflict("the cluster has a key with that ID in the account %s", here.Account)
	case here.Secret != k.Secret && (m.record == nil || m.record.Pending):
		return conflict("the cluster has a key with that ID and another secret")
	case here.Secret != k.Secret:
		s.keepLocalChange(m.item+": secret", "changed")
	}
	m.have = keyFacts(here)
	return s.createAndMerge(ctx, "access keys", m, isMissing, func(c *adminclient.Client) error {
		key := admin.NewKey{
			ID: k.ID, Secret: k.Secret, Name: k.Name, Account: k.Account, User: k.User, Expires: k.Expires,
			CreateBuckets: k.CreateBuckets, Narrowed: k.Narrowed,
		}
		if k.Disabled { // it must not work for a moment
			key.Expires = new(time.Unix(1, 0))
		}
		_, err := c.ImportKey(ctx, key)
		if errors.Is(err, errExists) { // a repeated import succeeds, so this is another key
			return errors.New("somebody else has just made a key with that ID")
		}
		return err
	})
}

// disableDeletedKey ends a key that the source has revoked since it was moved. It is not deleted, so that this can be
// undone.
func (s *syncer) disableDeletedKey(ctx context.Context, id string) (err error) {
	m := s.keyMerge(ctx, &admin.Key{ID: id, Disabled: true})
	m.skips = func(name string) bool { return name != disabledFact }
	if m.have, err = migrate.Call(ctx, s.run.Target, m.read); err != nil {
		return ignoreNotFound(err)
	}
	changed, err := s.mergeFacts(ctx, m)
	if changed {
		s.run.Count("access keys", migrate.Removed, 1, 0)
		s.run.Notice(m.item, "it was deleted at the source, so it is disabled here")
	}
	return err
}
