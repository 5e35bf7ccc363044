package store_test

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"grange/internal/cluster/catalog"
	"grange/internal/cluster/index/engine"
	"grange/internal/cluster/index/object"
	"grange/internal/store"
	"grange/internal/store/notify"
	"grange/internal/store/storetest"
)

func TestTargetThatIsTakenAwayDuringItsTurnHearsNoMore(t *testing.T) {
	h := newHearing()
	p := storetest.New(t, h.option)
	b := p.Bucket(t, "box")
	put := func(key string) {
		if _, err := p.PutObject(t.Context(), b, store.PutOptions{Key: key}); err != nil {
			t.Error(err)
		}
	}
	addTargetFor(t, p, "own", b.Account.String())
	if err := p.SetNotification(t.Context(), b, allFor("own"), true); err != nil {
		t.Fatal(err)
	}
	h.refuse = func(_ string, e *engine.Event) error {
		if e.Key == "before" {
			addTargetFor(t, p, "own", strings.Repeat("ab", len(b.Account)))
			put("after")
		}
		return nil
	}
	put("before")
	n := notifying(t, p)[0]
	eventually(t, "nothing waits", func() bool { return len(h.of("own")) > 0 && n.Report().Waiting == 0 })
	if told := h.of("own"); len(told) != 1 {
		t.Errorf("after it was taken from the account, it was told of %v", told[1:])
	}
}

// hearing is a Teller that remembers what targets took.
type hearing struct {
	mu     sync.Mutex
	taken  map[string][]engine.Event // by target
	tests  []string                  // targets
	refuse func(target string, e *engine.Event) error
}

var errAway = errors.New("nobody answers")

func newHearing() *hearing {
	return &hearing{taken: map[string][]engine.Event{}, refuse: func(string, *engine.Event) error { return nil }}
}

func (h *hearing) Tell(_ context.Context, t *notify.Target, _ *engine.Outbox, e *engine.Event) error {
	h.mu.Lock()
	defer h.mu.Unlock()
	if err := h.refuse(t.Name, e); err != nil {
		return err
	}
	h.taken[t.Name] = append(h.taken[t.Name], *e)
	return nil
}

func (h *hearing) Test(_ context.Context, t *notify.Target, _ string, _ engine.Origin) error {
	h.tests = append(h.tests, t.Name)
	return h.refuse(t.Name, nil)
}

func (h *hearing) option(o *storetest.Options) { o.Teller = h }

func (h *hearing) of(target string) []engine.Event {
	h.mu.Lock()
	defer h.mu.Unlock()
	return slices.Clone(h.taken[target])
}

func addTarget(t testing.TB, p *storetest.Parts, name string) {
	t.Helper()
	addTargetFor(t, p, name, notify.AllAccounts)
}

func addTargetFor(t testing.TB, p *storetest.Parts, name string, accounts ...string) {
	t.Helper()
	target := notify.Target{Name: name, URL: "http://" + name, Accounts: accounts}
	if _, err := p.Catalog.SetSetting(t.Context(), catalog.SettingChange{
		Name:  notify.Setting(name),
		Value: target.Encode(),
	}); err != nil {
		t.Fatal(err)
	}
}

func allFor(targets ...string) (rules []object.NotificationRule) {
	for _, name := range targets {
		rules = append(rules, object.NotificationRule{
			ID: name, ARN: "arn:" + name, Target: name,
			Events: []string{"s3:ObjectCreated:*", "s3:ObjectRemoved:*"},
		})
	}
	return rules
}

// notifying steps notifiers until the test ends.
func notifying(t testing.TB, parts ...*storetest.Parts) (all []*store.Notifier) {
	t.Helper()
	ctx, cancel := context.WithCancel(context.Background())
	var running sync.WaitGroup
	for _, p := range parts {
		n := p.NewNotifier(allGroups)
		all = append(all, n)
		running.Go(func() {
			for ctx.Err() == nil {
				if err := n.Step(ctx); err != nil && ctx.Err() == nil {
					t.Error(err)
				}
				time.Sleep(time.Millisecond)
			}
			n.Wait()
		})
	}
	t.Cleanup(func() { cancel(); running.Wait() })
	return all
}

