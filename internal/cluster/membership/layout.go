package membership

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"

	"grange/internal/cluster/catalog"
	"grange/internal/cluster/layout"
	"grange/internal/lib/id"
	"grange/internal/lib/retry"
)

// ErrLayout reports proposals that cannot be applied; the message says what to change.
var ErrLayout = errors.New("layout")

// Staged is what applying the proposals would bring.
type Staged struct {
	Revision uint64 // of the catalog that it was computed from
	Before   catalog.Layout
	Roles    []layout.Node // that change
	Plan     *layout.Plan
	Copies   int   // of each partition: the most that any bucket has
	Wanted   int   // copies, where there are zones enough
	Problem  error // why it cannot be applied; nil: it can
}

// wantedCopies is the most copies that any bucket is to have, in a cluster that keeps so many.
func wantedCopies(copies int, chosen []catalog.BucketCopies) int {
	for _, c := range chosen {
		copies = max(copies, c.Copies)
	}
	return copies
}

// Stage computes what the proposals of all nodes would bring.
func Stage(s *State) Staged {
	out := Staged{Revision: s.Revision, Before: s.Layout()}
	var nodes []layout.Node
	for _, n := range sortedNodes(s.Nodes) {
		node := layout.Node{ID: n.ID, Name: n.Name, Role: n.Role()}
		if n.Proposed != nil {
			node.Role = *n.Proposed
			out.Roles = append(out.Roles, node)
		}
		nodes = append(nodes, node)
	}
	usual := cmp.Or(s.Cluster.StagedCopies, s.Cluster.Copies)
	out.Wanted = wantedCopies(usual, out.Before.Chosen)
	out.Copies = min(out.Wanted, layout.Zones(nodes))
	if kept := min(out.Before.Copies, out.Wanted); out.Copies < kept {
		of, fewer := "each", "grange layout copies"
		if usual < kept {
			of, fewer = "those in some buckets", "grange bucket copies"
		}
		out.Problem = fmt.Errorf("%w: only %d zones would store blocks, and there are to be %d copies of %s: assign a "+
			"capacity in another zone first, "+
			"or keep fewer with %q", ErrLayout, out.Copies, kept, of, fewer)
		return out
	}
	if out.Copies == 0 {
		out.Problem = fmt.Errorf("%w: no node would store blocks: assign one a capacity", ErrLayout)
		return out
	}
	out.Plan, out.Problem = layout.Compute(layout.Input{
		Nodes: nodes, Partitions: s.Cluster.Partitions, Copies: out.Copies, Usual: usual,
		Previous: out.Before.Partitions, PreviousUsual: out.Before.UsualCopies(),
	})
	return out
}

// ChooseCopies says how many copies the blocks of a bucket are to have, 0 for as many as the cluster keeps. What is
// staged stays so. Where the bucket has that number already, nothing happens.
func ChooseCopies(ctx context.Context, c *catalog.Client, b id.Bucket, copies int) error {
	_, err := retry.OnConflict(ctx, func() (conflict bool, err error) {
		err = chooseCopiesOnce(ctx, c, b, copies)
		return errors.Is(err, catalog.ErrConflict), err
	})
	return err
}

func chooseCopiesOnce(ctx context.Context, c *catalog.Client, b id.Bucket, copies int) error {
	v, err := c.Read(ctx)
	if err != nil {
		return err
	}
	revision, err := v.Revision()
	if err != nil {
		return err
	}
	s, err := readState(v, revision)
	if err != nil {
		return err
	}
	if now, err := v.Bucket(b); err != nil || now.Copies == copies {
		return err
	}
	return chooseCopies(ctx, c, s, b, copies)
}

