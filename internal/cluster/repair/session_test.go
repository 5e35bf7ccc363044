package repair

import (
	"context"
	"testing"

	"grange/internal/lib/id"
	"grange/internal/lib/kv"
	kvmem "grange/internal/lib/kv/mem"
)

// counted is a store that counts its open snapshots.
type counted struct {
	kv.Store
	open int
}

type countedSnapshot struct {
	kv.Snapshot
	store *counted
}

func (c *counted) Snapshot() kv.Snapshot {
	c.open++
	return countedSnapshot{c.Store.Snapshot(), c}
}

func (s countedSnapshot) Close() error {
	s.store.open--
	return s.Snapshot.Close()
}

// stopping is a node that stops just when it is asked.
type stopping struct{ cancel context.CancelFunc }

func (s stopping) Barrier(ctx context.Context, _ id.Group) error {
	s.cancel()
	return ctx.Err()
}

func (s stopping) Groups(context.Context) ([]id.Group, error) { return []id.Group{16}, nil }
func (s stopping) GroupsOf(id.Bucket) ([]id.Group, error)     { return []id.Group{16}, nil }
func (s stopping) Replicas(id.Group) []id.Node                { return nil }

// A node that stopped while a look at the index was being opened kept its snapshot, and its metadata could not be
// closed.
func TestALookThatIsGivenUpKeepsNothingOpen(t *testing.T) {
	store := &counted{Store: kvmem.New()}
	ctx, cancel := context.WithCancel(t.Context())
	node := stopping{cancel}
	r, err := New(Options{
		State: store, Groups: node, Router: node, Directory: node, Layout: func() Layout { return Layout{} },
	})
	if err != nil {
		t.Fatal(err)
	}
	if _, err := r.open(ctx, nil); err == nil {
		t.Error("a look was opened by a node that stops")
	}
	if store.open != 0 {
		t.Errorf("%d snapshots are open", store.open)
	}
}
