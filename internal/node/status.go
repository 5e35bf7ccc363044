package node

import (
	"context"
	"maps"
	"slices"
	"time"

	"grange/internal/admin"
	"grange/internal/lib/memlimit"
	"grange/internal/lib/worker"
	"grange/internal/ops/health"
)

// status gathers what GET /v1/status tells.
func (n *node) status(ctx context.Context) admin.Status {
	s := admin.Status{
		Version: Version(), Node: n.dir.Node.String(), Name: n.members.State().Nodes[n.dir.Node].Name,
		Cluster: n.dir.Identity.Cluster, Started: n.started.UTC(),
		Region: n.c.Region, DataDir: n.dir.Path,
		Listeners: admin.Listeners{"rpc": n.endpoint.Address()},
		Memory:    admin.Memory{Limit: n.limit, Used: memlimit.Used()},
		Groups:    n.groupStatus(), Disks: n.diskStatus(), Public: new(n.reach.describe(ctx, false)),
		Reads: n.readStatus(),
	}
	for _, service := range n.services() {
		s.Listeners[service.Name] = service.Address // "off", unless it has a frontend
	}
	for _, f := range n.frontends {
		s.Listeners[f.Name] = f.Listener.Addr().String()
	}
	settings := health.MemberSettings{s.Node: n.sharedSettings()}
	switch {
	case n.membership.expelled(): // what it remembers of the cluster is worth nothing
		s.Events, s.Findings = n.ownEvents(), n.membership.findings()
	case len(n.members.State().Nodes) > 1:
		facts := n.clusterFacts(ctx)
		s.Findings = n.waitingFindings(time.Now())
		s.AddCluster(facts)
		maps.Copy(settings, facts.MemberSettings())
	default:
		s.Events = n.ownEvents()
		s.Findings = slices.Concat(n.findings(time.Now()), health.CheckSingleNodeBlocks(n.repair.Load().Report().Missing),
			n.waitingFindings(time.Now()))
		own := n.space(time.Now())
		own.Partitions = 1
		s.Spaces = []admin.NodeSpace{own}
	}
	if served, written := n.ready(); served == nil && written != nil {
		s.Findings = append(s.Findings, health.Found(health.Critical, "writes-refused", written).Advise("do.make-room"))
	}
	if u, err := n.clusterAdmin.Upgrade(ctx); err == nil && u.UnderWay() {
		s.Upgrade = &u
	}
	for _, w := range n.workers.Workers() {
		s.Workers.Total++
		switch w.State {
		case string(worker.Busy):
			s.Workers.Busy++
		case string(worker.Paused):
			s.Workers.Paused++
		case string(worker.Failed):
			s.Workers.Failed++
		}
	}
	n.addBackupStatus(&s, time.Now())
	if !n.membership.expelled() {
		n.rotation.AddStatus(&s, settings)
		s.Findings = append(s.Findings, n.routeFindings(ctx)...)
		s.Findings = append(s.Findings, n.certificateFindings(time.Now())...)
	}
	s.Findings = append(s.Findings, health.CheckWebhooks(s.Events)...)
	s.Services = n.serviceStatus(&s)
	return s
}

// ownEvents are the events in the groups that this node leads.
func (n *node) ownEvents() admin.Events {
	r := n.notifier.Report()
	out := admin.Events{Waiting: r.Waiting, Lost: r.Lost}
	for _, f := range r.Failing {
		out.Failing = append(out.Failing, admin.FailingWebhook{Name: f.Name, Error: f.Err.Error()})
	}
	return out
}

func (n *node) groupStatus() []admin.Group {
	ctx, cancel := context.WithTimeout(n.ended, 5*time.Second)
	defer cancel()
	all := []admin.Group{}
	for _, g := range n.groups.Groups() {
		out := admin.Group{ID: uint32(g)}
		s, err := n.groups.Status(ctx, g)
		if err != nil {
			out.Error = err.Error()
		} else {
			out.Leader, out.Term, out.Commit, out.Applied, out.LogBytes = s.Leading, s.Term, s.Commit, s.Applied,
				uint64(max(s.LogBytes, 0))
		}
		all = append(all, out)
	}
	return all
}

func (n *node) diskStatus() []admin.Disk {
	all := []admin.Disk{}
	for _, d := range n.blocks.Stats() {
		all = append(all, admin.Disk{
			ID: d.Disk.ID.String(), Path: d.Disk.Path, State: string(d.State), Capacity: d.Space.Capacity,
			Used: d.Space.Used, Live: d.Live, Garbage: d.Garbage, Free: d.Space.Free, Segments: d.Segments,
			Draining: d.Draining, Drained: d.Drained,
		})
	}
	return all
}
