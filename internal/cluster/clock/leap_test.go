package clock

import (
	"context"
	"errors"
	"testing"
	"time"

	"grange/internal/cluster/catalog"
	"grange/internal/cluster/membership"
	"grange/internal/lib/id"
	"grange/internal/lib/kv/mem"
)

const year = 365 * 24 * time.Hour

type testNode struct {
	*Majority
	disk   *mem.DB
	offset time.Duration // of its wall clock
}

// testCluster are voters. The first byte of a node's id is its index.
type testCluster []*testNode

func (c testCluster) State() *membership.State {
	var g catalog.Group
	for i := range c {
		g.Members = append(g.Members, catalog.Member{Node: id.Node{byte(i)}})
	}
	return &membership.State{Groups: map[id.Group]catalog.Group{id.SystemGroup: g}}
}

func (c testCluster) Call(ctx context.Context, to id.Node, method string, request []byte) ([]byte, error) {
	return c[to[0]].Handlers()[method](ctx, id.Node{}, request)
}

func newCluster(t *testing.T, nodes int) (c testCluster) {
	for range nodes {
		c = append(c, &testNode{disk: mem.New()})
	}
	c.boot(t, make([]time.Duration, nodes)...)
	return c
}

// boot restarts each node with a clock that is off by its offset.
func (c testCluster) boot(t *testing.T, offsets ...time.Duration) {
	for i, n := range c {
		guard, err := OpenLeapGuard(n.disk, time.Time{})
		if err != nil {
			t.Fatal(err)
		}
		n.offset = offsets[i]
		n.Majority = New(Options{
			Self: id.Node{byte(i)}, Members: c, Caller: c, Guard: guard,
			Wall:     func() time.Time { return time.Now().Add(n.offset) },
			HoldBack: func(wall func() time.Time) func() time.Time { return wall },
		})
	}
	c.exchange(t)
}

func (c testCluster) exchange(t *testing.T) {
	for _, n := range c {
		n.readAll(t.Context())
		n.askWitnesses(t.Context())
		n.saveConfirmed(t.Context())
	}
}

func (c testCluster) wantLeap(t *testing.T, want time.Duration) {
	t.Helper()
	for i, n := range c {
		if got := n.Leap().Round(time.Hour); got != want || n.Now().IsZero() != (want != 0) {
			t.Errorf("node %d: leap %v, want %v; retentions end by %v", i, got, want, n.Now())
		}
	}
}

func TestLeapOutlastsRestartsUntilTheClockIsCorrected(t *testing.T) {
	for _, leap := range []time.Duration{year, -year} {
		c := newCluster(t, 1)
		for range 2 {
			c.boot(t, leap)
			c.wantLeap(t, leap)
		}
		if got := time.Until(c[0].NowOrLocal()).Round(time.Hour); got != max(leap, 0) {
			t.Errorf("after a leap of %v, records are dated %v ahead", leap, got)
		}
		c[0].offset = 0
		c.wantLeap(t, 0)
		c.boot(t, 20*time.Hour)
		c.wantLeap(t, 0)
	}
}

func TestClocksThatLeapTogetherNeedOneConfirmation(t *testing.T) {
	c := newCluster(t, 3)
	c.boot(t, year, 0, 0)
	c.wantLeap(t, 0)
	c.boot(t, year, year, year)
	c.wantLeap(t, year)
	if _, err := c[1].Confirm(); err != nil {
		t.Fatal(err)
	}
	c.exchange(t)
	c.wantLeap(t, 0)
	c.boot(t, year, year, year)
	c.wantLeap(t, 0)
}

func TestLeapCancelsTheJobThatSeesIt(t *testing.T) {
	n := newCluster(t, 1)[0]
	err := n.WhileConfirmed(t.Context(), func(ctx context.Context) error {
		n.offset = year
		n.NowOrLocal()
		return ctx.Err()
	})
	if !errors.Is(err, context.Canceled) {
		t.Errorf("the running job ended with %v", err)
	}
	if err := n.WhileConfirmed(t.Context(), func(context.Context) error { return errors.New("ran") }); err != nil {
		t.Errorf("the next job %v", err)
	}
}

func TestFirstStartAfterAnUpgradeGoesByTheLastWrite(t *testing.T) {
	guard, err := OpenLeapGuard(mem.New(), time.Now())
	if err != nil || guard.observe(time.Now().Add(year)) == 0 {
		t.Errorf("no leap was seen: %v", err)
	}
}
