package thumbnail

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"maps"
	"slices"
	"strconv"
	"strings"
	"time"

	"grange/internal/cluster/catalog"
	"grange/internal/cluster/index/item"
	"grange/internal/lib/format"
	"grange/internal/lib/id"
	"grange/internal/lib/quorum"
	"grange/internal/store"
	"grange/internal/store/db"
)

// Bucket is the system bucket of the derived data. It has a partition for each bucket of originals.
const Bucket = catalog.SystemBucket + "thumbnails"

const (
	// maxStoreTime bounds the wait for a write of derived data.
	maxStoreTime = 10 * time.Second
	// maxSweepMarks is for how many buckets a node remembers that nothing has changed since their last sweep.
	maxSweepMarks = 20_000
	// batchWrites is the size of a commit. It is even.
	batchWrites = db.MaxWrites &^ 1
	// sweepRows is how many rows are compared with one listing of the originals.
	sweepRows = 50_000
	// fullSweepEvery makes the sweep look at an unchanged bucket again, for what was stored while it last ran.
	fullSweepEvery = 24 * time.Hour
)

var (
	// copyTable has the copies, by copyKey.
	copyTable = db.Table[[]byte]{Prefix: "copy/", Codec: db.Bytes{}}
	// markerTable has one byte for each row of copyTable, so that the sweep finds the copies without reading them.
	markerTable = db.Table[[]byte]{Prefix: "marker/", Codec: db.Bytes{}}
)

func copyKey(content contentID, size Size) string { return content.String() + "/" + string(size) }

func partitionKey(bucket id.Bucket) string { return strconv.FormatUint(uint64(bucket), 10) }

// partition returns where the derived data of a bucket is. ok is false while this node knows of none at all.
func (s *Service) partition(bucket id.Bucket) (p db.Partition, ok bool) {
	if s.store == nil {
		return p, false
	}
	b := s.store.RememberedBucket(Bucket)
	return db.Partition{Store: s.store, Bucket: b, Key: partitionKey(bucket)}, b != nil
}

// Prefetch starts the barrier that the reading of a stored copy will need. See store.Store.Prefetch.
func (s *Service) Prefetch(ctx context.Context) {
	if s.store != nil {
		s.store.Prefetch(ctx, Bucket)
	}
}

// loadCopy returns nil if the copy is not stored or cannot be read: it is then made again.
func (s *Service) loadCopy(ctx context.Context, bucket id.Bucket, content contentID, size Size) *Copy {
	p, ok := s.partition(bucket)
	if !ok {
		return nil
	}
	data, err := copyTable.Get(ctx, p, copyKey(content, size))
	if err != nil {
		return nil
	}
	return newCopy(*data)
}

func (s *Service) storeCopy(ctx context.Context, bucket id.Bucket, content contentID, size Size, c *Copy) {
	if len(c.Data) <= profiles[Screen].maxBytes {
		key := copyKey(content, size)
		s.save(ctx, bucket,
			copyTable.Write(key, &c.Data, item.Condition{}), markerTable.Write(key, &[]byte{1}, item.Condition{}))
	}
}

// save writes derived data if that is possible now. Before format 5 it is not: older nodes would never sweep it.
func (s *Service) save(ctx context.Context, bucket id.Bucket, writes ...store.ItemWrite) {
	if s.store == nil || len(writes) == 0 || quorum.IsStale(ctx) {
		return
	}
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), maxStoreTime)
	defer cancel()
	if err := s.commit(ctx, bucket, writes); err != nil {
		s.logger.LogAttrs(ctx, slog.LevelDebug, "thumbnails not stored", slog.Any("error", err))
	}
}

func (s *Service) commit(ctx context.Context, bucket id.Bucket, writes []store.ItemWrite) error {
	view, err := s.store.Catalog(ctx)
	if err != nil {
		return fmt.Errorf("read the catalog: %w", err)
	}
	if present, err := view.Format(); err != nil || present < format.Five {
		return err
	}
	p, err := db.SystemPartition(ctx, s.store, Bucket, partitionKey(bucket))
	if err != nil {
		return fmt.Errorf("open the system bucket: %w", err)
	}
	return commitBatches(ctx, p, writes)
}