func eventually(t testing.TB, what string, holds func() bool) {
	t.Helper()
	for end := time.Now().Add(20 * time.Second); time.Now().Before(end); time.Sleep(2 * time.Millisecond) {
		if holds() {
			return
		}
	}
	t.Fatalf("not in 20 s: %s", what)
}

// TestEveryEventIsToldThoughTheLeaderChanges writes and deletes through all nodes of a cluster, whose leader goes
// half-way, for a target that now and then does not answer. Each change is told, and the first time that those of a key
// are told is in their order.
func TestEveryEventIsToldThoughTheLeaderChanges(t *testing.T) {
	t.Parallel()
	h := newHearing()
	calls := 0
	h.refuse = func(string, *engine.Event) error {
		if calls++; calls%97 == 0 {
			return errAway
		}
		return nil
	}
	c := storetest.NewCluster(t, 4, h.option)
	p := c.Nodes[3].Parts // it has no replica of its own
	addTarget(t, p, "t")
	b := p.Bucket(t, "box")
	if err := p.SetNotification(t.Context(), b, allFor("t"), false); err != nil {
		t.Fatal(err)
	}
	var parts []*storetest.Parts
	for _, n := range c.Nodes {
		parts = append(parts, n.Parts)
	}
	notifying(t, parts...)
	want := map[string][]string{}
	for i := range 300 {
		if i == 150 {
			c.SetUp(c.Nodes[0], false)
		}
		key, via := fmt.Sprint("key", i%7), c.Nodes[1+i%3].Parts
		if i%5 == 4 {
			if _, err := via.DeleteObject(t.Context(), b, store.DeleteOptions{Key: key}); err != nil {
				t.Fatal(err)
			}
			if told := want[key]; len(told) > 0 && told[len(told)-1] != "gone" {
				want[key] = append(told, "gone")
			}
			continue
		}
		want[key] = append(want[key], put(t, via, b, key, fmt.Append(nil, i)).ETag)
	}
	got := map[string][]string{}
	eventually(t, "all events were told", func() bool {
		clear(got)
		n, last := 0, map[string]uint64{}
		for _, e := range h.of("t") {
			if e.Seq <= last[e.Key] {
				continue // it was told before
			}
			n++
			last[e.Key] = e.Seq
			if e.Name == object.EventDelete {
				e.ETag = "gone"
			}
			got[e.Key] = append(got[e.Key], e.ETag)
		}
		all := 0
		for _, told := range want {
			all += len(told)
		}
		return n >= all
	})
	for key := range want {
		if !slices.Equal(want[key], got[key]) {
			t.Errorf("%s: got %v, want %v", key, got[key], want[key])
		}
	}
}

func TestTargetThatIsAwayHoldsUpNobodyElse(t *testing.T) {
	t.Parallel()
	h := newHearing()
	away := true
	h.refuse = func(target string, _ *engine.Event) error {
		if target == "away" && away {
			return errAway
		}
		return nil
	}
	p := storetest.New(t, h.option)
	addTarget(t, p, "away")
	addTarget(t, p, "there")
	b := p.Bucket(t, "box")
	if err := p.SetNotification(t.Context(), b, allFor("away", "there"), false); err != nil {
		t.Fatal(err)
	}
	n := notifying(t, p)[0]
	for i := range 250 {
		put(t, p, b, fmt.Sprint(i), nil)
	}
	eventually(t, "the other target has all", func() bool { return len(h.of("there")) == 250 })
	eventually(t, "the report says who is away", func() bool {
		r := n.Report()
		return r.Waiting == 250 && len(r.Failing) == 1 && r.Failing[0].Name == "away" && errors.Is(r.Failing[0].Err, errAway)
	})
	h.mu.Lock()
	away = false
	h.mu.Unlock()
	eventually(t, "the target that was away has all", func() bool { return len(h.of("away")) == 250 })
	eventually(t, "nothing waits", func() bool {
		r := n.Report()
		return r.Waiting == 0 && len(r.Failing) == 0 &&
			r.Lost == 0
	})
}

