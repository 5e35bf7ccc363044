package sim

import (
	"testing"
	"testing/cryptotest"
	"time"

	"grange/internal/raft/raftgroup/core"
)

// restored is the story that a manual's "copy the data directory back" can tell: node 0 is copied while it is stopped,
// and started again. With node 2 away, it and node 1 acknowledge writes. The power goes. The copy is put back, and node
// 0 and node 2 start without node 1: a majority of which nobody has those writes.
func restored(t *testing.T, seed uint64, broken Broken) error {
	cryptotest.SetGlobalRandom(t, seed)
	w := New(Config{Seed: seed, Broken: broken})
	w.runUntil(5 * time.Second)
	old, partner, away := w.nodes[0], w.nodes[1], w.nodes[2]
	old.stop()
	old.disk.saveAll()
	old.backup = old.disk.synced
	away.crash()
	old.start()
	w.runUntil(15 * time.Second)
	before := len(w.check.acked)
	old.crash()
	partner.crash()
	old.restore()
	old.start()
	away.start()
	w.runUntil(30 * time.Second)
	if broken == (Broken{}) && len(w.check.acked) > before {
		t.Errorf("seed %d: two nodes went on, and neither had what was acknowledged last", seed)
	}
	partner.start()
	w.heal()
	w.runUntil(40 * time.Second)
	if w.check.err == nil {
		w.check.final()
	}
	if broken == (Broken{}) && !old.rolledBack() {
		t.Errorf("seed %d: the replica did not find out that its disk is an old copy", seed)
	}
	return w.check.err
}

func TestRestoredDiskMakesNobodyForget(t *testing.T) {
	if !apart(t) {
		return
	}
	for seed := uint64(1); seed <= 20; seed++ {
		if err := restored(t, seed, Broken{}); err != nil {
			t.Fatalf("seed %d: %v", seed, err)
		}
	}
}

// Of two voters the one whose disk went back cannot be removed without its own vote. It follows the other one, which
// then can.
func TestOneOfTwoVotersIsReplacedAfterItsDiskWentBack(t *testing.T) {
	if !apart(t) {
		return
	}
	for seed := uint64(1); seed <= 100; seed++ {
		cryptotest.SetGlobalRandom(t, seed)
		w := New(Config{Seed: seed, Nodes: 2})
		w.runUntil(w.between(4*time.Second, 6*time.Second))
		old, partner := w.nodes[0], w.nodes[1]
		old.stop()
		old.disk.saveAll()
		old.backup = old.disk.synced
		old.start()
		w.runUntil(w.now + w.between(4*time.Second, 8*time.Second))
		old.crash()
		old.restore()
		if w.chance(0.5) {
			w.runUntil(w.now + w.between(0, 5*time.Second))
		}
		old.start()
		w.await(30*time.Second, func() bool { return partner.core.Leading() && old.rolledBack() })
		if !partner.core.Leading() || !old.rolledBack() {
			t.Fatalf("seed %d: the other voter does not lead: %v and %v", seed, partner.core.Status(), old.core.Status())
		}
		removed := false
		partner.changeMembers([]core.Change{{Kind: core.RemoveMember, Replica: old.replica}},
			func(d core.Done) { removed = d.Err == nil })
		w.await(30*time.Second, func() bool { return removed && old.replica == 0 })
		if !removed || old.replica != 0 || w.check.err != nil {
			t.Fatalf("seed %d: removed %v, replica %d, %v", seed, removed, old.replica, w.check.err)
		}
		w.check.holdsAcknowledged(partner)
		if w.check.err != nil {
			t.Fatalf("seed %d: %v", seed, w.check.err)
		}
	}
}

// The negative control: without the rule, the same story loses writes.
func TestRestoredDiskIsNoticedWhenNobodyIsAsked(t *testing.T) {
	if !apart(t) {
		return
	}
	for seed := uint64(1); seed <= 20; seed++ {
		if err := restored(t, seed, Broken{NoIntroductions: true, CopyUnnoticed: true}); err == nil {
			t.Errorf("seed %d: nothing was noticed", seed)
		} else if seed == 1 {
			t.Log(err)
		}
	}
}
