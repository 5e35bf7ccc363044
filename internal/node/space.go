package node

import (
	"fmt"
	"time"

	"github.com/dustin/go-humanize"

	"grange/internal/admin"
	"grange/internal/lib/phrase"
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
	given, disks := n.members.State().Nodes[n.dir.Node].Capacity, n.diskCapacity()
	if !isMuch(given, disks) && (given >= capacityLeast || capacityDoubt(given, disks) == "") {
		return nil
	}
	return []health.Finding{health.Found(health.Degraded, "capacity-odd", phrase.Bytes(given), phrase.Bytes(disks)).
		Advise("do.correct-capacity", n.dir.Node.Short())}
}

// capacityLeast is a capacity below which somebody mistyped it, where the disks hold much more.
const capacityLeast = 1 << 30

// isMuch tells that a capacity is more than the disks hold; a little more is how sizes are rounded.
func isMuch(given, disks int64) bool { return disks > 0 && given > disks+disks/10 }

// capacityDoubt tells that a capacity is hardly what was meant; empty: it may be.
func capacityDoubt(given, disks int64) string {
	switch {
	case given == 0 || disks == 0:
		return ""
	case isMuch(given, disks):
		return fmt.Sprintf("its capacity is to be %s, and its disks hold only %s", bytesOf(given), bytesOf(disks))
	case given < disks/20:
		return fmt.Sprintf("its capacity is to be %s of the %s that its disks hold: is that what you mean?", bytesOf(given),
			bytesOf(disks))
	}
	return ""
}

func bytesOf(n int64) string { return humanize.IBytes(uint64(max(n, 0))) }
