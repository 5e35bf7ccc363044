package catalog

import (
	"context"
	"slices"

	"grange/internal/cluster/catalog/catalogpb"
	"grange/internal/lib/id"
)

// Replica names a replica of a group.
type Replica struct {
	Group   id.Group
	Replica id.Replica
}

// Recovery says how a cluster goes on without a majority that is lost for good.
type Recovery struct {
	Lost    []id.Node
	Kept    []Replica // the only voter of each group
	GivenUp []Replica // the other replicas of the nodes that are left
	Layout  Layout    // of the nodes that are left
}

// Recover forgets lost nodes at once, whatever they held, and makes each group's record what its only voter has begun
// with. It may be repeated.
func (c *Client) Recover(ctx context.Context, r Recovery) error {
	m := &catalogpb.Recover{Layout: toLayout(r.Layout), Kept: toReplicas(r.Kept), GivenUp: toReplicas(r.GivenUp)}
	for _, n := range r.Lost {
		m.Lost = append(m.Lost, n[:])
	}
	return c.do(ctx, &catalogpb.Command{Change: &catalogpb.Command_Recover{Recover: m}})
}

func toReplicas(list []Replica) (out []*catalogpb.GroupMember) {
	for _, r := range list {
		out = append(out, &catalogpb.GroupMember{Group: uint32(r.Group), Replica: uint64(r.Replica)})
	}
	return out
}

// recover is the one command that does not ask whether a node may still be needed: an administrator said that it is
// lost.
func (t *tx) recover(c *catalogpb.Recover) (*catalogpb.Result, error) {
	var lost []id.Node
	for _, raw := range c.GetLost() {
		var n id.Node
		if fixed("node id", n[:], raw) != nil {
			return nil, refuse(ErrInvalid, "node id of %d bytes", len(raw))
		}
		lost = append(lost, n)
	}
	if err := t.recoverGroups(lost, c); err != nil {
		return nil, err
	}
	if err := t.recoverLayout(lost, c.GetLayout()); err != nil {
		return nil, err
	}
	for _, n := range lost {
		t.delete(t.nodeKey(n))
	}
	return done()
}

func (t *tx) recoverGroups(lost []id.Node, c *catalogpb.Recover) error {
	groups, err := t.groups()
	if err != nil {
		return err
	}
	named := func(list []*catalogpb.GroupMember, g id.Group, r id.Replica) bool {
		return slices.ContainsFunc(list, func(m *catalogpb.GroupMember) bool {
			return m.GetGroup() == uint32(g) && m.GetReplica() == uint64(r)
		})
	}
	for _, view := range groups {
		g, err := t.group(view.ID)
		if err != nil {
			return err
		}
		g.Members = slices.DeleteFunc(g.Members, func(m Member) bool {
			return slices.Contains(lost, m.Node) || named(c.GetGivenUp(), g.ID, m.Replica)
		})
		for i := range g.Members {
			if named(c.GetKept(), g.ID, g.Members[i].Replica) {
				g.Members[i].Learner = false
			}
		}
		if err := keepsVoter(g, 0); err != nil {
			return refuse(ErrInvalid, "no voter of group %d is left", g.ID)
		}
		t.setGroup(g)
	}
	return nil
}

// recoverLayout puts the layout of the nodes that are left in the place of all before. What is only on lost nodes is
// lost.
func (t *tx) recoverLayout(lost []id.Node, m *catalogpb.Layout) error {
	cluster, err := t.cluster()
	if err != nil {
		return err
	}
	l, err := fromLayout(m)
	if err != nil {
		return refuse(ErrInvalid, "layout: %v", err)
	}
	if l.Epoch <= cluster.Epoch {
		return nil // repeated
	}
	if err := validShape(len(l.Partitions), l.Copies); err != nil {
		return err
	}
	if err := t.validPlaces(l, map[id.Node]Node{}); err != nil {
		return err
	}
	kept, err := t.layouts()
	if err != nil {
		return err
	}
	before := present(kept)
	l.Created, l.Former, l.Proven, l.Usual, l.Chosen = t.now, nil, nil, 0, nil
	l.succeed(&before)
	l.keepNumbers(&before, cluster.Copies)
	l.Former = slices.DeleteFunc(l.Former, func(f Former) bool { return slices.Contains(lost, f.Node) })
	for i := range kept {
		t.delete(t.layoutKey(kept[i].Epoch))
	}
	cluster.Epoch, cluster.Partitions = l.Epoch, len(l.Partitions)
	t.set(t.layoutKey(l.Epoch), toLayout(l))
	t.set(t.key(tableCluster), toCluster(cluster))
	return nil
}
