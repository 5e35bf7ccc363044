package rebalance

import (
	"context"
	"errors"
	"math/rand/v2"
	"slices"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"grange/internal/cluster/block"
	"grange/internal/cluster/block/blocktest"
	blockmem "grange/internal/cluster/block/mem"
	"grange/internal/cluster/catalog"
	"grange/internal/lib/id"
)

var (
	self     = id.Node{1}
	ann, bob = id.Node{2}, id.Node{3}
)

// local is a store whose copies are all good.
type local struct{ *blockmem.Store }

func (l local) Verify(ctx context.Context, a block.Address) error {
	_, err := l.Store.Stat(ctx, a)
	return err
}

// world is a node that gave its only partition to two others.
type world struct {
	*Worker
	keeper   *Keeper
	disk     *blockmem.Store
	others   map[id.Node]*blockmem.Store
	layout   atomic.Pointer[catalog.Layout] // of the cluster
	known    atomic.Pointer[catalog.Layout] // of this node
	newest   func() error                   // called when the catalog is asked
	asked    func()                         // called when a holder is asked
	down     map[id.Node]bool
	patience time.Duration
}

func newWorld(t testing.TB) *world {
	w := &world{
		disk: blockmem.New(), others: map[id.Node]*blockmem.Store{ann: blockmem.New(), bob: blockmem.New()},
		down: map[id.Node]bool{},
	}
	w.keeper = NewKeeper(local{w.disk})
	w.set(&catalog.Layout{Epoch: 2, Copies: 2, Partitions: [][]id.Node{{ann, bob}}, Proven: []id.Node{ann, bob}})
	w.newest, w.asked = func() error { return nil }, func() {}
	w.Worker = New(Options{
		Self: self, Keeper: w.keeper,
		Known:  func() catalog.Layout { return *w.known.Load() },
		Newest: func(context.Context) (catalog.Layout, error) { err := w.newest(); return *w.layout.Load(), err },
		Up:     func(n id.Node) bool { return !w.down[n] },
		Raise: func(ctx context.Context, at id.Node, a block.Address, e block.Epoch) (bool, error) {
			w.asked()
			data, err := blocktest.Read(ctx, w.others[at], a, 100)
			if err != nil {
				return false, err
			}
			return true, w.others[at].Put(ctx, a, e, data)
		},
		Patience: func() time.Duration { return w.patience }, Deleted: func(int, int64) {},
	})
	return w
}

func (w *world) set(l *catalog.Layout) {
	w.layout.Store(l)
	w.known.Store(l)
}

// put stores a block everywhere, but at those who lack it.
func (w *world) put(t testing.TB, seed uint64, lack ...id.Node) block.Address {
	t.Helper()
	return w.putIn(t, 1, seed, lack...)
}

func (w *world) putIn(t testing.TB, b id.Bucket, seed uint64, lack ...id.Node) block.Address {
	t.Helper()
	data := blocktest.Data(seed, 100)
	a := blocktest.Addr(b, data)
	must(t, w.disk.Put(t.Context(), a, 5, data))
	for n, s := range w.others {
		if !slices.Contains(lack, n) {
			must(t, s.Put(t.Context(), a, 5, data))
		}
	}
	return a
}

