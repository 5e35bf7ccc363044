package node

import (
	"context"
	"log/slog"

	"grange/internal/cluster/catalog"
	"grange/internal/lib/cadence"
	"grange/internal/lib/id"
	"grange/internal/lib/quorum"
)

// newQuorumMonitor makes the monitor that watchQuorum feeds.
func (n *node) newQuorumMonitor() *quorum.Monitor {
	return quorum.NewMonitor(quorum.Options{MemberReads: n.c.StaleReads, Changed: n.quorumChanged})
}

// watchQuorum samples the groups of this node until ctx ends.
func (n *node) watchQuorum(ctx context.Context) error {
	tick := cadence.NewTicker(quorum.SampleInterval)
	defer tick.Stop()
	samples := map[id.Group]quorum.Sample{}
	for {
		select {
		case <-ctx.Done():
			return nil
		case <-tick.C:
		case <-n.peerUp:
		}
		clear(samples)
		for _, g := range n.members.State().Groups {
			if n.groups.Has(g.ID) {
				samples[g.ID] = n.sampleGroup(g)
			}
		}
		n.quorum.Observe(samples)
	}
}

// resampleQuorum has the groups sampled at once, so that no client is refused after the majority is back.
func (n *node) resampleQuorum() {
	select {
	case n.peerUp <- struct{}{}:
	default:
	}
}

func (n *node) sampleGroup(g catalog.Group) quorum.Sample {
	sample := quorum.Sample{Silence: n.groups.Silence(g.ID)}
	for _, m := range g.Members {
		if m.Learner {
			continue
		}
		sample.Voters++
		if m.Node == n.dir.Node || n.rpc.Up(m.Node) {
			sample.Reachable++
		}
	}
	return sample
}

// quorumChanged logs an outage, and wakes the clients that wait for changes: none will reach this node.
func (n *node) quorumChanged(g id.Group, lost bool) {
	if lost {
		n.changes.Wake(g, nil, true)
	}
	if g != id.SystemGroup {
		return
	}
	if !lost {
		n.log.LogAttrs(context.Background(), slog.LevelInfo, "a majority can be reached again")
		return
	}
	for _, other := range n.members.State().Groups {
		n.changes.Wake(other.ID, nil, true)
	}
	n.log.LogAttrs(context.Background(), slog.LevelWarn, "no majority can be reached: clients are told to try later",
		slog.Bool("stale_reads", n.quorum.Allows(quorum.MemberRead)))
}
