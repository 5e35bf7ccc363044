package replicated_test

import (
	"bytes"
	"context"
	"errors"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"grange/internal/cluster/block"
	"grange/internal/cluster/block/blocktest"
	"grange/internal/cluster/block/replicated"
	"grange/internal/lib/id"
)

// stored is a world of n nodes in which those of at have the block.
func stored(t *testing.T, n int, at ...int) (w *world, addr block.Address, data []byte) {
	w = newWorld(t, n, replicated.Settings{})
	data = content(1, 100_000)
	addr = blocktest.Addr(1, data)
	for _, i := range at {
		must(t, w.nodes[i].local.Put(t.Context(), addr, 1, data))
	}
	return w, addr, data
}

// readWithin reads the block at node 0 and fails if it is wrong or late.
func readWithin(t *testing.T, w *world, addr block.Address, data []byte, limit time.Duration) {
	t.Helper()
	begun := time.Now()
	got, err := blocktest.Read(t.Context(), w.nodes[0], addr, len(data))
	if err != nil || !bytes.Equal(got, data) {
		t.Fatalf("got %d bytes, %v", len(got), err)
	}
	if took := time.Since(begun); took > limit {
		t.Errorf("the read took %v, want at most %v", took, limit)
	}
}

func TestReadFindsTheBlockWhereverItIs(t *testing.T) {
	tests := map[string]struct {
		at   []int
		down []int
	}{
		"at this node":                               {at: []int{0}, down: []int{1, 2, 3}},
		"at another holder":                          {at: []int{2}},
		"at another holder, with one down":           {at: []int{2}, down: []int{1}},
		"only at a node of an older layout":          {at: []int{3}},
		"at an older one, with the holders all down": {at: []int{3}, down: []int{1, 2}},
	}
	for name, c := range tests {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				w, addr, data := stored(t, 4, c.at...)
				w.mu.holders = func(block.Address) []block.Holder { return w.all(3) }
				for _, n := range c.down {
					w.isolate(n, true)
				}
				readWithin(t, w, addr, data, 10*time.Millisecond)
				if info, err := w.nodes[0].Stat(t.Context(), addr); err != nil || info.Size != len(data) {
					t.Errorf("stat: got %+v, %v", info, err)
				}
			})
		})
	}
}

func TestNotFoundIsSaidOnlyWhenAllNodesSaidSo(t *testing.T) {
	addr := blocktest.Addr(1, []byte("nobody has this"))
	tests := map[string]struct {
		prepare func(w *world)
		want    error
	}{
		"all say no":                 {func(*world) {}, block.ErrNotFound},
		"a holder is down":           {func(w *world) { w.isolate(1, true) }, replicated.ErrUnavailable},
		"a holder cannot be reached": {func(w *world) { w.set(w.mu.unknown, 0, 2, true) }, replicated.ErrUnavailable},
		"a holder keeps silent":      {func(w *world) { w.set(w.mu.silent, 0, 2, true) }, replicated.ErrUnavailable},
		"a holder's disk cannot tell": {
			func(w *world) { w.nodes[1].local.onRead(always(errors.New("I/O error"))) },
			replicated.ErrUnavailable,
		},
		"this node's disk cannot tell": {
			func(w *world) { w.nodes[0].local.onRead(always(errors.New("I/O error"))) },
			replicated.ErrUnavailable,
		},
		"a node of an old layout is off": {func(w *world) { w.isolate(3, true) }, replicated.ErrUnavailable},
		"a copy is corrupt, others say no": {func(w *world) {
			w.nodes[1].local.onRead(always(block.ErrCorrupt))
		}, block.ErrCorrupt},
	}
	for name, c := range tests {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				w := newWorld(t, 4, replicated.Settings{})
				w.mu.holders = func(block.Address) []block.Holder { return w.all(3) }
				c.prepare(w)
				ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
				defer cancel()
				_, err := w.nodes[0].ReadAt(ctx, addr, make([]byte, 10), 0)
				if !errors.Is(err, c.want) {
					t.Errorf("got %v, want %v", err, c.want)
				}
				if !errors.Is(c.want, block.ErrNotFound) && errors.Is(err, block.ErrNotFound) {
					t.Errorf("%v looks like a block that does not exist", err)
				}
			})
		})
	}
}

