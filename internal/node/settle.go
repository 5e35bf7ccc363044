package node

import (
	"context"
	"log/slog"
	"time"

	"grange/internal/lib/format"
)

const settleTimeout = 10 * time.Second

// settle makes the index refuse records whose blocks were placed by an older layout: see repair.Options.
func (n *node) settle(ctx context.Context, epoch uint64) bool {
	n.keeper.Adopt(epoch)
	if n.members.State().Cluster.Format < format.Two {
		return false
	}
	ctx, cancel := context.WithTimeout(ctx, settleTimeout)
	defer cancel()
	err := n.store.RequireLayout(ctx, epoch)
	if err != nil && ctx.Err() == nil {
		n.log.LogAttrs(ctx, slog.LevelDebug, "uploads may still place blocks by an older layout", slog.Any("error", err))
	}
	return err == nil
}
