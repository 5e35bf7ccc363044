package repair

import (
	"context"
	"fmt"
	"slices"

	"grange/internal/cluster/block"
	"grange/internal/lib/id"
)

// comparer compares what one group names with this node's copies.
type comparer struct {
	group    id.Group
	src      source
	keep     int
	share    *Share
	groupsOf func(id.Bucket) ([]id.Group, error)
	isHere   func(context.Context, block.Address) bool

	found []comparison // of each piece
}

// part is a range within a piece, and what a digest told of it.
type part struct {
	piece
	of       int // which piece
	verdict  verdict
	expected Tally
	missing  Tally
}

// verdict is what becomes of a part.
type verdict uint8

const (
	askDigest verdict = iota
	settled           // nothing is left to ask
	askList           // of what the group names there
)

// run compares pieces, which ascend. The questions to another node are few, and each is about all of them: first for a
// digest of each; then of parts of those that differ, as long as they are large; then for a list of the parts that
// differ.
func (c *comparer) run(ctx context.Context, pieces []piece) ([]comparison, error) {
	c.found = make([]comparison, len(pieces))
	parts := make([]part, len(pieces))
	for i, p := range pieces {
		c.found[i].last = p.last
		parts[i] = part{piece: p, of: i, verdict: askList}
	}
	if !c.src.local() {
		var err error
		if parts, err = c.descend(ctx, parts); err != nil {
			return nil, err
		}
	}
	if err := c.list(ctx, parts); err != nil {
		return nil, err
	}
	for i := range parts {
		// What lies behind the end of a comparison that ended early is not counted.
		if f := &c.found[parts[i].of]; compareHashes(parts[i].last, f.last) <= 0 {
			f.expected.add(parts[i].expected)
			f.missing.add(parts[i].missing)
		}
	}
	return c.found, nil
}

// descend finds the parts that must be listed, by digests.
func (c *comparer) descend(ctx context.Context, parts []part) ([]part, error) {
	known := map[id.Bucket]bool{}
	for i := range parts {
		own, err := c.filter(parts[i].own, known)
		if err != nil {
			return nil, err
		}
		parts[i].own, parts[i].verdict = own, askDigest
	}
	for {
		var spans []span
		for i := range parts {
			if parts[i].verdict == askDigest {
				spans = append(spans, parts[i].span)
			}
		}
		if len(spans) == 0 {
			return parts, nil
		}
		theirs, err := c.src.digests(ctx, spans)
		if err != nil {
			return nil, err
		}
		var next []part
		for i := range parts {
			if parts[i].verdict != askDigest {
				next = append(next, parts[i])
				continue
			}
			next = c.settle(next, parts[i], &theirs[0])
			theirs = theirs[1:]
		}
		parts = next
	}
}

// filter leaves the copies that this group may name, of this node's share: others must not be in our digests. This is
// about traffic only: a list of a span is compared with whatever copies there are. known tells whether a bucket is of
// this group.
func (c *comparer) filter(own []block.Address, known map[id.Bucket]bool) (ours []block.Address, err error) {
	for _, a := range own {
		mine, ok := known[a.Bucket]
		if !ok {
			groups, err := c.groupsOf(a.Bucket)
			if err != nil {
				return nil, fmt.Errorf("look up bucket %s: %w", a.Bucket, err)
			}
			mine = slices.Contains(groups, c.group)
			known[a.Bucket] = mine
		}
		if mine && c.share.has(a) {
			ours = append(ours, a)
		}
	}
	return ours, nil
}

// settle appends what becomes of a part whose digest is known.
func (c *comparer) settle(to []part, p part, theirs *digest) []part {
	switch {
	case theirs.Blocks == 0:
		return to
	case len(p.own) == 0 && c.keep == 0:
		p.verdict, p.expected, p.missing = settled, theirs.Tally, theirs.Tally
		return append(to, p)
	case theirs.Blocks == int64(len(p.own)) && theirs.sum == sumOf(p.own):
		p.verdict, p.expected = settled, theirs.Tally
		return append(to, p)
	}
	if len(p.own) > leafMax {
		if spans := p.split(p.own, fanOut); len(spans) > 1 {
			for _, s := range spans {
				to = append(to, part{piece: piece{s, within(p.own, s)}, of: p.of})
			}
			return to
		}
	}
	p.verdict = askList
	return append(to, p)
}

func sumOf(own []block.Address) [32]byte {
	h := newHasher()
	for _, a := range own {
		h.add(a, 0)
	}
	return h.sum().sum
}

// list compares lists of the parts that need them. Where a piece has more missing blocks than are kept, it goes on with
// the next one.
func (c *comparer) list(ctx context.Context, parts []part) error {
	var rest []part
	for i := range parts {
		if parts[i].verdict == askList {
			rest = append(rest, parts[i])
		}
	}
	for len(rest) > 0 {
		full, err := c.listSome(ctx, rest)
		if err != nil || full < 0 {
			return err
		}
		for len(rest) > 0 && rest[0].of <= full {
			rest = rest[1:]
		}
	}
	return nil
}

// listSome compares a list of what the group names in the parts with the copies here, both in the same order, up to the
// end of the first piece that is full; -1 when none is. The list may be newer than our own: what seems to be missing is
// looked up.
func (c *comparer) listSome(ctx context.Context, parts []part) (full int, err error) {
	spans := make([]span, len(parts))
	for i := range parts {
		spans[i] = parts[i].span
	}
	full = -1
	own := parts[0].own
	err = c.src.each(ctx, spans, func(n named) bool {
		for compareHashes(parts[0].last, n.Hash) < 0 {
			parts = parts[1:]
			own = parts[0].own
		}
		f := &c.found[parts[0].of]
		if k := len(f.list); c.keep > 0 && k >= c.keep && f.list[k-1].Hash != n.Hash {
			f.last, full = before(n.Hash), parts[0].of
			return false
		}
		for len(own) > 0 && compareAddresses(own[0], n.Address) < 0 {
			own = own[1:]
		}
		f.expected.count(n.size)
		if len(own) > 0 && own[0] == n.Address || c.isHere(ctx, n.Address) {
			return true
		}
		f.missing.count(n.size)
		if c.keep > 0 {
			n.group = c.group
			f.list = append(f.list, n)
		}
		return true
	})
	return full, err
}
