package store

import (
	"context"

	"grange/internal/cluster/catalog"
	"grange/internal/cluster/index/engine"
	"grange/internal/store/lifecycle"
)

// KeepVersions has a bucket keep what is deleted or replaced. Unless it has lifecycle rules already, it gets one with
// that id, which ends such versions after so many days, and uploads that were left after a week.
func (s *Store) KeepVersions(ctx context.Context, b *catalog.Bucket, ruleID string, days int) error {
	was, err := s.Rules(ctx, b)
	if err != nil {
		return err
	}
	// Versions that the bucket has from an earlier time were not meant to end.
	if _, said := b.Config[lifecycle.Document]; !said && was.Versioning == engine.Unversioned {
		c := &lifecycle.Configuration{Rules: []lifecycle.Rule{{
			ID: ruleID, Enabled: true, Noncurrent: &lifecycle.Noncurrent{Days: days},
			Expiration: &lifecycle.Expiration{Markers: new(true)}, AbortDays: 7,
		}}}
		if err := s.SetDocument(ctx, b, lifecycle.Document, c.Encode()); err != nil {
			return err
		}
	}
	return s.SetVersioning(ctx, b, engine.Enabled)
}
