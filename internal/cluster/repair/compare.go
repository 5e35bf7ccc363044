package repair

import (
	"context"
	"fmt"
	"slices"

	"grange/internal/cluster/block"
	"grange/internal/lib/id"
)

const (
	leafMax = 256 // own copies in a span that is listed rather than cut again
	fanOut  = 16  // parts of a span that is cut
)

// limits bound what is done at a time. Those of blocks are exceeded by blocks that have the same hash, so that a piece
// ends between two.
type limits struct {
	own   int // own copies of a piece
	all   int // own copies of all pieces that are compared together
	keep  int // missing blocks of one group in a piece
	prove int // missing blocks of one group in a piece that a second comparison lists
	batch int // blocks that are fetched between two looks at the index
}

var defaultLimits = limits{own: 8192, all: 1 << 18, keep: 256, prove: 4096, batch: 64}

// piecesMax is how many pieces are compared together: all partitions of a small store. Each question to a group is
// about all of them.
const piecesMax = 256

// piece is a range of hashes, and the copies that this node has there.
type piece struct {
	span
	own []block.Address
}

// comparison is what one group, or all of them, name in a span and this node has or has not.
type comparison struct {
	expected Tally
	missing  Tally
	list     []named // the missing ones, unless they were only counted
	last     id.Hash // the comparison is about the hashes up to here
}

// loadOwn lists this node's copies with hashes in s, up to most of them unless that is 0. The span is cut behind the
// last.
func (r *Repair) loadOwn(ctx context.Context, s span, most int) (p piece, err error) {
	var own []block.Address
	err = r.o.Local.Each(ctx, s.first, func(i block.Info) bool {
		if compareHashes(i.Hash, s.last) > 0 {
			return false
		}
		if most > 0 && len(own) >= most && own[len(own)-1].Hash != i.Hash {
			s.last = before(i.Hash)
			return false
		}
		own = append(own, i.Address)
		return true
	})
	if err != nil {
		return piece{}, fmt.Errorf("list the blocks here: %w", err)
	}
	return piece{s, own}, nil
}

// compare compares what all groups name in some pieces, which ascend, with this node's copies there. keep is how many
// missing blocks of each group are listed in each piece: with more, the comparison of the piece ends early, at last; 0
// only counts them. Groups that fail are left out; the session knows them.
func (s *session) compare(ctx context.Context, pieces []piece, keep int) (totals []comparison, err error) {
	found := make([][]comparison, len(s.groups))
	err = s.each(ctx, func(g id.Group, src source) error {
		c := comparer{group: g, src: src, keep: keep, share: s.share, groupsOf: s.r.o.Directory.GroupsOf, isHere: s.r.isHere}
		some, err := c.run(ctx, pieces)
		found[slices.Index(s.groups, g)] = some
		return err
	})
	if err == nil {
		err = s.blind()
	}
	totals = make([]comparison, len(pieces))
	for i, p := range pieces {
		totals[i].last = p.last
		for k, g := range s.groups {
			if s.failure(g) == nil && err == nil {
				totals[i].include(found[k][i])
			}
		}
		slices.SortFunc(totals[i].list, func(a, b named) int { return compareAddresses(a.Address, b.Address) })
	}
	return totals, err
}

// include adds what a group names.
func (c *comparison) include(o comparison) {
	c.expected.add(o.expected)
	c.missing.add(o.missing)
	c.list = append(c.list, o.list...)
	if compareHashes(o.last, c.last) < 0 {
		c.last = o.last
	}
}

// isHere tells whether there is a copy now that can be served.
func (r *Repair) isHere(ctx context.Context, a block.Address) bool {
	_, err := r.o.Local.Stat(ctx, a)
	return err == nil
}
