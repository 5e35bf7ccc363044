package node

import (
	"context"
	"log/slog"

	"grange/internal/node/bootstrap"
	"grange/internal/ops/health"
	"grange/internal/store/access"
)

// firstStart makes the key and the bucket of the environment, once, and then lets the data directory be complete.
func (n *node) firstStart(ctx context.Context) error {
	made := !n.dir.Identity.Ready && len(n.members.State().Nodes) <= 1
	if !n.dir.Identity.Ready {
		err := bootstrap.Run(ctx, bootstrap.Options{
			Wanted: n.o.Loaded.FirstStart, NewStore: made, Catalog: n.catalog, People: n.people,
			Buckets: n.bucketDefaults(), Logger: n.log,
		})
		if err != nil {
			return err
		}
	}
	if doubt := health.CapacityDoubt(int64(n.c.Capacity), n.storage.Capacity()); doubt != "" && !n.dir.Identity.Ready {
		n.log.LogAttrs(ctx, slog.LevelWarn, "the capacity may be wrong: check --capacity", slog.String("doubt", doubt))
	}
	if err := n.dir.Remember(n.storage.Blocks.Disks()); err != nil {
		return err
	}
	if made { // a start that was refused says only why
		n.log.LogAttrs(ctx, slog.LevelInfo,
			"first start: made a new, empty store, since nothing was in the data directory; is its disk mounted?",
			slog.String("data_dir", n.dir.Path))
	}
	return nil
}

func (n *node) bucketDefaults() bootstrap.BucketDefaults {
	return bootstrap.BucketDefaults{
		Self: n.dir.Node, Catalog: n.catalog, Setting: access.NewBuckets(n.c.NewBuckets), Logger: n.log,
	}
}
