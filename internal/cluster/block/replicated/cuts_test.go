package replicated_test

import (
	"bytes"
	"context"
	"math/rand/v2"
	"testing"
	"testing/synctest"
	"time"

	"grange/internal/cluster/block"
	"grange/internal/cluster/block/blocktest"
	"grange/internal/cluster/block/replicated"
)

// Lines are cut, silenced and slowed at random while all nodes put and read. What was acknowledged is at a majority at
// once, can be read from everywhere while a majority can be reached, and is everywhere after healing and delivery.
func TestEveryAcknowledgedBlockIsEverywhereAfterHealing(t *testing.T) {
	for seed := range uint64(8) {
		synctest.Test(t, func(t *testing.T) { cuts(t, seed) })
	}
}

func cuts(t *testing.T, seed uint64) {
	rng := rand.New(rand.NewPCG(seed, 1))
	w := newWorld(t, 3, replicated.Settings{StallAfter: 2 * time.Second, BackgroundBytes: 16 << 20})
	acked := map[block.Address][]byte{}
	for step := range 60 {
		w.trouble(rng)
		n := w.nodes[rng.IntN(len(w.nodes))]
		data := content(seed*1000+uint64(step), 1+rng.IntN(60_000))
		addr := blocktest.Addr(1, data)
		ctx, cancel := context.WithTimeout(t.Context(), time.Duration(rng.IntN(3000))*time.Millisecond)
		if n.Put(ctx, addr, block.Epoch(step), data) == nil {
			acked[addr] = bytes.Clone(data)
			if got := w.copies(addr, data); got < 2 {
				t.Fatalf("seed %d: an acknowledged block has %d copies, want a majority", seed, got)
			}
		}
		clear(data)
		for addr, data := range acked { // one of them, by chance
			got, err := blocktest.Read(ctx, w.nodes[rng.IntN(len(w.nodes))], addr, len(data))
			if err == nil && !bytes.Equal(got, data) {
				t.Fatalf("seed %d: read something else", seed)
			}
			if err != nil && ctx.Err() == nil {
				t.Fatalf("seed %d: read of an acknowledged block: %v", seed, err)
			}
			break
		}
		cancel()
	}
	w.heal()
	time.Sleep(time.Minute)
	for range 10 {
		for _, n := range w.nodes {
			must(t, n.deliver())
		}
		time.Sleep(time.Minute)
	}
	if len(acked) < 10 {
		t.Errorf("seed %d: only %d puts were acknowledged, want more for a test", seed, len(acked))
	}
	for addr, data := range acked {
		if got := w.copies(addr, data); got != 3 {
			t.Errorf("seed %d: an acknowledged block has %d copies after healing, want 3", seed, got)
		}
	}
	for i, n := range w.nodes {
		if s := n.Stats(); s.BackgroundBytes != 0 || len(s.PendingHints) != 0 {
			t.Errorf("seed %d: node %d ends with %+v, want no pending hints and no memory in use", seed, i, s)
		}
	}
}

// trouble changes one line.
func (w *world) trouble(rng *rand.Rand) {
	from, to := rng.IntN(3), rng.IntN(3)
	if from == to {
		return
	}
	on := rng.IntN(2) == 0
	switch rng.IntN(4) {
	case 0:
		w.set(w.mu.cut, from, to, on)
	case 1:
		w.set(w.mu.unknown, from, to, on)
	case 2:
		w.set(w.mu.silent, from, to, on)
	default:
		w.delay(from, to, time.Duration(rng.IntN(100))*time.Millisecond)
	}
}

func (w *world) heal() {
	w.mu.Lock()
	defer w.mu.Unlock()
	clear(w.mu.cut)
	clear(w.mu.unknown)
	clear(w.mu.silent)
	clear(w.mu.slow)
}

func (w *world) copies(addr block.Address, data []byte) (n int) {
	for _, node := range w.nodes {
		if node.has(addr, data) {
			n++
		}
	}
	return n
}
