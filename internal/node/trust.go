package node

import (
	"cmp"

	"grange/internal/admin"
	"grange/internal/cluster/diskspace"
)

// trustShare is the part of its disk, one in so many, that a witness fills with copies in trust unless its settings say
// more or less.
const trustShare = 4

// roomInTrust is how much a witness keeps for homes that are away; 0 on other nodes, whose directories have no such
// bound.
func (n *node) roomInTrust() int64 {
	if !n.c.Witness {
		return 0
	}
	return cmp.Or(int64(n.c.Capacity), diskspace.FileSystemSize(n.dir.Path)/trustShare)
}

// trust is what this node keeps in trust; nil unless it is a witness.
func (n *node) trust() *admin.Trust {
	if !n.members.State().Nodes[n.dir.Node].Witness {
		return nil
	}
	out := &admin.Trust{Node: n.dir.Node.String()}
	for _, d := range n.blocks.Stats() {
		out.Bytes += d.Live
		out.Free += max(d.Space.Free-d.Space.Reserve, 0)
	}
	return out
}
