package catalog

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"testing"

	"grange/internal/lib/id"
)

// copies is a slow, obvious twin of former holders: who has a copy of the one block of each partition.
type copies struct {
	l    Layout
	has  []map[id.Node]bool
	gone map[id.Node]bool // forgotten, with all that they had
}

// TestNoChangesOfTheLayoutLoseTheOnlyCopy changes layouts, proves, deletes and forgets in random order, as the layout
// allows it. Nodes are away for ever. Each block always has a copy, and one in most of the zones that hold it when
// nobody is needed any more besides.
func TestNoChangesOfTheLayoutLoseTheOnlyCopy(t *testing.T) {
	forgotten := 0
	for seed := range uint64(100) {
		rng := rand.New(rand.NewPCG(seed, 0))
		c := &copies{gone: map[id.Node]bool{}}
		dead := node(rng.IntN(7))
		for range 300 {
			n := node(rng.IntN(7))
			switch {
			case rng.IntN(8) == 0:
				c.change(rng)
			case c.gone[n] || len(c.has) == 0:
			case rng.IntN(2) == 0 && n != dead && c.l.Holds(n):
				c.prove(n)
			case rng.IntN(2) == 0:
				c.deleteSuperseded(n)
			case !c.l.Holds(n) && len(c.l.Awaited(n)) == 0 && len(c.gone) < 3:
				forgotten++
				c.forget(n)
			}
			c.check(t, seed)
		}
	}
	if forgotten < 100 {
		t.Errorf("only %d nodes could be forgotten in all worlds, want more for a test", forgotten)
	}
}

func node(i int) id.Node { return id.Node{byte(i + 1)} }

// change gives the partitions, whose number may double or halve, to three random nodes each.
func (c *copies) change(rng *rand.Rand) {
	var alive []id.Node
	for i := range 7 {
		if n := node(i); !c.gone[n] {
			alive = append(alive, n)
		}
	}
	next := Layout{Epoch: c.l.Epoch + 1, Copies: 3}
	for range 2 << rng.IntN(3) {
		rng.Shuffle(len(alive), func(i, j int) { alive[i], alive[j] = alive[j], alive[i] })
		next.Partitions = append(next.Partitions, slices.Clone(alive[:3]))
	}
	next.succeed(&c.l)
	has := make([]map[id.Node]bool, len(next.Partitions))
	for p := range has {
		has[p] = map[id.Node]bool{}
		if len(c.has) == 0 { // the first layout: everybody has what was just written
			for _, n := range next.Partitions[p] {
				has[p][n] = true
			}
			continue
		}
		for n := range c.has[p*len(c.has)/len(has)] { // of a block in the first part of the space that both share
			has[p][n] = true
		}
	}
	c.l, c.has = next, has
}

// prove fetches what a node is to hold, as long as somebody has it.
func (c *copies) prove(n id.Node) {
	for p, holders := range c.l.Partitions {
		if slices.Contains(holders, n) {
			c.has[p][n] = true
		}
	}
	c.l.prove(n, true)
}

func (c *copies) deleteSuperseded(n id.Node) {
	for p := range c.l.Partitions {
		if c.l.Superseded(n, p) {
			delete(c.has[p], n)
		}
	}
}

func (c *copies) forget(n id.Node) {
	c.gone[n] = true
	for p := range c.has {
		delete(c.has[p], n)
	}
	c.l.Former = slices.DeleteFunc(c.l.Former, func(f Former) bool { return f.Node == n })
}

func (c *copies) check(t *testing.T, seed uint64) {
	t.Helper()
	for p, holders := range c.l.Partitions {
		have, known := 0, false
		for n := range c.has[p] {
			if slices.Contains(holders, n) {
				have++
			}
			known = known || slices.Contains(holders, n) ||
				slices.ContainsFunc(c.l.Former, func(f Former) bool { return f.Node == n && f.Partitions.Has(p) })
		}
		needed := slices.ContainsFunc(c.l.Former, func(f Former) bool { return f.Partitions.Has(p) })
		if !known || !needed && 2*have <= len(holders) {
			t.Fatalf("seed %d, layout %d, partition %d: held by %s, the block is at %v", seed, c.l.Epoch, p, fmt.Sprint(holders),
				c.has[p])
		}
	}
}
