package raftgroup_test

import (
	"errors"
	"fmt"
	"testing"

	"grange/internal/lib/id"
	"grange/internal/lib/kv"
	"grange/internal/raft/raftgroup"
	"grange/internal/raft/raftgroup/core"
)

func (c *cluster) change(via int, changes ...core.Change) {
	c.t.Helper()
	if err := c.nodes[via].host.ChangeMembers(withTimeout(c.t), group, changes); err != nil {
		c.t.Fatal(err)
	}
}

// gone tells whether a node's disk holds no replica any more.
func (c *cluster) gone(n int) bool {
	c.t.Helper()
	stored, err := raftgroup.StoredGroups(c.disks[n])
	if err != nil {
		c.t.Fatal(err)
	}
	return len(stored) == 0
}

// A voter that has not heard of a removal still counts with the removed replica, which therefore stays until it has.
func TestRemovedReplicaStaysUntilEveryVoterKnows(t *testing.T) {
	c := newCluster(t, 4)
	c.nodes[1].put("k", "1")
	c.stop(3)
	c.change(1, core.Change{Kind: core.RemoveMember, Replica: 4})
	c.eventually("the replica serves nobody any more", func() bool { return !c.nodes[4].host.Has(group) })
	for range 20 { // more than a replica needs that is let go
		c.nodes[1].put("k", "2")
		_ = c.nodes[1].get("k")
	}
	if c.gone(4) {
		t.Error("the replica was destroyed while a voter counts with it")
	}
	err := c.nodes[4].host.AddGroup(raftgroup.GroupConfig{ID: group, StateMachine: register{group}, Replica: 5})
	if !errors.Is(err, raftgroup.ErrLeaving) {
		t.Errorf("another replica beside it: got %v, want ErrLeaving", err)
	}
	c.stop(4) // it stays over a restart
	c.start(4)
	if c.nodes[4].host.Has(group) {
		t.Error("after a restart it serves again")
	}
	if got := c.nodes[4].put("k", "3"); got != "2" {
		t.Errorf("a write through its node: got %q before it, want 2", got)
	}
	c.start(3)
	c.eventually("the replica is gone", func() bool { return c.gone(4) })
}

// A node that was away while its replica was removed, and everyone it knew replaced, learns that it is not needed.
func TestReplicaRemovedWhileItsNodeWasAwayGoesWhenItComesBack(t *testing.T) {
	t.Parallel()
	c := newCluster(t, 3)
	c.nodes[1].put("k", "1")
	c.stop(3)
	c.change(1, core.Change{Kind: core.RemoveMember, Replica: 3})
	for n := 4; n <= 5; n++ {
		c.start(n)
		c.change(1, core.Change{Kind: core.AddLearner, Replica: id.Replica(n), Node: nodeID(n)})
		c.eventually("the learner has caught up", func() bool { return c.status(n).Applied > 1 })
	}
	c.change(1,
		core.Change{Kind: core.AddVoter, Replica: 4, Node: nodeID(4)}, core.Change{
			Kind: core.AddVoter, Replica: 5,
			Node: nodeID(5),
		},
		core.Change{Kind: core.RemoveMember, Replica: 1}, core.Change{Kind: core.RemoveMember, Replica: 2})
	c.eventually("the first members are gone", func() bool { return c.gone(1) && c.gone(2) })
	c.routes.Store(&[]int{4, 5})
	c.start(3)
	c.eventually("so is the one that was away", func() bool { return c.gone(3) })
	if got := c.nodes[3].put("k", "2"); got != "1" {
		t.Errorf("a write through its node: got %q before it, want 1", got)
	}
	err := c.nodes[3].host.AddGroup(raftgroup.GroupConfig{ID: group, StateMachine: register{group}, Replica: 3})
	if !errors.Is(err, core.ErrRemoved) {
		t.Errorf("its number comes back: got %v, want ErrRemoved", err)
	}
	if err := c.nodes[3].host.AddGroup(raftgroup.GroupConfig{
		ID: group, StateMachine: register{group},
		Replica: 6,
	}); err != nil {
		t.Errorf("a new replica on its node: %v", err)
	}
}

// Whoever is still wanted stays, however long it hears of nobody.
func TestReplicaAloneIsNotDestroyedOnDoubt(t *testing.T) {
	t.Parallel()
	c := newCluster(t, 3)
	c.nodes[1].put("k", "1")
	c.routes.Store(&[]int{1, 2}) // a record that is wrong
	c.net.Isolate(nodeID(3), true)
	first := c.status(3).Term
	for i := range 100 {
		c.nodes[1].put("k", fmt.Sprint(i))
	}
	c.eventually("replica 3 has no leader", func() bool { return c.status(3).Leader == 0 })
	c.net.Isolate(nodeID(3), false)
	if got := c.nodes[3].get("k"); got != "99" {
		t.Errorf("got %q, want 99", got)
	}
	if s := c.status(3); s.Removed || s.Term < first {
		t.Errorf("replica 3: %+v", s)
	}
}

func TestStoredGroupsAreThoseWithAReplica(t *testing.T) {
	c := prepareCluster(t, 1)
	c.groups = []id.Group{16, 17, 300}
	c.start(1)
	c.stop(1)
	b := c.disks[1].NewWriteBatch()
	if err := errors.Join(core.Destroy(b, 17, 2), b.Set(kv.NodeSpace().Key([]byte("x")), nil),
		b.Commit(true)); err != nil {
		t.Fatal(err)
	}
	got, err := raftgroup.StoredGroups(c.disks[1])
	if err != nil || fmt.Sprint(got) != fmt.Sprint([]id.Group{16, 300}) {
		t.Errorf("got %v, %v, want groups 16 and 300", got, err)
	}
}
