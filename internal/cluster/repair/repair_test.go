package repair

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"grange/internal/cluster/block"
	"grange/internal/cluster/catalog"
	"grange/internal/cluster/index/engine"
	"grange/internal/cluster/index/object"
	"grange/internal/lib/id"
)

// everyNodeHasAll fails when a block that an object names is missing where it should be.
func everyNodeHasAll(t *testing.T, w *world) {
	t.Helper()
	for i := range w.nodes {
		if m := w.missing(i); len(m) > 0 {
			t.Errorf("node %d lacks %d blocks", i, len(m))
		}
	}
}

// Random losses, each block surviving somewhere, and garbage all around: a round counts exactly the missing ones before
// it fetches anything, fetches each of them once and nothing else, deletes nothing, and ends with a proof. The nodes
// without a replica find the same by asking others.
func TestARoundFindsAndFetchesExactlyTheMissing(t *testing.T) {
	for seed := range uint64(16) {
		t.Run(fmt.Sprint("seed ", seed), func(t *testing.T) {
			rng := rand.New(rand.NewPCG(seed, 1))
			w := newWorld(t, 3+rng.IntN(3), 1+rng.IntN(3))
			loss := rng.Float64()
			if seed%4 >= 2 { // some buckets have fewer copies
				w.choose(catalog.BucketCopies{Bucket: 1, Copies: 2}, catalog.BucketCopies{Bucket: 2, Copies: 1},
					catalog.BucketCopies{Bucket: 5, Copies: 2})
			}
			for i := range 30 {
				survivor := rng.IntN(worldCopies)
				o := w.put(id.Bucket(rng.IntN(7)), fmt.Sprint("key", i), 1+rng.IntN(20), func(node int, a block.Address) bool {
					holders := w.holders(a)
					return holders[survivor%len(holders)] != node && rng.Float64() < loss
				})
				if rng.IntN(4) == 0 { // garbage that the index knows, and that no sweep has seen
					w.apply(groupOfBucket(o.bucket), object.Delete{Bucket: o.bucket, Key: o.key})
					w.apply(groupOfBucket(o.bucket), engine.Release{Max: 1000})
					delete(w.objects, fmt.Sprint(o.bucket, "/", o.key))
				}
			}
			for i := range 40 { // copies that no index ever knew
				data := contentOf(-i)
				w.putCopy(rng.IntN(len(w.nodes)), addressOf(id.Bucket(i%9), data), 0, data)
			}
			before := w.copies()
			for i, n := range w.nodes {
				if seed%2 == 0 { // many small chunks
					n.repair.limits = limits{
						own: 2 + rng.IntN(20), all: 1 + rng.IntN(100), keep: 1 + rng.IntN(5),
						prove: 1 + rng.IntN(5), batch: 1 + rng.IntN(3),
					}
				}
				missing := w.missing(i)
				n.repair.mu.Lock()
				n.repair.mu.next = due{}
				n.repair.mu.Unlock()
				if phase, err := n.repair.proceed(t.Context(), n.layout()); phase != Survey || err != nil {
					t.Fatalf("got phase %q, error %v", phase, err)
				}
				for n.repair.Report().Compared < len(n.layout().Held) {
					if err := n.repair.surveyStep(t.Context(), n.layout()); err != nil {
						t.Fatal(err)
					}
				}
				surveyed := n.repair.Report()
				if surveyed.Missing.Blocks != int64(len(missing)) || surveyed.Fetched.Blocks != 0 || surveyed.Proven() {
					t.Fatalf("node %d after the survey: %+v, want %d missing", i, surveyed.Missing, len(missing))
				}
				if surveyed.Since.IsZero() != (len(missing) == 0) {
					t.Errorf("node %d: missing since %v", i, surveyed.Since)
				}
				got := n.settle()
				if !got.Proven() || got.Fetched.Blocks != int64(len(missing)) ||
					got.Proof.Expected.Blocks != int64(len(w.named(i))) {
					t.Errorf("node %d: got %+v, want %d fetched of %d", i, got, len(missing), len(w.named(i)))
				}
				fetched := 0
				n.fetched.Range(func(a, count any) bool {
					fetched++
					if c := count.(*atomic.Int64).Load(); c != 1 || !slices.Contains(missing, a.(block.Address)) {
						t.Errorf("node %d fetched %v %d times", i, a, c)
					}
					return true
				})
				if fetched != len(missing) {
					t.Errorf("node %d fetched %d blocks, want %d", i, fetched, len(missing))
				}
			}
			everyNodeHasAll(t, w)
			after := w.copies()
			for c := range before {
				if !after[c] {
					t.Errorf("copy %v was deleted", c)
				}
			}
		})
	}
}

