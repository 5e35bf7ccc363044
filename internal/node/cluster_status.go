package node

import (
	"context"
	"encoding/json"
	"maps"
	"slices"
	"sync"
	"time"

	"grange/internal/admin"
	"grange/internal/cluster/catalog"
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
	lostShown   = 20
	statusNodes = 300 // that are asked
)

// ownStatus is what a node tells others of itself, as JSON.
type ownStatus struct {
	Version int                  `json:"version"`
	Groups  []admin.GroupStatus  `json:"groups"` // that it leads, and those of its replicas that have no leader
	Hints   []admin.PendingHints `json:"hints"`  // that it keeps for others
	Owed    []admin.PendingHints `json:"owed"`   // the old name of Hints
	Events  admin.Events         `json:"events"`
	// Findings are what only the node itself knows of, such as a full disk; Problems the same, as older programs tell and
	// read it.
	Findings []admin.Finding `json:"findings,omitempty"`
	Problems []string        `json:"problems,omitempty"`
	// SetAside are the groups whose replicas on the node do not work.
	SetAside []uint32 `json:"set_aside,omitempty"`
	// Trust is what a witness keeps for nodes that are away.
	Trust *admin.Trust `json:"trust,omitempty"`
	// Space is how full its disks are.
	Space *admin.NodeSpace `json:"space,omitempty"`
	// Machine is its disks and lines.
	Machine *admin.Machine `json:"machine,omitempty"`
	// Settings are those that must agree on all nodes.
	Settings *membership.SharedSettings `json:"settings,omitempty"`
}

// statusHandlers tell other nodes how this one is.
func (n *node) statusHandlers() map[string]transport.Handler {
	return map[string]transport.Handler{
		methodOwn: func(ctx context.Context, _ id.Node, _ []byte) ([]byte, error) { return json.Marshal(n.ownStatus(ctx)) },
	}
}

