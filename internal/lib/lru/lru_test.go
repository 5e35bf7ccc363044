package lru

import (
	"math/rand/v2"
	"slices"
	"sync"
	"testing"
)

func TestLeastRecentlyUsedEntryIsEvicted(t *testing.T) {
	c := Cache[string, int]{MaxCost: 2}
	c.Put("a", 1)
	c.Put("b", 2)
	c.Get("a")
	c.Put("c", 3)
	for key, want := range map[string]bool{"a": true, "b": false, "c": true} {
		if _, got := c.Get(key); got != want {
			t.Errorf("%s is cached: %t, want %t", key, got, want)
		}
	}
}

// The twin is a slice, the oldest entry first. Values are their own costs, and some exceed the bound.
func TestCacheMatchesSlowTwin(t *testing.T) {
	const maxCost = 40
	type pair struct{ key, cost int64 }
	var twin []pair
	total := func() (sum int64) {
		for _, p := range twin {
			sum += p.cost
		}
		return sum
	}
	c := Cache[int64, int64]{MaxCost: maxCost, Cost: func(_, cost int64) int64 { return cost }}
	random := rand.New(rand.NewPCG(1, 0))
	for step := range 20_000 {
		p := pair{random.Int64N(12), random.Int64N(1 + random.Int64N(maxCost+10))}
		var old pair
		i := slices.IndexFunc(twin, func(other pair) bool { return other.key == p.key })
		if i >= 0 {
			old = twin[i]
			twin = slices.Delete(twin, i, i+1)
		}
		switch op := random.IntN(100); {
		case op == 0:
			c.Clear()
			twin = nil
		case op < 10:
			c.Delete(p.key)
		case op < 50:
			c.Put(p.key, p.cost)
			twin = append(twin, p)
			for total() > maxCost && len(twin) > 1 {
				twin = twin[1:]
			}
		default:
			if got, ok := c.Get(p.key); ok != (i >= 0) || got != old.cost {
				t.Fatalf("step %d: got %d, %t, want %d, %t", step, got, ok, old.cost, i >= 0)
			}
			if i >= 0 {
				twin = append(twin, old)
			}
		}
		if c.Len() != len(twin) || c.TotalCost() != total() {
			t.Fatalf("step %d: %d entries cost %d, want %v", step, c.Len(), c.TotalCost(), twin)
		}
	}
}

func TestConcurrentCallersGetOneCreatedValue(t *testing.T) {
	c := Cache[string, *int]{MaxCost: 1}
	got := make([]*int, 16)
	var wg sync.WaitGroup
	for i := range got {
		wg.Go(func() { got[i] = c.GetOrCreate("key", func() *int { return new(i) }) })
	}
	wg.Wait()
	if len(slices.Compact(got)) != 1 {
		t.Errorf("callers got different values: %v", got)
	}
}

func TestHitDoesNotAllocate(t *testing.T) {
	c := Cache[int, int]{MaxCost: 2}
	c.Put(1, 1)
	c.Put(2, 2)
	if n := testing.AllocsPerRun(100, func() { c.Get(1); c.Get(2) }); n != 0 {
		t.Errorf("%v allocations, want 0", n)
	}
}
