package sim

import (
	"slices"
	"testing"
	"testing/cryptotest"
	"time"

	"grange/internal/raft/raftgroup/core"
)

// pulsing is a world whose nodes pulse, and whose clients often write nothing.
func pulsing(cfg Config) Config {
	cfg.Pulses, cfg.Idle = true, true
	return cfg
}

// byDefault is a world as cluster.reads = "auto" makes it. In every third, some nodes are virtual machines that are
// paused with their clocks; in every fifth, one runs a program that knows no pulses.
func byDefault(cfg Config) Config {
	cfg = pulsing(cfg)
	cfg.Faults.Jump = 2
	nodes := uint64(cfg.Nodes + cfg.Spares)
	if cfg.Seed%3 == 0 {
		cfg.Leases.Pausable = 1<<(cfg.Seed/3%nodes) | 1<<(cfg.Seed/15%nodes)
	}
	if cfg.Seed%5 == 0 {
		cfg.OldNodes = 1 << (cfg.Seed / 5 % nodes)
	}
	return cfg
}

// idleWorld has been left alone for ten seconds.
func idleWorld(t *testing.T, cfg Config) *World {
	t.Helper()
	cryptotest.SetGlobalRandom(t, cfg.Seed)
	cfg.Pulses = true
	w := New(cfg)
	w.runUntil(5 * time.Second)
	w.quiet = true
	w.runUntil(15 * time.Second)
	if w.check.err != nil {
		t.Fatal(w.check.err)
	}
	return w
}

func TestIdleGroupSendsOnlyPulsesAndKeepsItsLeases(t *testing.T) {
	for seed := range uint64(10) {
		w := idleWorld(t, Config{Seed: seed, Leases: Leases{On: true}})
		w.check.frames, w.check.loudFrames = 0, 0
		const pulses = 50
		for end := w.now + pulses*2*tick; w.now < end; w.runUntil(w.now + 10*time.Millisecond) {
			for _, n := range w.nodes {
				n.core.Clock(n.readClock())
				if !n.core.Leased() || !n.core.Idle() {
					t.Fatalf("seed %d, node %d at %v: leased %v, idle %v", seed, n.n, w.now, n.core.Leased(), n.core.Idle())
				}
			}
		}
		// One frame each way between the leader and each follower.
		if k := w.check; k.loudFrames > 0 || k.frames > 4*(pulses+1) {
			t.Errorf("seed %d: %d frames in %d intervals, %d with more than pulses", seed, k.frames, pulses, k.loudFrames)
		}
	}
}

func TestQuietGroupFailsOverAfterOneElectionTimeout(t *testing.T) {
	for seed := range uint64(20) {
		w := idleWorld(t, Config{Seed: seed, Leases: Leases{On: seed%2 == 0}})
		w.leaderNode().crash()
		// The last turn to campaign begins two ticks after the timeout, and votes must be written.
		w.runUntil(w.now + time.Duration(w.cfg.Leases.electionTicks()+5)*tick)
		if w.leaderNode() == nil {
			t.Errorf("seed %d: no leader", seed)
		}
	}
}

func TestNodeThatKnowsNoPulsesKeepsItsLeaderAndItsLease(t *testing.T) {
	for old := range 3 {
		w := idleWorld(t, Config{Seed: 1, Leases: Leases{On: true}, OldNodes: 1 << old})
		terms := len(w.check.leaders)
		w.runUntil(w.now + 10*time.Second)
		if len(w.check.leaders) != terms || slices.ContainsFunc(w.nodes, func(n *node) bool { return !n.core.Leased() }) {
			t.Errorf("node %d is old: there was an election, or a lease has ended", old)
		}
	}
}

// The negative controls of pulses: see TestEachBrokenRuleIsNoticed.
func TestEachBrokenRuleOfPulsesIsNoticed(t *testing.T) {
	for name, broken := range map[string]Leases{
		"a pulse is echoed without a promise":       {Broken: core.PulsePromises},
		"a leader's lease counts from the echo":     {Broken: core.LeaseFromPulsing},
		"echoes of a minority renew a lease":        {Broken: core.PulsesNeedQuorum},
		"a machine that is paused holds leases too": {ClockStops: true},
	} {
		t.Run(name, func(t *testing.T) {
			if !apart(t) {
				return
			}
			const budget = 1000
			for seed := uint64(1); seed <= budget; seed++ {
				cfg := pulsing(leased(seed, 5, 2))
				cfg.Leases.Broken, cfg.Leases.ClockStops = broken.Broken, broken.ClockStops
				if _, err := run(t, varied(cfg)); err != nil {
					t.Logf("noticed with seed %d: %v", seed, err)
					return
				}
			}
			t.Errorf("not noticed in %d seeds", budget)
		})
	}
}
