package health

import (
	"fmt"
	"slices"
	"time"

	"grange/internal/lib/phrase"
)

// Leaving is a node that holds nothing by the layout any more, and may still have the only copy of a block.
type Leaving struct {
	Node string `json:"node"`
	// Awaits are the nodes that have not proven yet that they have all copies of what it held.
	Awaits []string `json:"awaits"`
	// Upgrading says that they cannot prove it before the upgrade of the cluster is finished.
	Upgrading bool `json:"upgrading,omitempty"`
}

// Awaited says in words what the nodes do that a leaving one waits for.
func (c *ClusterStatus) Awaited(l Leaving, now time.Time) string {
	return fmt.Sprint(newVerdict(c, now).awaited(l))
}

// awaited is a phrase, or "" if nothing is awaited.
func (v *verdict) awaited(l Leaving) any {
	if l.Upgrading {
		return phrase.New("awaited.upgrade")
	}
	if len(l.Awaits) == 0 {
		return ""
	}
	all := v.progress(l.Awaits[0])
	for _, node := range l.Awaits[1:] {
		all = phrase.New("also", all, v.progress(node))
	}
	return all
}

// progress is how far a node is with proving that it has everything.
func (v *verdict) progress(node string) phrase.Phrase {
	r, who := v.repairOf(node), v.name(node)
	switch n := v.nodes[node]; {
	case n == nil || r == nil:
		return phrase.New("unproven.silent", who)
	case !n.Up:
		return phrase.New("awaited.down", who, v.now.Sub(n.Since))
	case r.Error != "":
		return phrase.New("unproven.error", who, r.Error)
	case r.LostBlocks > 0:
		return phrase.New("awaited.lost", v.cannotFind(*r), r.LostBlocks)
	case r.MissingBlocks > 0:
		return phrase.New("awaited.missing", who, blocks(r.MissingBlocks, r.MissingBytes), fetching(*r))
	case r.Undecided > 0:
		return withTrouble(phrase.New("awaited.undecided", who, r.Undecided, r.Partitions), *r)
	case r.Compared < r.Partitions:
		return withTrouble(phrase.New("awaited.partly", who, r.Compared, r.Partitions), *r)
	default:
		return phrase.New("awaited.again", who)
	}
}

// leaving tells of nodes that were emptied, and what keeps them from being forgotten.
func (v *verdict) leaving() {
	for _, l := range v.c.Leaving {
		v.add(v.of(l.Node, Healthy, "node-leaving", v.awaited(l)))
	}
	for _, n := range v.c.Nodes {
		empty := n.Capacity == 0 && !n.Witness && n.Proposal == nil && n.Partitions == 0 && n.Voter == 0
		if !n.Up && empty && !slices.ContainsFunc(v.c.Leaving, func(l Leaving) bool { return l.Node == n.ID }) {
			v.add(v.of(n.ID, Healthy, "node-unneeded", ShortID(n.ID)))
		}
	}
}
