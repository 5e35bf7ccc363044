package raftgroup_test

import (
	"context"
	"errors"
	"fmt"
	"sync"
	"testing"
	"time"

	"grange/internal/lib/id"
	"grange/internal/lib/kv"
	"grange/internal/raft/raftgroup"
	"grange/internal/raft/raftgroup/core"
)

// patientCluster has three nodes with a few groups, all led by node 1, and elections that take longer than the test.
func patientCluster(t *testing.T, options func(int, *raftgroup.Options)) *cluster {
	c := prepareCluster(t, 3)
	c.tune.ElectionTicks = 1000
	c.groups = []id.Group{group, group + 1, group + 2, group + 3}
	if options != nil {
		c.options = options
	}
	for n := 1; n <= 3; n++ {
		c.start(n)
	}
	for _, g := range c.groups {
		c.lead(1, g)
	}
	return c
}

// lead makes a node the leader of a group.
func (c *cluster) lead(n int, g id.Group) {
	c.t.Helper()
	c.eventually("the leader that was asked for", func() bool { // a replica that was just started waits a moment
		if err := c.nodes[n].host.Campaign(withTimeout(c.t), g); err != nil {
			c.t.Fatal(err)
		}
		return c.statusOf(n, g).Leading
	})
}

func (c *cluster) statusOf(n int, g id.Group) core.Status {
	c.t.Helper()
	s, err := c.nodes[n].host.Status(withTimeout(c.t), g)
	if err != nil {
		c.t.Fatal(err)
	}
	return s
}

func (c *cluster) write(n int, g id.Group, command string) time.Duration {
	c.t.Helper()
	began := time.Now()
	if _, err := c.nodes[n].host.Propose(withTimeout(c.t), g, []byte(command)); err != nil {
		c.t.Fatalf("group %s through node %d: %v", g, n, err)
	}
	return time.Since(began)
}

func TestPlannedStopMakesNoGroupWaitForAnElection(t *testing.T) {
	c := patientCluster(t, nil)
	for _, g := range c.groups {
		c.write(2, g, "k=1")
	}
	began := time.Now()
	c.stop(1)
	for _, g := range c.groups {
		c.write(2, g, "k=2")
		c.write(3, g, "k=3")
	}
	if took := time.Since(began); took > 3*time.Second {
		t.Errorf("the stop and a write in each group took %v; an election takes more than 10 s here", took)
	}
}

// hungStore is a store whose synced writes hang while it is told so.
type hungStore struct {
	kv.Store
	mu   sync.Mutex
	hang chan struct{} // nil: does not hang
}

func (s *hungStore) NewWriteBatch() kv.WriteBatch { return &hungBatch{s.Store.NewWriteBatch(), s} }

func (s *hungStore) setHung(hung bool) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if hung {
		s.hang = make(chan struct{})
	} else if s.hang != nil {
		close(s.hang)
		s.hang = nil
	}
}

type hungBatch struct {
	kv.WriteBatch
	s *hungStore
}

func (b *hungBatch) Commit(sync bool) error {
	b.s.mu.Lock()
	hang := b.s.hang
	b.s.mu.Unlock()
	if hang != nil {
		<-hang
	}
	return b.WriteBatch.Commit(sync)
}

func TestNodeWithAHungDiskGivesUpItsGroups(t *testing.T) {
	t.Parallel()
	var disk *hungStore
	stalls := make(chan time.Duration, 1)
	c := patientCluster(t, func(n int, o *raftgroup.Options) {
		if n == 1 {
			disk = &hungStore{Store: o.Store}
			o.Store = disk
			o.Events.DiskStall = func(pending time.Duration) {
				select {
				case stalls <- pending:
				default:
				}
			}
		}
	})
	disk.setHung(true)
	for _, g := range c.groups {
		c.write(2, g, "k=1")
		c.eventually("another leader", func() bool {
			s := c.statusOf(1, g)
			return !s.Leading && s.Leader != 0
		})
		c.write(3, g, "k=2")
	}
	if pending := <-stalls; pending < 200*time.Millisecond {
		t.Errorf("a stall was told after %v", pending)
	}
	disk.setHung(false)
	c.write(1, group, "k=3")
	c.eventually("the stall is over", func() bool { return !c.statusOf(1, group).Stalled })
	leader := c.statusOf(1, group).Leader // replica n is on node n
	if err := c.nodes[int(leader)].host.Transfer(withTimeout(t), group, 1); err != nil {
		t.Fatal(err)
	}
	c.eventually("it leads again", func() bool { return c.statusOf(1, group).Leading })
}

func TestNodeWithAHungDiskStepsDownWhenNobodyTakesOver(t *testing.T) {
	t.Parallel()
	var disks [4]*hungStore
	c := prepareCluster(t, 3)
	c.options = func(n int, o *raftgroup.Options) {
		disks[n] = &hungStore{Store: o.Store}
		o.Store = disks[n]
	}
	for n := 1; n <= 3; n++ {
		c.start(n)
	}
	c.nodes[1].put("k", "1")
	for n := 1; n <= 3; n++ {
		disks[n].setHung(true)
	}
	ctx, cancel := context.WithCancel(context.Background())
	defer cancel()
	var wg sync.WaitGroup
	for n := 1; n <= 3; n++ {
		wg.Go(func() { _, _ = c.nodes[n].host.Propose(ctx, group, []byte("k=2")) })
	}
	c.eventually("nobody leads", func() bool {
		return !c.status(1).Leading && !c.status(2).Leading && !c.status(3).Leading
	})
	for n := 1; n <= 3; n++ {
		disks[n].setHung(false)
	}
	cancel()
	wg.Wait()
	c.nodes[2].put("k", "3")
}