type copyOf struct {
	node int
	addr block.Address
}

func (w *world) copies() map[copyOf]bool {
	all := map[copyOf]bool{}
	for i, n := range w.nodes {
		err := n.blocks.Store.Each(context.Background(), id.Hash{}, func(b block.Info) bool {
			all[copyOf{i, b.Address}] = true
			return true
		})
		if err != nil {
			w.t.Fatal(err)
		}
	}
	return all
}

// The control of the second comparison: a store that acknowledges and keeps nothing. All queues are empty at the end,
// every fetch went well, and yet the blocks are reported as missing.
func TestAnEmptiedQueueIsNoProof(t *testing.T) {
	w := newWorld(t, 3, 3)
	lost := w.put(1, "a", 20, func(node int, _ block.Address) bool { return node == 0 })
	n := w.nodes[0]
	n.blocks.dropPuts = true
	got := n.settle()
	if got.Fetched.Blocks != int64(len(lost.blocks)) || got.Fetching.Blocks != 0 || got.Suspects != 0 {
		t.Fatalf("the control is not one: %+v", got)
	}
	if got.Proven() || got.Missing.Blocks != int64(len(lost.blocks)) || got.Lost.Blocks != 0 {
		t.Errorf("got %+v, want %d missing", got, len(lost.blocks))
	}
	n.blocks.dropPuts = false
	if got := n.round(); !got.Proven() {
		t.Errorf("with a store that stores: %+v", got)
	}
}

func TestABlockThatNobodyHasIsReportedAndTriedAgain(t *testing.T) {
	w := newWorld(t, 3, 3)
	everywhere := w.put(1, "a", 5, nil)
	w.put(1, "b", 30, func(node int, _ block.Address) bool { return node == 0 })
	gone := everywhere.blocks[0]
	for _, n := range w.nodes {
		if err := n.blocks.Delete(t.Context(), gone, 1000); err != nil {
			t.Fatal(err)
		}
	}
	var told []block.Address
	n := w.nodes[0]
	n.repair.o.Events.Lost = func(a block.Address) { told = append(told, a) }
	got := n.settle()
	if got.Proven() || got.Missing.Blocks != 1 || got.Lost.Blocks != 1 ||
		!slices.Equal(got.LostFirst, []block.Address{gone}) {
		t.Fatalf("got %+v, want one lost", got)
	}
	if !slices.Equal(told, []block.Address{gone}) || got.Fetched.Blocks != 30 {
		t.Errorf("told of %v, fetched %+v", told, got.Fetched)
	}
	w.putCopy(1, gone, 0, contentOf(1)) // a disk is back
	if got := n.round(); !got.Proven() || got.Lost.Blocks != 0 || len(got.LostFirst) != 0 || !got.Since.IsZero() {
		t.Errorf("after its return: %+v", got)
	}
}

