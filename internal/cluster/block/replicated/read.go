package replicated

import (
	"context"
	"errors"
	"fmt"

	"grange/internal/cluster/block"
	"grange/internal/cluster/block/pool"
	"grange/internal/lib/bandwidth"
	"grange/internal/lib/id"
)

// ReadAt implements block.Store; see the package comment.
func (s *Store) ReadAt(ctx context.Context, addr block.Address, dst []byte, off int64) (int, error) {
	if err := ctx.Err(); err != nil {
		return 0, err
	}
	if off < 0 {
		return 0, fmt.Errorf("read block %s: negative offset %d", addr.Hash, off)
	}
	if err := s.enter(); err != nil {
		return 0, err
	}
	defer s.wait.Done()
	if s.local != nil && !s.reads.stuck() {
		n, err := s.readLocal(ctx, addr, dst, off)
		if err == nil {
			s.count.readsLocal.Add(1)
			return n, nil
		}
		if ctx.Err() != nil {
			return 0, ctx.Err()
		}
	}
	dst = dst[:min(len(dst), block.SizeMax)]
	key := readKey{addr, off, len(dst), bandwidth.FlowOf(ctx).Class}
	return s.shared.do(ctx, key, dst, func() (int, error) { return s.readAnywhere(ctx, addr, dst, off, id.Node{}) })
}

func (s *Store) readLocal(ctx context.Context, addr block.Address, dst []byte, off int64) (int, error) {
	defer s.reads.begin()()
	return s.local.ReadAt(ctx, addr, dst, off)
}

// piece is a range that was read. Several nodes may be asked for the same one, so that each fills a buffer of its own.
type piece struct {
	buf []byte
	n   int
}

// readAnywhere asks all nodes but skip, this one among them.
func (s *Store) readAnywhere(
	ctx context.Context, addr block.Address, dst []byte, off int64, skip id.Node,
) (int, error) {
	p, err := find(ctx, s, question[piece]{
		addr: addr, skip: skip,
		ask: func(ctx context.Context, n id.Node, progress func()) (p piece, err error) {
			p.buf = pool.Get(len(dst))
			if n == s.self && s.local != nil {
				p.n, err = s.readLocal(ctx, addr, p.buf, off)
			} else {
				p.n, err = s.client.ReadAt(ctx, n, addr, p.buf, off, progress)
			}
			if err != nil {
				pool.Put(p.buf)
			}
			return p, err
		},
		discard: func(p piece) { pool.Put(p.buf) },
	})
	if err != nil {
		if !errors.Is(err, block.ErrNotFound) {
			s.count.readsFailed.Add(1)
		}
		return 0, fmt.Errorf("read block %s: %w", addr.Hash, err)
	}
	s.count.readsRemote.Add(1)
	defer pool.Put(p.buf)
	return copy(dst, p.buf[:p.n]), nil
}

// Stat implements block.Store: it describes this node's copy, or else that of another node. Copies of one block may
// differ in their epochs.
func (s *Store) Stat(ctx context.Context, addr block.Address) (block.Info, error) {
	if err := ctx.Err(); err != nil {
		return block.Info{}, err
	}
	if err := s.enter(); err != nil {
		return block.Info{}, err
	}
	defer s.wait.Done()
	if s.local != nil && !s.reads.stuck() {
		info, err := s.statLocal(ctx, addr)
		if err == nil {
			return info, nil
		}
		if ctx.Err() != nil {
			return block.Info{}, ctx.Err()
		}
	}
	info, err := find(ctx, s, question[block.Info]{
		addr: addr,
		ask: func(ctx context.Context, n id.Node, _ func()) (block.Info, error) {
			if n == s.self && s.local != nil {
				return s.statLocal(ctx, addr)
			}
			return s.client.Stat(ctx, n, addr)
		},
	})
	if err != nil {
		return block.Info{}, fmt.Errorf("stat block %s: %w", addr.Hash, err)
	}
	return info, nil
}

func (s *Store) statLocal(ctx context.Context, addr block.Address) (block.Info, error) {
	defer s.reads.begin()()
	return s.local.Stat(ctx, addr)
}
