package reach

import (
	"net/netip"
	"time"

	"grange/internal/lib/id"
)

const (
	// Two nodes exchange a message every heartbeatEvery, and a report holds for leaseTime after the last.
	heartbeatEvery = 3 * time.Second
	leaseTime      = 10 * time.Second
	// The same for a node without a public address, which is in no answer anyway.
	idleHeartbeatEvery = time.Minute
	idleLeaseTime      = 3 * time.Minute
)

// Member is a node of the cluster as the transport and the catalog know it.
type Member struct {
	ID   id.Node
	Zone string
	// Connected says that the node can be called directly.
	Connected bool
	// From is the address from which the node's connections come, while it is connected.
	From netip.Addr
	// Addresses are where the node is dialled. They stand in for the report of a node that sends none.
	Addresses []netip.Addr
}

// reportVersion names one report of one run of a node.
type reportVersion struct {
	Boot uint64 `json:"boot"`
	Seq  uint64 `json:"seq"`
}

// reportLease is the last report of a node, and since when it holds. It has no clock and does no I/O.
type reportLease struct {
	report  Report // its State is empty if there is none
	version reportVersion
	heard   time.Time // zero for a report that was read from disk
	damper  flapDamper
}

// accept takes a message's version, and its report if it has one. Messages may overtake each other.
func (l *reportLease) accept(version reportVersion, report *Report, now time.Time) {
	switch {
	case version == l.version:
	case report == nil, version.Boot == l.version.Boot && version.Seq < l.version.Seq:
		return
	default:
		known := l.report.Addresses
		l.report = *report
		l.version = version
		if report.State == Starting && len(report.Addresses) == 0 { // it has not learned them again yet
			l.report.Addresses = known
		}
	}
	l.heard = now
}

func (l *reportLease) expired(now time.Time) bool {
	if len(l.report.Addresses) == 0 {
		return now.Sub(l.heard) > idleLeaseTime
	}
	return now.Sub(l.heard) > leaseTime
}

// judge returns the node's state at a time. It must be called regularly, since it feeds the damper.
func (l *reportLease) judge(now time.Time) NodeState {
	switch state := l.report.State; {
	case state == "":
		return Unknown
	case state == Stopping:
		l.damper.pause()
		return Stopping
	case l.expired(now):
		l.damper.fail(now)
		return Silent
	case state != Serving:
		l.damper.fail(now)
		return state
	case !l.damper.succeed(now):
		return Recovering
	}
	return Serving
}

// takeSnapshot judges the leases of all members. There must be a lease for each.
func takeSnapshot(members []Member, leaseOf func(id.Node) *reportLease, now time.Time) (s Snapshot) {
	var lastHeard time.Time
	for _, m := range members {
		l := leaseOf(m.ID)
		view := NodeView{ID: m.ID, Zone: m.Zone, Report: Report{State: l.judge(now), Addresses: l.report.Addresses}}
		for _, ip := range m.Addresses {
			if view.State == Unknown && Public(ip) {
				view.Addresses = append(view.Addresses, AddressReport{IP: ip, Source: FromPeers})
			}
		}
		view.LastServing = view.State == Silent && l.report.State == Serving && len(view.Addresses) > 0
		if view.LastServing && l.heard.After(lastHeard) {
			lastHeard = l.heard
		}
		s.Nodes = append(s.Nodes, view)
	}
	for i, n := range s.Nodes {
		if lastHeard.Sub(leaseOf(n.ID).heard) > leaseTime {
			s.Nodes[i].LastServing = false
		}
	}
	return s
}
