package store

import (
	"errors"

	"grange/internal/cluster/catalog"
	"grange/internal/cluster/index/engine"
	"grange/internal/lib/id"
)

// Usage is what a bucket stores, and what it may.
type Usage struct {
	Name   string
	Limits catalog.Limits
	engine.BucketStats
}

// Usage tells of up to limit buckets of an index group, by their numbers. It asks nobody: a replica that is behind
// tells what was.
func (s *Store) Usage(g id.Group, limit int) (buckets []Usage, err error) {
	names, v := s.catalog.View(), s.replicas.Local(g)
	defer v.Close()
	var failed error
	err = v.EachBucket(0, func(n id.Bucket, stats engine.BucketStats) bool {
		if stats.Sealed {
			return true
		}
		b, err := names.Bucket(n)
		switch {
		case errors.Is(err, catalog.ErrNotFound): // deleted since
		case err != nil:
			failed = err
		default:
			buckets = append(buckets, Usage{b.Name, b.Limits, stats})
		}
		return failed == nil && len(buckets) < limit
	})
	return buckets, errors.Join(err, failed)
}
