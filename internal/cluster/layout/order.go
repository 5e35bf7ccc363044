package layout

import "slices"

// Not everything has as many copies as a partition has nodes: what has fewer is at the first of them. So their order
// matters. For each number of copies, the first nodes are chosen as a layout of that many copies would be: nodes are
// filled alike, and what was among the first before stays there, as far as that goes together. A wider layout is
// therefore an older one with nodes added behind, which moves nothing, or hardly anything, of what has no more copies
// than before.

// order puts the nodes of each partition in their order, and tells how large partitions may be for what has the usual
// number of copies.
func (p *problem) order(assigned [][]int, size int64) (usual int64) {
	usual = size
	for copies := p.in.Copies - 1; copies >= 1; copies-- {
		// At the size of the whole layout there always is a choice: no node has more than it can hold.
		at := p.largestSize(copies)
		for !p.choose(assigned, copies, at) {
			at = max(at-at/16-1, size)
		}
		if copies == p.in.usual() {
			usual = at
		}
	}
	return usual
}

// choose moves one of the first nodes of each partition, of which there are one more than copies, behind the others. It
// returns false where the nodes cannot hold what is left at that size.
func (p *problem) choose(assigned [][]int, copies int, size int64) bool {
	n := &network{p: p}
	for range len(assigned) + len(p.nodes) {
		n.vertex()
	}
	n.source, n.sink = n.vertex(), n.vertex()
	first := len(assigned) // vertex of the first node
	for node := range p.nodes {
		n.connect(first+node, n.sink, int(min(p.nodes[node].Capacity/size, int64(len(assigned)))), 0)
	}
	before := previousOf(p.in, copies)
	for i, nodes := range assigned {
		n.connect(n.source, i, copies, 0)
		for _, node := range nodes[:copies+1] {
			cost := 1
			if slices.Contains(before[i], p.nodes[node].ID) {
				cost = 0
			}
			n.connect(i, first+node, 1, cost)
		}
	}
	n.solve()
	if slices.ContainsFunc(n.out[n.source], func(e int) bool { return n.edges[e].left > 0 }) {
		return false
	}
	for i, nodes := range assigned {
		chosen := make([]int, 0, len(nodes))
		n.used(i, func(to int) { chosen = append(chosen, to-first) })
		for _, node := range nodes {
			if !slices.Contains(chosen, node) {
				chosen = append(chosen, node)
			}
		}
		assigned[i] = chosen
	}
	return true
}
