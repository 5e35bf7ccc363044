//go:build cluster

package cluster

import (
	"context"
	"slices"
	"strings"
	"testing"
	"time"

	"grange/internal/lib/quorum"
	"grange/test/cluster/chaos"
	"grange/test/cluster/fleet"
	"grange/test/cluster/history"
	"grange/test/cluster/traffic"
)

// smallDisk is a disk that can be filled: enough for what the load writes, with the node's reserve.
const smallDisk = 3 << 30

// smallCapacity is what such a disk has room for.
const smallCapacity = "2500MB"

// clocks are how wrong the wall clocks of three nodes are from the beginning.
var clocks = []time.Duration{0, 7 * time.Hour, -5 * time.Hour}

// broken runs clients through all nodes of a new cluster while a plan is carried out, and then reads everything again.
func broken(t *testing.T, length time.Duration, o chaos.Options) (traffic.Result, []chaos.Span) {
	t.Helper()
	c := fleet.Config{
		Network: three(), SmallDisks: map[int]int64{3: smallDisk}, Capacity: smallCapacity,
		Args: []string{"--gc-grace", "5s"},
	}
	if o.Overlap {
		c.Reads = mixedReads
	}
	f := prepare(t, c)
	for i, n := range f.Nodes {
		must(t, n.SetClock(clocks[i]))
	}
	must(t, f.Form(t.Context()))
	must(t, f.Settled(t.Context()))

	l := load(t, f, nil)
	ctx, cancel := context.WithTimeout(t.Context(), length)
	defer cancel()
	worked := make(chan struct{})
	working, enough := context.WithCancel(t.Context())
	go func() {
		defer close(worked)
		l.Run(working)
	}()
	o.Nodes, o.Length, o.Small = len(f.Nodes), length, []int{3}
	plan := chaos.Plan(*seedFlag, o)
	r := &chaos.Runner{Fleet: f, Now: l.Now, Log: t.Logf}
	carryOut := r.Single
	if o.Overlap {
		carryOut = r.Overlapping
	}
	spans, err := carryOut(ctx, plan)
	enough()
	if err != nil || len(spans) == 0 {
		t.Errorf("the plan ended after %d faults: %v", len(spans), err)
	}
	must(t, f.Mend(t.Context()))
	<-worked
	if err := f.Healthy(t.Context()); err != nil {
		t.Error(err)
	}
	l.Final(t.Context())
	return l.Result(), spans
}

// length is how long a form of the test takes.
func length(short time.Duration) time.Duration {
	if *soak > 0 {
		return *soak / 2
	}
	return pick(short, 5*time.Minute)
}

// One thing breaks at a time. Nothing stale is read, nothing acknowledged is lost, and no request fails but those of a
// process that is killed, or of a node that is cut off for long.
func TestSingleFaultsAreInvisible(t *testing.T) {
	sideBySide(t, heavyLoad)
	r, spans := broken(t, length(48*time.Second), chaos.Options{
		Gap:     pick(2*time.Second, 4*time.Second),
		Longest: pick(4*time.Second, 15*time.Second),
	})
	judge(t, r, spans)
	bad := slices.DeleteFunc(failures(r, spans), func(f traffic.Failure) bool { return isRefusalDuringCut(f, spans) })
	for i, f := range bad {
		if i < 20 {
			t.Errorf("a request failed: %v", f)
		}
	}
	if len(bad) > 0 {
		t.Errorf("%d requests failed; the faults were\n%s", len(bad), chaos.Describe(spans))
	}
	t.Logf("the slowest operations:\n%s", slowest(r, spans, 8))
}

// isRefusalDuringCut reports whether a failure is the 503 of a node that has been without a majority for long enough
// to say so.
func isRefusalDuringCut(f traffic.Failure, spans []chaos.Span) bool {
	const reconnect = 3 * time.Second
	return strings.Contains(f.What, ": 503") && slices.ContainsFunc(spans, func(s chaos.Span) bool {
		return s.Kind == chaos.Cut && s.Node == f.Node && s.For >= quorum.UnreachableFor &&
			f.Return >= s.From+quorum.UnreachableFor && f.Call <= s.To+reconnect
	})
}

