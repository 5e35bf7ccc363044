package node

import (
	"cmp"
	"context"
	"crypto/sha256"
	"encoding/hex"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"grange/internal/ops/health"

	"grange/internal/admin"
	"grange/internal/admin/adminserver"
	"grange/internal/cluster/catalog"
	"grange/internal/cluster/discovery"
	"grange/internal/cluster/layout"
	"grange/internal/cluster/membership"
	"grange/internal/lib/id"
	tlsnet "grange/internal/raft/transport/tls"
)

// clusterAPI is the cluster as the admin API needs it.
type clusterAPI struct{ n *node }

var _ adminserver.Cluster = clusterAPI{}

// fresh is the state of the catalog that includes everything that was acknowledged.
func (c clusterAPI) fresh(ctx context.Context) (*membership.State, error) {
	if _, err := c.n.catalog.Read(ctx); err != nil {
		return nil, err
	}
	if err := c.n.members.Refresh(); err != nil {
		return nil, err
	}
	return c.n.members.State(), nil
}

// decided is fresh for what changes the cluster itself: a gateway is told at once what the others would refuse.
func (c clusterAPI) decided(ctx context.Context) (*membership.State, error) {
	s, err := c.fresh(ctx)
	if err == nil && !s.Decides(c.n.dir.Node) {
		err = catalog.ErrNotHere
	}
	return s, err
}

// Nodes implements adminserver.Cluster. It answers from memory, so that it works while the cluster cannot decide.
func (c clusterAPI) Nodes(context.Context) ([]admin.NodeInfo, error) {
	s := c.n.members.State()
	stats := map[id.Node]tlsnet.PeerStats{}
	for _, p := range c.n.rpc.Stats() {
		stats[p.Node] = p
	}
	leaders := c.n.leaders()
	out := []admin.NodeInfo{}
	for _, n := range nodesByZone(s) {
		info := toNodeInfo(s, n)
		info.Leader = leaders[n.ID]
		if n.ID == c.n.dir.Node {
			info.Self, info.Up, info.Since = true, true, c.n.started
		} else if p, ok := stats[n.ID]; ok {
			info.Up, info.Since, info.Error, info.RTTSeconds = p.State == tlsnet.Up, p.Since, p.Err, p.RTT.Seconds()
		}
		out = append(out, info)
	}
	return out, nil
}

func nodesByZone(s *membership.State) []catalog.Node {
	return slices.SortedFunc(maps.Values(s.Nodes), func(a, b catalog.Node) int {
		return cmp.Or(strings.Compare(a.Zone, b.Zone), slices.Compare(a.ID[:], b.ID[:]))
	})
}

func sortedGroups(s *membership.State) []catalog.Group {
	return slices.SortedFunc(maps.Values(s.Groups), func(a, b catalog.Group) int { return cmp.Compare(a.ID, b.ID) })
}

func toNodeInfo(s *membership.State, n catalog.Node) admin.NodeInfo {
	info := admin.NodeInfo{
		ID: n.ID.String(), Name: n.Name, Role: n.Role(), Proposal: n.Proposed, Address: n.Address, Version: n.Version,
		Blocked: s.Expelled(n.ID),
	}
	for _, holders := range s.Layout().Partitions {
		if slices.Contains(holders, n.ID) {
			info.Partitions++
		}
	}
	for _, g := range s.Groups {
		for _, m := range g.Members {
			switch {
			case m.Node != n.ID:
			case m.Learner:
				info.Learner++
			default:
				info.Voter++
			}
		}
	}
	return info
}

// leaders counts the groups that each node leads, as far as this node's replicas know.
func (n *node) leaders() map[id.Node]int {
	ctx, cancel := context.WithTimeout(n.ended, time.Second)
	defer cancel()
	count := map[id.Node]int{}
	for _, g := range n.groups.Groups() {
		s, err := n.groups.Status(ctx, g)
		if err != nil {
			continue
		}
		for _, m := range s.Members {
			if m.Replica == s.Leader {
				count[m.Node]++
			}
		}
	}
	return count
}

// Invite implements adminserver.Cluster.
func (c clusterAPI) Invite(ctx context.Context, o admin.InviteOptions) (admin.Invitation, error) {
	if _, err := c.decided(ctx); err != nil {
		return admin.Invitation{}, err
	}
	t, err := membership.Invite(ctx, c.n.catalog, c.n.dir.Node, membership.InviteOptions{
		Addresses: c.n.meet.InviteAddresses(), ValidFor: o.ValidFor, Accepts: o.Accept,
	})
	if err != nil {
		return admin.Invitation{}, err
	}
	return admin.Invitation{
		Token: t.String(), Expires: t.Expires, Addresses: t.Addresses,
		Warnings: discovery.InviteWarnings(c.n.meet.Book().Own().Addresses, c.n.meet.Port()),
	}, nil
}

