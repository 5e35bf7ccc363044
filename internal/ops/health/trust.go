package health

import (
	"slices"

	"grange/internal/lib/phrase"
)

// Trust is what a witness keeps for nodes that are away: the copies of what is written meanwhile.
type Trust struct {
	Node  string `json:"node"`
	Bytes int64  `json:"bytes"`
	Free  int64  `json:"free"` // bytes that it has room for besides
}

// trustLeast is how little room a witness has that cannot take a large block any more.
const trustLeast = 9 << 20

// trustNoted is how much it keeps at least to be spoken of: the marks of copies that are gone take some room, too.
const trustNoted = 64 << 10

// trust tells what witnesses keep for others, and when there is no room for more: then what is written has one copy
// less.
func (v *verdict) trust() {
	var away *NodeInfo
	for i, n := range v.c.Nodes {
		if !n.Up && n.Partitions > 0 {
			away = &v.c.Nodes[i]
		}
	}
	two := v.c.Copies == 2 || slices.ContainsFunc(v.c.OtherCopies, func(o OtherCopies) bool { return o.Copies == 2 })
	for _, t := range v.c.Trust {
		switch {
		case away != nil && two && t.Free < trustLeast:
			v.add(v.of(t.Node, Degraded, "witness-full", v.name(away.ID)))
		case t.Bytes < trustNoted:
		case away != nil:
			v.add(v.of(t.Node, Degraded, "witness-keeps", phrase.Bytes(t.Bytes), v.name(away.ID), phrase.Bytes(t.Free)))
		default:
			v.add(v.of(t.Node, Healthy, "witness-keeps.still", phrase.Bytes(t.Bytes)))
		}
	}
}
