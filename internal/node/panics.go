package node

import (
	"context"
	"time"

	"grange/internal/lib/panics"
)

// restartAfterPanic wraps a loop that runs until ctx ends, so that it starts again a while after a panic.
func restartAfterPanic(task string, loop func(context.Context) error) func(context.Context) error {
	return func(ctx context.Context) error {
		for {
			if err := panics.Do(task, func() error { return loop(ctx) }); !panics.Is(err) {
				return err
			}
			select {
			case <-ctx.Done():
				return nil
			case <-time.After(10 * time.Second):
			}
		}
	}
}
