package node

import (
	"context"
	"encoding/json"
	"sync"
	"time"

	"grange/internal/admin"
	"grange/internal/admin/clusteradmin"
	"grange/internal/cluster/membership"
	"grange/internal/cluster/repair"
	"grange/internal/lib/id"
	"grange/internal/ops/health"
	"grange/internal/raft/transport"
)

const (
	// askTimeout is how long the status of the cluster waits for a node that is up.
	askTimeout  = 2 * time.Second
	methodOwn   = "node/status"
	ownVersion  = 1
	statusNodes = 300 // that are asked
)

// statusHandlers tell other nodes how this one is.
func (n *node) statusHandlers() map[string]transport.Handler {
	return map[string]transport.Handler{
		methodOwn: func(ctx context.Context, _ id.Node, _ []byte) ([]byte, error) { return json.Marshal(n.ownStatus(ctx)) },
	}
}

func (n *node) ownStatus(ctx context.Context) health.NodeReport {
	out, asked := health.NodeReport{Version: ownVersion, Events: n.ownEvents(), Settings: n.sharedSettings()}, n.asked()
	if running := n.running.Load(); running != nil { // others may ask while this node starts
		out.Findings, out.SetAside, out.Trust = n.findings(time.Now()), n.setAside(), n.trust()
		out.Space = new(n.space(time.Now()))
		links, _ := n.clusterAdmin.Links(ctx) // from memory
		out.Machine = &admin.Machine{Disks: n.diskStatus(), Reach: health.ReachOf(links)}
		for _, f := range out.Findings {
			out.Problems = append(out.Problems, f.String())
		}
	}
	for _, g := range n.groups.Groups() {
		s, err := n.groups.Status(ctx, g)
		if err != nil || !s.Leading && s.Leader != 0 {
			continue
		}
		group := admin.GroupStatus{ID: uint32(g), Asked: asked[g]}
		for _, m := range s.Members {
			member := admin.GroupMember{Node: m.Node.String(), Voter: m.Voter}
			if s.Leading {
				member.Lag = new(s.Last - min(m.Match, s.Last))
				if m.Replica == s.Leader {
					group.Leader, member.Lag = m.Node.String(), new(uint64(0))
				}
			}
			group.Members = append(group.Members, member)
		}
		out.Groups = append(out.Groups, group)
	}
	for _, h := range n.shared.Stats().PendingHints {
		if h.Blocks > 0 {
			out.Hints = append(out.Hints, admin.PendingHints{Node: h.Node.String(), Blocks: int64(h.Blocks), Bytes: h.Bytes})
		}
	}
	out.Owed = out.Hints
	return out
}

// While a group is electing, the nodes are asked again every electionPoll, for at most electionWait.
const (
	electionPoll = 250 * time.Millisecond
	electionWait = 2 * time.Second
)

// clusterFacts asks all reachable nodes for their status. It waits briefly for a group that is changing its leader, so
// that a routine leadership transfer is not reported as an outage.
func (n *node) clusterFacts(ctx context.Context) health.ClusterFacts {
	deadline := time.Now().Add(electionWait)
	for {
		facts := n.askCluster(ctx)
		if !facts.Electing() || time.Now().After(deadline) {
			return facts
		}
		select {
		case <-ctx.Done():
			return facts
		case <-time.After(electionPoll):
		}
	}
}

func (n *node) askCluster(ctx context.Context) health.ClusterFacts {
	ctx, cancel := context.WithTimeout(ctx, askTimeout)
	defer cancel()
	s := n.members.State()
	facts := health.ClusterFacts{
		Epoch: s.Cluster.Epoch, Placement: s.Layout(), Layout: clusteradmin.CurrentLayout(s),
		Groups: membership.SortedGroups(s), Leaving: clusteradmin.Leaving(s),
	}
	facts.Nodes, _ = n.clusterAdmin.Nodes(ctx) // from memory
	facts.Links, _ = n.clusterAdmin.Links(ctx) // from memory
	facts.Answers = n.askAll(ctx, facts.Nodes)
	return facts
}

func (n *node) askAll(ctx context.Context, nodes []admin.NodeInfo) []health.NodeAnswer {
	answers := make([]health.NodeAnswer, len(nodes))
	var wait sync.WaitGroup
	for i, info := range nodes {
		who, err := id.ParseNode(info.ID)
		if err != nil || !info.Up || i >= statusNodes {
			answers[i].Err = transport.ErrUnreachable
			continue
		}
		if info.Self {
			answers[i] = health.NodeAnswer{Node: who, Report: n.ownStatus(ctx), Repair: n.repair.Load().Report()}
			continue
		}
		wait.Go(func() { answers[i] = n.askNode(ctx, who, info.Partitions > 0) })
	}
	wait.Wait()
	return answers
}

func (n *node) askNode(ctx context.Context, who id.Node, holds bool) (a health.NodeAnswer) {
	raw, err := n.rpc.Call(ctx, who, methodOwn, nil)
	if err != nil {
		return health.NodeAnswer{Err: err}
	}
	a.Node = who
	a.Report, a.Err = health.DecodeNodeReport(raw)
	if a.Err == nil && holds {
		a.Repair, a.Err = repair.Client{Caller: n.rpc}.Report(ctx, who)
	}
	return a
}
