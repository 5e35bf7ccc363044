package membership

import (
	"cmp"
	"fmt"
	"slices"
	"time"

	"grange/internal/cluster/catalog"
	"grange/internal/cluster/layout"
	"grange/internal/lib/id"
)

// Survivor is a node that is left, with the replicas that it can go on from.
type Survivor struct {
	Node     id.Node         `json:"node"`
	Replicas []StoredReplica `json:"replicas"`
	// UpTo is when the node last had everything that was acknowledged, also if it was started since.
	UpTo time.Time `json:"up_to"`
}

// StoredReplica is how far a replica's log goes.
type StoredReplica struct {
	Group    id.Group   `json:"group"`
	Replica  id.Replica `json:"replica"`
	LastTerm uint64     `json:"last_term"`
	Last     uint64     `json:"last"`
}

// Recovery is how a cluster goes on when a majority of its nodes is lost for good: each group with the newest replica
// that is left as its only voter. It names every replica, so that nothing is decided by whoever carries it out.
type Recovery struct {
	ID      string             `json:"id"` // random
	Lost    []id.Node          `json:"lost"`
	Kept    []RecoveredReplica `json:"kept"`
	GivenUp []RecoveredReplica `json:"given_up"`
}

// RecoveredReplica is a replica and the node that has it.
type RecoveredReplica struct {
	Node id.Node `json:"node"`
	catalog.Replica
}

// PlanRecovery finds the newest replica of each group. Of two with equal logs it takes the one on the node that is
// named first.
func PlanRecovery(s *State, survivors []Survivor) (r Recovery, err error) {
	left := map[id.Node]bool{}
	best := map[id.Group]Survivor{}
	newest := map[id.Group]StoredReplica{}
	for _, n := range survivors {
		left[n.Node] = true
		for _, stored := range n.Replicas {
			old, known := newest[stored.Group]
			if !known || cmp.Or(cmp.Compare(stored.LastTerm, old.LastTerm), cmp.Compare(stored.Last, old.Last)) > 0 {
				newest[stored.Group], best[stored.Group] = stored, n
			}
		}
	}
	for _, n := range sortedNodes(s.Nodes) {
		if !left[n.ID] {
			r.Lost = append(r.Lost, n.ID)
		}
	}
	var missing []id.Group
	for g := range s.Groups {
		if _, known := newest[g]; !known {
			missing = append(missing, g)
		}
	}
	if len(missing) > 0 {
		slices.Sort(missing)
		return r,
			fmt.Errorf("%w: no node that is left has groups %v, and the buckets in them: start a node that had them, or "+
				"restore a backup",
				ErrLayout, missing)
	}
	for _, n := range survivors {
		for _, stored := range n.Replicas {
			named := RecoveredReplica{n.Node, catalog.Replica{Group: stored.Group, Replica: stored.Replica}}
			if best[stored.Group].Node == n.Node {
				r.Kept = append(r.Kept, named)
			} else {
				r.GivenUp = append(r.GivenUp, named)
			}
		}
	}
	_, err = r.layout(s)
	return r, err
}

// layout is where blocks are to be on the nodes that are left.
func (r Recovery) layout(s *State) (l catalog.Layout, err error) {
	before := s.Layout()
	var nodes []layout.Node
	for _, n := range sortedNodes(s.Nodes) {
		if !slices.Contains(r.Lost, n.ID) {
			nodes = append(nodes, layout.Node{ID: n.ID, Role: n.Role()})
		}
	}
	copies := min(wantedCopies(s.Cluster.Copies, before.Chosen), layout.Zones(nodes))
	if copies == 0 {
		return l, fmt.Errorf("%w: none of the nodes that are left stores content", ErrLayout)
	}
	previous := make([][]id.Node, len(before.Partitions))
	for i, placed := range before.Partitions {
		previous[i] = slices.DeleteFunc(slices.Clone(placed), func(n id.Node) bool { return slices.Contains(r.Lost, n) })
	}
	plan, err := layout.Compute(layout.Input{
		Nodes: nodes, Partitions: s.Cluster.Partitions, Copies: copies,
		Usual: s.Cluster.Copies, Previous: previous,
	})
	if err != nil {
		return l, fmt.Errorf("%w: %w", ErrLayout, err)
	}
	return catalog.Layout{Epoch: before.Epoch + 1, Copies: copies, Partitions: plan.Partitions}, nil
}

// Change is what the catalog has to know, once the kept replicas are the only voters.
func (r Recovery) Change(s *State) (c catalog.Recovery, err error) {
	c.Lost = r.Lost
	for _, k := range r.Kept {
		c.Kept = append(c.Kept, k.Replica)
	}
	for _, g := range r.GivenUp {
		c.GivenUp = append(c.GivenUp, g.Replica)
	}
	c.Layout, err = r.layout(s)
	return c, err
}
