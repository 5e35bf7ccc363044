package replicated_test

import (
	"testing"
	"testing/synctest"
	"time"

	"grange/internal/cluster/block"
	"grange/internal/cluster/block/blocktest"
	"grange/internal/cluster/block/replicated"
	"grange/internal/lib/id"
)

func TestCopiesWithoutMemoryAreLeftToHints(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newWorld(t, 5, replicated.Settings{BackgroundBytes: 16 << 20})
		w.set(w.mu.silent, 0, 3, true)
		w.set(w.mu.silent, 0, 4, true)
		for i := range 3 {
			data := content(uint64(2*i+1), block.SizeMax)
			must(t, w.nodes[0].Put(t.Context(), blocktest.Addr(1, data), 1, data))
		}
		synctest.Wait()
		s := w.nodes[0].Stats()
		if s.BackgroundBytes != 8<<20 || s.Behind != 2 || w.nodes[0].pending() != 4 {
			t.Errorf("got %+v, want one block of 8 MiB under way to both, and two hints for each", s)
		}
	})
}

func TestHintsForADeadNodeThatWasReplacedAreDropped(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newWorld(t, 3, replicated.Settings{})
		w.isolate(2, true)
		for seed := range uint64(3) {
			data := content(seed, 1000)
			must(t, w.nodes[0].Put(t.Context(), blocktest.Addr(1, data), 1, data))
		}
		must(t, w.nodes[0].deliver())
		if got := w.nodes[0].pending(); got != 3 {
			t.Fatalf("%d hints are pending while the node may come back, want 3", got)
		}
		w.mu.Lock()
		w.mu.holders = func(block.Address) []block.Holder { return w.all(2) }
		w.mu.Unlock()
		must(t, w.nodes[0].deliver())
		if got := w.nodes[0].pending(); got != 0 {
			t.Errorf("%d hints are still pending", got)
		}
	})
}

func TestHintsAreCarriedOutWhenTheNodeIsBack(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newWorld(t, 3, replicated.Settings{})
		w.isolate(2, true)
		contents := map[block.Address][]byte{}
		for i := range 50 {
			data := content(uint64(i), 1000*(i+1))
			addr := blocktest.Addr(id.Bucket(i%3), data)
			contents[addr] = data
			must(t, w.nodes[0].Put(t.Context(), addr, block.Epoch(i), data))
		}
		if more, err := w.nodes[0].Deliver(t.Context()); more || err != nil {
			t.Errorf("a delivery to a node that is down: %v, %v, want nothing to do", more, err)
		}
		w.nodes[0].Close()
		w.nodes[0].open(replicated.Settings{}) // the hints outlive the process
		if h := w.nodes[0].Stats().PendingHints; len(h) != 1 || h[0].Node != nodeID(2) || h[0].Blocks != 50 {
			t.Fatalf("got %+v, want 50 hints for the node that is down", h)
		}
		w.isolate(2, false)
		must(t, w.nodes[0].deliver())
		for addr, data := range contents {
			if !w.nodes[2].has(addr, data) {
				t.Errorf("block %v was not delivered", addr)
			}
			want, _ := w.nodes[0].local.Stat(t.Context(), addr)
			if got, _ := w.nodes[2].local.Stat(t.Context(), addr); got.Epoch != want.Epoch {
				t.Errorf("got epoch %d, want %d", got.Epoch, want.Epoch)
			}
		}
		if s := w.nodes[0].Stats(); s.Delivered != 50 || len(s.PendingHints) != 0 {
			t.Errorf("got %+v, want 50 deliveries and no pending hints", s)
		}
	})
}

