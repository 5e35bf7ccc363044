package node

import (
	"slices"

	"grange/internal/cluster/block/disk"
)

// takesNoContent tells whether this node stores blocks and has no disk that takes more.
func (n *node) takesNoContent() bool {
	blocks := n.opened.Load()
	if blocks == nil {
		return false
	}
	disks := blocks.Stats()
	return len(disks) > 0 && !slices.ContainsFunc(disks, func(d disk.DirStats) bool { return d.State == disk.StateOK })
}
