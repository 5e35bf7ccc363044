package node

import (
	"context"
	"log/slog"
	"time"

	"github.com/dustin/go-humanize"

	"grange/internal/cluster/catalog"
	"grange/internal/cluster/rebalance"
)

// amplePart is the part of a disk, one in so many, that must be free for copies to stay that others have taken over.
const amplePart = 5

func (n *node) newSurplus() *rebalance.Worker {
	return rebalance.New(rebalance.Options{
		Self: n.dir.Node, Keeper: n.keeper,
		Known: func() catalog.Layout { return n.members.State().Layout() },
		Newest: func(ctx context.Context) (catalog.Layout, error) {
			v, err := n.catalog.Read(ctx)
			if err != nil {
				return catalog.Layout{}, err
			}
			return v.Layout()
		},
		Up: n.rpc.Up, Raise: n.remote.Raise, Patience: n.patience,
		Deleted: func(copies int, bytes int64) {
			n.log.LogAttrs(context.Background(), slog.LevelInfo, "copies were deleted that other nodes have taken over",
				slog.Int("copies", copies), slog.String("bytes", humanize.IBytes(uint64(bytes))))
		},
	})
}

// patience is how long this node keeps copies that others have taken over: the layout may change back. With little room
// they go at once.
func (n *node) patience() time.Duration {
	if n.isShort() || n.members.State().Nodes[n.dir.Node].Witness {
		return 0 // a witness keeps copies in trust, and needs its little room for the next ones
	}
	for _, d := range n.blocks.Stats() {
		if d.Space.Free < d.Space.Capacity/amplePart {
			return 0
		}
	}
	return n.c.GCGrace
}
