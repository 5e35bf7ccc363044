package store

import (
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"slices"
	"strconv"

	"golang.org/x/sync/errgroup"

	"grange/internal/cluster/catalog"
	"grange/internal/lib/format"
	"grange/internal/lib/id"
)

// HistoryMark changes when a bucket may hold an earlier state than clients have seen. A service mixes it, and the
// bucket's id, into what its clients remember: sync tokens, UIDVALIDITY, fingerprints. b was read with its documents.
func HistoryMark(b *catalog.Bucket) []byte {
	return slices.Concat(b.Config[RestoredDocument], []byte(b.Generation.Nonce))
}

// WasBucketDeleted reports whether this cluster has had a bucket with the id and has deleted it.
func (s *Store) WasBucketDeleted(ctx context.Context, b id.Bucket) (bool, error) {
	groups, err := s.indexGroups(ctx)
	if err != nil {
		return false, err
	}
	sealed := make([]bool, len(groups))
	together, ctx := errgroup.WithContext(ctx)
	for i, g := range groups {
		together.Go(func() error {
			stats, err := s.Stats(ctx, &catalog.Bucket{ID: b, Ranges: []catalog.KeyRange{{Group: g}}})
			sealed[i] = stats.Sealed
			return err
		})
	}
	if err := together.Wait(); err != nil {
		return false, err
	}
	return slices.Contains(sealed, true), nil
}

// RestoreGap is by how much a restore advances a bucket's sequence numbers, which is more than the bucket can have
// counted since its backup. A client that knows a lost number would else take a new write for what it has seen.
const RestoreGap = 1 << 32

// RenumberedDocument holds the result of RenumberedBelow, in decimal, for a system bucket that a restore has brought
// back without giving any bucket the id of another.
const RenumberedDocument = "renumbered"

// RenumberedBelow returns the revision below which the items of a system bucket went through a restore by a release
// before format 6. Such a restore renumbered all buckets, so a bucket id in these items may name another bucket by now.
// lastSeq is the bucket's State.Seq. It is 0 if there was no such restore.
func RenumberedBelow(b *catalog.Bucket, lastSeq uint64) uint64 {
	if recorded, err := strconv.ParseUint(string(b.Config[RenumberedDocument]), 10, 64); err == nil {
		return recorded
	}
	return lastSeq - lastSeq%RestoreGap
}

// RaiseGeneration changes the HistoryMark of all services. Before format 6 it does so in the way that nodes with an
// older release understand.
func RaiseGeneration(ctx context.Context, c *catalog.Client) error {
	if _, err := c.RaiseGeneration(ctx, catalog.EarlierHistory{}); !errors.Is(err, format.ErrNotYet) {
		return err
	}
	for page, more := (catalog.Page{Prefix: ServicePrefix}), true; more; more = page.After != "" {
		buckets, next, err := c.View().Buckets(page)
		if err != nil {
			return fmt.Errorf("list the service buckets: %w", err)
		}
		for i := range buckets {
			change := catalog.DocumentChange{Bucket: buckets[i].ID, Name: RestoredDocument, Content: []byte(rand.Text())}
			if _, err := c.SetDocument(ctx, change); err != nil && !errors.Is(err, catalog.ErrNotFound) {
				return fmt.Errorf("mark bucket %s: %w", buckets[i].Name, err)
			}
		}
		page.After = next
	}
	return nil
}
