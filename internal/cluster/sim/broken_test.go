package sim

import (
	"testing"
)

// The negative controls: with one rule switched off, the simulator must notice within a number of seeds. If one of
// these fails after a change of the faults, the faults have become too weak to find bugs of that kind.
func TestEachBrokenRuleIsNoticed(t *testing.T) {
	for name, test := range map[string]struct {
		nodes  int // 0 for a world whose membership moves
		broken Broken
		budget uint64
	}{
		"promises before the sync":                {3, Broken{RespondBeforeSync: true}, 30},
		"a disk that lies about syncs":            {3, Broken{LoseSyncedWrites: true}, 10},
		"a lying disk under a single node":        {1, Broken{LoseSyncedWrites: true}, 10},
		"a stale tail behind overwritten entries": {3, Broken{KeepStaleTail: true}, 1000},
		"an applied index apart from the state":   {3, Broken{AppliedNotAtomic: true}, 30},
		"commands without deduplication":          {3, Broken{NoDedupe: true}, 30},
		"reads without a barrier":                 {3, Broken{ReadWithoutBarrier: true}, 10},
		"reads of a single node at its start":     {1, Broken{ReadOnceCommitted: true}, 100},
		"reads by a leader that asks nobody":      {3, Broken{ReadOnceCommitted: true}, 150},
		"a snapshot that is installed in parts":   {0, Broken{InstallInParts: true}, 60},
		"a snapshot that forgets the vote":        {0, Broken{InstallForgetsVote: true}, 60},
		"a snapshot whose bits are not checked":   {0, Broken{BlindTransfer: true}, 30},
		"a lost disk under an old number":         {0, Broken{SameReplicaAgain: true}, 30},
		"a replica removed on an old view":        {0, Broken{RemoveOnStaleView: true}, 30},
		"a removed replica that goes at once":     {0, Broken{LeaveAtOnce: true}, 30},
	} {
		t.Run(name, func(t *testing.T) {
			if !apart(t) {
				return
			}
			for seed := uint64(1); seed <= test.budget; seed++ {
				cfg := moving(seed)
				if test.nodes > 0 {
					cfg = stormy(seed, test.nodes)
				}
				cfg.Broken = test.broken
				if _, err := run(t, varied(cfg)); err != nil {
					t.Logf("noticed with seed %d: %v", seed, err)
					return
				}
			}
			t.Errorf("not noticed in %d seeds", test.budget)
		})
	}
}
