package layout_test

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"testing"

	"grange/internal/cluster/layout"
	"grange/internal/lib/id"
)

// homes are a node in each of some zones.
func homes(capacities ...int64) (nodes []layout.Node) {
	for i, c := range capacities {
		nodes = append(nodes, node(i+1, string(rune('a'+i)), c<<40))
	}
	return nodes
}

// loads counts of how many partitions each node is among the first of so many.
func loads(p *layout.Plan, copies int) map[id.Node]int {
	held := map[id.Node]int{}
	for _, nodes := range p.Partitions {
		for _, n := range nodes[:copies] {
			held[n]++
		}
	}
	return held
}

// moved counts the copies that nodes have to fetch of what has so many.
func moved(before, now *layout.Plan, copies int) (n int) {
	for i, nodes := range now.Partitions {
		for _, x := range nodes[:copies] {
			if !slices.Contains(before.Partitions[i][:min(copies, len(before.Partitions[i]))], x) {
				n++
			}
		}
	}
	return n
}

func TestWhatHasFewerCopiesFillsNodesAlike(t *testing.T) {
	for name, c := range map[string]struct {
		nodes []layout.Node
		two   []int // partitions of each node, of what has two copies
		one   []int
	}{
		"three homes":        {homes(1, 1, 1), []int{171, 171, 170}, []int{86, 86, 84}},
		"one twice as large": {homes(2, 1, 1), []int{256, 128, 128}, []int{128, 64, 64}},
		"five homes":         {homes(1, 1, 1, 1, 1), []int{103, 103, 103, 103, 100}, []int{52, 52, 52, 52, 48}},
	} {
		t.Run(name, func(t *testing.T) {
			in := layout.Input{Partitions: 256, Copies: 3, Nodes: c.nodes}
			// A layout of an older program has the nodes in the order of their ids, which puts everything on the
			// first ones.
			in.Previous = mustCompute(t, in).Partitions
			for _, nodes := range in.Previous {
				slices.SortFunc(nodes, func(a, b id.Node) int { return slices.Compare(a[:], b[:]) })
			}
			p := mustCompute(t, in)
			for copies, most := range map[int][]int{2: c.two, 1: c.one} {
				held := loads(p, copies)
				for i, n := range c.nodes {
					if got := held[n.ID]; got > slices.Max(most) || got < slices.Min(most) {
						t.Errorf("%d copies: node %d has %d partitions, want about %d", copies, i+1, got, most[i])
					}
				}
			}
		})
	}
}

func TestACopyMoreForSomeMovesNothingOfTheRest(t *testing.T) {
	for _, c := range []struct {
		nodes []layout.Node
		most  int // moves of 512 copies
	}{
		{homes(1, 1, 1), 0},
		{homes(4, 1, 2), 0},
		{homes(1, 1, 1, 3, 5), 20}, // three copies need some pairs of small nodes parted, to find room for as much
		{bigCluster(rand.New(rand.NewPCG(1, 0)), 5).Nodes, 0},
	} {
		t.Run(fmt.Sprintf("%d nodes", len(c.nodes)), func(t *testing.T) {
			nodes := c.nodes
			in := layout.Input{Partitions: 256, Copies: 2, Nodes: nodes}
			two := mustCompute(t, in)
			in.Copies, in.Usual, in.Previous, in.PreviousUsual = 3, 2, two.Partitions, 2
			wide, err := layout.Compute(in)
			if err != nil {
				t.Fatal(err)
			}
			if n := moved(two, wide, 2); n > c.most || wide.Moves != n {
				t.Errorf("%d copies move of what keeps two, and the plan tells %d", n, wide.Moves)
			}
			if wide.PartitionSize != two.PartitionSize {
				t.Errorf("there is room for partitions of %d, and was for %d", wide.PartitionSize, two.PartitionSize)
			}
			in.Copies, in.Previous = 2, wide.Partitions
			back := mustCompute(t, in)
			if n := moved(wide, back, 2); n != 0 || back.Moves != 0 {
				t.Errorf("%d copies move when nothing has three any more, and the plan tells %d", n, back.Moves)
			}
		})
	}
}

func TestWhatHasFewerCopiesMovesLittleWithTheNodes(t *testing.T) {
	in := layout.Input{Partitions: 256, Copies: 3, Nodes: homes(1, 1, 1, 1)}
	before := mustCompute(t, in)
	in.Previous = before.Partitions
	if again := mustCompute(t, in); moved(before, again, 2)+moved(before, again, 1) != 0 {
		t.Error("something moves without a change")
	}
	in.Nodes = append(in.Nodes, node(9, "e", 1<<40))
	// Of 512 copies the new home gets a fifth.
	if n := moved(before, mustCompute(t, in), 2); n < 90 || n > 210 {
		t.Errorf("%d copies of 512 move when a fifth home comes", n)
	}
}