// While other nodes cannot be reached, what is missing is missing: not lost, and not forgotten. The round ends instead
// of trying a thousand times.
func TestWhatCannotBeFetchedIsNotLost(t *testing.T) {
	w := newWorld(t, 3, 3)
	w.put(1, "a", 600, func(node int, _ block.Address) bool { return node == 0 })
	w.nodes[1].down.Store(true)
	w.nodes[2].down.Store(true)
	n := w.nodes[0]
	got := n.settle()
	if got.Proven() || got.Missing.Blocks != 600 || got.Lost.Blocks != 0 || got.Trouble == "" {
		t.Errorf("got %+v, want 600 missing and none lost", got)
	}
	tried := 0
	n.fetched.Range(func(any, any) bool { tried++; return true })
	if tried != stalledMax*defaultLimits.batch {
		t.Errorf("tried %d blocks, want %d", tried, stalledMax*defaultLimits.batch)
	}
	w.nodes[2].down.Store(false)
	if got := n.round(); !got.Proven() || got.Trouble != "" {
		t.Errorf("after the return of a node: %+v", got)
	}
}

// A group that cannot be asked is never one that names nothing: neither its replica here nor others are to be trusted
// with silence.
func TestAGroupThatCannotBeAskedIsUndecided(t *testing.T) {
	for name, c := range map[string]struct{ withIndex, node int }{
		"its replica here": {1, 0}, "its replica elsewhere": {1, 2}, "all replicas": {3, 0},
	} {
		t.Run(name, func(t *testing.T) {
			w := newWorld(t, 3, c.withIndex)
			silent := groupOfBucket(1)
			w.put(1, "a", 10, func(node int, _ block.Address) bool { return node == c.node })
			w.put(2, "b", 10, func(node int, _ block.Address) bool { return node == c.node })
			n := w.nodes[c.node]
			var told []id.Group
			n.repair.o.Events.Undecided = func(g id.Group, _ error) { told = append(told, g) }
			for _, o := range w.nodes {
				o.muteGroup.Store(uint32(silent))
			}
			got := n.settle()
			if got.Proven() || !got.Proof.Ended.IsZero() || got.Undecided != len(n.layout().Held) || got.Missing.Blocks != 0 ||
				got.Fetched.Blocks != 10 {
				t.Errorf("got %+v, want all partitions undecided and the blocks of the other group fetched", got)
			}
			if !slices.Equal(told, []id.Group{silent}) {
				t.Errorf("told of groups %v, want %v once", told, silent)
			}
			for _, o := range w.nodes {
				o.muteGroup.Store(0)
			}
			n.repair.avoided = nil
			if got := n.round(); !got.Proven() || got.Fetched.Blocks != 10 {
				t.Errorf("after its return: %+v", got)
			}
		})
	}
}

func TestANodeThatCanAskNobodyComparesNothing(t *testing.T) {
	w := newWorld(t, 3, 3)
	for _, n := range w.nodes {
		n.mute.Store(true)
	}
	n := w.nodes[0]
	if _, err := n.repair.Step(t.Context()); err == nil || !strings.Contains(err.Error(), "no index group can be asked") {
		t.Errorf("got error %v", err)
	}
	if got := n.repair.Report(); got.Compared != 0 || got.Unknown != got.Held || got.Trouble == "" {
		t.Errorf("got %+v, want nothing compared", got)
	}
}

// A directory without groups would make every comparison a proof.
func TestNoGroupsIsAnError(t *testing.T) {
	w := newWorld(t, 3, 3, func(o *Options) { o.Directory = noGroups{} })
	if _, err := w.nodes[0].repair.Step(t.Context()); !errors.Is(err, ErrNoReplica) {
		t.Errorf("got error %v, want ErrNoReplica", err)
	}
}

type noGroups struct{}

func (noGroups) Groups(context.Context) ([]id.Group, error)   { return nil, nil }
func (noGroups) GroupsOf(id.Bucket) (g []id.Group, err error) { return nil, nil }

