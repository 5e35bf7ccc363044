package searchindex

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"grange/internal/cluster/catalog"
	"grange/internal/cluster/index/object"
	"grange/internal/lib/inverted"
	"grange/internal/store"
	"grange/internal/store/db"
)

// manifest describes the index of one bucket. Each commit rewrites it on the condition that it is unchanged, so of two
// nodes that work on one index only one stores anything. Times are seconds since 1970; 0: never.
type manifest struct {
	Version int `json:"version"`
	// History is the historyOf the bucket; "": the index is damaged.
	History string `json:"history"`
	// Cursor is the last entry of the journal that is indexed.
	Cursor uint64 `json:"cursor"`
	// Seen is the bucket as it was before the last step.
	Seen bucketMark `json:"seen"`
	// Scans are the folders whose files the journal has not named, and which are still to be listed.
	Scans []folderScan `json:"scans,omitempty"`
	// ScannedUntil is the last entry of the journal when a scan last listed anything.
	ScannedUntil uint64 `json:"scanned_until,omitempty"`
	// RescanAt is when to try the files again whose content was not available.
	RescanAt int64 `json:"rescan_at,omitempty"`
	// SweepAt is when to look for documents of deleted folders. SweepFrom, unless 0, is where a sweep goes on.
	SweepAt   int64  `json:"sweep_at,omitempty"`
	SweepFrom uint32 `json:"sweep_from,omitempty"`

	LastDocument uint32 `json:"last_document"`
	// Segments are ascending, and their ranges do not overlap.
	Segments []segmentRecord `json:"segments,omitempty"`
	// Garbage are the segments that were replaced, or that are not finished.
	Garbage []garbageRecord `json:"garbage,omitempty"`
}

// bucketMark changes when the current files of a bucket do.
type bucketMark struct {
	Journal uint64 `json:"journal"`
	Bytes   int64  `json:"bytes"`
}

func markOf(s *store.State) bucketMark {
	return bucketMark{s.Tree.JournalLast, s.Bytes - s.HistoryBytes}
}

type folderScan struct {
	Folder object.NodeID `json:"folder"` // 0: the root
	// After is the last path in the folder that is done.
	After []byte `json:"after,omitempty"`
}

// segmentRecord describes a segment with the documents from First to Last.
type segmentRecord struct {
	ID        uint64 `json:"id,string"` // random
	LastChunk int    `json:"last_chunk"`
	First     uint32 `json:"first"`
	Last      uint32 `json:"last"`
	Documents int    `json:"documents"`
	Bytes     int64  `json:"bytes"`
	// Dead are its documents that were deleted or replaced, ascending. DeadSince is when the first one was.
	Dead      []uint32 `json:"dead,omitempty"`
	DeadSince int64    `json:"dead_since,omitempty"`
}

func (r *segmentRecord) ids() inverted.Range { return inverted.Range{First: r.First, Last: r.Last} }

func (r *segmentRecord) isDead(document uint32) bool {
	_, found := slices.BinarySearch(r.Dead, document)
	return found
}

type garbageRecord struct {
	ID        uint64 `json:"id,string"`
	LastChunk int    `json:"last_chunk"`
	Since     int64  `json:"since"`
}

// historyOf changes when a restore or a recovery may have brought back another state of a bucket or of its index.
func historyOf(b *catalog.Bucket) string {
	return fmt.Sprintf("%x", digestOf(b.ID, b.Created.UnixMilli(), store.HistoryMark(b)))
}

// fits reports whether the index is one of the bucket, and the journal has all that happened since.
func (m *manifest) fits(b *catalog.Bucket, s *store.State) bool {
	return m.Version == version && m.History == historyOf(b) &&
		s.Tree.JournalDropped <= m.Cursor && m.Cursor <= s.Tree.JournalLast
}

// missesImport reports files that have come without entries in the journal, as those of a backup do.
func (m *manifest) missesImport(s *store.State) bool {
	now := markOf(s)
	return now.Journal == m.Seen.Journal && now.Bytes != m.Seen.Bytes
}

// needsScan reports an entry that brings files which the index may lack: a folder has left the trash, or may have moved
// behind the position of a scan.
func (m *manifest) needsScan(e *object.JournalEntry) bool {
	return e.IsFolder &&
		(e.Kind == object.Restored || e.Kind == object.Moved && (len(m.Scans) > 0 || e.Number <= m.ScannedUntil))
}

// storedIndex is the index of a bucket as it was read, with the changes since. It is for one goroutine.
type storedIndex struct {
	manifest
	indexes   *Indexes
	partition db.Partition
	revision  uint64 // 0: there is no manifest
	opened    map[uint64]*inverted.Segment
}

// readManifestRow also gives the revision of a manifest that cannot be decoded.
func readManifestRow(ctx context.Context, from db.Source) (db.Row[[]byte], error) {
	return db.Table[[]byte]{Codec: db.Bytes{}}.GetRow(ctx, from, manifestTable.Prefix)
}

