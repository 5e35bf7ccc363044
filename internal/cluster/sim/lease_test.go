package sim

import (
	"testing"
	"time"

	"grange/internal/raft/raftgroup/core"
)

// leased is a world whose replicas hold leases, with the faults that are after them.
func leased(seed uint64, nodes, learners int) Config {
	cfg := stormy(seed, nodes)
	leaseFaults(&cfg)
	cfg.Leases.Learners = learners
	return cfg
}

// leasedMoving is the same with a membership that changes all the time.
func leasedMoving(seed uint64) Config {
	cfg := moving(seed)
	leaseFaults(&cfg)
	return cfg
}

func leaseFaults(cfg *Config) {
	cfg.Leases = Leases{On: true, ShortElections: cfg.Seed%2 == 0}
	f := &cfg.Faults
	f.Split, f.Usurp, f.Mute, f.Freeze, f.Transfer = 2, 6, 3, 4, 6
	f.Crash, f.CrashAll = 1, 0.2
}

func TestCalmWorldReadsByItsLeases(t *testing.T) {
	if !apart(t) {
		return
	}
	for _, learners := range []int{0, 2} {
		w, err := run(t, Config{
			Seed: 1, Nodes: 3 + learners, Faulty: 10 * time.Second,
			Leases: Leases{On: true, Learners: learners},
		})
		if err != nil {
			t.Fatal(err)
		}
		t.Logf("%d learners: %d of %d readers found a lease", learners, w.check.leased, w.check.barriers)
		if w.check.leased*10 < w.check.barriers*9 {
			t.Errorf("%d learners: only %d of %d readers found a lease", learners, w.check.leased, w.check.barriers)
		}
	}
}

// The negative controls of leases: see TestEachBrokenRuleIsNoticed. Some bugs need several accidents at once, and many
// seeds. Two rules are not among them, which need rare accidents: package core has a test of its own for each.
// LeaderPromises matters when a message of a higher term deposes a leader whose leases still run, and PromiseAtStart
// when a replica starts again and is known to all others while a lease runs that counts on it.
func TestEachBrokenRuleOfLeasesIsNoticed(t *testing.T) {
	three := func(seed uint64) Config { return leased(seed, 3, 0) }
	learner := func(seed uint64) Config { return leased(seed, 4, 1) }
	for name, test := range map[string]struct {
		config func(seed uint64) Config
		broken Leases
		budget uint64
		first  uint64 // the search begins here, where it is known to be short; 0 means 1
	}{
		"a lease in a term with a transfer":                {three, Leases{Broken: core.NoLeaseAfterTransfer}, 300, 0},
		"a leader's lease counts from the answer":          {three, Leases{Broken: core.LeaseFromSending}, 300, 0},
		"leases are out when the leadership moves":         {learner, Leases{Broken: core.GrantedRunOutFirst}, 100, 0},
		"a leader grants more than it has":                 {learner, Leases{Broken: core.GrantWhatIsLeft}, 500, 920},
		"a granted lease counts from the grant":            {three, Leases{Broken: core.LeaseFromAsking}, 500, 0},
		"a lease is used before the log reaches its grant": {three, Leases{Broken: core.LogReachesGrant}, 100, 0},
		"what is not stable is applied":                    {three, Leases{Broken: core.ApplyOnlyStable}, 50, 0},
		"a reader does not wait for the log":               {three, Leases{Broken: core.ReadWaitsForLog}, 50, 0},
		"votes do not wait for promises":                   {three, Leases{Broken: core.VotesWait}, 100, 0},
		"an index is stable without the holders":           {three, Leases{Broken: core.StableCountsHolders}, 50, 0},
		"leases are given while members change":            {leasedMoving, Leases{Broken: core.NoneGrantedInChange}, 100, 0},
		"a lease that is longer than the promise": {
			three, Leases{Promise: 600 * time.Millisecond, Hold: 900 * time.Millisecond}, 100, 0,
		},
		"a clock that stops while its node stands still": {three, Leases{ClockStops: true}, 100, 0},
	} {
		t.Run(name, func(t *testing.T) {
			if !apart(t) {
				return
			}
			for seed := max(1, test.first); seed <= test.first+test.budget; seed++ {
				cfg := test.config(seed)
				l := &cfg.Leases
				l.Broken, l.ClockStops = test.broken.Broken, test.broken.ClockStops
				l.Promise, l.Hold = test.broken.Promise, test.broken.Hold
				if _, err := run(t, varied(cfg)); err != nil {
					t.Logf("noticed with seed %d: %v", seed, err)
					return
				}
			}
			t.Errorf("not noticed in %d seeds", test.budget)
		})
	}
}
