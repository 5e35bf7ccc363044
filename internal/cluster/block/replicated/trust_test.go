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

// twoHomes is a world of two nodes that hold everything and a witness.
func twoHomes(t *testing.T) *world {
	w := newWorld(t, 3, replicated.Settings{})
	homes, all := w.all(2), w.all(3)
	w.mu.holders, w.mu.trustees = func(block.Address) []block.Holder { return homes },
		[]block.Trustee{{Holder: all[2], Witness: true}}
	return w
}

func TestTwoHomesAndAWitnessTakeWritesWhileOneHomeIsAway(t *testing.T) {
	const home, other, witness = 0, 1, 2
	cases := map[string]struct {
		at     int // who is asked to store the block
		change func(w *world)
		err    error
		within time.Duration
		have   []int // who has it then
	}{
		"both are there": {home, func(*world) {}, nil, 0, []int{home, other}},
		"one is away": {
			home, func(w *world) { w.isolate(other, true) }, nil, 0,
			[]int{home, witness},
		},
		"one is away, and the witness is asked": {
			witness, func(w *world) { w.isolate(other, true) }, nil, 0,
			[]int{home, witness},
		},
		"the disk of one is broken": {
			home,
			func(w *world) { w.nodes[other].local.onPut(always(block.ErrReadOnly)) }, nil, 0,
			[]int{home, witness},
		},
		"one fails, though it is up": {
			home, func(w *world) { w.set(w.mu.unknown, home, other, true) }, nil,
			2 * time.Second,
			[]int{home, witness},
		},
		"one is away, and the witness has no room": {
			home, func(w *world) { w.isolate(other, true); w.nodes[witness].local.onPut(always(block.ErrNoSpace)) }, nil, 0,
			[]int{home},
		},
		"one is full": {
			home, func(w *world) { w.nodes[other].local.onPut(always(block.ErrNoSpace)) }, block.ErrNoSpace, 0, nil,
		},
		"only one home is there": {
			home, func(w *world) { w.isolate(other, true); w.isolate(witness, true) }, replicated.ErrUnavailable, 0, nil,
		},
	}
	for name, c := range cases {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				w := twoHomes(t)
				c.change(w)
				data := content(1, 100_000)
				addr := blocktest.Addr(1, data)
				ctx, cancel := context.WithTimeout(t.Context(), 10*time.Second)
				defer cancel()
				begun := time.Now()
				if err := w.nodes[c.at].Put(ctx, addr, 1, data); !errors.Is(err, c.err) {
					t.Fatalf("got %v, want %v", err, c.err)
				}
				if took := time.Since(begun); c.err == nil && took > c.within {
					t.Errorf("it took %v", took)
				}
				if c.err != nil {
					return
				}
				synctest.Wait()
				for i, n := range w.nodes {
					want := false
					for _, have := range c.have {
						want = want || have == i
					}
					if got := n.has(addr, data); got != want {
						t.Errorf("node %d has the block: %v, want %v", i, got, want)
					}
				}
				if len(c.have) == 2 && c.have[1] == other {
					return
				}
				w.heal()
				w.nodes[other].local.onPut(nil)
				time.Sleep(2 * time.Minute) // it rested after failures
				must(t, w.nodes[c.at].deliver())
				if !w.nodes[other].has(addr, data) {
					t.Error("the home that was away did not get its copy")
				}
			})
		})
	}
}

// With two copies in three homes, the third home stands in for one that is away. It has to have room, as every home.
func TestAThirdHomeKeepsTheCopyOfOneThatIsAway(t *testing.T) {
	for name, full := range map[string]bool{"with room": false, "full": true} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				w := twoHomes(t)
				w.mu.trustees[0].Witness = false
				w.isolate(1, true)
				want := error(nil)
				if full {
					want = block.ErrNoSpace
					w.nodes[2].local.onPut(always(block.ErrNoSpace))
				}
				data := content(1, 100_000)
				addr := blocktest.Addr(1, data)
				if err := w.nodes[0].Put(t.Context(), addr, 1, data); !errors.Is(err, want) {
					t.Fatalf("got %v, want %v", err, want)
				}
				if !full && !w.nodes[2].has(addr, data) {
					t.Error("the third home does not have the block")
				}
			})
		})
	}
}
