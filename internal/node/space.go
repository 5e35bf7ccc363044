package node

import (
	"time"

	"grange/internal/admin"
	"grange/internal/ops/health"
)

// space is how full this node is with content.
func (n *node) space(now time.Time) admin.NodeSpace {
	s := admin.NodeSpace{Node: n.dir.Node.String(), Disks: n.diskCapacity()}
	for _, d := range n.blocks.Stats() {
		s.Used += d.Live
		s.Room += max(0, d.Space.Free-d.Reserve+d.Garbage)
	}
	if given := n.members.State().Nodes[n.dir.Node].Capacity; given > 0 && given-s.Used < s.Room {
		s.Room, s.Capped = max(0, given-s.Used), true
	}
	s.Full = n.growth.FullAt(now, s.Used, s.Room)
	return s
}

// placeFindings tell that this node promises more than its disks hold, or hardly anything of it.
func (n *node) placeFindings(time.Time) []health.Finding {
	return health.CheckCapacity(n.dir.Node, n.members.State().Nodes[n.dir.Node].Capacity, n.diskCapacity())
}
