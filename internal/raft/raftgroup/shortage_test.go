package raftgroup_test

import (
	"context"
	"errors"
	"fmt"
	"sync/atomic"
	"testing"
	"time"

	"grange/internal/lib/id"
	"grange/internal/raft/raftgroup"
)

// fullDisks are the disks of a cluster, as all its nodes know them.
type fullDisks struct {
	self    int
	full    *[4]atomic.Bool
	refuses *atomic.Bool
	asked   *atomic.Int64 // how often something came for a full disk
}

func (f fullDisks) Takes(id.Group, int) bool {
	if f.full[f.self].Load() {
		f.asked.Add(1)
	}
	return !f.full[f.self].Load()
}

func (f fullDisks) Deaf(n id.Node, _ id.Group) bool {
	for i := range f.full {
		if nodeID(i) == n {
			return f.full[i].Load()
		}
	}
	return false
}

func (f fullDisks) Refuses(id.Group) bool { return f.refuses.Load() }

// shortCluster is one of three nodes whose disks can be filled.
func shortCluster(t *testing.T) (c *cluster, f fullDisks) {
	c = prepareCluster(t, 3)
	f = fullDisks{full: new([4]atomic.Bool), refuses: new(atomic.Bool), asked: new(atomic.Int64)}
	c.options = func(n int, o *raftgroup.Options) {
		own := f
		own.self = n
		o.Shortage = own
	}
	for n := 1; n <= 3; n++ {
		c.start(n)
	}
	return c, f
}

func TestANodeWithAFullDiskFollowsNoLogAndStillTakesCommands(t *testing.T) {
	c, f := shortCluster(t)
	c.nodes[1].put("k", "before")
	lead := c.leader()
	short := lead%3 + 1
	c.caughtUp(short)
	before := c.status(short).Last
	f.full[short].Store(true)
	for i := range 50 {
		c.nodes[i%3+1].put("k", fmt.Sprint(i)) // the one with the full disk has them carried out elsewhere
	}
	if s := c.status(short); s.Last > before {
		t.Errorf("its log grew from %d to %d", before, s.Last)
	}
	if n := f.asked.Load(); n > 3 {
		t.Errorf("it was sent %d parts of the log for nothing", n)
	}
	f.full[short].Store(false)
	c.caughtUp(short)
	if got := c.nodes[short].get("k"); got != "49" {
		t.Errorf("with room again it reads %q, want the last value", got)
	}
}

func TestACommandThatNoMajorityCanStoreIsRefused(t *testing.T) {
	if testing.Short() {
		t.Skip("long: make test runs it")
	}
	c, f := shortCluster(t)
	c.nodes[1].put("k", "before")
	f.refuses.Store(true)
	for n := 1; n <= 3; n++ {
		ctx, cancel := context.WithCancel(withTimeout(t))
		if _, err := c.nodes[n].host.Propose(ctx, group, []byte("k=after")); !errors.Is(err, raftgroup.ErrFull) ||
			errors.Is(err, raftgroup.ErrOutcomeUnknown) {
			t.Errorf("node %d: got %v, want ErrFull", n, err)
		}
		cancel()
		if got := c.nodes[n].get("k"); got != "before" {
			t.Errorf("node %d reads %q: reads go on", n, got)
		}
	}
}

func TestACommandWaitsForAShortageThatPasses(t *testing.T) {
	t.Parallel()
	c, f := shortCluster(t)
	c.nodes[1].put("k", "before")
	f.refuses.Store(true)
	time.AfterFunc(200*time.Millisecond, func() { f.refuses.Store(false) })
	c.nodes[1].put("k", "after")
	if got := c.nodes[1].get("k"); got != "after" {
		t.Errorf("got %q, want the value that was put while a compaction had the last room", got)
	}
}
