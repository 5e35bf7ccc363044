package certificates

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"grange/internal/store/storetest"
)

// storages are three nodes' views of one storage, with locks that live for a short while.
func storages(t *testing.T) (c *storetest.Cluster, all []*storage) {
	t.Helper()
	c = storetest.NewCluster(t, 3)
	for _, n := range c.Nodes {
		l := newLocks(n.Catalog)
		l.keep = 400 * time.Millisecond
		all = append(all, newStorage(n.Catalog, l))
	}
	return c, all
}

func TestALockHasOneOwner(t *testing.T) {
	_, all := storages(t)
	var inside, most, times int // guarded by the lock alone
	var clients sync.WaitGroup
	for i := range 12 {
		clients.Go(func() {
			s := all[i%3]
			name := strings.Repeat("long name ", 20)
			if err := s.Lock(t.Context(), name); err != nil {
				t.Error(err)
				return
			}
			inside++
			most = max(most, inside)
			time.Sleep(5 * time.Millisecond)
			inside--
			times++
			if err := s.Unlock(t.Context(), name); err != nil {
				t.Error(err)
			}
		})
	}
	clients.Wait()
	if most != 1 || times != 12 {
		t.Errorf("%d owners at once, %d in all", most, times)
	}
}

// A lock stays as long as its owner lives, however long that is, and not much longer.
func TestALockOutlivesItsOwnerForAShortWhile(t *testing.T) {
	c, all := storages(t)
	held, _, err := all[0].locks.try(t.Context(), "order")
	must(t, err)
	for range 10 {
		if _, _, err := all[1].locks.try(t.Context(), "order"); !errors.Is(err, errLocked) {
			t.Fatalf("somebody else has it, too: %v", err)
		}
		time.Sleep(100 * time.Millisecond)
	}
	must(t, context.Cause(held))
	c.Nodes[0].Member.Hang(true) // it dies
	began := time.Now()
	next, k, err := all[1].locks.take(t.Context(), "order")
	must(t, err)
	if took := time.Since(began); took < 200*time.Millisecond {
		t.Errorf("taken away after %s", took)
	}
	if !errors.Is(context.Cause(held), errLost) {
		t.Errorf("the owner works on: %v", context.Cause(held))
	}
	c.Nodes[0].Member.Hang(false)
	time.Sleep(200 * time.Millisecond)
	if err := context.Cause(next); err != nil {
		t.Errorf("the dead owner took it back: %v", err)
	}
	must(t, k.release(t.Context()))
	_, k, err = all[0].locks.try(t.Context(), "order")
	must(t, err)
	must(t, k.release(t.Context()))
}

func TestFilesAreSharedAndWhole(t *testing.T) {
	_, all := storages(t)
	ctx := t.Context()
	var writers sync.WaitGroup
	for i := range 9 {
		writers.Go(func() {
			if err := all[i%3].Store(ctx, "acme/a/one.json", []byte(strings.Repeat(fmt.Sprint(i), 5000))); err != nil {
				t.Error(err)
			}
		})
	}
	writers.Wait()
	want, err := all[0].Load(ctx, "acme/a/one.json")
	must(t, err)
	if len(want) != 5000 || strings.Trim(string(want), string(want[:1])) != "" {
		t.Errorf("a mixture of several writes: %.40s", want)
	}
	must(t, all[1].Store(ctx, "acme/a/deep/two.json", []byte("2")))
	must(t, all[2].Store(ctx, "acme/ab/three.json", []byte("3")))
	for _, s := range all {
		if got, err := s.Load(ctx, "acme/a/one.json"); err != nil || string(got) != string(want) {
			t.Errorf("another content: %.40s, %v", got, err)
		}
		for recursive, want := range map[bool]string{
			false: "[acme/a/deep acme/a/one.json]", true: "[acme/a/deep acme/a/deep/two.json acme/a/one.json]",
		} {
			got, err := s.List(ctx, "acme/a", recursive)
			slices.Sort(got)
			if err != nil || fmt.Sprint(got) != want {
				t.Errorf("got %v, %v, want %s", got, err, want)
			}
		}
	}
	if dir, err := all[0].Stat(ctx, "acme/a"); err != nil || dir.IsTerminal {
		t.Errorf("got %+v, %v", dir, err)
	}
	if f, err := all[0].Stat(ctx, "acme/a/one.json"); err != nil || !f.IsTerminal || f.Size != 5000 {
		t.Errorf("got %+v, %v", f, err)
	}
	must(t, all[0].Delete(ctx, "acme/a"))
	must(t, all[0].Delete(ctx, "acme/a"))
	if all[1].Exists(ctx, "acme/a") || !all[1].Exists(ctx, "acme/ab/three.json") {
		t.Error("deleted too little, or too much")
	}
	if _, err := all[2].Load(ctx, "acme/a/one.json"); !errors.Is(err, fs.ErrNotExist) {
		t.Errorf("got %v", err)
	}
}

func TestFilesAreBounded(t *testing.T) {
	_, all := storages(t)
	if err := all[0].Store(t.Context(), "large", make([]byte, fileMax+1)); err == nil {
		t.Error("a file without a bound")
	}
	must(t, all[0].Store(t.Context(), "large", make([]byte, fileMax)))
	for i := range filesMax - 1 {
		must(t, all[0].Store(t.Context(), fmt.Sprint(i), nil))
	}
	if err := all[0].Store(t.Context(), "one more", nil); err == nil {
		t.Error("files without a bound")
	}
	must(t, all[0].Store(t.Context(), "0", []byte("again")))
}
