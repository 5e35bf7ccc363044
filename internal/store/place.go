package store

import (
	"context"
	"fmt"
	"slices"

	"golang.org/x/sync/errgroup"

	"grange/internal/cluster/block"
	"grange/internal/cluster/catalog"
	"grange/internal/cluster/index/engine"
	"grange/internal/cluster/replica"
	"grange/internal/lib/id"
)

// A body may take hours, and the cluster's layout can change meanwhile. Its record then is refused (index.OldLayout),
// and the blocks that others are to hold now are put there before it is proposed again. So nobody who compares the
// index with the disks ever has to wait for uploads to end.

// Layouts tells by which layout of the cluster blocks are placed.
type Layouts interface {
	// Newest is the layout by which blocks are placed that are put from now on, or by a newer one. It is as new as all
	// that this node knows of the catalog.
	Newest() Layout
	// Renew returns when Newest is at least as new as the layout that the cluster had at the call.
	Renew(ctx context.Context) error
}

// Layout is one layout. It does not change.
type Layout interface {
	Epoch() uint64
	Holders(a block.Address) []block.Holder
}

// noLayout is that of a node that has no others, and of content without blocks.
type noLayout struct{}

func (noLayout) Newest() Layout                       { return noLayout{} }
func (noLayout) Renew(context.Context) error          { return nil }
func (noLayout) Epoch() uint64                        { return 0 }
func (noLayout) Holders(block.Address) []block.Holder { return nil }

// RequireLayout makes every index group refuse records whose blocks were placed by an older layout: those of bodies
// that are on their way are put where the newest one wants them. From then on a comparison of what the index names with
// the disks overlooks nothing.
func (s *Store) RequireLayout(ctx context.Context, epoch uint64) error {
	groups, err := s.indexGroups(ctx)
	if err != nil {
		return fmt.Errorf("list the index groups: %w", err)
	}
	work, ctx := errgroup.WithContext(ctx)
	for _, g := range groups {
		work.Go(func() error {
			if _, err := s.propose(ctx, g, engine.RequireLayout{Layout: epoch}); err != nil {
				return fmt.Errorf("require layout %d in group %d: %w", epoch, g, err)
			}
			return nil
		})
	}
	return work.Wait()
}

// movesAtOnce is how many blocks of a body are put again at a time.
const movesAtOnce = blocksInFlight

// move puts those of a body's blocks again that the newest layout wants elsewhere than the one by which they were
// placed, and returns it.
func (s *Store) move(ctx context.Context, b *catalog.Bucket, w written) (Layout, error) {
	held, cancel := s.replicas.Hold(ctx)
	defer cancel()
	if err := s.layouts.Renew(held); err != nil {
		return nil, replica.Unavailable(held, fmt.Errorf("look for the newest layout: %w", err))
	}
	newest := s.layouts.Newest()
	work, ctx := errgroup.WithContext(ctx)
	work.SetLimit(movesAtOnce)
	seen := map[id.Hash]bool{}
	for _, e := range w.extents {
		a := block.Address{Bucket: b.ID, Hash: e.Hash}
		if seen[e.Hash] || sameHolders(w.placed.Holders(a), newest.Holders(a)) {
			continue
		}
		seen[e.Hash] = true
		work.Go(func() error { return s.restoreBlock(ctx, a, w.epoch) })
	}
	return newest, work.Wait()
}

// sameHolders tells whether both are the same nodes, in whichever order.
func sameHolders(a, b []block.Holder) bool {
	return len(a) == len(b) && !slices.ContainsFunc(a, func(h block.Holder) bool { return !slices.Contains(b, h) })
}