func TestAFullDiskStopsAndGoesOn(t *testing.T) {
	w := newWorld(t, 3, 3)
	w.put(1, "a", 100, func(node int, _ block.Address) bool { return node == 0 })
	n := w.nodes[0]
	n.blocks.putError = block.ErrNoSpace
	var err error
	for range 10 {
		if _, err = n.repair.Step(t.Context()); err != nil {
			break
		}
	}
	if !errors.Is(err, block.ErrNoSpace) {
		t.Fatalf("got error %v, want ErrNoSpace", err)
	}
	if got := n.repair.Report(); got.Missing.Blocks != 100 || !strings.Contains(got.Trouble, "no space") {
		t.Errorf("got %+v", got)
	}
	n.blocks.mu.Lock()
	n.blocks.putError = nil
	n.blocks.mu.Unlock()
	if got := n.settle(); !got.Proven() {
		t.Errorf("with room again: %+v", got)
	}
}

// A process that ends in the middle of a round goes on where it was, and then makes the round that each start makes.
func TestARestartGoesOn(t *testing.T) {
	w := newWorld(t, 3, 3)
	w.put(1, "a", 50, func(node int, _ block.Address) bool { return node == 0 })
	n := w.nodes[0]
	if _, err := n.repair.Step(t.Context()); err != nil { // the survey
		t.Fatal(err)
	}
	first := n.repair.Report()
	if first.Missing.Blocks != 50 {
		t.Fatalf("got %+v, want 50 missing", first)
	}
	n.start()
	again := n.repair.Report()
	if again.Missing != first.Missing || again.Compared != first.Compared ||
		again.Since.UnixMilli() != first.Since.UnixMilli() {
		t.Errorf("after a restart: got %+v, want %+v", again, first)
	}
	reasons := []string{}
	n.repair.o.Events.RoundBegan = func(reason string) { reasons = append(reasons, reason) }
	if got := n.settle(); !got.Proven() || len(reasons) != 0 {
		t.Errorf("got %+v and rounds for %q, want the old round to end", got, reasons)
	}
	n.repair.mu.Lock()
	next := n.repair.mu.next
	n.repair.mu.Unlock()
	if next.reason != ReasonStart || time.Until(next.at) > roundPause {
		t.Errorf("the next round is %+v, want one for the start", next)
	}
	n.start()
	if got := n.repair.Report(); got.Proof.Ended.IsZero() || got.Proof.Expected.Blocks != 50 {
		t.Errorf("the proof is forgotten: %+v", got)
	}
}

// A new layout ends the round of the old one. What was compared for the old one does not count.
func TestALayoutChangeBeginsARound(t *testing.T) {
	w := newWorld(t, 4, 3)
	w.put(1, "a", 80, nil)
	for _, n := range w.nodes {
		if got := n.settle(); !got.Proven() {
			t.Fatalf("got %+v", got)
		}
	}
	next := &worldLayout{epoch: 2}
	for range worldPartitions {
		next.partitions = append(next.partitions, []int{3, 1, 2})
	}
	w.layout.Store(next)
	n := w.nodes[3]
	if got := n.repair.Report(); got.Proven() || got.Unknown != worldPartitions {
		t.Errorf("under the new layout: %+v, want all unknown", got)
	}
	got := n.settle()
	if !got.Proven() || got.Reason != ReasonLayout || got.Proof.Epoch != 2 || got.Fetched.Blocks == 0 {
		t.Errorf("got %+v", got)
	}
	if got := w.nodes[0].settle(); got.Held != 0 || got.Missing.Blocks != 0 {
		t.Errorf("a node without partitions: %+v", got)
	}
	for _, n := range w.nodes[1:3] {
		n.settle()
	}
	everyNodeHasAll(t, w)
}

