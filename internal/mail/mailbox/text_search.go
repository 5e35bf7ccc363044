package mailbox

import (
	"context"
	"errors"
	"fmt"
	"log/slog"

	"grange/internal/lib/inverted"
	"grange/internal/mail/mailbox/fulltext"
	"grange/internal/store"
	"grange/internal/store/db"
)

// TextIndex is the full-text index of a mailbox, open for one search. It knows about the messages of all folders: the
// caller asks it only about entries that a view has shown. Nothing decrypted outlives it. It is for one goroutine.
type TextIndex struct {
	reader   *Reader
	manifest *manifestEdit // nil: not read yet
	open     map[uint64]*fulltext.Segment
}

// TextIndex opens the index. It reads nothing before the first Lookup, and must not be used after Close of the Reader.
func (r *Reader) TextIndex() *TextIndex { return &TextIndex{reader: r} }

// Bytes is the size of the index.
func (t *TextIndex) Bytes(ctx context.Context) (total int64, _ error) {
	if err := t.prepare(ctx); err != nil {
		return 0, err
	}
	for _, s := range t.manifest.Segments {
		total += s.Bytes
	}
	return total, nil
}

func (t *TextIndex) prepare(ctx context.Context) error {
	if t.manifest != nil {
		return nil
	}
	if !t.reader.h.hasTextIndex() {
		t.manifest = new(manifestEdit)
		return nil
	}
	return t.readManifest(ctx, t.reader.store)
}

// Lookup returns what the index knows about a condition. It knows nothing about messages that are not indexed yet, or
// whose segment cannot be read; it has them indexed in the background.
func (t *TextIndex) Lookup(ctx context.Context, condition fulltext.Condition) (*fulltext.Hits, error) {
	const maxAttempts = 3
	h, hits := t.reader.h, new(fulltext.Hits)
	if err := t.prepare(ctx); err != nil {
		return nil, err
	}
	for range maxAttempts {
		failed, failure := t.lookUpAll(ctx, condition, hits)
		if failure == nil || ctx.Err() != nil {
			break
		}
		// A merge may have deleted the segment. The answers so far stay true.
		revision := t.manifest.revision
		if err := t.readManifest(ctx, h.s.o.Store); err != nil {
			return nil, err
		}
		if t.manifest.revision == revision {
			h.reportDamage(ctx, failed, failure)
			t.reader.m.startIndexer(ctx, h, 0)
			break
		}
	}
	return hits, ctx.Err()
}

func (t *TextIndex) readManifest(ctx context.Context, from *store.Store) error {
	h, m := t.reader.h, t.reader.m
	manifest, err := h.readManifest(ctx, from)
	if err != nil {
		return err
	}
	x, err := h.current(ctx)
	if err != nil {
		return err
	}
	manifest.drop(func(s *segmentRecord) bool { return manifest.Bucket != x.Bucket || !m.canUse(s) })
	t.manifest = manifest
	t.open = map[uint64]*fulltext.Segment{}
	covered := MessageID(0)
	for _, s := range manifest.Segments {
		if s.HasAttachments || !h.indexesAttachments() {
			covered += s.Last - s.First + 1
		}
	}
	if covered < x.LastMessage {
		m.startIndexer(ctx, h, 0)
	}
	return nil
}

// lookUpAll asks all segments, and returns the last one that failed.
func (t *TextIndex) lookUpAll(
	ctx context.Context, condition fulltext.Condition, hits *fulltext.Hits,
) (failed uint64, failure error) {
	for i := range t.manifest.Segments {
		record := &t.manifest.Segments[i]
		id := record.Chunks.ID
		var err error
		if t.open[id] == nil {
			var opened *inverted.Segment
			if opened, err = t.reader.m.openSegment(ctx, t.manifest.partition, record); err == nil {
				t.open[id] = &fulltext.Segment{Segment: opened}
			}
		}
		if err == nil {
			err = condition(t.open[id], hits)
		}
		if err != nil {
			failed, failure = id, err
		}
	}
	return failed, failure
}

// canUse reports whether a segment has what this login would find by reading the messages.
func (m *Mailbox) canUse(s *segmentRecord) bool {
	keys := &m.login.keys
	if s.Version != fulltext.Version || s.LockedWith != 0 && len(keys.private) > s.LockedWith {
		return false
	}
	_, err := keys.unwrap(s.Key)
	return err == nil
}

// chunkPlace is the additional data of a chunk. It binds the chunk to its number, and to the range that decodes it.
func (s *segmentRecord) chunkPlace(number int) []byte {
	return fmt.Appendf(nil, "%s %d %d", s.Chunks.key(number), s.First, s.Last)
}

func (m *Mailbox) openSegment(ctx context.Context, p db.Partition, s *segmentRecord) (*inverted.Segment, error) {
	key, err := m.login.keys.unwrap(s.Key)
	if err != nil {
		return nil, err
	}
	return inverted.Open(s.ids(), func(number int) ([]byte, error) {
		sealed, err := rawRows.Get(ctx, p, s.Chunks.key(number))
		if err != nil {
			return nil, &segmentError{s.Chunks.ID, err}
		}
		chunk, err := key.small.Open(nil, nil, newDecoder(*sealed).rest, s.chunkPlace(number))
		if err != nil {
			return nil, &segmentError{s.Chunks.ID, err}
		}
		return chunk, nil
	})
}

// segmentError is a failure to read a chunk.
type segmentError struct {
	id  uint64
	err error
}

func (e *segmentError) Error() string {
	return fmt.Sprintf("read segment %016x of the full-text index: %v", e.id, e.err)
}

func (e *segmentError) Unwrap() error { return e.err }

// isTemporary reports failures that say nothing about the data.
func isTemporary(ctx context.Context, err error) bool {
	return ctx.Err() != nil || errors.Is(err, store.ErrUnavailable)
}

// reportDamage has the next run of the indexer rebuild a segment from the messages.
func (h *handle) reportDamage(ctx context.Context, segment uint64, err error) {
	if isTemporary(ctx, err) {
		return
	}
	if h.indexer.damaged.Swap(segment) != segment {
		h.s.o.Logger.LogAttrs(ctx, slog.LevelWarn, "a part of a search index cannot be read, and will be rebuilt",
			slog.String("bucket", h.bucket.Name), slog.Any("error", err))
	}
}
