package migrate

import (
	"context"
	"fmt"
	"sync/atomic"
	"time"

	"grange/internal/admin/adminclient"
)

const (
	// outageTimeout is how long one call waits for any node to answer: enough for a reboot.
	outageTimeout = 5 * time.Minute
	minRetryPause = 100 * time.Millisecond
	maxRetryPause = 3 * time.Second
)

// Target is the cluster, reached through the admin API of one or more of its nodes.
type Target struct {
	clients []*adminclient.Client
	current atomic.Uint64 // modulo len(clients), the node in use

	// Waiting, if set, is called before each retry with the failure.
	Waiting func(err error)
}

// NewTarget returns a target that uses the first node for as long as it answers, and then the others in turn.
func NewTarget(first *adminclient.Client, others ...*adminclient.Client) *Target {
	return &Target{clients: append([]*adminclient.Client{first}, others...)}
}

// Do calls the cluster. While nodes are unreachable or unavailable it repeats call, so call must be idempotent and
// must open any request body anew.
func (t *Target) Do(ctx context.Context, call func(*adminclient.Client) error) error {
	var deadline time.Time
	for pause := minRetryPause; ; pause = min(2*pause, maxRetryPause) {
		node := t.current.Load()
		err := call(t.clients[node%uint64(len(t.clients))])
		if !isTransient(err) || ctx.Err() != nil {
			return err
		}
		if deadline.IsZero() {
			deadline = time.Now().Add(outageTimeout)
		}
		if time.Now().After(deadline) {
			return fmt.Errorf("no node has answered for %s: %w", outageTimeout, err)
		}
		// Of the concurrent calls that meet one failure, only the first moves on.
		t.current.CompareAndSwap(node, node+1)
		if t.Waiting != nil {
			t.Waiting(err)
		}
		select {
		case <-time.After(pause):
		case <-ctx.Done():
			return ctx.Err()
		}
	}
}

// Call is [Target.Do] for a call with a result.
func Call[T any](ctx context.Context, t *Target, call func(*adminclient.Client) (T, error)) (T, error) {
	var result T
	err := t.Do(ctx, func(c *adminclient.Client) (err error) {
		result, err = call(c)
		return err
	})
	return result, err
}