// Rounds follow each other as the settings say, and no faster than roundPause however often one is triggered.
func TestRoundsComeInTime(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newWorld(t, 3, 3)
		w.put(1, "a", 3, nil)
		n := w.nodes[0]
		begun := time.Now()
		var rounds []string
		n.repair.o.Events.RoundBegan = func(reason string) {
			rounds = append(rounds, fmt.Sprint(time.Since(begun).Round(time.Minute), " ", reason))
		}
		run := func(d time.Duration) {
			for end := time.Now().Add(d); time.Now().Before(end); {
				p, err := n.repair.Step(t.Context())
				if err != nil {
					t.Fatal(err)
				}
				if p.Idle {
					time.Sleep(p.Rest)
				}
			}
		}
		run(12 * time.Hour)
		for range 2 { // the second step comes too early: somebody ran the worker
			if _, err := n.repair.Step(t.Context()); err != nil {
				t.Fatal(err)
			}
			time.Sleep(time.Second)
		}
		run(25 * time.Hour)
		for _, o := range w.nodes { // nobody has it
			if err := o.blocks.Delete(t.Context(), w.named(0)[0], 1000); err != nil {
				t.Fatal(err)
			}
		}
		n.repair.Trigger("a peer returned")
		run(10 * time.Minute)
		flapping := time.Now()
		for time.Since(flapping) < 5*time.Minute {
			n.repair.Trigger("flapping")
			run(time.Second)
		}
		want := []string{
			"0s start", "12h0m0s asked", "36h0m0s daily", "37h0m0s a peer returned", "37h1m0s retry", "37h3m0s retry",
			"37h7m0s retry",
		}
		if len(rounds) < len(want) || !slices.Equal(rounds[:len(want)], want) {
			t.Fatalf("got rounds %q, want them to begin with %q", rounds, want)
		}
		if n, most := len(rounds)-len(want), int(5*time.Minute/roundPause); n < most-1 || n > most+1 {
			t.Errorf("flapping for five minutes made %d rounds, want about %d", n, most)
		}
	})
}

// Writers, deleters and a garbage collection go on while all nodes repair. Afterwards nothing that is named is missing.
func TestRepairAmongWritesAndDeletes(t *testing.T) {
	w := newWorld(t, 4, 2)
	stop := make(chan struct{})
	var work sync.WaitGroup
	for writer := range 3 {
		work.Go(func() {
			rng := rand.New(rand.NewPCG(uint64(writer), 5))
			var mine []stored
			for i := 0; ; i++ {
				select {
				case <-stop:
					return
				default:
				}
				survivor := rng.IntN(worldCopies)
				mine = append(mine, w.put(id.Bucket(rng.IntN(7)), fmt.Sprint(writer, "/", i), 1+rng.IntN(5),
					func(node int, a block.Address) bool {
						return w.holders(a)[survivor] != node && rng.IntN(4) == 0
					}))
				if rng.IntN(2) == 0 {
					k := rng.IntN(len(mine))
					w.remove(mine[k])
					mine = slices.Delete(mine, k, k+1)
				}
			}
		})
	}
	var lost atomic.Int64
	for _, n := range w.nodes {
		n.repair.o.Events.Lost = func(block.Address) { lost.Add(1) }
		work.Go(func() {
			for range 8 {
				n.round()
			}
		})
	}
	time.Sleep(300 * time.Millisecond)
	close(stop)
	work.Wait()
	for _, n := range w.nodes {
		if got := n.round(); !got.Proven() {
			t.Errorf("node %d: %+v", n.number, got)
		}
	}
	everyNodeHasAll(t, w)
	if lost.Load() > 0 {
		t.Errorf("%d blocks were called lost, and none was", lost.Load())
	}
}

// In step, a chunk costs one small answer for each group; one missing block costs a few digests and one short list.
func TestAPartitionInStepCostsLittleTraffic(t *testing.T) {
	w := newWorld(t, 3, 2)
	n := w.nodes[2]
	for i := range 40 {
		w.put(id.Bucket(i), "a", 100, nil)
	}
	if got := n.settle(); !got.Proven() {
		t.Fatalf("got %+v", got)
	}
	n.answers.Store(0)
	n.round()
	inStep := n.answers.Swap(0)
	if most := int64(worldPartitions * worldGroups * 60); inStep > most {
		t.Errorf("4000 blocks in step cost %d bytes, want at most %d", inStep, most)
	}
	if err := n.blocks.Delete(t.Context(), w.named(2)[7], 1000); err != nil {
		t.Fatal(err)
	}
	if got := n.round(); !got.Proven() || got.Fetched.Blocks != 1 {
		t.Fatalf("got %+v", got)
	}
	if cost := n.answers.Load() - inStep; cost > 20_000 {
		t.Errorf("one missing block of 4000 cost %d bytes more, want at most 20000", cost)
	}
}