func TestEventsForARemovedTargetAreDroppedAndCounted(t *testing.T) {
	h := newHearing()
	h.refuse = func(string, *engine.Event) error { return errAway }
	p := storetest.New(t, h.option)
	addTarget(t, p, "t")
	b := p.Bucket(t, "box")
	if err := p.SetNotification(t.Context(), b, allFor("t"), false); err != nil {
		t.Fatal(err)
	}
	put(t, p, b, "k", nil)
	if _, err := p.Catalog.SetSetting(t.Context(), catalog.SettingChange{Name: notify.Setting("t")}); err != nil {
		t.Fatal(err)
	}
	n := notifying(t, p)[0]
	eventually(t, "the event is dropped", func() bool { r := n.Report(); return r.Waiting == 0 && r.Lost == 1 })
}

func TestNotificationNeedsTargetsThatAnswer(t *testing.T) {
	h := newHearing()
	p := storetest.New(t, h.option)
	b := p.Bucket(t, "box")
	var refused *store.TargetError
	if err := p.SetNotification(t.Context(), b, allFor("t"), true); !errors.Is(err, store.ErrNoTarget) ||
		!errors.As(err, &refused) || refused.ARN != "arn:t" {
		t.Errorf("unknown target: got %v", err)
	}
	addTarget(t, p, "t")
	h.refuse = func(string, *engine.Event) error { return errAway }
	if err := p.SetNotification(t.Context(), b, allFor("t"), true); !errors.Is(err, errAway) || !errors.As(err, &refused) {
		t.Errorf("target that does not answer: got %v", err)
	}
	if n, err := p.Notification(t.Context(), b); err != nil || len(n.Rules) > 0 {
		t.Errorf("after refusals: got %+v, %v", n, err)
	}
	if err := p.SetNotification(t.Context(), b, allFor("t"), false); err != nil {
		t.Errorf("without a test: %v", err)
	}
	n, err := p.Notification(t.Context(), b)
	if err != nil || len(n.Rules) != 1 || n.BucketName != "box" || n.Owner != b.Account {
		t.Errorf("got %+v, %v", n, err)
	}
	if len(h.tests) != 1 {
		t.Errorf("tests: got %v, want one", h.tests)
	}
}

// A webhook is an address that an operator gave to some accounts: others could have it told what its program believes.
func TestTargetsAreToldOfBucketsOfTheirAccountsOnly(t *testing.T) {
	h := newHearing()
	p := storetest.New(t, h.option)
	b := p.Bucket(t, "box")
	own, other := b.Account.String(), strings.Repeat("ab", len(b.Account))
	addTargetFor(t, p, "own", other, own)
	addTargetFor(t, p, "others", other)
	addTarget(t, p, "old")
	put := func(key string) {
		t.Helper()
		if _, err := p.PutObject(t.Context(), b, store.PutOptions{
			Key: key, Body: strings.NewReader("x"),
			Size: 1,
		}); err != nil {
			t.Fatal(err)
		}
	}
	if err := p.SetNotification(t.Context(), b, allFor("own", "others"), true); !errors.Is(err, store.ErrNoTarget) ||
		slices.Contains(h.tests, "others") {
		t.Errorf("a target of others: got %v after tests of %v", err, h.tests)
	}
	if err := p.SetNotification(t.Context(), b, allFor("own", "old"), true); err != nil {
		t.Fatal(err)
	}
	addTargetFor(t, p, "old") // as an older program stored it
	if err := p.SetNotification(t.Context(), b, allFor("own", "old"), true); err != nil {
		t.Errorf("what the bucket had before: %v", err)
	}
	if err := p.SetNotification(t.Context(), p.Bucket(t, "crate"), allFor("old"), true); !errors.Is(err,
		store.ErrNoTarget) {
		t.Errorf("an undecided target for another bucket: got %v", err)
	}
	n := notifying(t, p)[0]
	put("a")
	eventually(t, "both are told", func() bool { return len(h.of("own")) == 1 && len(h.of("old")) == 1 })
	addTargetFor(t, p, "own", other)
	put("b")
	eventually(t, "nothing waits any more", func() bool { return len(h.of("old")) == 2 && n.Report().Waiting == 0 })
	if told := h.of("own"); len(told) != 1 {
		t.Errorf("after it was taken from the account, it was told of %v", told[1:])
	}
}