// find is the node of a name, of an id, or of the beginning of one. A log has both, as in bob/747d82b6.
func find(s *membership.State, name string) (catalog.Node, error) {
	if called, short, both := strings.Cut(name, "/"); both {
		n, err := find(s, short)
		if err == nil && n.Name != called {
			err = &admin.Error{
				Code:    admin.NotFound,
				Message: fmt.Sprintf("node %s is not called %s any more", short, called),
			}
		}
		return n, err
	}
	var found []catalog.Node
	for _, n := range nodesByZone(s) {
		if n.Name != "" && strings.EqualFold(n.Name, name) {
			return n, nil
		}
		if name != "" && strings.HasPrefix(n.ID.String(), strings.ToLower(name)) {
			found = append(found, n)
		}
	}
	switch len(found) {
	case 1:
		return found[0], nil
	case 0:
		return catalog.Node{}, &admin.Error{
			Code:    admin.NotFound,
			Message: fmt.Sprintf("there is no node %q: \"grange node list\" names them", name),
		}
	default:
		return catalog.Node{}, &admin.Error{
			Code:    admin.Invalid,
			Message: fmt.Sprintf("%d nodes begin with %q: give more of the id", len(found), name),
		}
	}
}

// Assign implements adminserver.Cluster.
func (c clusterAPI) Assign(ctx context.Context, o admin.AssignOptions) (admin.NodeInfo, error) {
	s, err := c.decided(ctx)
	if err != nil {
		return admin.NodeInfo{}, err
	}
	n, err := find(s, o.Node)
	if err != nil {
		return admin.NodeInfo{}, err
	}
	role := n.Role()
	if n.Proposed != nil {
		role = *n.Proposed
	}
	if o.Zone != nil {
		role.Zone = *o.Zone
	}
	if o.Capacity != nil {
		role.Capacity, role.Witness = *o.Capacity, role.Witness && *o.Capacity == 0
	}
	if o.Witness != nil {
		role.Witness = *o.Witness
		if role.Witness {
			role.Capacity = 0
		}
	}
	change := catalog.NodeUpdate{Proposed: &role}
	if role == n.Role() && (n.Capacity > 0 || n.Witness) {
		change = catalog.NodeUpdate{DropProposed: true}
	}
	if err := c.n.catalog.UpdateNode(ctx, n.ID, change); err != nil {
		return admin.NodeInfo{}, err
	}
	if s, err = c.fresh(ctx); err != nil {
		return admin.NodeInfo{}, err
	}
	return toNodeInfo(s, s.Nodes[n.ID]), nil
}

// Layout implements adminserver.Cluster.
func (c clusterAPI) Layout(ctx context.Context) (admin.LayoutView, error) {
	s, err := c.fresh(ctx)
	if err != nil {
		return admin.LayoutView{}, err
	}
	return c.layoutView(ctx, s), nil
}

func (c clusterAPI) layoutView(ctx context.Context, s *membership.State) admin.LayoutView {
	v := admin.LayoutView{Revision: layoutRevision(s), Current: currentLayout(s)}
	v.Warnings = warningsOf(v.Current)
	if !s.HasStaged() {
		return v
	}
	staged := c.n.stage(s)
	v.Staged = &admin.StagedLayout{Problems: []string{}, Copies: s.Cluster.StagedCopies, Warnings: c.doubts(ctx, s)}
	for _, n := range nodesByZone(s) {
		if n.Proposed != nil {
			v.Staged.Proposals = append(v.Staged.Proposals, admin.Proposal{
				Node: n.ID.String(), Name: n.Name, New: n.Capacity == 0 && !n.Witness, From: n.Role(), To: *n.Proposed,
			})
		}
	}
	if staged.Problem != nil {
		v.Staged.Problems = append(v.Staged.Problems, problemText(staged.Problem))
		return v
	}
	v.Staged.Moves = staged.Plan.Moves
	if len(staged.Before.Partitions)*staged.Before.Copies > 0 {
		v.Staged.MoveBytes = c.n.storedHere() * int64(staged.Plan.Moves) / int64(max(partitionsOf(staged.Before,
			c.n.dir.Node), 1))
	}
	if staged.Copies < staged.Wanted {
		v.Staged.Warnings = append(v.Staged.Warnings, fmt.Sprintf(
			"each block has %d copies at most, of %d that are wanted, while only %d zones store them: add a node in "+
				"another zone", staged.Copies, staged.Wanted, staged.Copies))
	}
	plan := admin.Layout{
		Epoch: staged.Before.Epoch + 1, Copies: staged.Plan.Copies, Partitions: len(staged.Plan.Partitions),
		PartitionBytes: staged.Plan.PartitionSize, Usable: staged.Plan.Usable(), Nodes: staged.Plan.Nodes,
	}
	v.Staged.Plan = &plan
	v.Staged.Warnings = append(v.Staged.Warnings, warningsOf(plan)...)
	return v
}

