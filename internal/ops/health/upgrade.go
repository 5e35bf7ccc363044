package health

import (
	"fmt"
	"strings"
	"time"
)

// Upgrade is how far the cluster is on its way to a newer program. Nodes are upgraded one after the other. While one
// still runs an older program, and for a day after that, nothing is written that the older one cannot read, so that
// each node can go back.
type Upgrade struct {
	Format uint32 `json:"format"` // of the cluster: what may be written
	Newest uint32 `json:"newest"` // that any node's program reads
	// BackUntil is about when the cluster takes the newer format by itself; absent while a node runs an older program,
	// and when nothing is under way.
	BackUntil *time.Time    `json:"back_until,omitempty"`
	Nodes     []UpgradeNode `json:"nodes"` // by zone and id
}

// UpgradeNode is what a node runs, or ran when it was heard of last.
type UpgradeNode struct {
	Node    string `json:"node"`
	Name    string `json:"name,omitempty"`
	Zone    string `json:"zone"`
	Version string `json:"version"`
	Format  uint32 `json:"format"` // the newest that it reads
	Up      bool   `json:"up"`
}

// UnderWay tells whether the cluster has not taken the newest format yet.
func (u Upgrade) UnderWay() bool { return u.Newest > u.Format }

// Behind are the nodes that run an older program than others.
func (u Upgrade) Behind() (nodes []UpgradeNode) {
	for _, n := range u.Nodes {
		if n.Format < u.Newest {
			nodes = append(nodes, n)
		}
	}
	return nodes
}

// String is one line for the operator.
func (u Upgrade) String() string {
	behind := u.Behind()
	switch {
	case !u.UnderWay():
		return "none is under way"
	case len(behind) > 0:
		var names []string
		for _, n := range behind {
			state := ""
			if !n.Up {
				state = ", which is down"
			}
			names = append(names, fmt.Sprintf("%s (%s%s)", Called(n.Name, n.Node), n.Version, state))
		}
		return fmt.Sprintf("%d of %d nodes run the new program; still to be upgraded: %s", len(u.Nodes)-len(behind),
			len(u.Nodes), strings.Join(names, ", "))
	default:
		return fmt.Sprintf("all nodes run the new program; each can go back to the old one until about %s, or until "+
			"\"grange upgrade finish\"",
			u.BackUntil.Local().Format("2006-01-02 15:04"))
	}
}
