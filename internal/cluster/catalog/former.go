package catalog

import (
	"slices"

	"grange/internal/lib/id"
)

// A layout says where blocks are to be. Where they are is another matter: until the nodes that a layout names have
// proven that they have everything, a node that held a partition before may have the only copy of a block. All that
// matters of the layouts before the current one is therefore which nodes these are, for each partition. That stays
// small however often the layout changes and however long nodes are away, so no change ever waits for a proof.

// Former is a node that held partitions by older layouts, and may still have the only copy of a block there.
type Former struct {
	Node       id.Node
	Partitions PartitionSet
}

// PartitionSet is a set of partitions: a bit for each, the lowest bit of the first byte for partition 0. Its last byte
// is not 0.
type PartitionSet []byte

// Has tells whether the partition is in the set.
func (s PartitionSet) Has(partition int) bool {
	return partition/8 < len(s) && s[partition/8]&(1<<(partition%8)) != 0
}

// Len counts the partitions in the set.
func (s PartitionSet) Len() (n int) {
	for p := range 8 * len(s) {
		if s.Has(p) {
			n++
		}
	}
	return n
}

func (s PartitionSet) with(partition int) PartitionSet {
	for len(s) <= partition/8 {
		s = append(s, 0)
	}
	s[partition/8] |= 1 << (partition % 8)
	return s
}

// Awaited are the holders whose proofs are missing before the node can be forgotten: until then it may have the only
// copy of a block that was acknowledged. Two zones of three are enough, as they are for a write, so that a holder that
// is gone for good locks nobody out.
func (l *Layout) Awaited(n id.Node) (holders []id.Node) {
	numbers := l.numbers()
	for _, f := range l.Former {
		if f.Node != n {
			continue
		}
		for p, placed := range l.Partitions {
			if !f.Partitions.Has(p) {
				continue
			}
			for _, copies := range numbers { // a majority of all nodes may be none of those that have two copies
				placed := placed[:min(copies, len(placed))]
				if missing := l.unproven(placed); 2*(len(placed)-len(missing)) <= len(placed) {
					holders = append(holders, missing...)
				}
			}
		}
	}
	slices.SortFunc(holders, compareNodes)
	return slices.Compact(holders)
}

// Superseded tells that a node does not hold the partition, and that all who do have proven to have everything that the
// layout gives them.
func (l *Layout) Superseded(n id.Node, partition int) bool {
	return !slices.Contains(l.Partitions[partition], n) && l.AllProven(partition)
}

// AllProven tells that the partition has holders, and that all of them have proven to have everything that the layout
// gives them.
func (l *Layout) AllProven(partition int) bool {
	placed := l.Partitions[partition]
	return len(placed) > 0 && len(l.unproven(placed)) == 0
}

func (l *Layout) unproven(holders []id.Node) (missing []id.Node) {
	for _, n := range holders {
		if !l.HasProven(n) {
			missing = append(missing, n)
		}
	}
	return missing
}

func compareNodes(a, b id.Node) int { return slices.Compare(a[:], b[:]) }

// present is the newest of some layouts, oldest first, with what the others left.
func present(layouts []Layout) Layout {
	if len(layouts) == 0 {
		return Layout{}
	}
	l := layouts[0]
	for _, next := range layouts[1:] {
		next.succeed(&l)
		l = next
	}
	return l
}

// succeed notes as former holders those who held a partition by the layout before, or had already held it then, and do
// not any more.
func (l *Layout) succeed(before *Layout) {
	former := map[id.Node]PartitionSet{}
	for _, f := range l.Former {
		former[f.Node] = slices.Clone(f.Partitions)
	}
	for p, placed := range l.Partitions {
		// The partitions of before that have hashes in common with this one: their number is another power of two.
		first, last := p*len(before.Partitions)/len(l.Partitions), ((p+1)*len(before.Partitions)-1)/len(l.Partitions)
		if len(before.Partitions) == 0 {
			break
		}
		for old := first; old <= last; old++ {
			holders := slices.Clone(before.Partitions[old])
			for _, f := range before.Former {
				if f.Partitions.Has(old) {
					holders = append(holders, f.Node)
				}
			}
			for _, n := range holders {
				if !slices.Contains(placed, n) {
					former[n] = former[n].with(p)
				}
			}
		}
	}
	l.setFormer(former)
}

// holdAll notes that a node may have blocks of every partition.
func (l *Layout) holdAll(n id.Node) {
	former := map[id.Node]PartitionSet{}
	for _, f := range l.Former {
		former[f.Node] = f.Partitions
	}
	var all PartitionSet
	for p := range l.Partitions {
		all = all.with(p)
	}
	former[n] = all
	l.setFormer(former)
}

func (l *Layout) setFormer(former map[id.Node]PartitionSet) {
	l.Former = nil
	for n, partitions := range former {
		for len(partitions) > 0 && partitions[len(partitions)-1] == 0 {
			partitions = partitions[:len(partitions)-1]
		}
		if len(partitions) > 0 {
			l.Former = append(l.Former, Former{n, partitions})
		}
	}
	slices.SortFunc(l.Former, func(a, b Former) int { return compareNodes(a.Node, b.Node) })
}

// prove notes whether a node has all that the layout gives it, and lets the former holders of partitions go that all
// holders have.
func (l *Layout) prove(n id.Node, complete bool) {
	proven := slices.Clone(l.Proven)
	i, known := slices.BinarySearchFunc(proven, n, compareNodes)
	switch {
	case complete && !known:
		proven = slices.Insert(proven, i, n)
	case !complete && known:
		proven = slices.Delete(proven, i, i+1)
	}
	l.Proven = proven
	former := map[id.Node]PartitionSet{}
	for _, f := range l.Former {
		var left PartitionSet
		for p := range l.Partitions {
			if f.Partitions.Has(p) && !l.Superseded(f.Node, p) {
				left = left.with(p)
			}
		}
		former[f.Node] = left
	}
	l.setFormer(former)
}

// Holds tells whether the layout gives the node anything to hold.
func (l *Layout) Holds(n id.Node) bool {
	return slices.ContainsFunc(l.Partitions, func(holders []id.Node) bool { return slices.Contains(holders, n) })
}

// HasProven tells whether the node has proven that it has all that the layout gives it.
func (l *Layout) HasProven(n id.Node) bool { return slices.Contains(l.Proven, n) }
