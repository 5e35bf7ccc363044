package store_test

import (
	"fmt"
	"maps"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"
	"time"

	"grange/internal/cluster/catalog"
	"grange/internal/cluster/index"
	"grange/internal/cluster/index/engine"
	"grange/internal/cluster/index/object"
	"grange/internal/cluster/replica"
	"grange/internal/lib/id"
	"grange/internal/lib/kv"
	"grange/internal/raft/raftgroup"
	"grange/internal/store"
	"grange/internal/store/lifecycle"
	"grange/internal/store/storetest"
)

// slowClock is moved by the test.
type slowClock struct{ now time.Time }

func (c *slowClock) time() time.Time { return c.now }

func (c *slowClock) option(o *storetest.Options) { o.Clock, o.LockClock = c.time, c.time }

func newSlowClock() *slowClock { return &slowClock{time.Date(2026, 3, 1, 10, 30, 0, 0, time.UTC)} }

func allGroups() []id.Group {
	return []id.Group{id.SystemGroup, id.FirstIndexGroup, id.FirstIndexGroup + 1}
}

// setRules gives a bucket its rules.
func setRules(t testing.TB, p *storetest.Parts, b *catalog.Bucket, rules ...lifecycle.Rule) *lifecycle.Configuration {
	t.Helper()
	for i := range rules {
		rules[i].ID, rules[i].Enabled = fmt.Sprint(i), true
	}
	c := &lifecycle.Configuration{Rules: rules}
	if err := p.SetDocument(t.Context(), b, lifecycle.Document, c.Encode()); err != nil {
		t.Fatal(err)
	}
	return c
}

// age lets the worker finish a round.
func age(t testing.TB, w *store.Lifecycle) store.LifecycleProgress {
	t.Helper()
	for range 1000 {
		p, err := w.Step(t.Context())
		if err != nil {
			t.Fatal(err)
		}
		if p.Idle {
			return p
		}
	}
	t.Fatal("the worker comes to no end")
	return store.LifecycleProgress{}
}

// lives are all versions of the bucket, by key and the newest of a key first.
func lives(t testing.TB, r kv.Reader, b *catalog.Bucket) []object.Life {
	t.Helper()
	page, err := index.NewView(raftgroup.StateSpace(b.Ranges[0].Group),
		r).Lives(object.LivesQuery{Bucket: b.ID, Limit: 100_000})
	if err != nil {
		t.Fatal(err)
	}
	return page.Lives
}

func TestLifecycleGoesOnWhereItWasLeft(t *testing.T) {
	clock := newSlowClock()
	p := storetest.New(t, clock.option)
	b := p.Bucket(t, "box")
	for i := range 2500 {
		put(t, p, b, fmt.Sprintf("key-%04d", i), []byte("x"))
	}
	setRules(t, p, b, lifecycle.Rule{Expiration: &lifecycle.Expiration{Days: 9}})
	o := store.LifecycleOptions{Groups: allGroups, Places: p.DB}
	first := p.NewLifecycle(o)
	for done := int64(0); done == 0; {
		progress, err := first.Step(t.Context())
		if err != nil || progress.Idle {
			t.Fatalf("got %+v, %v before anything was done", progress, err)
		}
		if done = progress.Done; progress.Total != 2500 && done > 0 {
			t.Errorf("progress: got %+v", progress)
		}
	}
	// The node is started again. The last key of a page may have more versions: it is judged again.
	second := p.NewLifecycle(o)
	if got := age(t, second); got.Done != 1501 || got.Ended != 0 {
		t.Errorf("the second worker: got %+v, want 1501 versions", got)
	}
	if got := age(t, second); got.Done != 0 {
		t.Errorf("a second round on the same day: got %+v", got)
	}
	clock.now = clock.now.Add(20 * 24 * time.Hour)
	if got := age(t, second); got.Done != 2500 || got.Ended != 2500 {
		t.Errorf("twenty days later: got %+v", got)
	}
	if stats, err := p.Stats(t.Context(), b); err != nil || stats.Versions != 0 {
		t.Errorf("the bucket: got %+v, %v", stats, err)
	}
	if err := p.DeleteBucket(t.Context(), b); err != nil {
		t.Fatal(err)
	}
	clock.now = clock.now.Add(3 * 24 * time.Hour)
	age(t, second)
	age(t, second)
	it, err := p.DB.NewIter(kv.NodeSpace().Sub('l').Bounds())
	if err != nil {
		t.Fatal(err)
	}
	defer it.Close()
	if it.First() {
		t.Errorf("the place in a bucket that is gone stays: %x", it.Key())
	}
}

