package health

import (
	"slices"

	"grange/internal/cluster/catalog"
	"grange/internal/lib/id"
)

// Service is what clients would notice of a loss.
type Service string

// The kinds of service, from the best to the worst.
const (
	ServiceGoesOn Service = "goes_on" // no request fails
	ServicePartly Service = "partly"  // the groups decide, but some content cannot be read or written
	ServiceWaits  Service = "waits"   // a group has no majority until nodes that are down now come back
	ServiceStops  Service = "stops"   // a group has no majority for good: it takes a recovery, or a backup
)

// Content is what a loss would do to what is stored.
type Content string

// The fates of content, from the best to the worst.
const (
	ContentSafe     Content = "safe"     // everything has a proven copy on a node that is up
	ContentUnproven Content = "unproven" // the nodes that are left lack copies, or have not proven that they do not
	ContentAway     Content = "away"     // something is left only on nodes that are down now
	ContentLost     Content = "lost"     // something has no copy left
)

var (
	services = []Service{ServiceGoesOn, ServicePartly, ServiceWaits, ServiceStops}
	contents = []Content{ContentSafe, ContentUnproven, ContentAway, ContentLost}
)

func worse[T comparable](order []T, a, b T) T {
	return order[max(slices.Index(order, a), slices.Index(order, b))]
}

// Loss is how the cluster would be if a zone or a node were lost for good now, while those that are down stay down.
type Loss struct {
	Zone    string  `json:"zone"`
	Node    string  `json:"node,omitempty"` // empty: the whole zone
	Name    string  `json:"name"`           // of the node, or of the zone
	Service Service `json:"service"`
	Content Content `json:"content"`
	// Copies is the least number of nodes that are up and hold a block, where its bucket has no number of its own.
	Copies int `json:"copies"`
	// Fewer are the buckets with a number of their own that would be left with less than that.
	Fewer []OtherCopies `json:"fewer,omitempty"`
}

// WhatIf answers for each zone and each node what its loss would mean.
type WhatIf struct {
	Zones []Loss `json:"zones"` // by name
	Nodes []Loss `json:"nodes"` // by zone and id
	// Down names the nodes that are down already.
	Down []string `json:"down,omitempty"`
}

// PredictLosses tells what the loss of each zone and each node would mean, by the facts alone.
// What is not known counts against the cluster.
func PredictLosses(c *ClusterStatus, l *catalog.Layout) (w WhatIf) {
	for _, z := range zonesOf(c.Nodes) {
		loss := lose(c, l, func(n NodeInfo) bool { return n.Zone == z.Name })
		loss.Zone, loss.Name = z.Name, z.Name
		w.Zones = append(w.Zones, loss)
	}
	for _, node := range c.Nodes {
		loss := lose(c, l, func(n NodeInfo) bool { return n.ID == node.ID })
		loss.Zone, loss.Node, loss.Name = node.Zone, node.ID, Called(node.Name, node.ID)
		w.Nodes = append(w.Nodes, loss)
		if !node.Up {
			w.Down = append(w.Down, loss.Name)
		}
	}
	return w
}

// aftermath is the nodes after a loss, by id.
type aftermath struct {
	zone     map[string]string
	left     map[string]bool // it is up, or may come back
	up       map[string]bool
	complete map[string]bool // it is up, and has proven that it has all its copies
	keepers  map[string]bool // zones that can keep a copy in trust
}

func lose(c *ClusterStatus, l *catalog.Layout, lost func(NodeInfo) bool) Loss {
	a := aftermath{
		zone: map[string]string{}, left: map[string]bool{}, up: map[string]bool{}, complete: map[string]bool{},
		keepers: map[string]bool{},
	}
	for _, n := range c.Nodes {
		a.zone[n.ID], a.left[n.ID] = n.Zone, !lost(n) && !n.Blocked
		a.up[n.ID] = a.left[n.ID] && n.Up
		if a.up[n.ID] && (n.Witness || n.Capacity > 0) {
			a.keepers[n.Zone] = true
		}
	}
	for _, r := range c.Repair {
		a.complete[r.Node] = a.up[r.Node] && r.Complete()
	}
	for _, h := range c.Hints {
		a.complete[h.Node] = a.complete[h.Node] && h.Blocks == 0
	}
	loss := Loss{Service: ServiceGoesOn, Content: ContentSafe}
	for _, g := range c.Groups {
		a.group(&loss, g)
	}
	loss.Copies = a.blocks(&loss, l.Partitions, l.UsualCopies())
	for _, o := range c.OtherCopies {
		if left := a.blocks(&loss, l.Partitions, o.Copies); left < loss.Copies {
			loss.Fewer = append(loss.Fewer, OtherCopies{Copies: left, Buckets: o.Buckets})
		}
	}
	if len(c.Nodes) == 1 { // it tells of no groups
		loss.Service, loss.Content = ServiceStops, ContentLost
	}
	return loss
}

// Complete tells that the node has proven to have all its copies under the present layout, and nothing casts doubt on
// that.
func (r RepairStatus) Complete() bool {
	return r.Error == "" && r.Proven != nil && r.MissingBlocks == 0 && r.Suspects == 0 && r.Comparing == "" &&
		r.Compared >= r.Partitions
}

// group adds what becomes of a consensus group. What it decided is on a majority of its voters.
func (a *aftermath) group(loss *Loss, g GroupStatus) {
	voters, left, up := 0, 0, 0
	kept, reached := false, false // by any replica: a recovery can go on from one that only follows
	for _, m := range g.Members {
		kept, reached = kept || a.left[m.Node], reached || a.up[m.Node] && !m.SetAside
		if !m.Voter {
			continue
		}
		voters++
		if a.left[m.Node] {
			left++
		}
		if a.up[m.Node] && !m.SetAside {
			up++
		}
	}
	majority := voters/2 + 1
	switch {
	case left < majority:
		loss.Service = ServiceStops
	case up < majority:
		loss.Service = worse(services, loss.Service, ServiceWaits)
	}
	switch {
	case !kept:
		loss.Content = ContentLost
	case !reached:
		loss.Content = worse(contents, loss.Content, ContentAway)
	case voters-left >= majority: // the lost ones may have decided something among themselves
		loss.Content = worse(contents, loss.Content, ContentUnproven)
	}
}

// blocks adds what becomes of the blocks that have so many copies, and returns the least number of holders that are up.
func (a *aftermath) blocks(loss *Loss, partitions [][]id.Node, copies int) (least int) {
	least = copies
	for _, holders := range partitions {
		holders = holders[:min(copies, len(holders))]
		content, up, trustees := ContentLost, 0, len(a.keepers)
		for _, holder := range holders {
			node := holder.String()
			switch {
			case a.complete[node]:
				content = ContentSafe
			case a.up[node] && content != ContentSafe:
				content = ContentUnproven
			case a.left[node] && content == ContentLost:
				content = ContentAway
			}
			if a.up[node] {
				up++
			}
			if a.keepers[a.zone[node]] {
				trustees-- // only other zones keep copies in trust
			}
		}
		least, loss.Content = min(least, up), worse(contents, loss.Content, content)
		if up == 0 || up+trustees < len(holders)/2+1 { // as package replicated counts a write
			loss.Service = worse(services, loss.Service, ServicePartly)
		}
	}
	return least
}
