package clusteradmin

import (
	"context"
	"fmt"
	"time"

	"grange/internal/admin"
	"grange/internal/cluster/catalog"
	"grange/internal/cluster/membership"
	"grange/internal/lib/format"
	"grange/internal/lib/id"
)

// Upgrade implements adminserver.Cluster. It answers from memory, so that it works while the cluster cannot decide.
func (c *Service) Upgrade(ctx context.Context) (admin.Upgrade, error) {
	s := c.o.Members.State()
	nodes, err := c.Nodes(ctx)
	if err != nil {
		return admin.Upgrade{}, err
	}
	out := admin.Upgrade{Format: s.Cluster.Format, Newest: s.Cluster.Format}
	for _, info := range nodes {
		who, err := id.ParseNode(info.ID)
		if err != nil {
			return admin.Upgrade{}, err
		}
		reads := s.Nodes[who].Format
		out.Newest = max(out.Newest, reads)
		out.Nodes = append(out.Nodes, admin.UpgradeNode{
			Node: info.ID, Name: info.Name, Zone: info.Zone,
			Version: info.Version, Format: reads, Up: info.Up,
		})
	}
	if s.Readable() > s.Cluster.Format {
		left, err := membership.BackFor(c.o.Catalog.View(), s)
		if err != nil {
			return admin.Upgrade{}, err
		}
		out.BackUntil = new(time.Now().Add(left).Truncate(time.Minute).UTC())
	}
	return out, nil
}

// FinishUpgrade implements adminserver.Cluster.
func (c *Service) FinishUpgrade(ctx context.Context, o admin.FinishUpgradeOptions) (admin.Upgrade, error) {
	if _, err := c.FreshForChange(ctx); err != nil {
		return admin.Upgrade{}, err
	}
	for _, name := range o.Without {
		if err := c.upgradeWithout(ctx, name); err != nil {
			return admin.Upgrade{}, err
		}
	}
	s, err := c.Fresh(ctx)
	if err != nil {
		return admin.Upgrade{}, err
	}
	u, err := c.Upgrade(ctx)
	if err != nil {
		return admin.Upgrade{}, err
	}
	if len(u.Behind()) > 0 {
		return admin.Upgrade{}, &admin.Error{Code: admin.InUse, Message: u.String() +
			"; one that is dead can be left out with \"grange upgrade finish --without NODE\""}
	}
	if err := c.o.Catalog.RaiseFormat(ctx, s.Readable()); err != nil {
		return admin.Upgrade{}, err
	}
	if _, err := c.Fresh(ctx); err != nil {
		return admin.Upgrade{}, err
	}
	return c.Upgrade(ctx)
}

// upgradeWithout has the catalog expect that a dead node comes back with the new program only. Else one that ran the
// old program would hold the upgrade up for ever, since it cannot be forgotten before that is finished. Should it start
// with the old one first, it says so, and is waited for again.
func (c *Service) upgradeWithout(ctx context.Context, name string) error {
	s, err := c.Fresh(ctx)
	if err != nil {
		return err
	}
	n, err := FindNode(s, name)
	if err != nil {
		return err
	}
	if n.ID == c.o.Self || c.o.Network.Up(n.ID) {
		return &admin.Error{Code: admin.InUse, Message: fmt.Sprintf("node %s is up: upgrade it", n.ID.Short())}
	}
	return c.o.Catalog.UpdateNode(ctx, n.ID, catalog.NodeUpdate{Format: new(format.Current)})
}