func commitBatches(ctx context.Context, p db.Partition, writes []store.ItemWrite) error {
	for batch := range slices.Chunk(writes, batchWrites) {
		if err := p.Commit(ctx, batch...); err != nil {
			return fmt.Errorf("commit derived data: %w", err)
		}
	}
	return nil
}

// sweepMark is the state of a bucket when its last sweep began.
type sweepMark struct {
	state store.State
	at    time.Time
}

// Sweep deletes the copies and dates whose originals are deleted or replaced, or whose bucket is gone. One node runs
// it.
func (s *Service) Sweep(ctx context.Context) error {
	system, ok := s.partition(0)
	if !ok {
		return nil
	}
	var firstErr error // one bucket's failure does not keep the data of the others
	err := db.EachPartition(ctx, s.store, system.Bucket, "", func(p db.Partition) error {
		if err := s.sweepPartition(ctx, p); err != nil && firstErr == nil {
			firstErr = fmt.Errorf("sweep thumbnails of bucket %s: %w", p.Key, err)
		}
		return ctx.Err()
	})
	return errors.Join(firstErr, err)
}

func (s *Service) sweepPartition(ctx context.Context, p db.Partition) error {
	number, err := strconv.ParseUint(p.Key, 10, 64)
	if err != nil {
		return err
	}
	view, err := s.store.Catalog(ctx) // newer than the partition, so it knows the bucket of the originals
	if err != nil {
		return err
	}
	originals, err := view.Bucket(id.Bucket(number))
	if errors.Is(err, catalog.ErrNotFound) {
		return p.DeleteAll(ctx)
	}
	if err != nil {
		return err
	}
	state, err := s.store.State(ctx, originals)
	if err != nil {
		return err
	}
	last, _ := s.swept.Get(originals.ID)
	unchanged := state.Seq != 0 && state.Seq == last.state.Seq && state.Versions == last.state.Versions
	if unchanged && time.Since(last.at) < fullSweepEvery {
		return nil
	}
	if err := s.sweepOrphans(ctx, p, originals); err != nil {
		return err
	}
	s.swept.Put(originals.ID, sweepMark{state, time.Now()})
	return nil
}

// sweepOrphans reads the rows before it lists the originals, so the copy of a new file is never taken for an orphan.
func (s *Service) sweepOrphans(ctx context.Context, p db.Partition, originals *catalog.Bucket) error {
	for _, table := range []db.Table[[]byte]{markerTable, dateTable} {
		for query := (db.Query{Limit: sweepRows}); ; {
			rows, next, err := table.Page(ctx, p, query)
			if err != nil {
				return fmt.Errorf("list derived data: %w", err)
			}
			orphans, err := s.findOrphans(ctx, originals, rows)
			if err != nil {
				return err
			}
			var deletions []store.ItemWrite
			for _, key := range orphans {
				if table.Prefix == markerTable.Prefix { // in pairs, which the even size of a batch keeps together
					deletions = append(deletions, copyTable.Write(key, nil, item.Condition{}))
				}
				deletions = append(deletions, table.Write(key, nil, item.Condition{}))
			}
			if err := commitBatches(ctx, p, deletions); err != nil {
				return err
			}
			if next == "" {
				break
			}
			query.After = next
		}
	}
	return nil
}

// findOrphans returns the keys of those rows whose content no present file has. A key begins with its contentID.
func (s *Service) findOrphans(ctx context.Context, originals *catalog.Bucket, rows []db.Row[[]byte]) ([]string, error) {
	keys := map[contentID][]string{}
	for _, row := range rows {
		name, _, _ := strings.Cut(row.Key, "/")
		if content, ok := parseContentID(name); ok {
			keys[content] = append(keys[content], row.Key)
		}
	}
	for query := (store.ListOptions{Max: 1000}); len(keys) > 0; {
		page, err := s.store.List(ctx, originals, query)
		if err != nil {
			return nil, fmt.Errorf("list originals: %w", err)
		}
		for i := range page.Entries {
			delete(keys, contentIDOf(page.Entries[i].ETag, page.Entries[i].Size))
		}
		if !page.Truncated {
			break
		}
		query.After = page.Next
	}
	return slices.Concat(slices.Collect(maps.Values(keys))...), nil
}
