package store

import (
	"context"
	"errors"
	"fmt"

	"grange/internal/cluster/catalog"
	"grange/internal/cluster/index/item"
	"grange/internal/cluster/index/object"
)

// DeleteVersions deletes all objects that a bucket has and ever had. What Object Lock protects stays, and is the error
// when all else is gone. File locks are broken.
func (s *Store) DeleteVersions(ctx context.Context, b *catalog.Bucket) error {
	locks, err := s.FileLocks(ctx, b)
	if err == nil {
		err = s.UnlockFiles(ctx, b, locks)
	}
	if err != nil {
		return err
	}
	var kept error
	for q := (object.VersionsQuery{Max: object.ListMax}); ; {
		page, err := s.ListVersions(ctx, b, q)
		if err != nil || len(page.Entries) == 0 {
			return errors.Join(err, kept)
		}
		var gone []DeleteOptions
		for i := range page.Entries {
			gone = append(gone, DeleteOptions{Key: page.Entries[i].Key, VersionID: &page.Entries[i].ID})
		}
		results, err := s.DeleteObjects(ctx, b, gone)
		if err != nil {
			return err
		}
		for _, r := range results {
			if r.Err != nil && kept == nil {
				kept = fmt.Errorf("delete %s: %w", r.Key, r.Err)
			}
		}
		if !page.Truncated {
			return kept
		}
		q.KeyMarker, q.VersionMarker = page.NextKey, page.NextVersion
	}
}

// DeleteItems deletes all items of a partition.
func (s *Store) DeleteItems(ctx context.Context, b *catalog.Bucket, partition string) error {
	for {
		page, err := s.ItemRevisions(ctx, b, item.Range{Partition: partition, Limit: item.WritesMax})
		if err != nil || len(page.Items) == 0 && !page.More {
			return err
		}
		c := ItemChange{Partition: partition}
		for i := range page.Items {
			c.Writes = append(c.Writes, ItemWrite{Key: page.Items[i].Key, Deleted: true})
		}
		if _, err := s.ChangeItems(ctx, b, c); err != nil {
			return err
		}
	}
}
