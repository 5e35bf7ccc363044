package store

import (
	"context"
	"errors"
	"fmt"

	"grange/internal/cluster/block"
	"grange/internal/cluster/catalog"
	"grange/internal/cluster/index"
	"grange/internal/cluster/index/engine"
	"grange/internal/cluster/replica"
)

// commitAttempts is how often a put stores its blocks again because they were condemned, or the layout changed, while
// it was on its way. More than one is a put that lasted longer than the garbage grace, or than a layout, several times
// over.
const commitAttempts = 4

// errCollected reports a writer that was slower than the garbage collection, several times over.
var errCollected = fmt.Errorf("%w: content was collected as garbage, or moved, again and again while it was written",
	ErrUnavailable)

// written are the blocks that a command names, and how they were stored.
type written struct {
	extents []engine.Extent
	epoch   block.Epoch // read before the first of them was stored
	placed  Layout      // by which they were placed, or an older one
}

// commit proposes a command that names blocks. Those that were condemned or moved meanwhile are stored again, and the
// command is made anew. A refusal is an error, which comes with its result. Staged objects are committed first.
func (s *Store) commit(
	ctx context.Context, b *catalog.Bucket, key string, w written, command func(written) index.Command,
	first ...*StagedObject,
) (index.Result, error) {
	for range commitAttempts {
		c := command(w)
		r, done, err := s.proposeAfter(ctx, b, key, first, c)
		if err == nil && !done {
			r, err = s.propose(ctx, b.Group(key), c)
		}
		if err != nil {
			return index.Result{}, err
		}
		switch r.Code {
		case engine.OK:
			return r, nil
		case engine.EpochTooOld:
			err = s.restore(ctx, b, r)
			w.epoch = r.Epoch
		case engine.OldLayout:
			w.placed, err = s.move(ctx, b, w)
		default:
			err = s.refuse(ctx, b, r.Code)
		}
		if err != nil {
			return r, err
		}
	}
	return index.Result{}, errCollected
}

// restore puts the missing blocks of a refused command again, from the copies that are still on the disks.
// If one is gone the client has to send the content anew.
func (s *Store) restore(ctx context.Context, b *catalog.Bucket, r index.Result) error {
	for _, h := range r.Missing {
		addr := block.Address{Bucket: b.ID, Hash: h}
		if err := s.restoreBlock(ctx, addr, r.Epoch); err != nil {
			return err
		}
	}
	return nil
}

func (s *Store) restoreBlock(ctx context.Context, addr block.Address, epoch block.Epoch) error {
	data, err := s.readBlock(ctx, addr)
	if errors.Is(err, block.ErrNotFound) { // nothing is corrupt: no record has named it
		return fmt.Errorf("%w: block %s was collected as garbage while it was written", ErrUnavailable, addr.Hash)
	}
	if err != nil {
		return err
	}
	return s.putBlock(ctx, addr, epoch, data)
}

// readPart fills a buffer with the content of a block from an offset on.
func (s *Store) readPart(ctx context.Context, addr block.Address, into []byte, off int64) error {
	held, cancel := s.replicas.HoldBlockRead(ctx)
	defer cancel()
	n, err := s.blocks.ReadAt(held, addr, into, off)
	switch {
	case err == nil && n < len(into):
		return fmt.Errorf("%w: block %s is shorter than its record says", ErrCorrupt, addr.Hash)
	case err == nil:
		return nil
	case ctx.Err() == nil && held.Err() != nil:
		return replica.Unavailable(held, fmt.Errorf("read block %s of bucket %d: %w", addr.Hash, addr.Bucket, err))
	default:
		return blockError("read", addr, err)
	}
}

// readBlock reads a whole block.
func (s *Store) readBlock(ctx context.Context, addr block.Address) ([]byte, error) {
	held, cancel := s.replicas.HoldBlockRead(ctx)
	defer cancel()
	info, err := s.blocks.Stat(held, addr)
	if err == nil {
		data := make([]byte, info.Size)
		if _, err = s.blocks.ReadAt(held, addr, data, 0); err == nil {
			return data, nil
		}
	}
	if ctx.Err() == nil && held.Err() != nil {
		return nil, replica.Unavailable(held, fmt.Errorf("read block %s of bucket %d: %w", addr.Hash, addr.Bucket, err))
	}
	return nil, blockError("read", addr, err)
}
