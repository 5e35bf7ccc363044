package raftgroup_test

import (
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"grange/internal/lib/id"
	"grange/internal/raft/raftgroup"
	"grange/internal/raft/raftgroup/core"
	"grange/internal/raft/raftgroup/leaseclock"
	"grange/internal/raft/transport"
)

// countingSender counts what all nodes send.
type countingSender struct {
	transport.Sender

	frames, bytes *atomic.Int64
}

func (s countingSender) Send(to id.Node, class transport.Class, frame []byte) error {
	s.frames.Add(1)
	s.bytes.Add(int64(len(frame)))
	return s.Sender.Send(to, class, frame)
}

// Three nodes with 17 groups and the product's timeouts, under a fake clock.
func TestIdleNodesExchangeOneSmallFrameForAllGroups(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var frames, bytes, wakeUps atomic.Int64
		c := prepareCluster(t, 3)
		c.tune = core.Config{}
		for g := range id.Group(16) {
			c.groups = append(c.groups, group+1+g)
		}
		began := time.Now()
		c.options = func(_ int, o *raftgroup.Options) {
			o.Tick, o.Reads = raftgroup.DefaultTick, raftgroup.ReadLease
			o.Transport = countingSender{o.Transport, &frames, &bytes}
			var last atomic.Int64
			o.ReadClocks = func() leaseclock.Reading {
				now := time.Since(began)
				if last.Swap(int64(now)) != int64(now) {
					wakeUps.Add(1)
				}
				return leaseclock.Reading{Boot: now, Monotonic: now, Wall: now}
			}
		}
		for n := 1; n <= 3; n++ {
			c.start(n)
		}
		for i, g := range c.groups {
			c.lead(i%3+1, g)
		}
		c.nodes[2].put("k", "1")
		time.Sleep(10 * time.Second)

		for _, counter := range []*atomic.Int64{&frames, &bytes, &wakeUps} {
			counter.Store(0)
		}
		const seconds = 60
		time.Sleep(seconds * time.Second)
		if f, b, w := frames.Load()/seconds, bytes.Load()/seconds, wakeUps.Load()/seconds; f > 12 || b > 1300 || w > 6 {
			t.Errorf("%d frames, %d bytes and %d wake-ups a second, want at most 12, 1300 and 6", f, b, w)
		}

		asked := time.Now()
		for n := 1; n <= 3; n++ {
			c.net.Isolate(nodeID(n), true)
		}
		for n := 1; n <= 3; n++ {
			if got := c.nodes[n].get("k"); got != "1" || time.Since(asked) > 0 {
				t.Errorf("the first read at node %d: got %q after %v, want 1 at once", n, got, time.Since(asked))
			}
		}
	})
}