func TestLifecycleWaitsForAClock(t *testing.T) {
	clock := newSlowClock()
	p := storetest.New(t, clock.option,
		func(o *storetest.Options) { o.LockClock = func() time.Time { return time.Time{} } })
	b := p.Bucket(t, "box")
	put(t, p, b, "key", []byte("x"))
	setRules(t, p, b, lifecycle.Rule{Expiration: &lifecycle.Expiration{Date: time.Date(2020, 1, 1, 0, 0, 0, 0, time.UTC)}})
	if got := age(t, p.NewLifecycle(store.LifecycleOptions{Groups: allGroups, Places: p.DB})); got.Done != 0 {
		t.Errorf("got %+v", got)
	}
}

// TestLifecycleFreesTheDisks ends an object and an upload, and counts what is left of their blocks.
func TestLifecycleFreesTheDisks(t *testing.T) {
	clock := newSlowClock()
	p := storetest.New(t, clock.option, storetest.WithSettings(store.Settings{GarbageGrace: time.Millisecond}))
	b := p.Bucket(t, "box")
	put(t, p, b, "object", content(1, 3<<20))
	u, err := p.CreateUpload(t.Context(), b, store.UploadOptions{Key: "upload"})
	if err != nil {
		t.Fatal(err)
	}
	part := content(2, 5<<20)
	if _, err := p.PutPart(t.Context(), b, store.PartOptions{
		Key: "upload", Upload: u.ID, Number: 1,
		Body: strings.NewReader(string(part)), Size: int64(len(part)),
	}); err != nil {
		t.Fatal(err)
	}
	before := blocks(t, p)
	setRules(t, p, b, lifecycle.Rule{Expiration: &lifecycle.Expiration{Days: 1}, AbortDays: 1})
	clock.now = clock.now.Add(48 * time.Hour)
	if got := age(t, p.NewLifecycle(store.LifecycleOptions{Groups: allGroups, Places: p.DB})); got.Ended != 2 ||
		before < 8 {
		t.Fatalf("got %+v with %d blocks", got, before)
	}
	c := p.NewCollector(allGroups)
	for end := time.Now().Add(10 * time.Second); blocks(t, p) > 0; time.Sleep(2 * time.Millisecond) {
		if _, err := c.Step(t.Context()); err != nil {
			t.Fatal(err)
		}
		if time.Now().After(end) {
			t.Fatalf("%d of %d blocks are still there", blocks(t, p), before)
		}
	}
}

func TestLifecycleIsWorkedOffByTheLeaderOnly(t *testing.T) {
	clock := newSlowClock()
	c := storetest.NewCluster(t, 4, clock.option)
	b := c.Nodes[3].Bucket(t, "box")
	put(t, c.Nodes[3].Parts, b, "one", []byte("x"))
	setRules(t, c.Nodes[1].Parts, b, lifecycle.Rule{Expiration: &lifecycle.Expiration{Days: 1}})
	var workers []*store.Lifecycle
	for _, n := range c.Nodes[:3] {
		workers = append(workers, n.NewLifecycle(store.LifecycleOptions{Groups: allGroups, Places: n.DB}))
	}
	clock.now = clock.now.Add(48 * time.Hour)
	if got := age(t, workers[1]); got.Done != 0 {
		t.Errorf("a follower: got %+v", got)
	}
	if got := age(t, workers[0]); got.Ended != 1 {
		t.Errorf("the leader: got %+v", got)
	}
	if _, err := tryGet(t.Context(), c.Nodes[3].Parts, b, "one"); err == nil {
		t.Error("the object is still there for another node")
	}
	put(t, c.Nodes[3].Parts, b, "two", []byte("x"))
	clock.now = clock.now.Add(48 * time.Hour)
	c.SetUp(c.Nodes[0], false)
	get(t, c.Nodes[1].Parts, b, "two") // which brings its replica up to date
	if got := age(t, workers[1]); got.Ended != 1 {
		t.Errorf("the next leader: got %+v", got)
	}
}

// frozen is a state in which time stands still: a replica that is behind.
type frozen struct{ state kv.Snapshot }

func (f frozen) Snapshot() kv.Snapshot { return kept{f.state} }

// kept is a snapshot that its readers cannot close.
type kept struct{ kv.Snapshot }

func (kept) Close() error { return nil }

