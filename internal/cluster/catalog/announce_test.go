package catalog_test

import (
	"context"
	"errors"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"grange/internal/cluster/catalog"
	"grange/internal/cluster/replica"
	"grange/internal/lib/id"
	"grange/internal/lib/kv"
	"grange/internal/lib/kv/mem"
	"grange/internal/raft/raftgroup"
)

// fenced is a proposer for a catalog that has index groups: it notes what they are told, and can fail to tell them.
type fenced struct {
	*local
	mu   sync.Mutex // groups are told in parallel
	told []id.Group
	fail error
}

func (f *fenced) Propose(ctx context.Context, g id.Group, command []byte) ([]byte, error) {
	if g == id.SystemGroup {
		return f.local.Propose(ctx, g, command)
	}
	if f.fail != nil {
		return nil, f.fail
	}
	f.mu.Lock()
	defer f.mu.Unlock()
	f.told = append(f.told, g)
	return nil, nil
}

func basis(t *testing.T, c *catalog.Client) (uint64, bool) {
	t.Helper()
	revision, ok, err := c.View().Basis()
	if err != nil {
		t.Fatal(err)
	}
	return revision, ok
}

func TestNarrowingChangeIsToldToTheGroupsConcerned(t *testing.T) {
	c, f := fencedClient(t)
	b, _, err := c.CreateBucket(t.Context(), catalog.BucketOptions{Name: "box", Account: accountOf(t, c)})
	if err != nil {
		t.Fatal(err)
	}
	if len(f.told) != 0 {
		t.Errorf("what only allows more was told to %v", f.told)
	}
	if _, err := c.SetDocument(t.Context(), catalog.DocumentChange{
		Bucket: b.ID, Name: "policy",
		Content: []byte("x"),
	}); err != nil {
		t.Fatal(err)
	}
	if len(f.told) != 1 || f.told[0] != b.Ranges[0].Group {
		t.Errorf("a bucket's document was told to %v, and the bucket is in %v", f.told, b.Ranges)
	}
	f.told = nil
	if err := c.DeleteKey(t.Context(), "KEY"); err != nil {
		t.Fatal(err)
	}
	if len(f.told) != 2 {
		t.Errorf("the end of a key was told to %v, of two groups", f.told)
	}
	f.told = nil
	for _, login := range []string{"choir", "board"} {
		if _, err := c.SetSetting(t.Context(), catalog.SettingChange{Name: "route/wiki", Value: []byte(login)}); err != nil {
			t.Fatal(err)
		}
	}
	if len(f.told) != 4 {
		t.Errorf("who may use a program was told to %v, twice of two groups", f.told)
	}
	if _, ok := basis(t, c); !ok {
		t.Error("a change that was made is still under way")
	}
}

// While a change is under way nobody decides by himself. When its node stopped in between, it is taken back, and does
// not come any more.
func TestInterruptedChangeIsWithdrawn(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c, f := fencedClient(t)
		f.fail = raftgroup.ErrStopped
		if err := c.DeleteKey(t.Context(), "KEY"); !errors.Is(err, raftgroup.ErrStopped) {
			t.Fatalf("got %v", err)
		}
		w := catalog.NewWithdrawer(c)
		for range 5 {
			if err := w.Look(t.Context()); err != nil {
				t.Fatal(err)
			}
			if _, ok := basis(t, c); ok {
				t.Fatal("a change that may come is forgotten")
			}
			time.Sleep(10 * time.Second)
		}
		time.Sleep(20 * time.Second)
		if err := w.Look(t.Context()); err != nil {
			t.Fatal(err)
		}
		if _, ok := basis(t, c); !ok {
			t.Error("a change that never came is still waited for")
		}
		if _, err := c.View().AccessKey("KEY"); err != nil {
			t.Errorf("the key is gone: %v", err)
		}
	})
}

func fencedClient(t *testing.T) (*catalog.Client, *fenced) {
	t.Helper()
	f := &fenced{local: newLocal(t, mem.New())}
	c := catalog.NewClient(f, f.db, replica.Fence)
	if _, err := c.Init(t.Context(), catalog.InitOptions{First: catalog.Node{
		ID: id.Node{1}, Zone: "here",
		Capacity: 1 << 40,
	}, IndexGroups: 2, Copies: 1}); err != nil {
		t.Fatal(err)
	}
	if _, _, err := c.ImportKey(t.Context(), "KEY", "a secret of some length",
		catalog.KeyOptions{Account: "owner"}); err != nil {
		t.Fatal(err)
	}
	return c, f
}

func accountOf(t *testing.T, c *catalog.Client) id.Account {
	t.Helper()
	a, err := c.View().AccountByName("owner")
	if err != nil {
		t.Fatal(err)
	}
	return a.ID
}

// remembered is the state that a node without a working replica has of the catalog, until it hears of the present one.
type remembered struct {
	kv.Reader
	*fenced
}

func (r *remembered) Barrier(context.Context, id.Group) error {
	r.Reader = r.db
	return nil
}

func TestChangeIsToldToGroupsThatItsNodeDoesNotKnowYet(t *testing.T) {
	_, f := fencedClient(t)
	r := &remembered{mem.New(), f}
	if err := catalog.NewClient(r, r, replica.Fence).DeleteKey(t.Context(), "KEY"); err != nil {
		t.Fatal(err)
	}
	if len(f.told) != 2 {
		t.Errorf("the end of a key was told to %v, of two groups", f.told)
	}
}

func TestAChangeOfRightsWithASettingIsFencedAsItIsAlone(t *testing.T) {
	c, f := fencedClient(t)
	b, _, err := c.CreateBucket(t.Context(), catalog.BucketOptions{Name: "box", Account: accountOf(t, c)})
	if err != nil {
		t.Fatal(err)
	}
	noting := c.With(catalog.SettingChange{Name: "note", Value: []byte("x")})
	k, err := noting.CreateKey(t.Context(), catalog.KeyOptions{Name: "guest"})
	if err != nil || len(f.told) != 0 {
		t.Fatalf("a new key: %v, told to %v", err, f.told)
	}
	if err := noting.Grant(t.Context(), b.ID, k.ID, catalog.Read); err != nil || len(f.told) != 1 {
		t.Errorf("a grant: %v, told to %v", err, f.told)
	}
	if err := noting.DeleteKey(t.Context(), k.ID); err != nil || len(f.told) != 1+2 {
		t.Errorf("the end of a key: %v, told to %v", err, f.told)
	}
	refused := c.With(catalog.SettingChange{Name: "note", Expected: new(uint64(0))})
	if _, err := refused.CreateKey(t.Context(), catalog.KeyOptions{Name: "late"}); !errors.Is(err, catalog.ErrConflict) {
		t.Errorf("got %v, want ErrConflict", err)
	}
	if _, err := c.View().AccountByName("late"); !errors.Is(err, catalog.ErrNotFound) {
		t.Errorf("a key came without its setting: %v", err)
	}
}
