package record

import (
	"cmp"
	"context"
	"sync"

	"golang.org/x/sync/semaphore"
)

// Turns lines up the changes that one node makes to the same thing, which would only undo each other's work in Retry.
// The zero value is ready, and a key that nobody waits for takes no memory.
type Turns[K comparable] struct {
	mu sync.Mutex
	of map[K]*turn
}

type turn struct {
	*semaphore.Weighted
	users int
}

// Do calls f when those who came earlier with that key are done, unless ctx ends before.
func (ts *Turns[K]) Do(ctx context.Context, key K, f func() error) error {
	ts.mu.Lock()
	if ts.of == nil {
		ts.of = map[K]*turn{}
	}
	t := cmp.Or(ts.of[key], &turn{Weighted: semaphore.NewWeighted(1)})
	ts.of[key] = t
	t.users++
	ts.mu.Unlock()
	defer func() {
		ts.mu.Lock()
		defer ts.mu.Unlock()
		if t.users--; t.users == 0 {
			delete(ts.of, key)
		}
	}()
	if err := t.Acquire(ctx, 1); err != nil {
		return err
	}
	defer t.Release(1)
	return f()
}