func chooseCopies(ctx context.Context, c *catalog.Client, s *State, b id.Bucket, copies int) error {
	before := s.Layout()
	chosen := slices.DeleteFunc(slices.Clone(before.Chosen), func(c catalog.BucketCopies) bool { return c.Bucket == b })
	var nodes []layout.Node
	for _, n := range sortedNodes(s.Nodes) {
		nodes = append(nodes, layout.Node{ID: n.ID, Role: n.Role()})
	}
	most := min(max(copies, wantedCopies(s.Cluster.Copies, chosen)), layout.Zones(nodes))
	if most == 0 {
		return fmt.Errorf("%w: no node stores blocks: assign one a capacity, and apply the layout", ErrLayout)
	}
	plan, err := layout.Compute(layout.Input{
		Nodes: nodes, Partitions: s.Cluster.Partitions, Copies: most, Usual: s.Cluster.Copies,
		Previous: before.Partitions, PreviousUsual: before.UsualCopies(),
	})
	if err != nil {
		return fmt.Errorf("%w: %w", ErrLayout, err)
	}
	return c.ChooseCopies(ctx, b, copies, catalog.Layout{
		Epoch: before.Epoch + 1, Copies: most,
		Partitions: plan.Partitions,
	})
}

// HasStaged tells whether a new layout would change anything that an administrator decides.
func (s *State) HasStaged() bool {
	for _, n := range s.Nodes {
		if n.Proposed != nil {
			return true
		}
	}
	return s.Cluster.StagedCopies > 0
}

// Apply makes a staged layout the current one, with the roles that it follows from. It is catalog.ErrConflict when
// another one came first.
func (t Staged) Apply(ctx context.Context, c *catalog.Client) error {
	if t.Problem != nil {
		return t.Problem
	}
	return c.SetLayout(ctx, catalog.Layout{Epoch: t.Before.Epoch + 1, Copies: t.Copies, Partitions: t.Plan.Partitions},
		t.Roles...)
}

// FirstLayout makes the first layout of a cluster of one node: everything on it. It does nothing when there is a
// layout.
func FirstLayout(ctx context.Context, c *catalog.Client, s *State, self id.Node, role layout.Role) error {
	if s.Cluster.Epoch > 0 {
		return nil
	}
	own := s.Nodes[self]
	own.Proposed = &role
	alone := &State{Cluster: s.Cluster, Nodes: map[id.Node]catalog.Node{self: own}}
	if role.Capacity == 0 {
		return c.UpdateNode(ctx, self, catalog.NodeUpdate{Zone: &role.Zone, Capacity: &role.Capacity, Witness: &role.Witness})
	}
	staged := Stage(alone)
	return staged.Apply(ctx, c)
}

// Forget takes a node that has no role off the list, and expels it. It is catalog.ErrInUse while the node votes in a
// group or a layout names it.
func Forget(ctx context.Context, c *catalog.Client, s *State, n id.Node) error {
	for _, g := range s.Groups {
		for _, m := range g.Members {
			if m.Node == n && !m.Learner {
				return fmt.Errorf("%w: node %s votes in group %d: assign it no capacity and apply the layout first",
					catalog.ErrInUse, n.Short(), g.ID)
			}
		}
	}
	l := s.Layout()
	for _, holders := range l.Partitions {
		if slices.Contains(holders, n) {
			return fmt.Errorf("%w: node %s holds blocks: assign it no capacity and apply the layout first", catalog.ErrInUse,
				n.Short())
		}
	}
	if awaited := l.Awaited(n); len(awaited) > 0 {
		return fmt.Errorf("%w: node %s may have the only copy of blocks until node %s has proven to have them",
			catalog.ErrInUse, n.Short(), awaited[0].Short())
	}
	if err := Expel(ctx, c, n, s.Nodes[n].Name); err != nil {
		return err
	}
	for _, g := range s.Groups {
		for _, m := range g.Members {
			if m.Node != n {
				continue
			}
			if err := c.RemoveMember(ctx, g.ID, m.Replica); err != nil && !errors.Is(err, catalog.ErrNotFound) {
				return err
			}
		}
	}
	return c.RemoveNode(ctx, n)
}
