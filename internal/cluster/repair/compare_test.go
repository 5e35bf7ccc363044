package repair

import (
	"context"
	"errors"
	"math/rand/v2"
	"slices"
	"testing"

	"grange/internal/cluster/block"
	"grange/internal/lib/id"
)

// sliceSource is a remote group whose blocks are a list. It counts what it is asked.
type sliceSource struct {
	blocks []named
	here   bool
	digest int // digests that were asked for
	listed int // blocks that were listed
	broken bool
}

func (s *sliceSource) local() bool { return s.here }

func (s *sliceSource) each(_ context.Context, spans []span, f func(named) bool) error {
	if s.broken {
		return errMute
	}
	for _, n := range s.blocks {
		if slices.ContainsFunc(spans, func(sp span) bool { return sp.contains(n.Hash) }) {
			s.listed++
			if !f(n) {
				return nil
			}
		}
	}
	return nil
}

func (s *sliceSource) digests(_ context.Context, spans []span) (out []digest, err error) {
	for _, sp := range spans {
		h := newHasher()
		for _, n := range s.blocks {
			if sp.contains(n.Hash) {
				h.add(n.Address, n.size)
			}
		}
		s.digest++
		out = append(out, h.sum())
	}
	return out, nil
}

func (s *sliceSource) check(context.Context, []block.Address) ([]uint64, block.Epoch, error) {
	return nil, 0, errors.ErrUnsupported
}

func randomHash(rng *rand.Rand) (h id.Hash) {
	for i := range h {
		h[i] = byte(rng.Uint32())
	}
	return h
}

// The comparison by digests, and the one by a list, against the plain difference of two sets: for random sets with
// garbage, hashes that many buckets share, and every bound on what is kept.
func TestComparisonFindsTheDifferenceOfTheSets(t *testing.T) {
	for seed := range uint64(60) {
		rng := rand.New(rand.NewPCG(seed, 2))
		src := &sliceSource{here: seed%3 == 0}
		var own []block.Address
		missing, garbage := rng.Float64()*rng.Float64(), rng.Float64()*rng.Float64()
		if seed%5 == 0 {
			garbage = 0
		}
		for range rng.IntN(3000) {
			h, buckets := randomHash(rng), 1
			if rng.IntN(100) == 0 {
				buckets = rng.IntN(40)
			}
			for b := range buckets {
				a := block.Address{Bucket: id.Bucket(2 * b), Hash: h} // even buckets are the group's
				if rng.Float64() < garbage {
					own = append(own, block.Address{Bucket: id.Bucket(2*b + rng.IntN(2)), Hash: randomHash(rng)})
				}
				src.blocks = append(src.blocks, named{Address: a, size: 1 + rng.IntN(1000)})
				if rng.Float64() >= missing {
					own = append(own, a)
				}
			}
		}
		slices.SortFunc(own, compareAddresses)
		slices.SortFunc(src.blocks, func(a, b named) int { return compareAddresses(a.Address, b.Address) })
		sp := partitionSpan(rng.IntN(2), 2)
		keep := []int{0, 1, 10, 1 << 30}[rng.IntN(4)]
		c := comparer{group: 16, src: src, keep: keep, groupsOf: evenBuckets, isHere: nowhere}
		var pieces []piece
		for _, s := range sp.split(within(own, sp), 1+rng.IntN(20)) {
			pieces = append(pieces, piece{s, within(own, s)})
		}
		found, err := c.run(t.Context(), pieces)
		if err != nil || len(found) != len(pieces) {
			t.Fatalf("seed %d: %d results of %d pieces, error %v", seed, len(found), len(pieces), err)
		}
		for i, got := range found {
			sp := pieces[i].span
			want := plainDifference(src.blocks, own, span{sp.first, got.last})
			if keep == 0 || len(want.list) == 0 {
				got.list, want.list = nil, nil
			}
			if got.expected != want.expected || got.missing != want.missing || !slices.Equal(got.list, want.list) {
				t.Fatalf("seed %d, keep %d: got %+v %+v and %d listed, want %+v %+v and %d", seed, keep,
					got.expected, got.missing, len(got.list), want.expected, want.missing, len(want.list))
			}
			if got.last != sp.last && len(got.list) < keep {
				t.Fatalf("seed %d: ended early with %d listed of %d", seed, len(got.list), keep)
			}
		}
	}
}

func nowhere(context.Context, block.Address) bool { return false }

func evenBuckets(b id.Bucket) ([]id.Group, error) {
	if b%2 == 0 {
		return []id.Group{16}, nil
	}
	return []id.Group{17}, nil
}

func plainDifference(expected []named, own []block.Address, sp span) (c comparison) {
	have := map[block.Address]bool{}
	for _, a := range own {
		have[a] = true
	}
	for _, n := range expected {
		if !sp.contains(n.Hash) {
			continue
		}
		c.expected.count(n.size)
		if !have[n.Address] {
			n.group = 16
			c.missing.count(n.size)
			c.list = append(c.list, n)
		}
	}
	return c
}

