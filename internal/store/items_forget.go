package store

import (
	"context"
	"errors"
	"fmt"

	"grange/internal/cluster/index"
	"grange/internal/cluster/index/engine"
	"grange/internal/cluster/index/item"
	"grange/internal/lib/id"
)

// ForgetDeletions forgets deletions of items that are older than item.KeepDeleted, in those of the groups that this
// node leads: some in each bucket, and more tells whether there may be others. While too few clocks are known it does
// nothing. What fails in one keeps no other from its turn.
func (s *Store) ForgetDeletions(ctx context.Context, groups []id.Group) (more bool, err error) {
	var errs []error
	for _, g := range groups {
		if g < id.FirstIndexGroup || !s.leads(g) {
			continue
		}
		due, err := s.bucketsToPurge(g)
		if err != nil {
			errs = append(errs, fmt.Errorf("look for deleted items of group %d: %w", g, err))
		}
		for _, b := range due {
			command := index.ModelCommand{
				Model: item.Number, Bucket: b, Body: item.Purge{Max: item.WritesMax}.Encode(), Needs: item.Needs,
			}
			r, err := s.propose(ctx, g, command)
			var purged item.Result
			if err == nil {
				purged, err = item.DecodeResult(r.Body)
			}
			if err != nil {
				errs = append(errs, fmt.Errorf("forget deleted items of bucket %d: %w", b, err))
			}
			more = more || purged.Purged > 0
		}
	}
	return more, errors.Join(errs...)
}

// bucketsToPurge lists the buckets of a group with old deletions, as the replica here knows them.
func (s *Store) bucketsToPurge(g id.Group) (due []id.Bucket, err error) {
	now := s.lockNow()
	if now.IsZero() {
		return nil, nil
	}
	v := s.replicas.Local(g)
	defer v.Close()
	var failed error
	err = v.EachBucket(0, func(b id.Bucket, stats engine.BucketStats) bool {
		if stats.Sealed {
			return true
		}
		is, err := item.Purgeable(v.Rows, b, now)
		if is {
			due = append(due, b)
		}
		failed = errors.Join(failed, err)
		return true
	})
	return due, errors.Join(err, failed)
}
