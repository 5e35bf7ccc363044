package repair

import (
	"bytes"
	"cmp"
	"slices"

	"grange/internal/cluster/block"
	"grange/internal/cluster/catalog"
	"grange/internal/cluster/repair/repairpb"
	"grange/internal/lib/id"
)

// Share says which blocks of the partitions that a node holds are the node's, where buckets have different numbers of
// copies: what has fewer is at the first nodes of a partition. nil: all are.
type Share struct {
	before []byte // of each partition: how many nodes come before this one
	usual  int    // copies where none were chosen
	chosen map[id.Bucket]int
}

// notHeld is what Share.before has for a partition that the node does not hold. No partition has so many nodes.
const notHeld = 0xff

// ShareOf is what the layout gives the node.
func ShareOf(l *catalog.Layout, n id.Node) *Share {
	s := &Share{before: make([]byte, len(l.Partitions)), usual: l.UsualCopies(), chosen: map[id.Bucket]int{}}
	for i, nodes := range l.Partitions {
		if place := slices.Index(nodes, n); place >= 0 {
			s.before[i] = byte(place)
		} else {
			s.before[i] = notHeld
		}
	}
	for _, c := range l.Chosen {
		s.chosen[c.Bucket] = l.CopiesOf(c.Bucket)
	}
	if fewest := l.FewestCopies(); !slices.ContainsFunc(s.before,
		func(b byte) bool { return b != notHeld && int(b) >= fewest }) {
		return nil
	}
	return s
}

// has tells whether the node is to hold the block, of a partition that it holds.
func (s *Share) has(a block.Address) bool {
	if s == nil {
		return true
	}
	copies, ok := s.chosen[a.Bucket]
	if !ok {
		copies = s.usual
	}
	return int(s.before[partitionOf(a.Hash, len(s.before))]) < copies
}

func shareToPB(s *Share) *repairpb.Share {
	if s == nil {
		return nil
	}
	m := &repairpb.Share{Before: s.before, Usual: uint32(s.usual)}
	for b, copies := range s.chosen {
		m.Chosen = append(m.Chosen, &repairpb.BucketCopies{Bucket: uint64(b), Copies: uint32(copies)})
	}
	slices.SortFunc(m.Chosen, func(a, b *repairpb.BucketCopies) int { return cmp.Compare(a.GetBucket(), b.GetBucket()) })
	return m
}

func shareFromPB(m *repairpb.Share) (*Share, error) {
	if m == nil {
		return nil, nil //nolint:nilnil // all blocks
	}
	if n := len(m.GetBefore()); n == 0 || n&(n-1) != 0 {
		return nil, invalid("share of %d partitions", n)
	}
	s := &Share{
		before: bytes.Clone(m.GetBefore()), usual: int(m.GetUsual()),
		chosen: make(map[id.Bucket]int, len(m.GetChosen())),
	}
	for _, c := range m.GetChosen() {
		s.chosen[id.Bucket(c.GetBucket())] = int(c.GetCopies())
	}
	return s, nil
}