func (n *node) ownStatus(ctx context.Context) ownStatus {
	out, asked := ownStatus{Version: ownVersion, Events: n.ownEvents(), Settings: n.sharedSettings()}, n.asked()
	if running := n.running.Load(); running != nil { // others may ask while this node starts
		out.Findings, out.SetAside, out.Trust = n.findings(time.Now()), n.setAside(), n.trust()
		out.Space = new(n.space(time.Now()))
		links, _ := clusterAPI{n}.Links(ctx) // from memory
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

// clusterStatus gathers how the cluster is from all nodes that can be reached. It enters their shared settings into
// settings.
func (n *node) clusterStatus(
	ctx context.Context, settings memberSettings,
) (_ *admin.ClusterStatus, events admin.Events, spaces []admin.NodeSpace, findings []admin.Finding) {
	ctx, cancel := context.WithTimeout(ctx, askTimeout)
	defer cancel()
	s := n.members.State()
	out := &admin.ClusterStatus{
		Copies: currentLayout(s).Copies, OtherCopies: otherCopies(s), Epoch: s.Cluster.Epoch,
		Usable: currentLayout(s).Usable, Partitions: len(s.Layout().Partitions), Groups: []admin.GroupStatus{},
	}
	out.Leaving, out.Machines = leaving(s), map[string]admin.Machine{}
	out.Nodes, _ = clusterAPI{n}.Nodes(ctx) // from memory
	findings = n.waitingFindings(time.Now())
	out.Links, _ = clusterAPI{n}.Links(ctx) // from memory
	answers := n.askAll(ctx, out.Nodes)
	layout := s.Layout()
	expected := expectedByPart(&layout, answers)
	groups := map[uint32]admin.GroupStatus{}
	out.Hints = sumHints(out.Nodes, answers)
	out.Owed = out.Hints
	for i, info := range out.Nodes {
		events.Add(answers[i].own.Events)
		if !info.Blocked {
			settings[info.ID] = answers[i].own.Settings
		}
		findings = append(findings, answers[i].findings(info)...)
		if own := answers[i].own.Space; own != nil && info.Partitions > 0 {
			own.Node, own.Partitions = info.ID, info.Partitions
			spaces = append(spaces, *own)
		}
		if m := answers[i].own.Machine; m != nil {
			out.Machines[info.ID] = *m
		}
		if info.Proposal != nil {
			out.Staged++
		}
		if t := answers[i].own.Trust; t != nil {
			out.Trust = append(out.Trust, *t)
		}
		if info.Partitions > 0 {
			r := toRepairStatus(info.ID, answers[i])
			if answers[i].err != nil {
				sum, estimated := expectedOf(&layout, info.ID, expected)
				r.Blocks, r.Bytes, r.Estimated = sum.Blocks, sum.Bytes, estimated
			}
			out.Repair = append(out.Repair, r)
		}
		for _, g := range answers[i].own.Groups {
			if g.Leader != "" || groups[g.ID].Members == nil {
				groups[g.ID] = g
			}
		}
	}
	for _, g := range sortedGroups(s) {
		known, ok := groups[uint32(g.ID)]
		if !ok {
			known = admin.GroupStatus{ID: uint32(g.ID), Unknown: true}
			for _, m := range g.Members {
				known.Members = append(known.Members, admin.GroupMember{Node: m.Node.String(), Voter: !m.Learner})
			}
		}
		out.Groups = append(out.Groups, known)
	}
	for i := range out.Groups {
		for j, m := range out.Groups[i].Members {
			at := slices.IndexFunc(out.Nodes, func(n admin.NodeInfo) bool { return n.ID == m.Node })
			out.Groups[i].Members[j].SetAside = at >= 0 && slices.Contains(answers[at].own.SetAside, out.Groups[i].ID)
		}
	}
	return out, events, spaces, append(findings, layoutFindings(currentLayout(s))...)
}

// sumHints adds up the hints that all nodes keep, for each node that is a member.
func sumHints(nodes []admin.NodeInfo, answers []nodeAnswer) (all []admin.PendingHints) {
	sums := map[string]*admin.PendingHints{}
	for _, a := range answers {
		for _, h := range a.own.Hints {
			sum := sums[h.Node]
			if sum == nil {
				sum = &admin.PendingHints{Node: h.Node}
				sums[h.Node] = sum
			}
			sum.Blocks, sum.Bytes = sum.Blocks+h.Blocks, sum.Bytes+h.Bytes
		}
	}
	for _, n := range nodes {
		if sum := sums[n.ID]; sum != nil {
			all = append(all, *sum)
		}
	}
	return all
}

// otherCopies tells how many buckets have another number of copies than the cluster keeps.
func otherCopies(s *membership.State) (all []admin.OtherCopies) {
	l := s.Layout()
	buckets := map[int]int{}
	for _, c := range l.Chosen {
		if n := l.CopiesOf(c.Bucket); n != l.UsualCopies() {
			buckets[n]++
		}
	}
	for _, n := range slices.Sorted(maps.Keys(buckets)) {
		all = append(all, admin.OtherCopies{Copies: n, Buckets: buckets[n]})
	}
	return all
}

// nodeAnswer is what one node told.
type nodeAnswer struct {
	node   id.Node
	own    ownStatus
	repair repair.Report
	err    error
}

// findings are what the node said of itself. One that is there and says nothing is not taken for well.
func (a nodeAnswer) findings(info admin.NodeInfo) (all []admin.Finding) {
	if info.Up && a.err != nil && info.Partitions == 0 { // else it is said with its copies
		all = append(all, health.Found(admin.Checking, "node-silent", a.err))
	}
	all = append(all, a.own.Findings...)
	if len(a.own.Findings) == 0 {
		for _, p := range a.own.Problems { // of an older program
			all = append(all, admin.Finding{State: admin.Degraded, Text: p, Remedy: "Look at that node."})
		}
	}
	for i := range all {
		all[i].Node = info.ID
	}
	return all
}

func (n *node) askAll(ctx context.Context, nodes []admin.NodeInfo) []nodeAnswer {
	answers := make([]nodeAnswer, len(nodes))
	var wait sync.WaitGroup
	for i, info := range nodes {
		who, err := id.ParseNode(info.ID)
		if err != nil || !info.Up || i >= statusNodes {
			answers[i].err = transport.ErrUnreachable
			continue
		}
		if info.Self {
			answers[i] = nodeAnswer{node: who, own: n.ownStatus(ctx), repair: n.repair.Load().Report()}
			continue
		}
		wait.Go(func() { answers[i] = n.askNode(ctx, who, info.Partitions > 0) })
	}
	wait.Wait()
	return answers
}

func (n *node) askNode(ctx context.Context, who id.Node, holds bool) (a nodeAnswer) {
	raw, err := n.rpc.Call(ctx, who, methodOwn, nil)
	if err != nil {
		return nodeAnswer{err: err}
	}
	a.node = who
	a.own, a.err = decodeOwn(raw)
	if a.err == nil && holds {
		a.repair, a.err = repair.Client{Caller: n.rpc}.Report(ctx, who)
	}
	return a
}

func decodeOwn(raw []byte) (own ownStatus, err error) {
	err = json.Unmarshal(raw, &own)
	if own.Hints == nil {
		own.Hints = own.Owed
	}
	return own, err
}

func toRepairStatus(who string, a nodeAnswer) admin.RepairStatus {
	r := a.repair
	out := admin.RepairStatus{
		Node: who, Compared: r.Held - r.Unknown - r.Undecided, Partitions: r.Held, Undecided: r.Undecided,
		MissingBlocks: r.Missing.Blocks, MissingBytes: r.Missing.Bytes, BytesPerSecond: r.Rate,
		RemainingSeconds: r.Remaining.Seconds(),
		LostBlocks:       r.Lost.Blocks, Suspects: r.Suspects, Replaced: r.Replaced, Trouble: r.Trouble,
		Comparing: comparing(r),
	}
	if a.err != nil {
		out.Error = a.err.Error()
	}
	if !r.Since.IsZero() {
		out.MissingSince = &r.Since
	}
	if r.Proof.Epoch == r.Epoch && !r.Proof.Ended.IsZero() {
		out.Proven = &r.Proof.Ended
	}
	for _, p := range r.Partitions {
		out.Blocks, out.Bytes = out.Blocks+p.Expected.Blocks, out.Bytes+p.Expected.Bytes
	}
	for _, addr := range r.LostFirst[:min(lostShown, len(r.LostFirst))] {
		out.Lost = append(out.Lost, addr.Hash.String())
	}
	return out
}

// part is what one of the holders of a partition has of it: where buckets have different numbers of copies, the last
// holders have less.
type part struct{ partition, holder int }

// expectedByPart is what there has to be, by the newest comparison that any node made.
func expectedByPart(l *catalog.Layout, answers []nodeAnswer) map[part]repair.PartitionReport {
	newest := map[part]repair.PartitionReport{}
	for _, a := range answers {
		for _, p := range a.repair.Partitions {
			if p.Partition >= len(l.Partitions) {
				continue // of another layout
			}
			at := part{p.Partition, slices.Index(l.Partitions[p.Partition], a.node)}
			if known, ok := newest[at]; at.holder >= 0 && (!ok || p.At.After(known.At)) {
				newest[at] = p
			}
		}
	}
	return newest
}

// expectedOf is what a node that cannot be asked has to hold, as the others know it of the partitions that they
// share. It is estimated where none of them holds the same.
func expectedOf(
	l *catalog.Layout, who string, expected map[part]repair.PartitionReport,
) (sum repair.Tally, estimated bool) {
	node, err := id.ParseNode(who)
	if err != nil {
		return sum, false
	}
	for i, holders := range l.Partitions {
		holder := slices.Index(holders, node)
		if holder < 0 {
			continue
		}
		best, unlike := -1, 0
		for other := range holders {
			_, known := expected[part{i, other}]
			if n := l.Differ(holder, other); known && (best < 0 || n < unlike) {
				best, unlike = other, n
			}
		}
		if best >= 0 {
			e := expected[part{i, best}].Expected
			sum.Blocks, sum.Bytes = sum.Blocks+e.Blocks, sum.Bytes+e.Bytes
			estimated = estimated || unlike > 0
		}
	}
	return sum, estimated
}

// comparing is why a comparison is under way, in words; empty: there is none, or only the daily one, which doubts
// nothing.
func comparing(r repair.Report) string {
	if r.Phase == repair.Resting {
		return ""
	}
	switch r.Reason {
	case repair.ReasonDaily:
		return ""
	case repair.ReasonStart:
		return "it has started"
	case repair.ReasonLayout:
		return "the layout changed"
	case repair.ReasonRetry:
		return "others could not be asked before"
	case repair.ReasonAsked:
		return "somebody asked for it"
	case repair.ReasonSuspects:
		return "copies may be bad"
	}
	return r.Reason
}
