package store

import (
	"context"

	"grange/internal/cluster/catalog"
	"grange/internal/lib/id"
	"grange/internal/lib/quorum"
)

// Prefetch starts the barriers of the catalog and of the named buckets' groups in the background, so that a request
// waits for all of them at once (see package barrier). It goes by what this node remembers, and decides nothing: a
// wrong name costs a barrier that nobody waits for.
func (s *Store) Prefetch(ctx context.Context, buckets ...string) {
	if !s.PrefetchPays(ctx) {
		return
	}
	groups := []id.Group{id.SystemGroup}
	remembered := s.catalog.View()
	for _, name := range buckets {
		b, err := remembered.BucketByName(name)
		if err != nil {
			continue
		}
		needed := []catalog.Bucket{*b}
		if b.AccountBytesMax > 0 && quorum.MayWrite(ctx) && s.needsRecount(b.Account) {
			others, _, _ := remembered.AccountBuckets(b.Account, catalog.Page{}) // a failure only costs time
			needed = append(needed, others...)
		}
		for i := range needed {
			for _, r := range needed[i].Ranges {
				groups = append(groups, r.Group)
			}
		}
	}
	s.replicas.Prefetch(ctx, groups)
}

// PrefetchPays reports whether Prefetch would do anything, so that a caller can skip looking up the names.
func (s *Store) PrefetchPays(ctx context.Context) bool { return s.replicas.PrefetchPays(ctx) }

// needsRecount reports whether the next write to an account will count its buckets, because the counts are old.
func (s *Store) needsRecount(a id.Account) bool {
	c := s.countedOf(a)
	if !c.TryLock() { // another request may be counting
		return false
	}
	defer c.Unlock()
	return s.now().Sub(c.at) > usageLasts
}