// A clean member on its own cannot hand over: it keeps its group, hung or not.
func TestOnlyVoterWithAHungDiskGoesOnAfterwards(t *testing.T) {
	t.Parallel()
	var disk *hungStore
	c := prepareCluster(t, 1)
	c.options = func(_ int, o *raftgroup.Options) {
		disk = &hungStore{Store: o.Store}
		o.Store = disk
	}
	c.start(1)
	c.nodes[1].put("k", "1")
	disk.setHung(true)
	time.AfterFunc(500*time.Millisecond, func() { disk.setHung(false) })
	if old := c.nodes[1].put("k", "2"); old != "1" {
		t.Errorf("got %q before the write, want 1", old)
	}
}

func TestAppliedEventComesWhenTheStateCanBeRead(t *testing.T) {
	type seen struct {
		index uint64
		value string
	}
	var mu sync.Mutex
	var events []seen
	c := prepareCluster(t, 3)
	c.options = func(n int, o *raftgroup.Options) {
		if n != 3 {
			return
		}
		store := o.Store
		o.Events.Applied = func(g id.Group, index uint64) {
			v, err := store.Get(raftgroup.StateSpace(g).Key([]byte("k")))
			if err != nil && !errors.Is(err, kv.ErrNotFound) {
				t.Error(err)
			}
			mu.Lock()
			defer mu.Unlock()
			events = append(events, seen{index, string(v)})
		}
	}
	for n := 1; n <= 3; n++ {
		c.start(n)
	}
	for i := range 20 {
		c.nodes[1].put("k", fmt.Sprint(i))
	}
	c.eventually("the last value is told of", func() bool {
		mu.Lock()
		defer mu.Unlock()
		return len(events) > 0 && events[len(events)-1].value == "19"
	})
	for i := 1; i < len(events); i++ {
		if events[i].index <= events[i-1].index {
			t.Errorf("event %d tells of index %d after %d", i, events[i].index, events[i-1].index)
		}
	}
}

func TestStatusTellsWhenTheNextChangeMayBegin(t *testing.T) {
	t.Parallel()
	c := newCluster(t, 3)
	c.start(4)
	lead := c.leader()
	c.eventually("settled at first", func() bool { return c.status(lead).Settled })
	lagging := lead%3 + 1
	if err := c.nodes[lead].host.ChangeMembers(withTimeout(t), group, []core.Change{
		{Kind: core.AddLearner, Replica: 4, Node: nodeID(4)},
	}); err != nil {
		t.Fatal(err)
	}
	c.eventually("settled after the learner came", func() bool {
		s := c.status(lead)
		for _, m := range s.Members {
			if m.Replica == 4 {
				return s.Settled && !m.Voter && m.Active && m.Match > 0 && m.Applied > 0
			}
		}
		return false
	})
	// A voter that hears nothing of the next change, but is still thought to be there, holds the one after it up.
	c.net.Isolate(nodeID(lagging), true)
	if err := c.nodes[lead].host.ChangeMembers(withTimeout(t), group, []core.Change{
		{Kind: core.RemoveMember, Replica: 4},
	}); err != nil {
		t.Fatal(err)
	}
	s := c.status(lead)
	for _, m := range s.Members {
		if m.Replica == id.Replica(lagging) && m.Active && s.Settled {
			t.Error("settled, though an active voter has not applied the change")
		}
	}
	c.eventually("settled without the voter that is gone", func() bool { return c.status(lead).Settled })
	c.net.Isolate(nodeID(lagging), false)
}

// Raft puts an empty entry in the place of a change that comes while another is under way.
func TestConcurrentChangesThroughAllNodesAllHappen(t *testing.T) {
	c := newCluster(t, 3)
	c.nodes[1].put("k", "1")
	var wg sync.WaitGroup
	for n := 1; n <= 3; n++ {
		wg.Go(func() {
			for i := range 3 {
				// Numbers rise, so the group refuses one that comes late: the caller takes the next.
				r := id.Replica(10*i + n + 10)
				for {
					err := c.nodes[n].host.ChangeMembers(withTimeout(t), group, []core.Change{
						{Kind: core.AddLearner, Replica: r, Node: nodeID(int(r))},
					})
					if err == nil {
						break
					}
					if !errors.Is(err, raftgroup.ErrChangeRefused) {
						t.Errorf("through node %d: %v", n, err)
						return
					}
					r += 100
				}
			}
		})
	}
	wg.Wait()
	c.eventually("nine learners", func() bool { return len(c.status(c.leader()).Members) == 12 })
}

// With the default timeouts, a write that meets the death of the leader's node is answered within four seconds.
func TestGroupIsServedSoonAfterItsLeaderDies(t *testing.T) {
	t.Parallel()
	c := prepareCluster(t, 3)
	c.tune = core.Config{}
	c.options = func(_ int, o *raftgroup.Options) { o.Tick = 100 * time.Millisecond }
	for n := 1; n <= 3; n++ {
		c.start(n)
	}
	c.eventually("a first answer", func() bool { // without waiting for an election timeout
		_ = c.nodes[1].host.Campaign(withTimeout(t), group)
		ctx, cancel := context.WithTimeout(context.Background(), time.Second)
		defer cancel()
		_, err := c.nodes[1].host.Propose(ctx, group, []byte("k=0"))
		return err == nil
	})
	lead := c.leader()
	c.net.Isolate(nodeID(lead), true)
	took := [2]time.Duration{}
	var wg sync.WaitGroup
	for i := range took {
		wg.Go(func() { took[i] = c.write((lead+i)%3+1, group, "k=1") })
	}
	wg.Wait()
	t.Logf("answers after %v", took)
	for _, d := range took {
		if d > 4*time.Second {
			t.Errorf("a write was answered after %v", d)
		}
	}
}
