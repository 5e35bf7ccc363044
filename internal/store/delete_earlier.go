package store

import (
	"cmp"
	"context"
	"errors"
	"slices"

	"golang.org/x/sync/errgroup"

	"grange/internal/cluster/catalog"
	"grange/internal/cluster/index/engine"
	"grange/internal/cluster/index/object"
	"grange/internal/lib/id"
)

// lookUpsAtATime is how many versions DeleteEarlier looks up side by side.
const lookUpsAtATime = 8

// Earlier is a version that was listed behind the Newest one of its key.
type Earlier struct {
	Key             string
	Version, Newest id.Version
}

// DeleteEarlier removes versions for good, each only while that newer one is still there: so none that has become the
// present one again since it was listed. They end as by a lifecycle rule, and events say so. A locked version is
// ErrLocked.
func (s *Store) DeleteEarlier(ctx context.Context, b *catalog.Bucket, all []Earlier) error {
	// Most versions have no tags, and ids that tell their places. Only those for which that was wrong are looked up.
	expiries := make([]object.Expiry, len(all))
	for i, e := range all {
		expiries[i] = object.Expiry{Key: e.Key, Kind: object.ExpireNoncurrent, Seq: e.Version.Seq(), Newest: e.Newest.Seq()}
	}
	unmet, err := s.expire(ctx, b, expiries)
	if err != nil {
		return err
	}
	again := make([]object.Expiry, len(unmet))
	together, lookUp := errgroup.WithContext(ctx)
	together.SetLimit(lookUpsAtATime)
	for n, i := range unmet {
		together.Go(func() error {
			v, err := s.versionByID(lookUp, b, all[i].Key, all[i].Version)
			newest, failed := s.versionByID(lookUp, b, all[i].Key, all[i].Newest)
			again[n] = expiries[i]
			again[n].Seq, again[n].Tags, again[n].Newest = v.Seq, v.Meta.Tags, newest.Seq
			return cmp.Or(err, failed)
		})
	}
	if err := together.Wait(); err != nil {
		return err
	}
	_, err = s.expire(ctx, b, again)
	return err
}

// versionByID describes a version or a delete marker; zero: there is none.
func (s *Store) versionByID(ctx context.Context, b *catalog.Bucket, key string, v id.Version) (object.Version, error) {
	o, err := s.Head(ctx, b, key, &v)
	if o != nil {
		o.Close()
		return o.Version, nil
	}
	if errors.Is(err, ErrNoObject) {
		err = nil
	}
	return object.Version{}, err
}

// expire carries out expiries, and tells the places in the list of those whose conditions did not hold.
func (s *Store) expire(ctx context.Context, b *catalog.Bucket, all []object.Expiry) (unmet []int, err error) {
	byGroup := make(map[id.Group][]int)
	for i := range all {
		g := b.Group(all[i].Key)
		byGroup[g] = append(byGroup[g], i)
	}
	for g, places := range byGroup {
		for some := range slices.Chunk(places, object.ExpiriesMax) {
			cmd := object.Expire{Bucket: b.ID, Now: s.lockNow(), Owner: b.Account}
			for _, i := range some {
				cmd.Expiries = append(cmd.Expiries, all[i])
			}
			r, err := s.propose(ctx, g, cmd)
			if err != nil || r.Code != engine.OK {
				return nil, cmp.Or(err, s.refuse(ctx, b, r.Code))
			}
			for n, one := range r.Results[:min(len(some), len(r.Results))] {
				if one.Code == engine.PreconditionFailed {
					unmet = append(unmet, some[n])
				} else if err := refusal(one.Code); err != nil {
					return nil, err
				}
			}
		}
	}
	return unmet, nil
}
