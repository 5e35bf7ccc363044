package repair

import (
	"bytes"
	"cmp"
	"encoding/binary"
	"math/bits"
	"slices"
	"sort"

	"grange/internal/cluster/block"
	"grange/internal/lib/id"
)

// span is a range of hashes, both ends included.
type span struct{ first, last id.Hash }

// everything are all hashes.
var everything = partitionSpan(0, 1)

// partitionSpan is the range of a partition: of so many (a power of two), that is the prefix of a hash.
func partitionSpan(partition, partitions int) (s span) {
	shift := 64 - bits.TrailingZeros(uint(partitions))
	binary.BigEndian.PutUint64(s.first[:], uint64(partition)<<shift)
	binary.BigEndian.PutUint64(s.last[:], uint64(partition)<<shift|(1<<shift-1))
	for i := 8; i < len(s.last); i++ {
		s.last[i] = 0xff
	}
	return s
}

func (s span) contains(h id.Hash) bool {
	return compareHashes(s.first, h) <= 0 && compareHashes(h, s.last) <= 0
}

// partitionOf is the partition that a hash belongs to.
func partitionOf(h id.Hash, partitions int) int {
	return int(binary.BigEndian.Uint64(h[:]) >> (64 - bits.TrailingZeros(uint(partitions))))
}

func compareHashes(a, b id.Hash) int { return bytes.Compare(a[:], b[:]) }

// compareAddresses is the order in which blocks are listed everywhere: by hash, then by bucket.
func compareAddresses(a, b block.Address) int {
	if c := compareHashes(a.Hash, b.Hash); c != 0 {
		return c
	}
	return cmp.Compare(a.Bucket, b.Bucket)
}

// before is the hash before h, which is not the first one.
func before(h id.Hash) id.Hash {
	for i := len(h) - 1; i >= 0; i-- {
		h[i]--
		if h[i] != 0xff {
			break
		}
	}
	return h
}

// after is the hash after h, which is not the last one.
func after(h id.Hash) id.Hash {
	for i := len(h) - 1; i >= 0; i-- {
		h[i]++
		if h[i] != 0 {
			break
		}
	}
	return h
}

// split cuts s into up to n ranges with about equal numbers of the given addresses, which are in it and in order.
func (s span) split(own []block.Address, n int) []span {
	parts := make([]span, 0, n)
	rest := s
	for i := 1; i < n; i++ {
		cut := own[i*len(own)/n].Hash
		if compareHashes(cut, rest.first) <= 0 {
			continue // all of this part have the hash of the one before
		}
		parts = append(parts, span{rest.first, before(cut)})
		rest.first = cut
	}
	return append(parts, rest)
}

// within are those of the addresses, which are in order, that are in s.
func within(own []block.Address, s span) []block.Address {
	byHash := func(a block.Address, h id.Hash) int { return compareHashes(a.Hash, h) }
	from, _ := slices.BinarySearchFunc(own, s.first, byHash)
	own = own[from:]
	to := sort.Search(len(own), func(i int) bool { return compareHashes(own[i].Hash, s.last) > 0 })
	return own[:to]
}

// place is what is still to be listed of some ranges, which ascend and are at least one: the addresses in them that are
// not below from.
type place struct {
	from  block.Address
	spans []span
}

func beginOf(spans []span) place { return place{block.Address{Hash: spans[0].first}, spans} }

// behind is the rest of p behind one of its addresses.
func (p place) behind(a block.Address) place {
	for compareHashes(p.spans[0].last, a.Hash) < 0 {
		p.spans = p.spans[1:]
	}
	p.from = a
	p.from.Bucket++
	return p
}

// has tells whether a is to be listed.
func (p place) has(a block.Address) bool {
	i := sort.Search(len(p.spans), func(i int) bool { return compareHashes(a.Hash, p.spans[i].last) <= 0 })
	return i < len(p.spans) && p.spans[i].contains(a.Hash) && compareAddresses(a, p.from) >= 0
}