func TestReadOnAGatewayWithoutALayoutIsNotANo(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newWorld(t, 0, replicated.Settings{})
		g := w.gateway()
		ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
		defer cancel()
		addr := blocktest.Addr(1, []byte("x"))
		if _, err := g.ReadAt(ctx, addr, make([]byte, 1), 0); !errors.Is(err, replicated.ErrUnavailable) {
			t.Errorf("got %v, want ErrUnavailable", err)
		}
	})
}

// A block moves from node 2 to node 1: each time when node 1 has been asked and node 2 has not.
func TestBlockThatMovesWhileNodesAreAskedIsFound(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w, addr, data := stored(t, 3, 2)
		w.delay(0, 2, time.Millisecond) // farther away than node 1
		moved := false
		move := func() {
			moved = true
			_ = w.nodes[1].local.Put(t.Context(), addr, 1, data)
			_ = w.nodes[2].local.Delete(t.Context(), addr, 2)
		}
		w.nodes[1].local.onRead(func(context.Context) error {
			if moved {
				return nil
			}
			time.AfterFunc(100*time.Microsecond, move)
			return block.ErrNotFound
		})
		readWithin(t, w, addr, data, time.Second)
		if !moved {
			t.Error("the block did not move")
		}
	})
}

func TestReadWaitsForANodeThatComesBack(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w, addr, data := stored(t, 3, 2)
		w.isolate(2, true)
		time.AfterFunc(10*time.Second, func() { w.isolate(2, false) })
		readWithin(t, w, addr, data, 12*time.Second)
	})
}

func TestNearestCopyIsReadFirst(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w, addr, data := stored(t, 4, 1, 2, 3)
		w.delay(0, 1, 80*time.Millisecond)
		w.delay(0, 2, 5*time.Millisecond)
		w.delay(0, 3, 40*time.Millisecond)
		readWithin(t, w, addr, data, 6*time.Millisecond)
		if s := w.nodes[0].Stats(); s.Hedges != 0 || s.ReadsRemote != 1 {
			t.Errorf("got %+v, want one read of one node", s)
		}
	})
}

func TestSilentNodeIsHedged(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w, addr, data := stored(t, 3, 1, 2)
		w.set(w.mu.silent, 0, 1, true)
		w.delay(0, 2, 5*time.Millisecond)
		readWithin(t, w, addr, data, 40*time.Millisecond)
		if s := w.nodes[0].Stats(); s.Hedges != 1 || s.HedgesWon != 1 {
			t.Errorf("got %+v, want one hedge that won", s)
		}
	})
}

func TestHedgesStayRareWhenAllIsSlow(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w, addr, data := stored(t, 3, 1, 2)
		for _, n := range w.nodes[1:] {
			n.local.onRead(func(context.Context) error { time.Sleep(300 * time.Millisecond); return nil })
		}
		for range 100 {
			readWithin(t, w, addr, data, time.Second)
		}
		if s := w.nodes[0].Stats(); s.Hedges > 30 {
			t.Errorf("%d hedges for 100 reads, want few", s.Hedges)
		}
	})
}

func TestUsualSlownessOfANodeIsNotHedged(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w, addr, data := stored(t, 3, 1, 2)
		w.delay(0, 2, time.Millisecond)
		w.nodes[1].local.onRead(func(context.Context) error { time.Sleep(60 * time.Millisecond); return nil })
		for range 20 {
			readWithin(t, w, addr, data, time.Second)
		}
		before := w.nodes[0].Stats().Hedges
		for range 50 {
			readWithin(t, w, addr, data, time.Second)
		}
		if got := w.nodes[0].Stats().Hedges - before; got != 0 {
			t.Errorf("%d hedges of a node that is as slow as always, want none", got)
		}
	})
}

