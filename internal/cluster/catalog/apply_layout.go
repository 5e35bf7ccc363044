package catalog

import (
	"maps"
	"slices"

	"grange/internal/cluster/catalog/catalogpb"
	"grange/internal/lib/format"
	"grange/internal/lib/id"
)

// setLayout makes a layout the current one. Blocks are still where those before say, which it notes. It must have the
// epoch after the current one: two administrators cannot overwrite each other's change. The roles with which its nodes
// begin come in the same step. The cluster's number of copies is what is wanted; a layout has fewer while there are too
// few zones.
func (t *tx) setLayout(c *catalogpb.SetLayout) (*catalogpb.Result, error) {
	cluster, l, err := t.nextLayout(c.GetLayout())
	if err != nil {
		return nil, err
	}
	if cluster.StagedCopies > 0 {
		cluster.Copies, cluster.StagedCopies = cluster.StagedCopies, 0
	}
	nodes, err := t.takeRoles(c.GetRoles(), cluster.Format)
	if err != nil {
		return nil, err
	}
	if err := t.validPlaces(l, nodes); err != nil {
		return nil, err
	}
	if cluster.Format < format.Two { // there are programs that know of no former holders, and keep whole layouts
		if err := t.room(t.key(tableLayouts), LayoutsMax,
			"layouts, until the upgrade of the cluster is finished: see \"grange upgrade status\""); err != nil {
			return nil, err
		}
	} else if err := t.replaceLayouts(&l, cluster.Copies, nodes); err != nil {
		return nil, err
	}
	for _, n := range nodes {
		t.set(t.nodeKey(n.ID), toNode(n))
	}
	return t.beginLayout(cluster, l)
}

// nextLayout reads a layout that is to follow the current one. What only the catalog knows of it is still to be added.
func (t *tx) nextLayout(m *catalogpb.Layout) (cluster Cluster, l Layout, err error) {
	if cluster, err = t.cluster(); err != nil {
		return cluster, l, err
	}
	if l, err = fromLayout(m); err != nil {
		return cluster, l, refuse(ErrInvalid, "layout: %v", err)
	}
	if l.Epoch != cluster.Epoch+1 {
		return cluster, l, refuse(ErrConflict, "layout %d: the current one is %d", l.Epoch, cluster.Epoch)
	}
	l.Created, l.Former, l.Proven, l.Usual, l.Chosen = t.now, nil, nil, 0, nil
	return cluster, l, validShape(len(l.Partitions), l.Copies)
}

// beginLayout makes a layout the current one.
func (t *tx) beginLayout(cluster Cluster, l Layout) (*catalogpb.Result, error) {
	cluster.Epoch, cluster.Partitions = l.Epoch, len(l.Partitions)
	t.set(t.layoutKey(l.Epoch), toLayout(l))
	t.set(t.key(tableCluster), toCluster(cluster))
	return &catalogpb.Result{Cluster: toCluster(cluster)}, nil
}

// takeRoles gives nodes new roles, which takes their proposals up. Nothing is stored yet.
func (t *tx) takeRoles(roles []*catalogpb.NodeRole, format uint32) (map[id.Node]Node, error) {
	nodes := make(map[id.Node]Node, len(roles))
	for _, r := range roles {
		var nodeID id.Node
		if fixed("node id", nodeID[:], r.GetNode()) != nil || r.GetRole() == nil {
			return nil, refuse(ErrInvalid, "layout: a role without a node")
		}
		old, err := t.node(nodeID)
		if err != nil {
			return nil, err
		}
		m := toNode(old)
		m.Zone, m.Capacity, m.Witness, m.Proposed = r.GetRole().GetZone(), r.GetRole().GetCapacity(),
			r.GetRole().GetWitness(), nil
		if nodes[nodeID], err = nodeOf(m, format); err != nil {
			return nil, err
		}
	}
	return nodes, nil
}

// validPlaces checks that each partition has its copies on storage nodes of distinct zones. known are the nodes whose
// roles change with the layout; others are looked up.
func (t *tx) validPlaces(l Layout, known map[id.Node]Node) error {
	known = maps.Clone(known)
	for i, nodes := range l.Partitions {
		var zones []string
		for _, nodeID := range nodes {
			n, ok := known[nodeID]
			if !ok {
				var err error
				if n, err = t.node(nodeID); err != nil {
					return err
				}
				known[nodeID] = n
			}
			if n.Capacity == 0 {
				return refuse(ErrInvalid, "layout: node %s stores no blocks", nodeID.Short())
			}
			if slices.Contains(zones, n.Zone) {
				return refuse(ErrInvalid, "layout: two copies of partition %d in zone %q", i, n.Zone)
			}
			zones = append(zones, n.Zone)
		}
	}
	return nil
}

