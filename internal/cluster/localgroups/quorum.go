package localgroups

import (
	"context"
	"log/slog"

	"grange/internal/cluster/catalog"
	"grange/internal/cluster/membership"
	"grange/internal/cluster/relay"
	"grange/internal/lib/cadence"
	"grange/internal/lib/id"
	"grange/internal/lib/quorum"
	"grange/internal/lib/watch"
	"grange/internal/raft/raftgroup"
)

// QuorumOptions connect a QuorumWatch to its node.
type QuorumOptions struct {
	Self    id.Node
	Monitor *quorum.Monitor
	Host    *raftgroup.Host
	Members *membership.Directory
	Network *relay.Network
	Changes *watch.Hub
	Logger  *slog.Logger
}

// QuorumWatch feeds a quorum.Monitor with samples of the node's groups.
type QuorumWatch struct {
	o      QuorumOptions
	peerUp chan struct{} // wakes Run
}

// NewQuorumWatch returns a QuorumWatch. Its method Changed is for quorum.Options.Changed.
func NewQuorumWatch(o QuorumOptions) *QuorumWatch {
	return &QuorumWatch{o: o, peerUp: make(chan struct{}, 1)}
}

// Run samples the groups of this node until ctx ends.
func (w *QuorumWatch) Run(ctx context.Context) error {
	tick := cadence.NewTicker(quorum.SampleInterval)
	defer tick.Stop()
	samples := map[id.Group]quorum.Sample{}
	for {
		select {
		case <-ctx.Done():
			return nil
		case <-tick.C:
		case <-w.peerUp:
		}
		clear(samples)
		for _, g := range w.o.Members.State().Groups {
			if w.o.Host.Has(g.ID) {
				samples[g.ID] = w.sampleGroup(g)
			}
		}
		w.o.Monitor.Observe(samples)
	}
}

// Resample has the groups sampled at once, so that no client is refused after the majority is back.
func (w *QuorumWatch) Resample() {
	select {
	case w.peerUp <- struct{}{}:
	default:
	}
}

func (w *QuorumWatch) sampleGroup(g catalog.Group) quorum.Sample {
	sample := quorum.Sample{Silence: w.o.Host.Silence(g.ID)}
	for _, m := range g.Members {
		if m.Learner {
			continue
		}
		sample.Voters++
		if m.Node == w.o.Self || w.o.Network.Up(m.Node) {
			sample.Reachable++
		}
	}
	return sample
}

// Changed logs an outage, and wakes the clients that wait for changes: none will reach this node.
func (w *QuorumWatch) Changed(g id.Group, lost bool) {
	if lost {
		w.o.Changes.Wake(g, nil, true)
	}
	if g != id.SystemGroup {
		return
	}
	if !lost {
		w.o.Logger.LogAttrs(context.Background(), slog.LevelInfo, "a majority can be reached again")
		return
	}
	for _, other := range w.o.Members.State().Groups {
		w.o.Changes.Wake(other.ID, nil, true)
	}
	w.o.Logger.LogAttrs(context.Background(), slog.LevelWarn, "no majority can be reached: clients are told to try later",
		slog.Bool("stale_reads", w.o.Monitor.Allows(quorum.MemberRead)))
}