// stage is what the staged changes would bring. It is computed once for each state of the catalog: who looks at a
// layout applies it next.
func (n *node) stage(s *membership.State) membership.Staged {
	if last := n.staged.Load(); last != nil && last.Revision == s.Revision {
		return *last
	}
	staged := membership.Stage(s)
	n.staged.Store(&staged)
	return staged
}

// doubts tell which of the proposed capacities do not go with the disks of their nodes, as far as these can be asked.
func (c clusterAPI) doubts(ctx context.Context, s *membership.State) (all []string) {
	ctx, cancel := context.WithTimeout(ctx, askTimeout)
	defer cancel()
	for _, n := range nodesByZone(s) {
		if n.Proposed == nil || n.Proposed.Capacity == 0 {
			continue
		}
		var own health.NodeReport
		if n.ID == c.n.dir.Node {
			own = c.n.ownStatus(ctx)
		} else {
			own = c.n.askNode(ctx, n.ID, false).Report
		}
		if own.Space == nil {
			continue
		}
		if doubt := capacityDoubt(n.Proposed.Capacity, own.Space.Disks); doubt != "" {
			all = append(all, fmt.Sprintf("node %s: %s", n.ID.Short(), doubt))
		}
	}
	return all
}

// warningsOf are the findings about a layout, one line each.
func warningsOf(l admin.Layout) (all []string) {
	for _, f := range health.CheckLayout(l) {
		f.Text += "."
		all = append(all, f.String())
	}
	return all
}

// storedHere is how many bytes of blocks this node keeps: a measure for how full partitions are.
func (n *node) storedHere() (total int64) {
	for _, d := range n.blocks.Stats() {
		total += d.Live
	}
	return total
}

// partitionsOf is how many partitions a node holds, of what has as many copies as the cluster keeps.
func partitionsOf(l catalog.Layout, n id.Node) (count int) {
	for _, holders := range l.Partitions {
		if slices.Contains(holders[:min(l.UsualCopies(), len(holders))], n) {
			count++
		}
	}
	return count
}

func problemText(err error) string {
	text := err.Error()
	for _, e := range []error{membership.ErrLayout, layout.ErrImpossible} {
		text = strings.TrimPrefix(text, e.Error()+": ")
	}
	return text
}

// layoutRevision names the layout and the proposals that were looked at.
func layoutRevision(s *membership.State) string {
	h := sha256.New()
	fmt.Fprintf(h, "%d %d\n", s.Cluster.Epoch, s.Cluster.StagedCopies)
	for _, n := range nodesByZone(s) {
		fmt.Fprintf(h, "%s %q %d %v", n.ID, n.Zone, n.Capacity, n.Witness)
		if n.Proposed != nil {
			fmt.Fprintf(h, " %q %d %v", n.Proposed.Zone, n.Proposed.Capacity, n.Proposed.Witness)
		}
		fmt.Fprintln(h)
	}
	return hex.EncodeToString(h.Sum(nil)[:8])
}

func currentLayout(s *membership.State) admin.Layout {
	l := s.Layout()
	out := admin.Layout{
		Epoch: l.Epoch, Copies: l.UsualCopies(), Partitions: len(l.Partitions),
		Nodes: []layout.NodeUse{},
	}
	for _, n := range nodesByZone(s) {
		partitions := partitionsOf(l, n.ID)
		if partitions > 0 && (out.PartitionBytes == 0 || n.Capacity/int64(partitions) < out.PartitionBytes) {
			out.PartitionBytes = n.Capacity / int64(partitions)
		}
		out.Nodes = append(out.Nodes, layout.NodeUse{
			Node: layout.Node{ID: n.ID, Name: n.Name, Role: n.Role()}, Partitions: partitions,
		})
	}
	out.Usable = out.PartitionBytes * int64(out.Partitions)
	return out
}