// TestLifecycleJudgesFromAnOldStateAndEndsNothingWrongly lets clients work on after the moment from which a worker
// judges. What it then ends must be right by what is there now.
func TestLifecycleJudgesFromAnOldStateAndEndsNothingWrongly(t *testing.T) {
	t.Parallel()
	ended := 0
	for seed := range uint64(250) {
		ended += oldState(t, seed)
	}
	if ended < 100 {
		t.Errorf("only %d versions were ended: the histories are not random enough", ended)
	}
}

func oldState(t *testing.T, seed uint64) (ended int) {
	r := rand.New(rand.NewPCG(seed, 7))
	clock := newSlowClock()
	var options storetest.Options
	p := storetest.New(t, clock.option, func(o *storetest.Options) { options = *o })
	b := historyBucket(t, p, r)
	keep := r.IntN(3)
	rules := []lifecycle.Rule{
		{
			Filter:     lifecycle.Filter{Tags: []lifecycle.Tag{{Key: "end", Value: "1"}}},
			Expiration: &lifecycle.Expiration{Days: 1},
		},
		{Noncurrent: &lifecycle.Noncurrent{Days: 1, Keep: keep}},
		{Expiration: &lifecycle.Expiration{Markers: new(bool)}},
	}
	*rules[2].Expiration.Markers = true
	config := setRules(t, p, b, rules...)
	h := &pastime{Rand: r, t: t, p: p, b: b, clock: clock}
	h.act(30)
	snapshot := p.DB.Snapshot()
	defer snapshot.Close()
	then := bySeq(lives(t, snapshot, b))
	h.act(r.IntN(10))

	options.Replica.State = frozen{snapshot}
	options.Replicas = replica.New(options.Replica)
	before := lives(t, p.DB, b)
	held := h.held()
	age(t, store.New(options.Options).NewLifecycle(store.LifecycleOptions{Groups: allGroups, Places: p.DB}))
	after := bySeq(lives(t, p.DB, b))
	keys := make(map[string]int)
	for _, v := range after { // the only ones that are new are markers, before which objects expired
		keys[v.Key]++
		newest := byKey(before)[v.Key]
		if !slices.ContainsFunc(newest, func(l object.Life) bool { return l.Seq == v.Seq }) &&
			!slices.Equal(then[newest[0].Seq].Tags, newest[0].Tags) {
			t.Errorf("seed %d: %s expired, and its newest version was never judged", seed, v.Key)
		}
	}
	for key, versions := range byKey(before) {
		left := 0
		for i, v := range versions {
			if _, stays := after[v.Seq]; stays {
				left++
				continue
			}
			ended++
			judged, known := then[v.Seq]
			switch {
			case !known:
				t.Errorf("seed %d: version %d of %s was ended and never judged", seed, v.Seq, key)
			case !slices.Equal(judged.Tags, v.Tags):
				t.Errorf("seed %d: version %d of %s was judged by other tags", seed, v.Seq, key)
			case held[v.Seq]:
				t.Errorf("seed %d: version %d of %s is held and was ended", seed, v.Seq, key)
			case i == 0 && h.versioned && (!v.DeleteMarker || left > 0):
				t.Errorf("seed %d: version %d of %s was the newest", seed, v.Seq, key)
			}
		}
		noncurrent, stay := len(versions)-1, keys[key]-1 // an object that expired is a noncurrent version now
		if h.versioned && stay >= 0 && stay < min(noncurrent, keep) {
			t.Errorf("seed %d: %d noncurrent versions of %s are left of %d, and %d are to be kept", seed, stay, key, noncurrent,
				keep)
		}
	}
	h.finish(config, held)
	return ended
}

// finish lets a worker with the state of now go over the bucket and compares with what a judge says of it.
func (h *pastime) finish(config *lifecycle.Configuration, held map[uint64]bool) {
	h.t.Helper()
	h.clock.now = h.clock.now.Add(24 * time.Hour)
	judge := lifecycle.NewJudge(config, lifecycle.Calendar{}, h.clock.now)
	before := lives(h.t, h.p.DB, h.b)
	want := bySeq(before)
	for _, l := range before {
		v := lifecycle.Version{Key: l.Key, Seq: l.Seq, DeleteMarker: l.DeleteMarker, Size: l.Size, Modified: l.Modified}
		for _, tag := range l.Tags {
			v.Tags = append(v.Tags, lifecycle.Tag(tag))
		}
		judge.See(&v)
	}
	judge.End()
	markers := 0
	for _, v := range judge.Take() {
		heldBack := slices.ContainsFunc(before, func(l object.Life) bool { return l.Key == v.Version.Key && held[l.Seq] })
		switch {
		case v.Action == lifecycle.Expire && h.versioned:
			markers++
		case held[v.Version.Seq] || v.Action == lifecycle.RemoveMarker && heldBack:
		default:
			delete(want, v.Version.Seq)
		}
	}
	age(h.t, h.p.NewLifecycle(store.LifecycleOptions{Groups: allGroups, Places: h.p.DB}))
	got := bySeq(lives(h.t, h.p.DB, h.b))
	for _, seq := range slices.Sorted(maps.Keys(got)) {
		if _, old := want[seq]; !old && got[seq].DeleteMarker && markers > 0 {
			delete(got, seq)
			markers--
		}
	}
	if !slices.Equal(slices.Sorted(maps.Keys(got)), slices.Sorted(maps.Keys(want))) || markers > 0 {
		h.t.Errorf("left are %v, want %v and %d more markers", slices.Sorted(maps.Keys(got)), slices.Sorted(maps.Keys(want)),
			markers)
	}
}