func TestDeliveryDropsWhatIsNotWantedAnyMore(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newWorld(t, 4, replicated.Settings{})
		layout := w.all(3)
		w.mu.holders = func(block.Address) []block.Holder { return layout }
		w.isolate(2, true)
		data := content(1, 1000)
		addr := blocktest.Addr(1, data)
		lost := content(3, 1000)
		must(t, w.nodes[0].Put(t.Context(), addr, 1, data))
		must(t, w.nodes[0].Put(t.Context(), blocktest.Addr(1, lost), 1, lost))
		for _, n := range w.nodes[:2] { // as their sweeps may do
			must(t, n.local.Delete(t.Context(), blocktest.Addr(1, lost), 2))
		}
		w.isolate(2, false)
		w.mu.holders = func(a block.Address) []block.Holder {
			if a.Hash == addr.Hash {
				return []block.Holder{layout[0], layout[1], {Node: nodeID(3), Zone: "zone2"}}
			}
			return layout
		}
		must(t, w.nodes[0].deliver())
		if s := w.nodes[0].Stats(); s.Dropped != 2 || s.Delivered != 0 || len(s.PendingHints) != 0 {
			t.Errorf("got %+v, want two hints dropped", s)
		}
		if w.nodes[2].has(addr, data) {
			t.Error("a node got a block that it is not to hold any more")
		}
	})
}

func TestDeliveryGoesOnBesideABlockThatCannotBeRead(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newWorld(t, 3, replicated.Settings{})
		w.isolate(2, true)
		var addrs []block.Address
		var contents [][]byte
		for i := range 40 {
			data := content(uint64(2*i+1), 1000)
			addrs, contents = append(addrs, blocktest.Addr(1, data)), append(contents, data)
			must(t, w.nodes[0].Put(t.Context(), addrs[i], 1, data))
		}
		// The first block is left at node 1 only, which cannot be reached when node 2 is back.
		must(t, w.nodes[0].local.Delete(t.Context(), addrs[0], 2))
		w.isolate(2, false)
		w.isolate(1, true)
		failed := false
		for range 5 {
			_, err := w.nodes[0].Deliver(t.Context())
			failed = failed || err != nil
			time.Sleep(2 * time.Second)
		}
		if !failed {
			t.Error("no delivery failed, want the one of the block that cannot be read")
		}
		if got := w.nodes[0].pending(); got != 1 {
			t.Errorf("%d hints are pending, want 1", got)
		}
		w.isolate(1, false)
		time.Sleep(2 * time.Minute)
		must(t, w.nodes[0].deliver())
		if !w.nodes[2].has(addrs[0], contents[0]) || w.nodes[0].pending() != 0 {
			t.Error("the block was not delivered when it could be read again")
		}
	})
}

func TestDeliveryOverASlowLineIsDoneInSteps(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newWorld(t, 3, replicated.Settings{})
		w.isolate(2, true)
		const blocks = 30
		for i := range uint64(blocks) {
			data := content(i, 1000)
			must(t, w.nodes[0].Put(t.Context(), blocktest.Addr(1, data), 1, data))
		}
		w.isolate(2, false)
		w.delay(0, 2, 2*time.Second) // each of two calls for a block
		steps := 0
		for more := true; more; steps++ {
			begun := time.Now()
			var err error
			more, err = w.nodes[0].Deliver(t.Context())
			must(t, err)
			if took := time.Since(begun); took > 10*time.Second {
				t.Errorf("a step took %v, want some seconds", took)
			}
		}
		if got := w.nodes[0].Stats(); got.Delivered != blocks || len(got.PendingHints) != 0 || steps < 3 {
			t.Errorf("got %+v after %d steps, want all delivered in a few", got, steps)
		}
	})
}

func TestCopiesBeyondTheBoundOfNotesAreReported(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newWorld(t, 3, replicated.Settings{HintsMax: 3})
		w.isolate(2, true)
		for i := range 5 {
			data := content(uint64(i), 100)
			must(t, w.nodes[0].Put(t.Context(), blocktest.Addr(1, data), 1, data))
		}
		s := w.nodes[0].Stats().PendingHints
		if w.nodes[0].mu.unwritten != 2 || len(s) != 1 || s[0].Blocks != 3 || s[0].Unwritten != 2 {
			t.Errorf("got %+v and %d reports, want 3 hints and 2 copies that repair must find", s, w.nodes[0].mu.unwritten)
		}
	})
}