func TestCorruptAndMissingCopiesAreReportedAndAnotherIsRead(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w, addr, data := stored(t, 4, 1, 3)
		w.mu.holders = func(block.Address) []block.Holder { return w.all(3) }
		w.nodes[1].local.onRead(always(block.ErrCorrupt))
		readWithin(t, w, addr, data, 10*time.Millisecond)
		n := w.nodes[0]
		if !slices.Equal(n.mu.corrupt, []id.Node{nodeID(1)}) {
			t.Errorf("corrupt at %v, want at node 1", n.mu.corrupt)
		}
		slices.SortFunc(n.mu.missing, func(a, b id.Node) int { return bytes.Compare(a[:], b[:]) })
		if !slices.Equal(n.mu.missing, []id.Node{nodeID(0), nodeID(2)}) {
			t.Errorf("missing at %v, want at nodes 0 and 2", n.mu.missing)
		}
	})
}

func TestReadThatStopsHalfWayIsReadFromAnother(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newWorld(t, 3, replicated.Settings{})
		data := content(1, 1<<20)
		addr := blocktest.Addr(1, data)
		for _, n := range w.nodes[1:] {
			must(t, n.local.Put(t.Context(), addr, 1, data))
		}
		reads := 0
		w.nodes[1].local.onRead(func(context.Context) error {
			if reads++; reads == 3 {
				return block.ErrCorrupt
			}
			return nil
		})
		readWithin(t, w, addr, data, 10*time.Millisecond)
		if !slices.Equal(w.nodes[0].mu.corrupt, []id.Node{nodeID(1)}) || reads != 3 {
			t.Errorf("corrupt at %v after %d reads, want at node 1 after 3", w.nodes[0].mu.corrupt, reads)
		}
	})
}

func TestCancelledReadEndsAtOnce(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w, addr, _ := stored(t, 3, 1)
		w.set(w.mu.silent, 0, 1, true)
		ctx, cancel := context.WithTimeout(t.Context(), 100*time.Millisecond)
		defer cancel()
		begun := time.Now()
		_, err := w.nodes[0].ReadAt(ctx, addr, make([]byte, 10), 0)
		if took := time.Since(begun); !errors.Is(err, context.DeadlineExceeded) || took > 110*time.Millisecond {
			t.Errorf("got %v after %v", err, took)
		}
	})
}

// A node that heard nothing of the cluster for a while knows none of those to which the block has moved.
func TestABlockIsSoughtByTheNewestLayoutBeforeItIsNowhere(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newWorld(t, 3, replicated.Settings{})
		data := content(1, 1000)
		addr := blocktest.Addr(1, data)
		must(t, w.nodes[2].local.Put(t.Context(), addr, 1, data))
		hide := func(noNews error) {
			w.mu.Lock()
			defer w.mu.Unlock()
			w.mu.holders = func(block.Address) []block.Holder { return w.all(2) }
			w.mu.unheard, w.mu.noNews = map[id.Node]bool{w.nodes[2].id: true}, noNews
		}
		hide(nil)
		if _, err := blocktest.Read(t.Context(), w.nodes[0], addr, len(data)); err != nil {
			t.Errorf("got %v", err)
		}
		must(t, w.nodes[2].local.Delete(t.Context(), addr, 9))
		hide(errors.New("no leader"))
		ctx, cancel := context.WithTimeout(t.Context(), time.Second)
		defer cancel()
		if _, err := blocktest.Read(ctx, w.nodes[0], addr, len(data)); !errors.Is(err, replicated.ErrUnavailable) {
			t.Errorf("while nobody can say who may have it: got %v, want %v", err, replicated.ErrUnavailable)
		}
	})
}
