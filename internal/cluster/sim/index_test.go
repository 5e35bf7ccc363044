package sim

import "testing"

// onIndex is a world whose clients work on items and objects.
func onIndex(cfg Config) Config {
	cfg.Index = true
	return cfg
}

// The negative controls of the index: see TestEachBrokenRuleIsNoticed.
func TestEachBrokenRuleOfTheIndexIsNoticed(t *testing.T) {
	for name, test := range map[string]struct {
		broken Broken
		budget uint64
	}{
		"a read without a barrier":                             {Broken{ReadWithoutBarrier: true}, 10},
		"a batch of which a part is written":                   {Broken{HalfBatches: true}, 10},
		"a sequence that goes on after a refusal":              {Broken{SequencesGoOn: true}, 30},
		"a condition that is decided on an old state":          {Broken{ConditionsBefore: true}, 30},
		"an index that remembers what a snapshot has replaced": {Broken{RememberedRows: true}, 100},
		"a watch that is opened after the reading":             {Broken{WatchOpenedLate: true}, 50},
		"a watch that skips what is on the next page":          {Broken{WatchSkipsPages: true}, 10},
		"a watch that does not say what is forgotten":          {Broken{WatchForgets: true}, 50},
	} {
		t.Run(name, func(t *testing.T) {
			if !apart(t) {
				return
			}
			for seed := uint64(1); seed <= test.budget; seed++ {
				cfg := onIndex(stormy(seed, 3))
				cfg.Broken = test.broken
				if _, err := run(t, varied(cfg)); err != nil {
					t.Logf("noticed with seed %d: %.120v", seed, err)
					return
				}
			}
			t.Errorf("not noticed in %d seeds", test.budget)
		})
	}
}

func onTree(cfg Config) Config {
	cfg.Tree = true
	return cfg
}

func TestEachBrokenRuleOfATreeIsNoticed(t *testing.T) {
	for name, broken := range map[string]Broken{
		"a read without a barrier":                             {ReadWithoutBarrier: true},
		"an index that remembers what a snapshot has replaced": {RememberedRows: true},
	} {
		t.Run(name, func(t *testing.T) {
			if !apart(t) {
				return
			}
			for seed := uint64(1); seed <= 100; seed++ {
				cfg := onTree(onIndex(stormy(seed, 3)))
				cfg.Broken = broken
				if _, err := run(t, varied(cfg)); err != nil {
					t.Logf("noticed with seed %d: %.120v", seed, err)
					return
				}
			}
			t.Error("not noticed in 100 seeds")
		})
	}
}
