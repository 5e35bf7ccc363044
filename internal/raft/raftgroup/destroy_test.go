package raftgroup_test

import (
	"bytes"
	"errors"
	"sync"
	"testing"

	"grange/internal/lib/id"
	"grange/internal/lib/kv"
	"grange/internal/lib/kv/mem"
	"grange/internal/raft/raftgroup"
	"grange/internal/raft/raftgroup/core"
)

// slowToDestroy is a disk that stalls when a replica's data is to be removed.
type slowToDestroy struct {
	kv.Store
	stall func()
}

func (s slowToDestroy) NewWriteBatch() kv.WriteBatch {
	return stallingBatch{s.Store.NewWriteBatch(), s.stall}
}

type stallingBatch struct {
	kv.WriteBatch
	stall func()
}

func (b stallingBatch) DeleteRange(lower, upper []byte) error {
	if all, _ := kv.GroupSpace(group).Bounds(); bytes.Equal(lower, all) {
		b.stall()
	}
	return b.WriteBatch.DeleteRange(lower, upper)
}

func TestReplicaIsNotOpenedAgainWhileItsDataIsBeingDestroyed(t *testing.T) {
	t.Parallel()
	c := prepareCluster(t, 2)
	stalled, goOn, removed := make(chan struct{}), make(chan struct{}), make(chan error, 2)
	c.disks[2] = slowToDestroy{mem.New(), sync.OnceFunc(func() { close(stalled); <-goOn })}
	addNext := func() error {
		return c.nodes[2].host.AddGroup(raftgroup.GroupConfig{ID: group, StateMachine: register{group}, Replica: 3})
	}
	c.options = func(_ int, o *raftgroup.Options) { o.Events.Removed = func(id.Group) { removed <- addNext() } }
	c.start(1)
	c.start(2)
	c.nodes[1].put("k", "1")
	c.change(1, core.Change{Kind: core.RemoveMember, Replica: 2})

	<-stalled
	if err := addNext(); !errors.Is(err, raftgroup.ErrLeaving) {
		t.Errorf("while the old data is there: got %v, want ErrLeaving", err)
	}
	close(goOn)
	if err := <-removed; err != nil {
		t.Fatalf("as soon as the old replica is said to be gone: %v", err)
	}
	c.change(1, core.Change{Kind: core.AddLearner, Replica: 3, Node: nodeID(2)})
	c.eventually("the new replica has a state", func() bool { return c.status(2).Applied > 1 })
	if got := c.nodes[2].get("k"); got != "1" {
		t.Errorf("the new replica reads %q, want 1", got)
	}
}

// failsToInstall is a disk that stalls when a snapshot is put in place, and is full then.
type failsToInstall struct {
	kv.Store
	stall func()
}

func (s failsToInstall) NewIngest(space kv.Space) (kv.Ingest, error) {
	in, err := s.Store.NewIngest(space)
	return failingIngest{in, s.stall}, err
}

type failingIngest struct {
	kv.Ingest
	stall func()
}

func (in failingIngest) Commit() error {
	in.stall()
	return errors.New("no space left on device")
}

func TestReplicaThatIsLetGoWhileItsSnapshotFailsIsDestroyed(t *testing.T) {
	t.Parallel()
	c := newCluster(t, 1)
	c.nodes[1].put("k", "1")
	stalled, goOn := make(chan struct{}), make(chan struct{})
	release := sync.OnceFunc(func() { close(goOn) })
	defer release()
	c.disks[2] = failsToInstall{mem.New(), sync.OnceFunc(func() { close(stalled); <-goOn })}
	c.start(2)
	c.addLearner(2)

	<-stalled
	c.change(1, core.Change{Kind: core.RemoveMember, Replica: 2})
	c.eventually("the replica is let go", func() bool { return !c.nodes[2].host.Has(group) })
	release()
	c.eventually("its data is gone", func() bool { return c.gone(2) })
}
