package node

import (
	"context"
	"time"

	"grange/internal/cluster/recovery"
)

// applyRecovery carries out an approved recovery plan, before any group is opened.
func (n *node) applyRecovery(ctx context.Context) error {
	return recovery.Apply(ctx, n.storage.Meta, n.dir.Node, n.log)
}

// restartSoon restarts the node after a second, so that the answer to the current call is sent first.
func (n *node) restartSoon() {
	n.run("recovery", func(ctx context.Context) error {
		select {
		case <-ctx.Done():
			return nil
		case <-time.After(time.Second):
			return ErrRestart
		}
	})
}
