package replicated

import (
	"bytes"
	"cmp"
	"errors"
	"math/rand/v2"
	"slices"
	"testing"

	"grange/internal/cluster/block"
	"grange/internal/lib/id"
	"grange/internal/lib/kv"
	"grange/internal/lib/kv/mem"
)

// The hints behave like a list, whatever is done to them and however often they are read anew.
func TestHintsAreAList(t *testing.T) {
	db := mem.New()
	q, err := openQueue(db, 1000)
	if err != nil {
		t.Fatal(err)
	}
	rng := rand.New(rand.NewPCG(1, 2))
	nodes := []id.Node{{1}, {2}, {3}}
	var list []hint // by age
	find := func(h hint) int {
		return slices.IndexFunc(list, func(x hint) bool { return x.node == h.node && x.addr == h.addr })
	}
	for step := range 3000 {
		h := hint{
			node: nodes[rng.IntN(3)], epoch: block.Epoch(rng.IntN(10)), size: rng.IntN(1000),
			addr: block.Address{Bucket: id.Bucket(rng.IntN(2)), Hash: id.Hash{31: byte(rng.IntN(20))}},
		}
		at := find(h)
		if at >= 0 {
			h.size = list[at].size // of one block it is always the same
		}
		switch rng.IntN(6) {
		case 0, 1, 2:
			err = q.add(h)
			if at < 0 {
				list = append(list, h)
			} else {
				list[at].epoch = max(list[at].epoch, h.epoch)
			}
		case 3:
			err = q.drop(h.addr, h.epoch)
			list = slices.DeleteFunc(list, func(x hint) bool { return x.addr == h.addr && x.epoch < h.epoch })
		case 4:
			hints, err := q.oldest(h.node, 0, 1)
			if err != nil {
				t.Fatal(err)
			}
			if len(hints) == 0 {
				continue
			}
			if err := q.done(hints[0]); err != nil {
				t.Fatal(err)
			}
			list = slices.Delete(list, find(hints[0]), find(hints[0])+1)
		case 5:
			if step%10 == 0 {
				q, err = openQueue(db, 1000)
			}
		}
		if err != nil {
			t.Fatal(err)
		}
		compareQueue(t, q, list, nodes)
	}
	if err := q.drop(block.Address{}, 0); err != nil {
		t.Fatal(err)
	}
}

func compareQueue(t *testing.T, q *hintQueue, list []hint, nodes []id.Node) {
	t.Helper()
	for _, n := range nodes {
		hints, err := q.oldest(n, 0, 1000)
		if err != nil {
			t.Fatal(err)
		}
		want := slices.DeleteFunc(slices.Clone(list), func(h hint) bool { return h.node != n })
		if !slices.EqualFunc(hints, want, func(a, b hint) bool {
			return a.node == b.node && a.addr == b.addr && a.epoch == b.epoch && a.size == b.size
		}) {
			t.Fatalf("got %+v, want %+v", hints, want)
		}
		var bytes int64
		for _, h := range want {
			bytes += int64(h.size)
		}
		i := slices.IndexFunc(q.stats(), func(s HintStats) bool { return s.Node == n })
		if i < 0 && len(want) > 0 || i >= 0 && (q.stats()[i].Blocks != len(want) || q.stats()[i].Bytes != bytes) {
			t.Fatalf("got counts %+v, want %d hints and %d bytes", q.stats(), len(want), bytes)
		}
	}
}

func TestHintStaysIfItsEpochHasRisen(t *testing.T) {
	q, err := openQueue(mem.New(), 10)
	if err != nil {
		t.Fatal(err)
	}
	h := hint{node: id.Node{1}, epoch: 1, size: 5}
	hints := func() []hint {
		t.Helper()
		all, err := q.oldest(h.node, 0, 10)
		if err != nil {
			t.Fatal(err)
		}
		return all
	}
	if err := q.add(h); err != nil {
		t.Fatal(err)
	}
	read := hints()[0]
	h.epoch = 2
	if err := q.add(h); err != nil {
		t.Fatal(err)
	}
	if err := q.done(read); err != nil {
		t.Fatal(err)
	}
	if now := hints(); len(now) != 1 || now[0].epoch != 2 {
		t.Errorf("got %+v, want the hint of epoch 2", now)
	}
}

func TestHintsHaveABoundForEachNode(t *testing.T) {
	q, err := openQueue(mem.New(), 3)
	if err != nil {
		t.Fatal(err)
	}
	for i := range 5 {
		for _, n := range []id.Node{{1}, {2}} {
			err := q.add(hint{node: n, addr: block.Address{Bucket: id.Bucket(i)}})
			if full := i >= 3; full != errors.Is(err, errQueueFull) {
				t.Errorf("hint %d: got %v", i, err)
			}
		}
	}
	if err := q.add(hint{node: id.Node{1}, epoch: 9}); err != nil {
		t.Errorf("a hint that is there already: %v, want no error", err)
	}
	for _, s := range q.stats() {
		if s.Blocks != 3 || s.Unwritten != 2 {
			t.Errorf("got %+v, want 3 hints and 2 that were not written", s)
		}
	}
}

func TestCorruptHintIsAnError(t *testing.T) {
	db := mem.New()
	h := hint{node: id.Node{1}, seq: 1}
	batch := db.NewWriteBatch()
	if err := errors.Join(batch.Set(h.key(), []byte{9}), batch.Commit(false)); err != nil {
		t.Fatal(err)
	}
	if _, err := openQueue(db, 10); !errors.Is(err, ErrCorruptHint) {
		t.Errorf("got %v, want ErrCorruptHint", err)
	}
}

func FuzzHint(f *testing.F) {
	h := hint{node: id.Node{1, 2, 3}, seq: 77, addr: block.Address{Bucket: 5, Hash: id.Hash{9}}, epoch: 3, size: 1 << 20}
	f.Add(h.key(), h.encode())
	f.Add([]byte(table()), []byte{})
	f.Fuzz(func(t *testing.T, key, value []byte) {
		h, err := decodeHint(key, value)
		if err != nil {
			return
		}
		if got := h.encode(); !bytes.Equal(got, value) {
			t.Errorf("%x is written as %x", value, got)
		}
		again, err := decodeHint(h.key(), h.encode())
		if err != nil || again != h {
			t.Errorf("got %+v, %v, want %+v", again, err, h)
		}
	})
}

func TestHintsForANodeStandInTheOrderOfTheirAge(t *testing.T) {
	keys := []string{}
	for _, seq := range []uint64{1, 255, 256, 1 << 40} {
		h := hint{node: id.Node{7}, seq: seq}
		keys = append(keys, string(h.key()))
	}
	if !slices.IsSortedFunc(keys, cmp.Compare[string]) {
		t.Error("a later hint stands before an earlier one")
	}
	if lower, upper := kv.NodeSpace().Bounds(); keys[0] < string(lower) || keys[3] >= string(upper) {
		t.Error("hints are not in the node's keyspace")
	}
}
