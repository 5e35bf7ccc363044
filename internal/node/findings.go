package node

import (
	"errors"
	"time"

	"grange/internal/cluster/block/disk"
	"grange/internal/cluster/diskspace"
	"grange/internal/lib/worker"
	"grange/internal/ops/health"
	"grange/internal/raft/raftgroup"
)

// findings are what this node knows of itself, and tells the others: the status of any node has those of all. What is
// new to say gets a source of its own here. A text is a clause: "the disk is full".
func (n *node) findings(now time.Time) (all []health.Finding) {
	for _, source := range []func(time.Time) []health.Finding{
		n.metaFindings, n.diskFindings, n.roomFindings, n.groupFindings, n.pastFindings, n.workerFindings,
		n.certificateFileFindings,
		n.configCopy.Findings, n.listenerFindings,
		n.clockFindings, n.lineFindings, n.placeFindings, n.mailFindings,
		n.refusals.findings, n.observer.EventFindings, n.inboundFindings, n.keyFindings, n.rotation.Watch.Findings,
		n.alertFindings, n.observer.PanicFindings, n.reach.findings, n.dnsZoneFindings,
		n.dnsProviderFindings, n.portMappingFindings,
	} {
		all = append(all, source(now)...)
	}
	return all
}

func (n *node) metaFindings(time.Time) []health.Finding {
	if err := n.meta.Err(); err != nil {
		return []health.Finding{health.Found(health.Critical, "metadata-failed", err).Advise("do.restart")}
	}
	return nil
}

// setAside are the groups whose replicas here do not work.
func (n *node) setAside() (groups []uint32) {
	for _, g := range n.groups.Groups() {
		if _, err := n.groups.Status(n.ended, g); errors.Is(err, raftgroup.ErrQuarantined) {
			groups = append(groups, uint32(g))
		}
	}
	return groups
}

func (n *node) workerFindings(time.Time) (all []health.Finding) {
	for _, w := range n.running.Load().Workers() {
		switch w.State {
		case string(worker.Failed):
			all = append(all, health.Found(health.Degraded, "worker-fails", w.Name, w.LastError).About(w.Name))
		case string(worker.Paused):
			all = append(all, health.Found(health.Checking, "worker-paused", w.Name).About(w.Name))
		}
	}
	return all
}

func (n *node) diskFindings(time.Time) []health.Finding { return health.CheckDisks(n.blocks.Stats()) }

func (n *node) roomFindings(time.Time) []health.Finding {
	space := health.FreeSpace{DataDir: n.dir.Path, Level: n.room.Level(), NeededBytes: n.room.Wanted()}
	for _, d := range n.blocks.Stats() {
		if d.State == disk.StateFull {
			shared := diskspace.FileSystemOf(d.Disk.Path) == diskspace.FileSystemOf(n.dir.Path)
			space.FullDisks = append(space.FullDisks, health.FullDisk{Path: d.Disk.Path, SharesDataDir: shared})
		}
	}
	return health.CheckFreeSpace(space)
}

func (n *node) groupFindings(time.Time) []health.Finding {
	return health.CheckReplicas(n.groupStatus(), n.unopened.all())
}

func (n *node) lineFindings(time.Time) (all []health.Finding) {
	for _, p := range n.rpc.Stats() {
		all = append(all, health.CheckPacketLoss(p.Node, p.Segments, p.Resent)...)
	}
	return all
}
