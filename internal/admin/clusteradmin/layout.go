package clusteradmin

import (
	"context"
	"crypto/sha256"
	"encoding/hex"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"grange/internal/admin"
	"grange/internal/cluster/catalog"
	"grange/internal/cluster/layout"
	"grange/internal/cluster/membership"
	"grange/internal/lib/id"
	"grange/internal/ops/health"
)

// Assign implements adminserver.Cluster.
func (c *Service) Assign(ctx context.Context, o admin.AssignOptions) (admin.NodeInfo, error) {
	s, err := c.FreshForChange(ctx)
	if err != nil {
		return admin.NodeInfo{}, err
	}
	n, err := FindNode(s, o.Node)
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
	if err := c.o.Catalog.UpdateNode(ctx, n.ID, change); err != nil {
		return admin.NodeInfo{}, err
	}
	if s, err = c.Fresh(ctx); err != nil {
		return admin.NodeInfo{}, err
	}
	return toNodeInfo(s, s.Nodes[n.ID]), nil
}

// Layout implements adminserver.Cluster.
func (c *Service) Layout(ctx context.Context) (admin.LayoutView, error) {
	s, err := c.Fresh(ctx)
	if err != nil {
		return admin.LayoutView{}, err
	}
	return c.layoutView(ctx, s), nil
}

func (c *Service) layoutView(ctx context.Context, s *membership.State) admin.LayoutView {
	v := admin.LayoutView{Revision: layoutRevision(s), Current: CurrentLayout(s)}
	v.Warnings = warningsOf(v.Current)
	if !s.HasStaged() {
		return v
	}
	staged := c.stage(s)
	v.Staged = &admin.StagedLayout{Problems: []string{}, Copies: s.Cluster.StagedCopies, Warnings: c.doubts(ctx, s)}
	for _, n := range membership.NodesByZone(s) {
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
		v.Staged.MoveBytes = c.o.StoredBytes() * int64(staged.Plan.Moves) / int64(max(partitionsOf(staged.Before,
			c.o.Self), 1))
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
func (c *Service) stage(s *membership.State) membership.Staged {
	if last := c.staged.Load(); last != nil && last.Revision == s.Revision {
		return *last
	}
	staged := membership.Stage(s)
	c.staged.Store(&staged)
	return staged
}

// reportTimeout is how long all nodes together may take to tell the size of their disks.
const reportTimeout = 2 * time.Second

// doubts tell which of the proposed capacities do not go with the disks of their nodes, as far as these can be asked.
func (c *Service) doubts(ctx context.Context, s *membership.State) (all []string) {
	ctx, cancel := context.WithTimeout(ctx, reportTimeout)
	defer cancel()
	for _, n := range membership.NodesByZone(s) {
		if n.Proposed == nil || n.Proposed.Capacity == 0 {
			continue
		}
		own := c.report(ctx, n.ID)
		if own.Space == nil {
			continue
		}
		if doubt := health.CapacityDoubt(n.Proposed.Capacity, own.Space.Disks); doubt != "" {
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
	for _, n := range membership.NodesByZone(s) {
		fmt.Fprintf(h, "%s %q %d %v", n.ID, n.Zone, n.Capacity, n.Witness)
		if n.Proposed != nil {
			fmt.Fprintf(h, " %q %d %v", n.Proposed.Zone, n.Proposed.Capacity, n.Proposed.Witness)
		}
		fmt.Fprintln(h)
	}
	return hex.EncodeToString(h.Sum(nil)[:8])
}

// CurrentLayout describes the layout that is in force.
func CurrentLayout(s *membership.State) admin.Layout {
	l := s.Layout()
	out := admin.Layout{
		Epoch: l.Epoch, Copies: l.UsualCopies(), Partitions: len(l.Partitions),
		Nodes: []layout.NodeUse{},
	}
	for _, n := range membership.NodesByZone(s) {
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
func (c *Service) Apply(ctx context.Context, o admin.ApplyOptions) (admin.LayoutView, error) {
	s, err := c.FreshForChange(ctx)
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
	staged := c.stage(s)
	c.staged.Store(nil) // it is not needed again
	if err := staged.Apply(ctx, c.o.Catalog); err != nil {
		if errors.Is(err, membership.ErrLayout) || errors.Is(err, layout.ErrImpossible) {
			return admin.LayoutView{}, &admin.Error{Code: admin.Invalid, Message: problemText(err)}
		}
		return admin.LayoutView{}, err
	}
	return c.Layout(ctx)
}

// StageCopies implements adminserver.Cluster.
func (c *Service) StageCopies(ctx context.Context, copies int) (admin.LayoutView, error) {
	if _, err := c.FreshForChange(ctx); err != nil {
		return admin.LayoutView{}, err
	}
	if err := c.o.Catalog.StageCopies(ctx, copies); err != nil {
		return admin.LayoutView{}, err
	}
	return c.Layout(ctx)
}

// ChooseCopies implements adminserver.Cluster.
func (c *Service) ChooseCopies(ctx context.Context, b id.Bucket, copies int) error {
	_, err := c.FreshForChange(ctx)
	if err == nil {
		err = membership.ChooseCopies(ctx, c.o.Catalog, b, copies)
	}
	if errors.Is(err, membership.ErrLayout) {
		return &admin.Error{Code: admin.Invalid, Message: problemText(err)}
	}
	return err
}

// Revert implements adminserver.Cluster.
func (c *Service) Revert(ctx context.Context) error {
	s, err := c.FreshForChange(ctx)
	if err != nil {
		return err
	}
	if s.Cluster.StagedCopies > 0 {
		if err := c.o.Catalog.StageCopies(ctx, 0); err != nil {
			return err
		}
	}
	for _, n := range s.Nodes {
		if n.Proposed != nil {
			if err := c.o.Catalog.UpdateNode(ctx, n.ID, catalog.NodeUpdate{DropProposed: true}); err != nil {
				return err
			}
		}
	}
	return nil
}