func TestPartitionsWithFewLivingCopiesComeFirst(t *testing.T) {
	alive := map[int]int{0: 2, 1: 0, 2: 1, 3: 0}
	w := newWorld(t, 3, 3, func(o *Options) { o.Alive = func(p int) int { return alive[p] } })
	w.put(1, "a", 60, func(node int, _ block.Address) bool { return node == 0 })
	n := w.nodes[0]
	if _, err := n.repair.Step(t.Context()); err != nil {
		t.Fatal(err)
	}
	if got := n.repair.partitionsToDo(n.layout(), true); !slices.Equal(got, []int{1, 3, 2, 0}) {
		t.Errorf("got order %v", got)
	}
}

// What is known of each partition lets the cluster tell what a node that is down would hold.
func TestAReportTellsWhatEachPartitionHolds(t *testing.T) {
	w := newWorld(t, 3, 3)
	w.put(1, "a", 100, func(node int, _ block.Address) bool { return node == 2 })
	for _, n := range w.nodes {
		n.repair.mu.next = due{}
		if _, err := n.repair.Step(t.Context()); err != nil {
			t.Fatal(err)
		}
	}
	want := map[int]Tally{}
	for _, a := range w.named(0) {
		tally := want[partitionOf(a.Hash, worldPartitions)]
		r, err := newLocalSource(w.nodes[0].db, groupOfBucket(1)).view.Referenced(a)
		if err != nil {
			t.Fatal(err)
		}
		tally.count(r.Size)
		want[partitionOf(a.Hash, worldPartitions)] = tally
	}
	for _, n := range w.nodes {
		got, err := Client{w.nodes[0]}.Report(t.Context(), n.id)
		if err != nil {
			t.Fatal(err)
		}
		for _, p := range got.Partitions {
			if p.Expected != want[p.Partition] || n.number == 2 && p.Missing != p.Expected || p.Epoch != 1 || p.At.IsZero() {
				t.Errorf("node %d: %+v, want %+v", n.number, p, want[p.Partition])
			}
		}
		if len(got.Partitions) != worldPartitions || got.Unknown != 0 {
			t.Errorf("node %d: %+v", n.number, got)
		}
	}
}

// Nothing that comes over the network is believed but for its hash.
func TestContentWithAnotherHashIsNotStored(t *testing.T) {
	for name, spoil := range map[string]func([]byte) []byte{
		"a flipped bit": func(b []byte) []byte { b[3] ^= 1; return b },
		"cut short":     func(b []byte) []byte { return b[:len(b)-1] },
		"too long":      func(b []byte) []byte { return append(b, 0) },
		"empty":         func([]byte) []byte { return nil },
	} {
		t.Run(name, func(t *testing.T) {
			w := newWorld(t, 3, 3)
			o := w.put(1, "a", 1, func(node int, _ block.Address) bool { return node == 0 })
			n := w.nodes[0]
			n.onContent = spoil
			got := n.settle()
			if got.Missing.Blocks != 1 || got.Lost.Blocks != 0 || got.Proven() ||
				!strings.Contains(got.Trouble, "another hash") {
				t.Errorf("got %+v", got)
			}
			if _, err := n.blocks.Stat(t.Context(), o.blocks[0]); !errors.Is(err, block.ErrNotFound) {
				t.Errorf("the content was stored: error %v", err)
			}
			n.onContent = nil
			if got := n.round(); !got.Proven() {
				t.Errorf("with good content: %+v", got)
			}
		})
	}
}

