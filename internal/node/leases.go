package node

import (
	"context"
	"log/slog"
	"time"

	"grange/internal/apps/application"
	"grange/internal/apps/lease"
	"grange/internal/lib/id"
	"grange/internal/ops/health"
)

// monitorTimeout bounds one pass over the leases or the applications.
const monitorTimeout = 5 * time.Minute

func (n *node) startLeases(context.Context) error {
	n.leases = lease.New(lease.Options{
		Store: n.store, Catalog: n.catalog, Region: n.c.Region, Logger: n.log,
		Self: func() lease.Location {
			state := n.members.State()
			return lease.Location{
				Node: n.dir.Node.String(), Zone: state.Nodes[n.dir.Node].Zone, Gateway: !state.Decides(n.dir.Node),
			}
		},
	})
	n.runMonitor("lease monitor", n.leases.Monitor, n.leases.ForgetProblems)
	return nil
}

// runMonitor calls check at intervals while this node leads the system group, and standBy while it does not.
func (n *node) runMonitor(name string, check func(context.Context) error, standBy func()) {
	n.run(name, restartAfterPanic(name, func(ctx context.Context) error {
		for {
			select {
			case <-ctx.Done():
				return nil
			case <-time.After(lease.MonitorInterval):
			}
			if !n.leads(id.SystemGroup) {
				standBy()
				continue
			}
			pass, cancel := context.WithTimeout(ctx, monitorTimeout)
			if err := check(pass); err != nil {
				n.log.LogAttrs(ctx, slog.LevelDebug, "check failed", slog.String("monitor", name), slog.Any("error", err))
			}
			cancel()
		}
	}))
}

// leaseFindings come from the node that monitors the leases, so that each is listed once.
func (n *node) leaseFindings() []health.Finding {
	if n.state.Err() != nil { // other nodes ask while this one starts
		return nil
	}
	if n.quorum.Lost(id.SystemGroup) {
		names, _ := lease.Wanted(n.catalog.View()) // an unreadable catalog has its own finding
		return health.CheckLeasesWithoutMajority(names)
	}
	findings := health.CheckLeases(n.leases.Problems(), len(n.members.State().Nodes))
	for i, finding := range findings {
		if application.Exists(n.catalog.View(), finding.Subject) {
			findings[i] = finding.Advise("do.app-status", finding.Subject)
		}
	}
	return findings
}
