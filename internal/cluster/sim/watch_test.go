package sim

import (
	"strings"
	"testing"
	"testing/cryptotest"
	"time"

	"grange/internal/cluster/index/item"
	"grange/internal/raft/raftgroup/core"
)

// cutOff is the story of a client that waits at a node for changes of a partition. The node is cut off, changes come,
// and when it is back the others have no log for it any more: it hears of them by a snapshot.
func cutOff(t *testing.T, seed uint64, broken Broken) (told bool, err error) {
	t.Helper()
	cryptotest.SetGlobalRandom(t, seed)
	w := New(Config{Seed: seed, Index: true, Broken: broken})
	w.runUntil(3 * time.Second)
	lead := w.leaderNode()
	n := w.nodes[(lead.n+1)%3]
	const partition, op = "watched", 1 << 32
	waiting := &client{w: w, n: len(w.clients), busy: op, seen: seen{space: partition}}
	waiting.watchItems(n, op, time.Minute)
	w.runUntil(4 * time.Second)
	w.isolate(n.n, 6*time.Second)
	for i := range uint64(150) {
		c := itemCommand{Partition: partition, Writes: []item.Write{{Key: "0"}}}
		lead.propose(indexCommand(op+1+i, c), func(core.Done) {})
		w.runUntil(w.now + 30*time.Millisecond)
	}
	if waiting.busy != op || w.check.snapshots > 0 {
		t.Fatalf("seed %d: the node is not cut off", seed)
	}
	w.await(10*time.Second, func() bool { return waiting.busy != op })
	if w.check.err == nil && w.check.snapshots == 0 {
		t.Fatalf("seed %d: the node got no snapshot", seed)
	}
	return waiting.busy != op, w.check.err
}

func TestWhoWatchesHearsOfWhatASnapshotBrings(t *testing.T) {
	if !apart(t) {
		return
	}
	for seed := uint64(1); seed <= 20; seed++ {
		if told, err := cutOff(t, seed, Broken{}); err != nil || !told {
			t.Fatalf("seed %d: told %v, %v", seed, told, err)
		}
	}
}

// The negative control: see TestEachBrokenRuleIsNoticed.
func TestWatchThatSleepsThroughASnapshotIsNoticed(t *testing.T) {
	if !apart(t) {
		return
	}
	for seed := uint64(1); seed <= 20; seed++ {
		_, err := cutOff(t, seed, Broken{SnapshotUntold: true})
		if err == nil || !strings.Contains(err.Error(), "nobody tells") {
			t.Fatalf("seed %d: %v", seed, err)
		}
	}
}
