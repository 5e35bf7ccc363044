package store_test

import (
	"errors"
	"testing"

	"grange/internal/cluster/catalog"
	"grange/internal/cluster/index"
	"grange/internal/cluster/index/engine"
	"grange/internal/cluster/index/object"
	"grange/internal/lib/format"
	"grange/internal/lib/id"
	memkv "grange/internal/lib/kv/mem"
	"grange/internal/raft/raftgroup"
	"grange/internal/raft/raftgroup/grouptest"
	"grange/internal/store"
	"grange/internal/store/storetest"
)

// TestIndexGroupGetsNoCommandThatAnOldProgramDoesNotKnow has a cluster whose upgrade is not finished: one node may
// still run the old program, and its replicas would stop at such a command.
func TestIndexGroupGetsNoCommandThatAnOldProgramDoesNotKnow(t *testing.T) {
	db := memkv.New()
	group := grouptest.New(db)
	group.Add(id.SystemGroup, catalog.NewMachine(raftgroup.StateSpace(id.SystemGroup)))
	upgrading := catalog.NewClient(group, db, nil)
	first := catalog.Node{ID: id.Node{1}, Zone: "here", Format: format.Two}
	if _, err := upgrading.Init(t.Context(), catalog.InitOptions{
		First: first, IndexGroups: 2,
		Format: format.One,
	}); err != nil {
		t.Fatal(err)
	}
	parts := storetest.New(t)
	s := parts.Beside(func(o *store.Options) { o.Catalog = upgrading })
	if err := s.RequireLayout(t.Context(), 1); !errors.Is(err, format.ErrNotYet) {
		t.Errorf("before the upgrade is finished: got %v, want %v", err, format.ErrNotYet)
	}
	if err := upgrading.RaiseFormat(t.Context(), format.Two); err != nil {
		t.Fatal(err)
	}
	if err := s.RequireLayout(t.Context(), 1); err != nil {
		t.Errorf("after it: %v", err)
	}
	if _, needs := index.EncodeFrom(engine.Origin{}, 0, object.LockFile{}); upgrading.Allow(t.Context(), needs) == nil {
		t.Error("a file can be locked beside programs that would ignore that")
	}
	if locks, err := s.FileLocks(t.Context(), &catalog.Bucket{}); locks != nil || err != nil { // no group is asked
		t.Errorf("locks: %v, %v", locks, err)
	}
}
