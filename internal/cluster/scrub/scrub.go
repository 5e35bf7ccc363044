// Package scrub reads all blocks of a node in rounds, so that bit rot is found.
package scrub

import (
	"context"
	"errors"

	"grange/internal/cluster/block/disk"
	"grange/internal/lib/kv"
	"grange/internal/lib/worker"
)

// Scrubber goes round all blocks. Its position is kept, so that a node that is started often comes round too.
type Scrubber struct {
	meta   *kv.DB
	blocks *disk.Store
	cursor disk.ScrubCursor
}

// scrubPiece is how many bytes one step reads.
const scrubPiece = 4 << 20

// scrubKey has the position where the scrub goes on.
var scrubKey = kv.NodeSpace().Key([]byte{'s'})

// New returns a Scrubber that resumes at the position stored in meta.
func New(meta *kv.DB, blocks *disk.Store) (*Scrubber, error) {
	raw, err := meta.Get(scrubKey)
	if err != nil && !errors.Is(err, kv.ErrNotFound) {
		return nil, err
	}
	cursor, err := disk.ParseScrubCursor(string(raw))
	return &Scrubber{meta: meta, blocks: blocks, cursor: cursor}, err
}

// Step verifies the next blocks and stores the position.
func (s *Scrubber) Step(ctx context.Context) (worker.Progress, error) {
	report, err := s.blocks.Scrub(ctx, s.cursor, scrubPiece)
	if err != nil {
		return worker.Progress{}, err
	}
	s.cursor = report.Next
	out := worker.Progress{Done: report.BytesDone, Total: report.BytesTotal, Idle: report.Done}
	if report.Done {
		s.cursor, out.Done = disk.ScrubCursor{}, report.BytesTotal
	}
	b := s.meta.NewWriteBatch()
	// Losing the position in a crash costs reading a little twice: no sync.
	return out, errors.Join(b.Set(scrubKey, []byte(s.cursor.String())), b.Commit(false), b.Close())
}
