package health

import (
	"fmt"

	"github.com/dustin/go-humanize"

	"grange/internal/lib/id"
	"grange/internal/lib/phrase"
)

// CheckCapacity reports a node whose capacity is more than its disks hold, or hardly anything of that.
func CheckCapacity(node id.Node, given, disks int64) []Finding {
	if !isMuch(given, disks) && (given >= capacityLeast || CapacityDoubt(given, disks) == "") {
		return nil
	}
	return []Finding{Found(Degraded, "capacity-odd", phrase.Bytes(given), phrase.Bytes(disks)).
		Advise("do.correct-capacity", node.Short())}
}

// capacityLeast is a capacity below which somebody mistyped it, where the disks hold much more.
const capacityLeast = 1 << 30

// isMuch tells that a capacity is more than the disks hold; a little more is how sizes are rounded.
func isMuch(given, disks int64) bool { return disks > 0 && given > disks+disks/10 }

// CapacityDoubt tells that a capacity is hardly what was meant; empty: it may be.
func CapacityDoubt(given, disks int64) string {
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