// A block is condemned and named again, and repair brings a copy. The deletion comes late to this node: it
// must not take the copy. A later deletion must.
func TestALateDeletionDoesNotTakeARepairedCopy(t *testing.T) {
	w := newWorld(t, 3, 3)
	g := groupOfBucket(1)
	o := w.put(1, "a", 1, nil)
	a, data := o.blocks[0], contentOf(1)
	w.apply(g, object.Delete{Bucket: 1, Key: "a"})
	w.apply(g, engine.Release{Max: 10})
	condemned := w.apply(g, engine.Condemn{Blocks: o.blocks, KeepEpochs: 100}).Epoch
	for i := range 2 {
		if err := w.nodes[i].blocks.Delete(t.Context(), a, condemned); err != nil {
			t.Fatal(err)
		}
	}
	w.putCopy(1, a, condemned, data)
	again := object.Put{Version: object.Version{Bucket: 1, Key: "b", Size: int64(len(data))}, Epoch: condemned}
	again.Payload.Extents = []engine.Extent{{Hash: a.Hash, Size: uint32(len(data)), Length: uint32(len(data))}}
	if r := w.apply(g, again); r.Code != engine.OK {
		t.Fatal(r.Code)
	}
	n := w.nodes[0]
	if got := n.settle(); !got.Proven() || got.Fetched.Blocks != 1 {
		t.Fatalf("got %+v", got)
	}
	if err := n.blocks.Delete(t.Context(), a, condemned); err != nil {
		t.Fatal(err)
	}
	if _, err := n.blocks.Stat(t.Context(), a); err != nil {
		t.Errorf("the late deletion took the copy: %v", err)
	}
	w.apply(g, object.Delete{Bucket: 1, Key: "b"})
	w.apply(g, engine.Release{Max: 10})
	later := w.apply(g, engine.Condemn{Blocks: o.blocks, KeepEpochs: 100}).Epoch
	if err := n.blocks.Delete(t.Context(), a, later); err != nil {
		t.Fatal(err)
	}
	if _, err := n.blocks.Stat(t.Context(), a); !errors.Is(err, block.ErrNotFound) {
		t.Errorf("the later deletion left the copy: error %v", err)
	}
}

// A block that is deleted while repair looks for it is not lost.
func TestABlockDeletedWhileItIsLookedForIsNotLost(t *testing.T) {
	w := newWorld(t, 3, 3)
	o := w.put(1, "a", 1, nil)
	for _, n := range w.nodes {
		if err := n.blocks.Delete(t.Context(), o.blocks[0], 1000); err != nil {
			t.Fatal(err)
		}
	}
	n := w.nodes[0]
	n.onFetch = func(block.Address) { w.remove(o) }
	n.repair.o.Events.Lost = func(a block.Address) { t.Errorf("told that %v is lost", a) }
	if got := n.settle(); !got.Proven() || got.Lost.Blocks != 0 {
		t.Errorf("got %+v", got)
	}
}

// Between towns each look at the index costs round trips. When little is missing in each of many partitions, they are
// mended together.
func TestLittleMissingInManyPartitionsTakesFewLooks(t *testing.T) {
	w := newWorld(t, 3, 3)
	w.put(1, "a", 100, nil)
	n := w.nodes[0]
	gone := map[int]bool{}
	for _, a := range w.named(0) {
		if p := partitionOf(a.Hash, worldPartitions); !gone[p] {
			gone[p] = true
			if err := n.blocks.Delete(t.Context(), a, 1000); err != nil {
				t.Fatal(err)
			}
		}
	}
	n.barriers.Store(0)
	if got := n.settle(); !got.Proven() || got.Fetched.Blocks != worldPartitions {
		t.Fatalf("got %+v", got)
	}
	// The survey, the first comparisons, the second ones: two barriers for each group.
	if got := n.barriers.Load(); got > 3*2*worldGroups {
		t.Errorf("%d barriers, want at most %d", got, 3*2*worldGroups)
	}
}