func must(t testing.TB, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func (w *world) round(t testing.TB) {
	t.Helper()
	for range 100 {
		p, err := w.Step(t.Context())
		must(t, err)
		if p.Idle {
			return
		}
	}
	t.Fatal("the round does not end")
}

func (w *world) has(t testing.TB, a block.Address) bool {
	t.Helper()
	_, err := w.disk.Stat(t.Context(), a)
	return err == nil
}

func TestACopyGoesWhenAllHoldersHaveItAndNotBefore(t *testing.T) {
	unproven := &catalog.Layout{Epoch: 2, Copies: 2, Partitions: [][]id.Node{{ann, bob}}, Proven: []id.Node{ann}}
	cases := map[string]struct {
		change func(w *world)
		stays  bool
	}{
		"all have it": {func(*world) {}, false},
		"one lacks others, and is as full as this node": {func(w *world) { w.set(unproven) }, false},
		"one may lack others, and there is room":        {func(w *world) { w.set(unproven); w.patience = 1 }, true},
		"one cannot be asked":                           {func(w *world) { w.down[bob] = true }, true},
		"the catalog cannot be asked": {func(w *world) {
			w.newest = func() error { return errors.New("no leader") }
		}, true},
		"the node holds the partition": {func(w *world) {
			w.set(&catalog.Layout{Epoch: 2, Copies: 2, Partitions: [][]id.Node{{self, bob}}, Proven: []id.Node{self, bob}})
		}, true},
		"nobody holds the partition": {func(w *world) {
			w.set(&catalog.Layout{
				Epoch: 2, Copies: 2,
				Partitions: [][]id.Node{{}},
			})
		}, true},
		"it could be wanted again": {func(w *world) { w.patience = time.Hour }, true},
		"the layout has just changed back": {func(w *world) {
			w.layout.Store(&catalog.Layout{Epoch: 3, Copies: 2, Partitions: [][]id.Node{{self, bob}}})
		}, true},
	}
	for name, c := range cases {
		t.Run(name, func(t *testing.T) {
			w := newWorld(t)
			a := w.put(t, 1)
			c.change(w)
			w.round(t)
			if got := w.has(t, a); got != c.stays {
				t.Errorf("the copy stays: got %v, want %v", got, c.stays)
			}
		})
	}
}

func TestABlockThatAHolderLacksStaysWhileOthersGo(t *testing.T) {
	w := newWorld(t)
	kept := w.put(t, 1, bob)
	data := blocktest.Data(0, 100)
	condemned := w.put(t, 0) // at the holders, by a decision from before it was put again here
	must(t, w.disk.Put(t.Context(), condemned, 7, data))
	var gone []block.Address
	for seed := range uint64(3 * copiesAtOnce) {
		gone = append(gone, w.put(t, 2+seed))
	}
	w.round(t)
	if !w.has(t, kept) {
		t.Error("a block is gone that a holder lacks")
	}
	for n, s := range w.others {
		if i, err := s.Stat(t.Context(), condemned); err != nil || i.Epoch != 7 {
			t.Errorf("node %s: epoch %d, %v: a late deletion takes its copy, and the newer one is gone", n.Short(), i.Epoch, err)
		}
	}
	if slices.ContainsFunc(gone, func(a block.Address) bool { return w.has(t, a) }) {
		t.Error("a block is still there that all holders have")
	}
}

// The layout changes back behind the node's back, in the middle of things. Whoever writes by the new one comes for the
// block.
func TestACopyThatSomebodyWasToldOfStays(t *testing.T) {
	data := blocktest.Data(1, 100)
	for name, come := range map[string]func(w *world, a block.Address){
		"asked for": func(w *world, a block.Address) { _, err := w.keeper.Stat(t.Context(), a); must(t, err) },
		"put again": func(w *world, a block.Address) { must(t, w.keeper.Put(t.Context(), a, 5, data)) },
		"counted":   func(w *world, _ block.Address) { w.keeper.Adopt(3) },
	} {
		t.Run(name, func(t *testing.T) {
			w := newWorld(t)
			a := w.put(t, 1)
			w.asked = func() { come(w, a) }
			w.round(t)
			if !w.has(t, a) {
				t.Error("the copy is gone")
			}
		})
	}
}

// The node is the third in its partition: films have two copies, letters three.
func TestOfABucketWithFewerCopiesThoseTooManyGo(t *testing.T) {
	const films, letters = 1, 2
	two := catalog.Layout{
		Epoch: 2, Copies: 3, Partitions: [][]id.Node{{ann, bob, self}}, Proven: []id.Node{self, ann, bob},
		Chosen: []catalog.BucketCopies{{Bucket: films, Copies: 2}},
	}
	three := two
	three.Epoch, three.Chosen = 3, nil
	first := two
	first.Partitions = [][]id.Node{{self, bob, ann}}
	unproven := two
	unproven.Proven = []id.Node{self, ann}
	for name, c := range map[string]struct {
		change func(w *world)
		stays  bool
	}{
		"the others have it": {func(*world) {}, false},
		"writers come for other blocks of the partition": {func(w *world) {
			w.asked = func() { must(t, w.keeper.Put(t.Context(), blocktest.Addr(letters, []byte("news")), 5, []byte("news"))) }
		}, false},
		"this node is one of the two":                        {func(w *world) { w.set(&first) }, true},
		"one has proven nothing, and there is room":          {func(w *world) { w.set(&unproven); w.patience = 1 }, true},
		"one cannot be asked":                                {func(w *world) { w.down[bob] = true }, true},
		"three copies are wanted again":                      {func(w *world) { w.set(&three) }, true},
		"three are wanted again, as this node does not know": {func(w *world) { w.layout.Store(&three) }, true},
		"three are wanted again, and a writer comes for it": {func(w *world) {
			w.asked = func() {
				must(t, w.keeper.Put(t.Context(), blocktest.Addr(films, blocktest.Data(1, 100)), 5, blocktest.Data(1, 100)))
			}
		}, true},
		"it could be wanted again": {func(w *world) { w.patience = time.Hour }, true},
	} {
		t.Run(name, func(t *testing.T) {
			w := newWorld(t)
			w.set(&two)
			film, letter := w.putIn(t, films, 1), w.putIn(t, letters, 2)
			lacking := w.putIn(t, films, 3, bob)
			c.change(w)
			w.round(t)
			if got := w.has(t, film); got != c.stays {
				t.Errorf("the copy of a film stays: got %v, want %v", got, c.stays)
			}
			if !w.has(t, letter) || !w.has(t, lacking) {
				t.Error("a copy is gone that this node is to hold, or that another one lacks")
			}
		})
	}
}

// Writers of the newest layout, which changes all the time, rely on copies here while the worker deletes what older
// layouts allow.
func TestDeletionsNeverMeetWriters(t *testing.T) {
	w := newWorld(t)
	var running sync.WaitGroup
	stop := make(chan struct{})
	running.Go(func() {
		for {
			select {
			case <-stop:
				return
			default:
				if _, err := w.Step(t.Context()); err != nil {
					t.Error(err)
				}
			}
		}
	})
	away := &catalog.Layout{Epoch: 2, Copies: 2, Partitions: [][]id.Node{{ann, bob}}, Proven: []id.Node{ann, bob}}
	rng := rand.New(rand.NewPCG(1, 1))
	deleted := 0
	for epoch := uint64(3); epoch < 1500; epoch += 2 {
		a := w.put(t, epoch)
		time.Sleep(time.Duration(rng.IntN(50)) * time.Microsecond)
		back := &catalog.Layout{Epoch: epoch, Copies: 2, Partitions: [][]id.Node{{self, bob}}}
		w.layout.Store(back) // the node itself hears of it later, or never
		if rng.IntN(2) == 0 {
			w.known.Store(back)
		}
		if _, err := w.keeper.Stat(t.Context(), a); err == nil { // a writer is told that the block is here, and relies on it
			time.Sleep(time.Duration(rng.IntN(50)) * time.Microsecond)
			if !w.has(t, a) {
				t.Fatalf("layout %d: a copy is gone that somebody was told of", epoch)
			}
		} else {
			deleted++
		}
		next := *away
		next.Epoch = epoch + 1
		w.set(&next)
	}
	close(stop)
	running.Wait()
	if deleted == 0 {
		t.Error("nothing was deleted: the test shows nothing")
	}
}