func (x *Indexes) read(ctx context.Context, p db.Partition) (*storedIndex, error) {
	s := &storedIndex{indexes: x, partition: p, opened: map[uint64]*inverted.Segment{}}
	row, err := readManifestRow(ctx, p)
	switch {
	case errors.Is(err, db.ErrNotFound) || errors.Is(err, store.ErrCorrupt):
		return s, nil
	case err != nil:
		return nil, fmt.Errorf("read the manifest of a search index: %w", err)
	}
	s.revision = row.Revision
	if m, err := db.Decode[manifest](*row.Value, manifestTable.Prefix); err == nil { // else it fits no bucket
		s.manifest = *m
	}
	return s, nil
}

// errOvertaken reports that another node has changed the manifest since it was read.
var errOvertaken = errors.New("searchindex: another node is working on the index")

// rowWrite stores a chunk or a text, or deletes it if data is nil.
type rowWrite struct {
	key  string
	data []byte
}

func writeChunk(c chunkID, data []byte) rowWrite { return rowWrite{chunkTable.Prefix + c.key(), data} }

func writeText(node object.NodeID, data []byte) rowWrite {
	return rowWrite{textTable.Prefix + textKey(node), data}
}

// save stores the manifest together with other writes, or is errOvertaken.
func (s *storedIndex) save(ctx context.Context, writes ...rowWrite) error {
	err := db.Transact(ctx, s.partition, func(tx *db.Txn) error {
		stored, err := readManifestRow(ctx, tx)
		if err != nil && !errors.Is(err, db.ErrNotFound) {
			return err
		}
		if stored.Revision != s.revision {
			return errOvertaken
		}
		for _, w := range writes {
			tx.Put(w.key, w.data)
		}
		manifestTable.Put(tx, "", &s.manifest)
		tx.AfterCommit(func(revision uint64) { s.revision = revision })
		return nil
	})
	if err != nil {
		return fmt.Errorf("write a search index: %w", err)
	}
	return nil
}

type chunkID struct {
	segment uint64
	number  int
}

func (c chunkID) key() string { return fmt.Sprintf("%016x/%04x", c.segment, c.number) }

// open returns a segment whose chunks are read as they are needed, for as long as ctx lasts.
func (s *storedIndex) open(ctx context.Context, r *segmentRecord) (segment *inverted.Segment, err error) {
	segmentID := r.ID
	if s.opened[segmentID] == nil {
		s.opened[segmentID], err = inverted.Open(r.ids(), func(number int) ([]byte, error) {
			return s.loadChunk(ctx, chunkID{segmentID, number})
		})
	}
	return s.opened[segmentID], err
}

func (s *storedIndex) loadChunk(ctx context.Context, c chunkID) ([]byte, error) {
	if chunk, ok := s.indexes.chunks.Get(c); ok {
		return chunk, nil
	}
	chunk, err := chunkTable.Get(ctx, s.partition, c.key())
	if errors.Is(err, db.ErrNotFound) || errors.Is(err, store.ErrCorrupt) {
		return nil, inverted.ErrDamaged
	}
	if err != nil {
		return nil, fmt.Errorf("read a chunk of a search index: %w", err)
	}
	s.indexes.chunks.Put(c, *chunk)
	return *chunk, nil
}

// noteDamage has the index rebuilt if err reports damage, unless the index has changed since it was read. It returns
// the error for the caller, who may try again.
func (s *storedIndex) noteDamage(ctx context.Context, err error) error {
	if !errors.Is(err, inverted.ErrDamaged) {
		return err
	}
	s.History = ""
	_ = s.save(ctx) // else the next reader finds the damage, if it is still there
	return fmt.Errorf("%w: a search index is damaged, and will be rebuilt", store.ErrUnavailable)
}

// liveDocument returns the one document of a cursor's key that is not dead; 0: there is none.
func liveDocument(r *segmentRecord, c *inverted.Cursor) (uint32, error) {
	documents, err := c.AppendPostings(nil)
	for _, document := range documents {
		if !r.isDead(uint32(document)) {
			return uint32(document), nil
		}
	}
	return 0, err
}

// readText returns the stored text of a file's version; "": there is none.
func (s *storedIndex) readText(ctx context.Context, v *object.Version) (string, error) {
	row, err := textTable.Get(ctx, s.partition, textKey(v.Tree.FileID))
	if errors.Is(err, db.ErrNotFound) || errors.Is(err, store.ErrCorrupt) {
		return "", nil
	}
	if err != nil {
		return "", fmt.Errorf("read the indexed text of a file: %w", err)
	}
	if wanted := contentID(v); len(*row) >= len(wanted) && digest(*row) == wanted {
		return string((*row)[len(wanted):]), nil
	}
	return "", nil
}
