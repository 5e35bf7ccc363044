package node

import (
	"grange/internal/ops/health"
	"grange/internal/raft/raftgroup"
)

// readModes are the values of cluster.reads.
var readModes = map[string]raftgroup.ReadMode{
	"auto": raftgroup.ReadAuto, "index": raftgroup.ReadIndex, "lease": raftgroup.ReadLease,
}

// readStatus says which read mode holds on this node, and why.
func (n *node) readStatus() *health.ReadStatus {
	now := n.groups.ReadStatus()
	s := &health.ReadStatus{Setting: n.c.Reads, Mode: "index", Reason: now.Reason, LocalGroups: now.LocalGroups}
	if now.Leases {
		s.Mode = "lease"
	}
	return s
}
