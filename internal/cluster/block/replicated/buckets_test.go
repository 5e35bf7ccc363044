package replicated_test

import (
	"context"
	"errors"
	"testing"
	"testing/synctest"
	"time"

	"grange/internal/cluster/block"
	"grange/internal/cluster/block/blocktest"
	"grange/internal/cluster/block/replicated"
)

// Of films there are two copies, of letters three, in three homes.
func TestTheMajorityIsThatOfTheBucket(t *testing.T) {
	const films, letters = 1, 2
	synctest.Test(t, func(t *testing.T) {
		w := newWorld(t, 3, replicated.Settings{})
		w.mu.holders = func(a block.Address) []block.Holder {
			if a.Bucket == films {
				return w.all(2)
			}
			return w.all(3)
		}
		put := func(at *node, a block.Address, data []byte) error {
			ctx, cancel := context.WithTimeout(t.Context(), 10*time.Second)
			defer cancel()
			return at.Put(ctx, a, 1, data)
		}
		data := content(1, 100_000)
		film, letter := blocktest.Addr(films, data), blocktest.Addr(letters, data)
		must(t, put(w.nodes[2], film, data)) // which holds no films itself
		if w.nodes[2].has(film, data) || !w.nodes[0].has(film, data) || !w.nodes[1].has(film, data) {
			t.Error("a film is not in exactly its two homes")
		}
		w.isolate(1, true)
		must(t, put(w.nodes[0], letter, data))
		if err := put(w.nodes[0], blocktest.Addr(films, content(2, 100)), content(2, 100)); !errors.Is(err,
			replicated.ErrUnavailable) {
			t.Errorf("one home of two, and nobody keeps copies in trust: got %v, want %v", err, replicated.ErrUnavailable)
		}
		w.isolate(1, false)

		// There were three copies of a film, and there are two. The hint for the third home is dropped.
		must(t, w.nodes[0].deliver())
		older := content(3, 100)
		w.isolate(2, true)
		w.mu.holders = func(block.Address) []block.Holder { return w.all(3) }
		must(t, put(w.nodes[0], blocktest.Addr(films, older), older))
		w.mu.holders = func(block.Address) []block.Holder { return w.all(2) }
		w.isolate(2, false)
		must(t, w.nodes[0].deliver())
		if w.nodes[2].has(blocktest.Addr(films, older), older) || len(w.nodes[0].Stats().PendingHints) > 0 {
			t.Error("a copy is delivered to a home that has no films any more")
		}
	})
}
