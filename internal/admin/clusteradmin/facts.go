package clusteradmin

import (
	"context"
	"encoding/json"
	"sync"
	"time"

	"grange/internal/admin"
	"grange/internal/cluster/membership"
	"grange/internal/cluster/repair"
	"grange/internal/lib/id"
	"grange/internal/lib/panics"
	"grange/internal/ops/health"
	"grange/internal/raft/transport"
)

const (
	// askTimeout is how long the status of the cluster waits for a node that is up.
	askTimeout = 2 * time.Second
	methodOwn  = "node/status"
	// MaxAsked bounds how many nodes are asked at once.
	MaxAsked = 300
)

// While a group is electing, the nodes are asked again every electionPoll, for at most electionWait.
const (
	electionPoll = 250 * time.Millisecond
	electionWait = 2 * time.Second
)

// Facts asks all reachable nodes for their status. It waits briefly for a group that is changing its leader, so
// that a routine leadership transfer is not reported as an outage.
func (c *Service) Facts(ctx context.Context) health.ClusterFacts {
	deadline := time.Now().Add(electionWait)
	for {
		facts := c.askCluster(ctx)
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

func (c *Service) askCluster(ctx context.Context) health.ClusterFacts {
	ctx, cancel := context.WithTimeout(ctx, askTimeout)
	defer cancel()
	s := c.o.Members.State()
	facts := health.ClusterFacts{
		Epoch: s.Cluster.Epoch, Placement: s.Layout(), Layout: CurrentLayout(s),
		Groups: membership.SortedGroups(s), Leaving: Leaving(s),
	}
	facts.Nodes, _ = c.Nodes(ctx) // from memory
	facts.Links, _ = c.Links(ctx) // from memory
	facts.Answers = c.askAll(ctx, facts.Nodes)
	return facts
}

func (c *Service) askAll(ctx context.Context, nodes []admin.NodeInfo) []health.NodeAnswer {
	answers := make([]health.NodeAnswer, len(nodes))
	var wait sync.WaitGroup
	for i, info := range nodes {
		who, err := id.ParseNode(info.ID)
		if err != nil || !info.Up || i >= MaxAsked {
			answers[i].Err = transport.ErrUnreachable
			continue
		}
		if info.Self {
			answers[i] = health.NodeAnswer{Node: who, Report: c.o.OwnReport(ctx), Repair: c.o.OwnRepair()}
			continue
		}
		wait.Go(func() { answers[i] = c.askNode(ctx, who, info.Partitions > 0) })
	}
	wait.Wait()
	return answers
}

func (c *Service) askNode(ctx context.Context, who id.Node, holds bool) (a health.NodeAnswer) {
	defer panics.Recover("status of a node", &a.Err)
	raw, err := c.o.Network.Call(ctx, who, methodOwn, nil)
	if err != nil {
		return health.NodeAnswer{Err: err}
	}
	a.Node = who
	a.Report, a.Err = health.DecodeNodeReport(raw)
	if a.Err == nil && holds {
		a.Repair, a.Err = repair.Client{Caller: c.o.Network}.Report(ctx, who)
	}
	return a
}

// AskSettings asks all members for their shared settings.
func (c *Service) AskSettings(ctx context.Context, own *membership.SharedSettings) health.MemberSettings {
	ctx, cancel := context.WithTimeout(ctx, askTimeout)
	defer cancel()
	s := c.o.Members.State()
	all := health.MemberSettings{c.o.Self.String(): own}
	var mu sync.Mutex
	var wait sync.WaitGroup
	for member := range s.Nodes {
		if member == c.o.Self || s.Expelled(member) {
			continue
		}
		key := member.String()
		wait.Go(func() {
			settings := c.askNode(ctx, member, false).Report.Settings
			mu.Lock()
			defer mu.Unlock()
			all[key] = settings
		})
	}
	wait.Wait()
	return all
}

// StatusHandlers tell other nodes how this one is.
func (c *Service) StatusHandlers() map[string]transport.Handler {
	return map[string]transport.Handler{
		methodOwn: func(ctx context.Context, _ id.Node, _ []byte) ([]byte, error) {
			return json.Marshal(c.o.OwnReport(ctx))
		},
	}
}

// report asks a node, which may be this one, for its status. It is empty if the node does not answer.
func (c *Service) report(ctx context.Context, who id.Node) health.NodeReport {
	if who == c.o.Self {
		return c.o.OwnReport(ctx)
	}
	return c.askNode(ctx, who, false).Report
}

// Caller returns a handler that has one node answer a method: local if it is this one. It does not wait for a node that
// is down. That lets an operator manage each node from any other.
func (c *Service) Caller(method string, local transport.Handler) transport.Handler {
	return func(ctx context.Context, to id.Node, request []byte) ([]byte, error) {
		if to == c.o.Self {
			return local(ctx, to, request)
		}
		if !c.o.Network.Up(to) {
			return nil, transport.ErrUnreachable
		}
		ctx, cancel := context.WithTimeout(ctx, askTimeout)
		defer cancel()
		return c.o.Network.Call(ctx, to, method, request)
	}
}