// Faults overlap, so that at times there is no majority. Requests may fail; nothing stale is read, and nothing
// acknowledged is lost.
func TestOverlappingFaultsLoseNothing(t *testing.T) {
	sideBySide(t, normalLoad)
	r, spans := broken(t, length(25*time.Second), chaos.Options{Overlap: true, Longest: 8 * time.Second})
	judge(t, r, spans)
	t.Logf("%d of %d requests failed, of which %d at nodes that were down", len(r.Failures), len(r.Ops),
		len(r.Failures)-len(failures(r, spans)))
}

// The control: the same cluster and clients, but now and then a client is given what it saw before instead of the
// answer. If that passed, so would a store that is broken.
func TestStaleAnswersWouldBeFound(t *testing.T) {
	sideBySide(t, normalLoad)
	f := start(t, fleet.Config{Network: three()})
	l := load(t, f, func(o *traffic.Options) { o.Stale = 0.5 })
	ctx, cancel := context.WithTimeout(t.Context(), 2*time.Minute)
	defer cancel()
	// An older answer can be right by chance, and a slow machine gives few. So they are counted, not the seconds.
	go func() {
		defer cancel()
		for ctx.Err() == nil && l.Result().Stale < 40 {
			time.Sleep(200 * time.Millisecond)
		}
	}()
	l.Run(ctx)
	r := l.Result()
	if v := history.Check(r.Ops, time.Minute); len(v) == 0 {
		t.Errorf("%d of %d answers were replaced by older ones, and nobody noticed", r.Stale, len(r.Ops))
	}
	if len(r.Failures) > 0 {
		t.Errorf("without any fault %d requests failed: %v", len(r.Failures), r.Failures[0])
	}
}

// A cluster of one node is the same program: what is said of three holds of it, but for the time when it is not there.
func TestOneNodeAlone(t *testing.T) {
	longFormOnly(t, "repeats the faults on a single node")
	f := start(t, fleet.Config{Network: one(), SmallDisks: map[int]int64{1: smallDisk}, Capacity: smallCapacity})
	l := load(t, f, nil)
	ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
	defer cancel()
	worked := make(chan struct{})
	go func() {
		defer close(worked)
		l.Run(ctx)
	}()
	r := &chaos.Runner{Fleet: f, Now: l.Now, Log: t.Logf}
	plan := chaos.Plan(*seedFlag, chaos.Options{
		Nodes: 1, Length: time.Minute, Gap: time.Second, Longest: 2 * time.Second, Small: []int{1},
		Kinds: []chaos.Kind{chaos.Kill, chaos.Stop, chaos.Pause, chaos.Slow, chaos.Full, chaos.Clock},
	})
	spans, err := r.Single(ctx, plan)
	must(t, err)
	<-worked
	must(t, f.Mend(t.Context()))
	l.Final(t.Context())
	judge(t, l.Result(), spans)
}

// Two nodes lose each other for long, as when two providers quarrel, and the third reaches both. Whoever leads, each
// request finds a way: none waits for the end of the cut.
func TestLongCutOfOnePairIsInvisible(t *testing.T) {
	longFormOnly(t, "a longer partition")
	f := start(t, fleet.Config{Network: three()})
	const patience = 20 * time.Second
	l := load(t, f, func(o *traffic.Options) { o.Patience = patience })
	ctx, cancel := context.WithTimeout(t.Context(), 2*patience)
	defer cancel()
	worked := make(chan struct{})
	go func() {
		defer close(worked)
		l.Run(ctx)
	}()
	time.Sleep(2 * time.Second)
	from := l.Now()
	must(t, f.Net.Cut([]int{1}, 3))
	<-worked
	f.Net.Heal()
	r := l.Result()
	judge(t, r, nil)
	for i, bad := range r.Failures {
		if i < 5 {
			t.Errorf("a request failed: %v", bad)
		}
	}
	t.Logf("%d failures; the longest requests: %v\n%s", len(r.Failures), pausesWithin(r, from, l.Now()),
		slowest(r, nil, 6))
}