// stageCopies notes how many copies there are to be with the next layout.
func (t *tx) stageCopies(c *catalogpb.StageCopies) (*catalogpb.Result, error) {
	cluster, err := t.cluster()
	if err != nil {
		return nil, err
	}
	if c.GetCopies() > copiesMax {
		return nil, refuse(ErrInvalid, "%d copies: must be 1 to %d", c.GetCopies(), copiesMax)
	}
	if cluster.StagedCopies = int(c.GetCopies()); cluster.StagedCopies == cluster.Copies {
		cluster.StagedCopies = 0
	}
	t.set(t.key(tableCluster), toCluster(cluster))
	return done()
}

// replaceLayouts takes the layouts before off, and notes in the new one what is left of them. The cluster keeps so
// many copies. A node that was a witness until now may have any block in trust for a holder that is away.
func (t *tx) replaceLayouts(l *Layout, copies int, changed map[id.Node]Node) error {
	before, err := t.layouts()
	if err != nil {
		return err
	}
	old := present(before)
	for n, now := range changed {
		was, err := t.node(n)
		if err != nil {
			return err
		}
		if was.Witness && !now.Witness {
			old.holdAll(n)
		}
	}
	l.succeed(&old)
	l.keepNumbers(&old, copies)
	for i := range before {
		t.delete(t.layoutKey(before[i].Epoch))
	}
	return nil
}

// proveLayout notes whether a node has all that the current layout gives it. What is said of an older layout comes too
// late.
func (t *tx) proveLayout(c *catalogpb.ProveLayout) (*catalogpb.Result, error) {
	cluster, err := t.cluster()
	if err != nil {
		return nil, err
	}
	var n id.Node
	if fixed("node id", n[:], c.GetNode()) != nil {
		return nil, refuse(ErrInvalid, "node id of %d bytes", len(c.GetNode()))
	}
	if c.GetEpoch() != cluster.Epoch {
		return nil, refuse(ErrConflict, "layout %d: the current one is %d", c.GetEpoch(), cluster.Epoch)
	}
	kept, err := t.layouts()
	if err != nil {
		return nil, err
	}
	l := present(kept)
	if !l.Holds(n) {
		return nil, refuse(ErrInvalid, "node %s holds nothing by layout %d", n.Short(), l.Epoch)
	}
	l.prove(n, c.GetComplete())
	t.setPresent(kept, &l)
	return done()
}

// setPresent stores the current layout, which says all that matters of the kept ones.
func (t *tx) setPresent(kept []Layout, l *Layout) {
	for i := range kept {
		if kept[i].Epoch != l.Epoch {
			t.delete(t.layoutKey(kept[i].Epoch))
		}
	}
	t.set(t.layoutKey(l.Epoch), toLayout(*l))
}

// dropHolder takes a node that is forgotten out of the layout. It is refused while the node may have the only copy of a
// block.
func (t *tx) dropHolder(n id.Node) error {
	kept, err := t.layouts()
	if err != nil || len(kept) == 0 {
		return err
	}
	l := present(kept)
	if l.Holds(n) {
		return refuse(ErrInUse, "node %s holds blocks in layout %d", n.Short(), l.Epoch)
	}
	if awaited := l.Awaited(n); len(awaited) > 0 {
		return refuse(ErrInUse, "node %s may have the only copy of blocks that node %s has not proven to have", n.Short(),
			awaited[0].Short())
	}
	former := slices.DeleteFunc(slices.Clone(l.Former), func(f Former) bool { return f.Node == n })
	if len(former) < len(l.Former) {
		l.Former = former
		t.setPresent(kept, &l)
	}
	return nil
}

// retireLayouts forgets the layouts before an epoch. Only programs that know of no former holders ask for it, when all
// blocks were moved.
func (t *tx) retireLayouts(c *catalogpb.RetireLayouts) (*catalogpb.Result, error) {
	cluster, err := t.cluster()
	if err != nil {
		return nil, err
	}
	if c.GetBefore() > cluster.Epoch {
		return nil, refuse(ErrInvalid, "layouts before %d: the current one is %d and stays", c.GetBefore(), cluster.Epoch)
	}
	layouts, err := t.layouts()
	if err != nil {
		return nil, err
	}
	for _, l := range layouts {
		if l.Epoch < c.GetBefore() {
			t.delete(t.layoutKey(l.Epoch))
		}
	}
	return done()
}
