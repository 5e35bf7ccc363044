package repair

import (
	"context"
	"errors"

	"grange/internal/cluster/block"
	"grange/internal/cluster/index"
	"grange/internal/cluster/index/engine"
)

// source says what the records of one group name, of the share of the node that asks.
type source interface {
	// digests are those of spans, which ascend and have no hash in common.
	digests(ctx context.Context, spans []span) ([]digest, error)
	// each calls f for the blocks of such spans in order, until it returns false.
	each(ctx context.Context, spans []span, f func(named) bool) error
	// check tells which of the blocks are named, whoever is to hold them, at most checkMax: for each one more than
	// its size, or 0. epoch is the group's at that moment.
	check(ctx context.Context, blocks []block.Address) (sizes []uint64, epoch block.Epoch, err error)
	// local tells that listing costs no traffic.
	local() bool
}

// The limits of one question.
const (
	spansMax  = 4096    // ranges in a DigestRequest or a ListRequest: 256 KiB
	pageMax   = 4096    // blocks in a ListAnswer
	checkMax  = 1024    // addresses in a CheckRequest or a SuspectRequest
	digestMax = 200_000 // blocks behind which a DigestAnswer ends with the range that it is in
	lookEvery = 1 << 12 // blocks between two looks at the context
)

// localSource reads this node's replica, or rather a snapshot of it.
type localSource struct {
	view  *index.View
	share *Share
}

func (s localSource) local() bool { return true }

func (s localSource) each(ctx context.Context, spans []span, f func(named) bool) error {
	more := true
	for i := 0; i < len(spans) && more; i++ {
		err := s.eachOf(ctx, spans[i], func(n named) bool {
			more = f(n)
			return more
		})
		if err != nil {
			return err
		}
	}
	return nil
}

func (s localSource) eachOf(ctx context.Context, sp span, f func(named) bool) error {
	var ended error
	n := 0
	err := s.view.EachReferenced(sp.first, func(r engine.Referenced) bool {
		if n++; n%lookEvery == 0 {
			if ended = ctx.Err(); ended != nil {
				return false
			}
		}
		if compareHashes(r.Hash, sp.last) > 0 {
			return false
		}
		return !s.share.has(r.Address) || f(named{Address: r.Address, size: r.Size})
	})
	return errors.Join(err, ended)
}

func (s localSource) digests(ctx context.Context, spans []span) (out []digest, err error) {
	out, err = s.someDigests(ctx, spans, 0)
	return out, err
}

// someDigests ends early after most blocks, unless that is 0, with the digest that it is at.
func (s localSource) someDigests(ctx context.Context, spans []span, most int64) (out []digest, err error) {
	seen := int64(0)
	for _, sp := range spans {
		h := newHasher()
		err := s.eachOf(ctx, sp, func(n named) bool {
			h.add(n.Address, n.size)
			return true
		})
		if err != nil {
			return nil, err
		}
		d := h.sum()
		out = append(out, d)
		if seen += d.Blocks; most > 0 && seen >= most {
			break
		}
	}
	return out, nil
}

func (s localSource) check(_ context.Context, blocks []block.Address) (sizes []uint64, epoch block.Epoch, err error) {
	for _, a := range blocks {
		r, err := s.view.Referenced(a)
		switch {
		case errors.Is(err, engine.ErrNotFound):
			sizes = append(sizes, 0)
		case err != nil:
			return nil, 0, err
		default:
			sizes = append(sizes, uint64(r.Size)+1)
		}
	}
	epoch, err = s.view.Epoch()
	return sizes, epoch, err
}

// page lists the first blocks of a place, up to pageMax of them.
func (s localSource) page(ctx context.Context, want place) (page []named, more bool, err error) {
	spans := want.spans
	if spans[0].contains(want.from.Hash) { // what is below in this span is not even looked at
		spans = append([]span{{want.from.Hash, spans[0].last}}, spans[1:]...)
	}
	err = s.each(ctx, spans, func(n named) bool {
		if compareAddresses(n.Address, want.from) < 0 {
			return true
		}
		if more = len(page) == pageMax; more {
			return false
		}
		page = append(page, n)
		return true
	})
	return page, more, err
}
