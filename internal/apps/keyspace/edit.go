package keyspace

import (
	"context"
	"fmt"
	"maps"
	"slices"

	"grange/internal/apps/keyspace/etcdpb"
	"grange/internal/cluster/catalog"
	"grange/internal/store"
	"grange/internal/store/db"
)

// Changes are the writes of one Edit. A key is either put or deleted.
type Changes struct {
	// Put are values by key. Leases are the leases of those keys that get one.
	Put    map[string]string
	Leases map[string]int64
	Delete []string
	// RevokeLeases ends all leases of the keyspace, with their keys.
	RevokeLeases bool
}

// Edit reads the keys as List does, and commits the changes that decide returns if the keyspace is still the same.
// Otherwise it calls decide again. It checks no rights, and needs no Service.
func Edit(
	ctx context.Context, s *store.Store, b *catalog.Bucket, prefix string, decide func([]KeyValue) Changes,
) error {
	committer := newCommitter()
	err := committer.Run(ctx, db.Partition{Store: s, Bucket: b, Key: Partition}, func(tx *db.Txn) error {
		root, err := readRoot(ctx, tx)
		if err != nil {
			return err
		}
		t := &transaction{source: tx, tx: tx, root: root, reserve: unlimited}
		list, err := t.list(ctx, prefix)
		if err != nil {
			return err
		}
		if err := t.apply(ctx, decide(list)); err != nil {
			return err
		}
		t.finish()
		return nil
	})
	if err != nil {
		return fmt.Errorf("change the keyspace of %s: %w", b.Name, err)
	}
	return nil
}

func (t *transaction) apply(ctx context.Context, changes Changes) error {
	for changes.RevokeLeases && len(t.root.GetLeases()) > 0 {
		if err := t.revoke(ctx, t.root.GetLeases()[0].GetId()); err != nil {
			return err
		}
	}
	for _, key := range changes.Delete {
		if _, err := t.deleteRange(ctx, &etcdpb.DeleteRangeRequest{Key: []byte(key)}); err != nil {
			return err
		}
	}
	for _, key := range slices.Sorted(maps.Keys(changes.Put)) {
		put := &etcdpb.PutRequest{Key: []byte(key), Value: []byte(changes.Put[key]), Lease: changes.Leases[key]}
		if _, err := t.put(ctx, put); err != nil {
			return err
		}
	}
	return nil
}