// Apply implements adminserver.Cluster.
func (c clusterAPI) Apply(ctx context.Context, o admin.ApplyOptions) (admin.LayoutView, error) {
	s, err := c.decided(ctx)
	if err != nil {
		return admin.LayoutView{}, err
	}
	if o.Revision != "" && o.Revision != layoutRevision(s) {
		return admin.LayoutView{}, &admin.Error{
			Code:    admin.InUse,
			Message: "the layout changed since it was shown: look at it again",
		}
	}
	if !s.HasStaged() {
		return admin.LayoutView{}, &admin.Error{
			Code:    admin.Invalid,
			Message: "nothing is staged: \"grange layout assign\" stages a change",
		}
	}
	staged := c.n.stage(s)
	c.n.staged.Store(nil) // it is not needed again
	if err := staged.Apply(ctx, c.n.catalog); err != nil {
		if errors.Is(err, membership.ErrLayout) || errors.Is(err, layout.ErrImpossible) {
			return admin.LayoutView{}, &admin.Error{Code: admin.Invalid, Message: problemText(err)}
		}
		return admin.LayoutView{}, err
	}
	return c.Layout(ctx)
}

// StageCopies implements adminserver.Cluster.
func (c clusterAPI) StageCopies(ctx context.Context, copies int) (admin.LayoutView, error) {
	if _, err := c.decided(ctx); err != nil {
		return admin.LayoutView{}, err
	}
	if err := c.n.catalog.StageCopies(ctx, copies); err != nil {
		return admin.LayoutView{}, err
	}
	return c.Layout(ctx)
}

// ChooseCopies implements adminserver.Cluster.
func (c clusterAPI) ChooseCopies(ctx context.Context, b id.Bucket, copies int) error {
	_, err := c.decided(ctx)
	if err == nil {
		err = membership.ChooseCopies(ctx, c.n.catalog, b, copies)
	}
	if errors.Is(err, membership.ErrLayout) {
		return &admin.Error{Code: admin.Invalid, Message: problemText(err)}
	}
	return err
}

// Revert implements adminserver.Cluster.
func (c clusterAPI) Revert(ctx context.Context) error {
	s, err := c.decided(ctx)
	if err != nil {
		return err
	}
	if s.Cluster.StagedCopies > 0 {
		if err := c.n.catalog.StageCopies(ctx, 0); err != nil {
			return err
		}
	}
	for _, n := range s.Nodes {
		if n.Proposed != nil {
			if err := c.n.catalog.UpdateNode(ctx, n.ID, catalog.NodeUpdate{DropProposed: true}); err != nil {
				return err
			}
		}
	}
	return nil
}

// Rename implements adminserver.Cluster.
func (c clusterAPI) Rename(ctx context.Context, node, name string) (admin.NodeInfo, error) {
	s, err := c.decided(ctx)
	if err != nil {
		return admin.NodeInfo{}, err
	}
	n, err := find(s, node)
	if err != nil {
		return admin.NodeInfo{}, err
	}
	if err := c.n.catalog.NameNode(ctx, n.ID, name); err != nil {
		return admin.NodeInfo{}, err
	}
	if s, err = c.fresh(ctx); err != nil {
		return admin.NodeInfo{}, err
	}
	return toNodeInfo(s, s.Nodes[n.ID]), nil
}

// Forget implements adminserver.Cluster.
func (c clusterAPI) Forget(ctx context.Context, name string) error {
	s, err := c.decided(ctx)
	if err != nil {
		return err
	}
	if w, ok := findWaiting(s, name); ok {
		return membership.Refuse(ctx, c.n.catalog, w)
	}
	n, err := find(s, name)
	if err != nil {
		return err
	}
	if err := c.mayGo(ctx, s, n.ID); err != nil {
		return err
	}
	return membership.Forget(ctx, c.n.catalog, s, n.ID)
}

// Links implements adminserver.Cluster.
func (c clusterAPI) Links(context.Context) ([]admin.Link, error) {
	s := c.n.members.State()
	stats := map[id.Node]tlsnet.PeerStats{}
	for _, p := range c.n.rpc.Stats() {
		stats[p.Node] = p
	}
	links := []admin.Link{}
	for _, n := range nodesByZone(s) {
		if p, ok := stats[n.ID]; ok {
			links = append(links, toLink(n, p))
		}
	}
	return links, nil
}

func toLink(n catalog.Node, p tlsnet.PeerStats) admin.Link {
	l := admin.Link{
		Node: n.ID.String(), Name: n.Name, Zone: n.Zone, Address: p.Address, Up: p.State == tlsnet.Up, Since: p.Since,
		Error:      p.Err,
		RTTSeconds: p.RTT.Seconds(), JitterSeconds: p.RTTVar.Seconds(), Segments: p.Segments, Resent: p.Resent,
		SentBytes:     p.SentBytes(),
		ReceivedBytes: p.ReceivedBytes(),
	}
	for _, q := range p.Streams {
		l.SentBytes += q.SentBytes
		l.ReceivedBytes += q.ReceivedBytes
		l.QueuedBytes += int64(q.QueuedBytes)
		l.Dropped += q.Dropped
	}
	return l
}
