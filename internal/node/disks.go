package node

import (
	"context"
	"log/slog"

	"grange/internal/admin"
	"grange/internal/cluster/block"
	"grange/internal/cluster/catalog"
	"grange/internal/cluster/clock"
	"grange/internal/cluster/membership"
	"grange/internal/cluster/recovery"
	"grange/internal/node/datadir"
	"grange/internal/node/storage"
)

// openMeta opens the metadata, as soon as its disk has the room that this takes.
func (n *node) openMeta(ctx context.Context) error {
	touched := recovery.LastTouched(n.dir.File(datadir.MetaName))
	n.storage = storage.New(storage.Options{
		Config: &n.c, Dir: n.dir, State: n.state, Go: n.run, Later: n.later, Ended: n.ended, Logger: n.log,
	})
	err := n.storage.OpenMeta(ctx, storage.MetaOptions{
		CacheBytes: n.budget.metaCache, MemTableBytes: n.budget.memTable, Events: n.observer.MetaEvents(),
	})
	if err != nil {
		return err
	}
	n.leapGuard, err = clock.OpenLeapGuard(n.storage.Meta, touched)
	if err != nil {
		return err
	}
	n.upToDate, err = recovery.NewFreshness(n.storage.Meta, touched)
	return err
}

func (n *node) openBlocks(ctx context.Context) error {
	return n.storage.OpenBlocks(ctx, storage.BlockOptions{
		Cluster: n.cluster.ID, QueueBytes: n.budget.blockQueue,
		Events: n.observer.DiskEvents(func(a block.Address) { n.suspect(n.dir.Node, a) }),
	})
}

// ownEntry is what the catalog says of this node.
func (n *node) ownEntry() catalog.Node { return n.members.State().Nodes[n.dir.Node] }

// drainDisk is for adminserver.Options.DrainDisk.
func (n *node) drainDisk(name string, on bool) (admin.Disk, error) {
	return n.storage.DrainDisk(name, on, n.members.State().Cluster.Format)
}

// trustDirectory remembers the directory as it is, so that a later copy of it is noticed. One that is a copy itself is
// trusted only when the others know nothing newer of this node: until then it takes part in no decision
// (raftgroup/core, "Rolled back").
func (n *node) trustDirectory(ctx context.Context) error {
	if n.dir.Copied {
		n.log.LogAttrs(ctx, slog.LevelWarn,
			"the data directory was copied: this node waits until the others confirm that it is up to date",
			slog.String("data_dir", n.dir.Path))
		n.localGroups.AwaitConfirmed(ctx)
	}
	if ctx.Err() != nil {
		return nil //nolint:nilerr // the node is stopping
	}
	return n.dir.RememberKeyFile()
}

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