func TestEqualSetsCostOneDigest(t *testing.T) {
	rng := rand.New(rand.NewPCG(1, 1))
	src := &sliceSource{}
	var own []block.Address
	for range 5000 {
		a := block.Address{Hash: randomHash(rng)}
		own, src.blocks = append(own, a), append(src.blocks, named{Address: a, size: 1})
	}
	slices.SortFunc(own, compareAddresses)
	slices.SortFunc(src.blocks, func(a, b named) int { return compareAddresses(a.Address, b.Address) })
	cost := func(own []block.Address) (digests, listed int, missing int64) {
		src.digest, src.listed = 0, 0
		c := comparer{group: 16, src: src, keep: 100, groupsOf: evenBuckets, isHere: nowhere}
		found, err := c.run(t.Context(), []piece{{everything, own}})
		if err != nil {
			t.Fatal(err)
		}
		return src.digest, src.listed, found[0].missing.Blocks
	}
	if digests, listed, missing := cost(own); digests != 1 || listed != 0 || missing != 0 {
		t.Errorf("equal sets: %d digests, %d listed, %d missing", digests, listed, missing)
	}
	if digests, listed, missing := cost(slices.Delete(slices.Clone(own), 2000, 2001)); digests > 1+2*fanOut ||
		listed > 2*leafMax || missing != 1 {
		t.Errorf("one missing: %d digests, %d listed, %d missing", digests, listed, missing)
	}
}

func TestAComparisonThatBreaksIsAnError(t *testing.T) {
	src := &sliceSource{broken: true, blocks: []named{{Address: block.Address{Hash: id.Hash{1}}, size: 1}}}
	for name, here := range map[string]bool{"local": true, "remote": false} {
		src.here = here
		c := comparer{group: 16, src: src, keep: 100, groupsOf: evenBuckets, isHere: nowhere}
		if _, err := c.run(t.Context(), []piece{{span: everything}}); !errors.Is(err, errMute) {
			t.Errorf("%s: got error %v", name, err)
		}
	}
}

func TestPartitionsAreRangesOfHashes(t *testing.T) {
	rng := rand.New(rand.NewPCG(3, 3))
	for _, partitions := range []int{1, 2, 256, 1 << 16} {
		next := id.Hash{}
		for p := range partitions {
			sp := partitionSpan(p, partitions)
			if sp.first != next {
				t.Fatalf("partition %d of %d begins at %s, want %s", p, partitions, sp.first, next)
			}
			if before(after(sp.first)) != sp.first || partitionOf(sp.first, partitions) != p ||
				partitionOf(sp.last, partitions) != p {
				t.Fatalf("partition %d of %d is %s to %s", p, partitions, sp.first, sp.last)
			}
			next = after(sp.last)
		}
		if next != (id.Hash{}) {
			t.Errorf("%d partitions end before %s", partitions, next)
		}
		for range 100 {
			h := randomHash(rng)
			if p := partitionOf(h, partitions); !partitionSpan(p, partitions).contains(h) {
				t.Fatalf("hash %s is not in its partition %d of %d", h, p, partitions)
			}
		}
	}
}

func TestSplitPartsFollowEachOther(t *testing.T) {
	for seed := range uint64(30) {
		rng := rand.New(rand.NewPCG(seed, 4))
		sp := partitionSpan(rng.IntN(4), 4)
		var own []block.Address
		for range 1 + rng.IntN(500) {
			h := randomHash(rng)
			h[0] = h[0]>>2 | sp.first[0]
			for b := range 1 + rng.IntN(3)*rng.IntN(30) {
				own = append(own, block.Address{Hash: h, Bucket: id.Bucket(b)})
			}
		}
		slices.SortFunc(own, compareAddresses)
		parts := sp.split(own, fanOut)
		total := 0
		for i, p := range parts {
			total += len(within(own, p))
			if i > 0 && p.first != after(parts[i-1].last) || compareHashes(p.first, p.last) > 0 {
				t.Fatalf("seed %d: part %d is %s to %s behind %s", seed, i, p.first, p.last, parts[i-1].last)
			}
		}
		if parts[0].first != sp.first || parts[len(parts)-1].last != sp.last || total != len(own) || len(parts) > fanOut {
			t.Fatalf("seed %d: %d parts with %d of %d", seed, len(parts), total, len(own))
		}
	}
}

// A list may name blocks that came after this node's copies were listed. They are not missing.
func TestABlockThatCameMeanwhileIsNotMissing(t *testing.T) {
	older, newer := block.Address{Hash: id.Hash{1}}, block.Address{Hash: id.Hash{2}}
	src := &sliceSource{blocks: []named{{Address: older, size: 1}, {Address: newer, size: 1}}}
	c := comparer{
		group: 16, src: src, keep: 100, groupsOf: evenBuckets,
		isHere: func(_ context.Context, a block.Address) bool { return a == newer },
	}
	found, err := c.run(t.Context(), []piece{{everything, []block.Address{older}}})
	if err != nil || found[0].missing.Blocks != 0 || found[0].expected.Blocks != 2 {
		t.Errorf("got %+v, error %v", found, err)
	}
}
