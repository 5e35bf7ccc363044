package record

import (
	"context"
	"math/rand/v2"
	"time"

	"grange/internal/store"
)

// Retry calls attempt while it says that another node came first, with random pauses of up to the time that it took.
// After 100 attempts it is store.ErrUnavailable.
func Retry(ctx context.Context, attempt func() (again bool, err error)) error {
	for range 100 {
		began := time.Now()
		if again, err := attempt(); !again {
			return err
		}
		select {
		case <-ctx.Done():
			return ctx.Err()
		case <-time.After(rand.N(min(time.Since(began), time.Second) + time.Millisecond)): //nolint:gosec // no secret
		}
	}
	return store.ErrUnavailable
}
