package clusteradmin

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"grange/internal/admin"
	"grange/internal/cluster/membership"
	"grange/internal/cluster/recovery"
	"grange/internal/ops/health"
)

// Recovery implements adminserver.Cluster: what is left, and what a recovery would do.
func (c *Service) Recovery(ctx context.Context) (admin.Recovery, error) {
	_, _, view, err := c.planRecovery(ctx)
	return view, err
}

func (c *Service) planRecovery(
	ctx context.Context,
) (membership.Recovery, []membership.Survivor, admin.Recovery, error) {
	view := admin.Recovery{ReadsStale: c.o.Quorum.AllReads(), Left: []admin.Survivor{}, Lost: []admin.LostNode{}}
	survivors, err := c.o.Recovery.Survivors(ctx)
	if err != nil {
		return membership.Recovery{}, nil, view, &admin.Error{Code: admin.InUse, Message: err.Error()}
	}
	s := c.o.Members.State()
	plan, err := membership.PlanRecovery(s, survivors)
	if err != nil {
		view.Problem = problemText(err)
	}
	for _, left := range survivors {
		kept := 0
		for _, k := range plan.Kept {
			if k.Node == left.Node {
				kept++
			}
		}
		view.Left = append(view.Left, admin.Survivor{
			Node: left.Node.String(), Name: s.Nodes[left.Node].Name, Zone: s.Nodes[left.Node].Zone,
			Groups: len(left.Replicas), Newest: kept, UpTo: left.UpTo,
		})
	}
	for _, info := range membership.NodesByZone(s) {
		if slices.Contains(plan.Lost, info.ID) {
			view.Lost = append(view.Lost, admin.LostNode{Node: info.ID.String(), Name: info.Name, Zone: info.Zone})
		}
	}
	return plan, survivors, view, nil
}

// Recover implements adminserver.Cluster.
func (c *Service) Recover(ctx context.Context, lost []string) (admin.Recovery, error) {
	plan, survivors, view, err := c.planRecovery(ctx)
	if err != nil {
		return view, err
	}
	if view.Problem != "" {
		return view, &admin.Error{Code: admin.Invalid, Message: view.Problem}
	}
	named := make([]string, 0, len(lost))
	for _, name := range lost {
		n, err := FindNode(c.o.Members.State(), name)
		if err != nil {
			return view, err
		}
		named = append(named, n.ID.String())
	}
	for _, n := range view.Lost {
		if !slices.Contains(named, n.Node) {
			return view, &admin.Error{Code: admin.InUse, Message: fmt.Sprintf(
				"node %s is away, too, and was not named: look again at \"grange recover\"", health.Called(n.Name, n.Node))}
		}
	}
	if len(view.Lost) == 0 || len(view.Lost) != len(lost) {
		return view, &admin.Error{
			Code:    admin.InUse,
			Message: "other nodes are away than were named: look again at \"grange recover\"",
		}
	}
	err = c.o.Recovery.Execute(ctx, plan, survivors)
	if refused, ok := errors.AsType[*recovery.PeerError](err); ok {
		return view, &admin.Error{Code: admin.InUse, Message: refused.Error()}
	}
	return view, err
}

// ReadStale implements adminserver.Cluster.
func (c *Service) ReadStale(_ context.Context, on bool) error {
	c.o.Quorum.SetAllReads(on)
	return nil
}
