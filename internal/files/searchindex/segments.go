package searchindex

import (
	"bytes"
	"context"
	"math/rand/v2"
	"slices"
	"time"

	"grange/internal/lib/inverted"
	"grange/internal/store/db"
)

// This file writes, merges and deletes segments.

const (
	// chunkBytes is small, since a lookup reads a chunk from its start, but large enough to be stored as a block.
	chunkBytes = 20 << 10
	// commitBytes is how much of a segment is stored in one commit.
	commitBytes = 1 << 20
	// maxSegmentBytes bounds the time of a merge.
	maxSegmentBytes = 64 << 20
	// maxDead bounds the dead documents in a manifest, but for those of one step.
	maxDead = 10_000
	// deadLasts is how long the words of a deleted file stay in a segment.
	deadLasts = 7 * 24 * time.Hour
	// garbageLasts is how long a replaced segment stays for the searches that are reading it.
	garbageLasts = time.Minute
)

// hasPassed also holds if the time is as far in the future, as after a wrong clock.
func (u *update) hasPassed(d time.Duration, since int64) bool {
	return u.now.Sub(time.Unix(since, 0)).Abs() >= d
}

// writeSegment stores all but the last chunks of a new segment, whose writes it returns. Until the caller has saved
// those, the stored manifest lists the segment as garbage.
func (u *update) writeSegment(
	ctx context.Context, r *segmentRecord, write func(*inverted.Writer) error,
) (rest []rowWrite, _ error) {
	r.ID = max(1, rand.Uint64()) //nolint:gosec // no secret
	waiting := 0
	err := write(inverted.NewWriter(r.ids(), chunkBytes, func(number int, chunk []byte) error {
		rest = append(rest, writeChunk(chunkID{r.ID, number}, bytes.Clone(chunk)))
		r.LastChunk = max(r.LastChunk, number)
		r.Bytes += int64(len(chunk))
		waiting += len(chunk)
		if waiting < commitBytes {
			return nil
		}
		err := u.saveUnfinished(ctx, r, rest)
		rest, waiting = nil, 0
		return err
	}))
	return rest, err
}

// saveUnfinished stores chunks, and none of the step's other changes.
func (u *update) saveUnfinished(ctx context.Context, r *segmentRecord, chunks []rowWrite) error {
	stored, err := u.indexes.read(ctx, u.partition)
	if err != nil {
		return err
	}
	stored.revision = u.revision
	stored.Garbage = slices.DeleteFunc(stored.Garbage, func(g garbageRecord) bool { return g.ID == r.ID })
	stored.Garbage = append(stored.Garbage, garbageRecord{r.ID, r.LastChunk, u.indexer.o.Now().Unix()})
	err = stored.save(ctx, chunks...)
	u.revision = stored.revision
	return err
}

// nextMerge returns the Segments[from:to] to rewrite as one; from == to if there are none.
func (u *update) nextMerge() (from, to int) {
	sizes := make([]inverted.Size, len(u.Segments))
	dead, deadest := 0, 0
	for i, r := range u.Segments {
		sizes[i] = inverted.Size{Bytes: r.Bytes, IDs: r.Documents}
		dead += len(r.Dead)
		if len(r.Dead) > len(u.Segments[deadest].Dead) {
			deadest = i
		}
		if len(r.Dead) > r.Documents/5 || len(r.Dead) > 0 && u.hasPassed(deadLasts, r.DeadSince) {
			return i, i + 1
		}
	}
	if dead > maxDead {
		return deadest, deadest + 1
	}
	return inverted.ChooseMerge(sizes, maxSegmentBytes)
}

// merge rewrites neighbouring segments as one, without their dead documents.
func (u *update) merge(ctx context.Context, from, to int) error {
	merged := segmentRecord{First: u.Segments[from].First, Last: u.Segments[to-1].Last}
	var sources []*inverted.Segment
	var keep inverted.Set
	for i := from; i < to; i++ {
		r := &u.Segments[i]
		source, err := u.open(ctx, r)
		if err != nil {
			return err
		}
		sources = append(sources, source)
		merged.Documents += r.Documents - len(r.Dead)
		for document := r.First; document <= r.Last; document++ {
			if !r.isDead(document) {
				keep.Add(document)
			}
		}
	}
	var replacement []segmentRecord
	if merged.Documents > 0 {
		rest, err := u.writeSegment(ctx, &merged, func(w *inverted.Writer) error { return inverted.Merge(w, sources, keep) })
		if err != nil {
			return err
		}
		u.writes = rest
		replacement = append(replacement, merged)
	}
	for _, r := range u.Segments[from:to] {
		u.Garbage = append(u.Garbage, garbageRecord{r.ID, r.LastChunk, u.indexer.o.Now().Unix()})
	}
	u.Segments = slices.Replace(u.Segments, from, to, replacement...)
	return u.save(ctx, u.writes...)
}

// expiredGarbage returns the deletions of some chunks, and takes them out of the manifest.
func (u *update) expiredGarbage() (deletions []rowWrite) {
	for i := range u.Garbage {
		g := &u.Garbage[i]
		for ; g.LastChunk >= 0 && len(deletions) < db.MaxWrites-1 && u.hasPassed(garbageLasts, g.Since); g.LastChunk-- {
			deletions = append(deletions, writeChunk(chunkID{g.ID, g.LastChunk}, nil))
		}
	}
	u.Garbage = slices.DeleteFunc(u.Garbage, func(g garbageRecord) bool { return g.LastChunk < 0 })
	return deletions
}
