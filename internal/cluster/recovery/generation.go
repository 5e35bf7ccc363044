package recovery

import (
	"context"
	"fmt"
	"time"

	"grange/internal/cluster/catalog"
	"grange/internal/raft/raftgroup"
)

// BeginGeneration raises the history generation if this node has just been left with the only catalog. The node calls
// it before it serves, so that no client sees the older state under the old generation. The other survivors get the
// catalog only after Finish.
func (c *Coordinator) BeginGeneration(ctx context.Context) error {
	r, ok, err := readRecovery(c.o.Store)
	if err != nil || !ok || !r.Applied {
		return err
	}
	// Without a fence: no request is under way, and index groups on other survivors cannot be reached yet.
	direct := catalog.NewClient(c.o.Groups, c.o.Store, nil)
	ctx, cancel := context.WithTimeout(ctx, 5*time.Minute)
	defer cancel()
	for {
		err := c.o.RaiseGeneration(ctx, direct)
		if err == nil {
			return nil
		}
		select {
		case <-ctx.Done():
			return fmt.Errorf("raise the history generation after the recovery: %w", err)
		case <-time.After(raftgroup.DefaultTick):
		}
	}
}
