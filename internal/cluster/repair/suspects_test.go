package repair

import (
	"fmt"
	"slices"
	"testing"

	"grange/internal/cluster/block"
	"grange/internal/lib/id"
)

// A suspect is looked at before any round, over a restart too: bad and missing copies are replaced, the others
// forgotten.
func TestSuspectsAreReplacedFirst(t *testing.T) {
	w := newWorld(t, 4, 2)
	o := w.put(1, "a", 200, nil)
	for node, n := range w.nodes {
		n.settle()
		held := func(a block.Address) bool { return slices.Contains(w.holders(a), node) }
		i := slices.IndexFunc(o.blocks, held)
		bad, missing := o.blocks[i], o.blocks[i+1+slices.IndexFunc(o.blocks[i+1:], held)]
		n.blocks.spoil(bad)
		if err := n.blocks.Delete(t.Context(), missing, 1000); err != nil {
			t.Fatal(err)
		}
		fine := o.blocks[len(o.blocks)-1]
		notHere := o.blocks[slices.IndexFunc(o.blocks, func(a block.Address) bool { return !held(a) })]
		unknown := addressOf(1, []byte("never written"))
		n.fetched.Clear()
		n.repair.Suspect(bad, fine)
		other := w.nodes[(node+1)%len(w.nodes)]
		if err := (Client{other}).Suspect(t.Context(), n.id, []block.Address{missing, notHere, unknown, bad}); err != nil {
			t.Fatal(err)
		}
		if _, err := n.repair.takeSuspects(); err != nil { // notes them on disk
			t.Fatal(err)
		}
		n.start()
		if got := n.repair.Report(); got.Suspects < 4 {
			t.Fatalf("after a restart there are %d suspects", got.Suspects)
		}
		var replaced []block.Address
		n.repair.o.Events.Replaced = func(a block.Address) { replaced = append(replaced, a) }
		rounds := 0
		n.repair.o.Events.RoundBegan = func(string) {
			if rounds++; len(replaced) != 2 {
				t.Errorf("node %d: a round began before the suspects were seen to", node)
			}
		}
		got := n.settle()
		if len(replaced) != 2 || !slices.Contains(replaced, bad) || !slices.Contains(replaced, missing) || rounds == 0 {
			t.Errorf("node %d: replaced %v in %d rounds, want the bad and the missing one", node, replaced, rounds)
		}
		if !got.Proven() || got.Suspects != 0 || got.Replaced != 2 || got.Fetched.Blocks > 0 {
			t.Errorf("node %d: %+v", node, got)
		}
		n.fetched.Range(func(a, _ any) bool {
			if a != bad && a != missing {
				t.Errorf("node %d fetched %v", node, a)
			}
			return true
		})
	}
	everyNodeHasAll(t, w)
}

func TestASuspectThatNobodyHasStays(t *testing.T) {
	w := newWorld(t, 3, 3)
	o := w.put(1, "a", 1, nil)
	for _, n := range w.nodes {
		n.blocks.spoil(o.blocks[0])
	}
	n := w.nodes[0]
	n.repair.Suspect(o.blocks...)
	if got := n.settle(); got.Suspects != 1 || got.Replaced != 0 || got.Lost.Blocks != 1 || got.Proven() {
		t.Errorf("got %+v, want the suspect to stay", got)
	}
	w.remove(o)
	n.repair.mu.suspects[o.blocks[0]].next = n.repair.mu.round.begun
	if got := n.round(); got.Suspects != 0 || !got.Proven() {
		t.Errorf("after the object was deleted: %+v", got)
	}
}

func TestTooManySuspectsMakeARoundDue(t *testing.T) {
	w := newWorld(t, 3, 3)
	n := w.nodes[0]
	n.settle()
	for i := range suspectsMax + 10 {
		n.repair.Suspect(addressOf(id.Bucket(i), fmt.Append(nil, i)))
	}
	if got := n.repair.Report(); got.Suspects != suspectsMax {
		t.Errorf("got %d suspects, want %d", got.Suspects, suspectsMax)
	}
	if next := n.repair.mu.next; next.reason != ReasonSuspects {
		t.Errorf("got next round %+v", next)
	}
}

// A block that repair is fetching is found missing by those who fetch it. That makes no suspect.
func TestFetchingMakesNoSuspects(t *testing.T) {
	w := newWorld(t, 3, 3)
	w.put(1, "a", 30, func(node int, _ block.Address) bool { return node == 0 })
	n := w.nodes[0]
	most := 0
	n.onFetch = func(a block.Address) {
		n.repair.Suspect(a)
		most = max(most, n.repair.Report().Suspects)
	}
	n.repair.o.Settings.FetchParallel = 1
	if got := n.settle(); !got.Proven() || got.Fetched.Blocks != 30 || most != 0 {
		t.Errorf("got %+v and up to %d suspects", got, most)
	}
}
