// Package searchindex keeps an inverted index of the names, texts and dates of the files in each tree. It is derived
// data in a system bucket, and is rebuilt when it is missing, damaged or stale. See docs/formats/file-search.md.
//
// A document is one state of a file or a folder. It has the node's id and its own name, but no path, so a folder moves
// without a change to what is in it. An [Indexer] follows the journals of the trees. A [View] gives candidates: the
// caller looks up where they are, and decides who may see them.
package searchindex

import (
	"context"
	"errors"
	"fmt"
	"strconv"

	"grange/internal/cluster/catalog"
	"grange/internal/lib/id"
	"grange/internal/lib/lru"
	"grange/internal/store"
	"grange/internal/store/db"
)

// Bucket is the system bucket of the indexes. It has a partition for each indexed bucket.
const Bucket = catalog.SystemBucket + "search"

// What a node keeps in memory.
const (
	chunkCacheBytes  = 4 << 20
	maxCachedWindows = 500 // 2 MiB
)

var (
	manifestTable = db.Table[manifest]{Prefix: "manifest"} // one row
	chunkTable    = db.Table[[]byte]{Prefix: "chunk/", Codec: db.Bytes{}}
	// textTable has, by textKey, the contentID of a file and then its text.
	textTable = db.Table[[]byte]{Prefix: "text/", Codec: db.Bytes{}}
)

// Indexes are those of all trees. All methods may be called concurrently.
type Indexes struct {
	store   *store.Store
	catalog *catalog.Client
	chunks  lru.Cache[chunkID, []byte]
	windows lru.Cache[chunkID, *documentWindow] // by segment and first document
}

// New returns the indexes in a store. It starts nothing.
func New(s *store.Store, c *catalog.Client) *Indexes {
	x := &Indexes{store: s, catalog: c}
	x.chunks.MaxCost = chunkCacheBytes
	x.chunks.Cost = func(_ chunkID, chunk []byte) int64 { return int64(cap(chunk)) }
	x.windows.MaxCost = maxCachedWindows
	return x
}

func partitionKey(b id.Bucket) string { return strconv.FormatUint(uint64(b), 10) }

// DeleteOrphans deletes the indexes of buckets that are gone. One node runs it.
func (x *Indexes) DeleteOrphans(ctx context.Context) error {
	system := x.store.RememberedBucket(Bucket)
	if system == nil {
		return nil
	}
	return db.EachPartition(ctx, x.store, system, "", func(p db.Partition) error {
		number, err := strconv.ParseUint(p.Key, 10, 64)
		if err != nil {
			return fmt.Errorf("read the name of a search index: %w", err)
		}
		v, err := x.store.Catalog(ctx) // newer than the partition, so it knows the bucket
		if err != nil {
			return err
		}
		if _, err := v.Bucket(id.Bucket(number)); !errors.Is(err, catalog.ErrNotFound) {
			return err
		}
		return p.DeleteAll(ctx)
	})
}
