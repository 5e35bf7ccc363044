package node

import (
	"context"
	"fmt"
	"log/slog"
	"time"

	"grange/internal/admin"
	"grange/internal/cluster/catalog"
	"grange/internal/cluster/membership"
	"grange/internal/lib/format"
	"grange/internal/lib/id"
)

// keepFormat notes the cluster's format in the data directory, so that a program which is too old for it does not start
// there, and brings node-key into the form that goes with it.
func (n *node) keepFormat(s *membership.State) {
	err := n.dir.RaiseFormat(s.Cluster.Format)
	if err == nil && s.Cluster.Format > 0 {
		err = n.dir.SettleKey()
	}
	if err != nil {
		n.log.LogAttrs(context.Background(), slog.LevelWarn,
			"the data directory could not be marked with the cluster's format",
			slog.Any("error", err))
	}
}

// Upgrade implements adminserver.Cluster. It answers from memory, so that it works while the cluster cannot decide.
func (c clusterAPI) Upgrade(ctx context.Context) (admin.Upgrade, error) {
	s := c.n.members.State()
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
		left, err := membership.BackFor(c.n.catalog.View(), s)
		if err != nil {
			return admin.Upgrade{}, err
		}
		out.BackUntil = new(time.Now().Add(left).Truncate(time.Minute).UTC())
	}
	return out, nil
}

// FinishUpgrade implements adminserver.Cluster.
func (c clusterAPI) FinishUpgrade(ctx context.Context, o admin.FinishUpgradeOptions) (admin.Upgrade, error) {
	if _, err := c.decided(ctx); err != nil {
		return admin.Upgrade{}, err
	}
	for _, name := range o.Without {
		if err := c.upgradeWithout(ctx, name); err != nil {
			return admin.Upgrade{}, err
		}
	}
	s, err := c.fresh(ctx)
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
	if err := c.n.catalog.RaiseFormat(ctx, s.Readable()); err != nil {
		return admin.Upgrade{}, err
	}
	if _, err := c.fresh(ctx); err != nil {
		return admin.Upgrade{}, err
	}
	return c.Upgrade(ctx)
}

// upgradeWithout has the catalog expect that a dead node comes back with the new program only. Else one that ran the
// old program would hold the upgrade up for ever, since it cannot be forgotten before that is finished. Should it start
// with the old one first, it says so, and is waited for again.
func (c clusterAPI) upgradeWithout(ctx context.Context, name string) error {
	s, err := c.fresh(ctx)
	if err != nil {
		return err
	}
	n, err := find(s, name)
	if err != nil {
		return err
	}
	if n.ID == c.n.dir.Node || c.n.rpc.Up(n.ID) {
		return &admin.Error{Code: admin.InUse, Message: fmt.Sprintf("node %s is up: upgrade it", n.ID.Short())}
	}
	return c.n.catalog.UpdateNode(ctx, n.ID, catalog.NodeUpdate{Format: new(format.Current)})
}
