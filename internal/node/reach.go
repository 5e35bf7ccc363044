package node

import (
	"net/netip"

	"grange/internal/address"
	"grange/internal/reach"
)

// reachability knows at which public addresses the nodes are reached.
type reachability struct{ n *node }

// Snapshot returns what this node knows now. It does no I/O, and may be called once the cluster is known.
func (r *reachability) Snapshot() (s reach.Snapshot) {
	for _, member := range nodesByZone(r.n.members.State()) {
		known := r.n.meet.book.Addresses(member.ID)
		if member.ID == r.n.dir.node {
			known = r.n.meet.book.Own().Addresses
		}
		view := reach.NodeView{ID: member.ID, Zone: member.Zone, Report: reach.Report{State: reach.Serving}}
		for _, text := range known {
			if at, err := netip.ParseAddrPort(text); err == nil && address.OfIP(at.Addr()) == address.Public {
				view.Addresses = append(view.Addresses, reach.AddressReport{IP: at.Addr(), Source: reach.FromRPC})
			}
		}
		s.Nodes = append(s.Nodes, view)
	}
	return s
}