// historyBucket makes a bucket with Object Lock, or one without versions.
func historyBucket(t *testing.T, p *storetest.Parts, r *rand.Rand) *catalog.Bucket {
	t.Helper()
	b, err := p.CreateBucket(t.Context(), store.BucketOptions{Name: "box", Who: p.Who(), ObjectLock: r.IntN(3) > 0})
	if err != nil {
		t.Fatal(err)
	}
	return b
}

// pastime is clients who do random things to a few keys of a bucket.
type pastime struct {
	*rand.Rand
	t         *testing.T
	p         *storetest.Parts
	b         *catalog.Bucket
	clock     *slowClock
	versioned bool
}

func (h *pastime) act(times int) {
	h.t.Helper()
	rules, err := h.p.Rules(h.t.Context(), h.b)
	if err != nil {
		h.t.Fatal(err)
	}
	h.versioned = rules.Versioning == engine.Enabled
	for range times {
		h.clock.now = h.clock.now.Add(time.Duration(h.IntN(12)) * time.Hour)
		h.actOnce()
	}
}

func (h *pastime) tags() []object.Tag {
	return []object.Tag{{Key: "end", Value: fmt.Sprint(h.IntN(2))}}
}

// actOnce changes one key. Whether that succeeds does not matter: what is locked stays.
func (h *pastime) actOnce() {
	ctx := h.t.Context()
	key := fmt.Sprint("k", h.IntN(3))
	page, err := h.p.ListVersions(ctx, h.b, object.VersionsQuery{Bucket: h.b.ID, Prefix: key, Max: 100})
	if err != nil {
		h.t.Fatal(err)
	}
	var version *id.Version
	if n := len(page.Entries); n > 0 {
		version = &page.Entries[h.IntN(n)].ID
	}
	switch n := h.IntN(10); {
	case n < 3:
		put(h.t, h.p, h.b, key, []byte("x"))
		_, err = h.p.SetTags(ctx, h.b, key, nil, h.tags())
	case n < 5:
		_, err = h.p.DeleteObject(ctx, h.b, store.DeleteOptions{Key: key})
	case n < 7 && version != nil:
		_, _ = h.p.DeleteObject(ctx, h.b, store.DeleteOptions{Key: key, VersionID: version})
	case n < 8 && version != nil:
		_, _ = h.p.SetTags(ctx, h.b, key, version, h.tags())
	case version != nil && h.versioned:
		_, _ = h.p.SetLegalHold(ctx, h.b, key, version, h.IntN(2) == 0)
	}
	if err != nil {
		h.t.Fatal(err)
	}
}

// held are the versions under a hold.
func (h *pastime) held() map[uint64]bool {
	held := make(map[uint64]bool)
	view := index.NewView(raftgroup.StateSpace(h.b.Ranges[0].Group), h.p.DB)
	page, err := view.ListVersions(object.VersionsQuery{Bucket: h.b.ID, Max: 1000})
	if err != nil {
		h.t.Fatal(err)
	}
	for _, e := range page.Entries {
		if v, err := view.ByID(h.b.ID, e.Key, e.ID); err == nil && v.Lock.Hold == object.HoldOn {
			held[v.Seq] = true
		}
	}
	return held
}

func bySeq(lives []object.Life) map[uint64]object.Life {
	m := make(map[uint64]object.Life)
	for _, l := range lives {
		m[l.Seq] = l
	}
	return m
}

func byKey(lives []object.Life) map[string][]object.Life {
	m := make(map[string][]object.Life)
	for _, l := range lives {
		m[l.Key] = append(m[l.Key], l)
	}
	return m
}
