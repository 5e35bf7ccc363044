package node

import (
	"context"
	"errors"
	"fmt"
	"time"

	"grange/internal/cluster/diskspace"
	"grange/internal/lib/id"
)

// stuck tells why the process does no work. It asks no other node: a restart brings back neither a majority nor room
// on a disk.
func (n *node) stuck(ctx context.Context) error {
	if n.room.Level() >= diskspace.Halted { // writes wait for room on purpose
		return nil
	}
	looked := n.health.looked.Load()
	if age := time.Since(time.Unix(0, looked)); looked != 0 && age > healthOld {
		return fmt.Errorf("the health check has not ended for %s", age.Round(time.Second))
	}
	ctx, cancel := context.WithTimeout(ctx, livenessTimeout)
	defer cancel()
	if _, err := n.groups.Status(ctx, id.SystemGroup); errors.Is(err, context.DeadlineExceeded) {
		return errors.New("the consensus loop does not answer")
	}
	return nil
}

// livenessTimeout is how long the consensus loop may take to answer a question that needs no other node.
const livenessTimeout = 10 * time.Second
