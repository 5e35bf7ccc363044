// Package targettest holds what every target of backups must do, and a target that fails as real ones do.
package targettest

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"
	"testing"

	"grange/internal/ops/backup/target"
)

// Run holds an empty target to the contract of target.Target.
func Run(t *testing.T, at target.Target) {
	ctx := t.Context()
	must := func(err error) {
		t.Helper()
		if err != nil {
			t.Fatal(err)
		}
	}
	list := func(prefix string) (names []string) {
		t.Helper()
		must(at.List(ctx, prefix, func(f target.File) error {
			names = append(names, fmt.Sprint(f.Name, " ", f.Size))
			if f.Modified.IsZero() {
				t.Errorf("%s has no time", f.Name)
			}
			return nil
		}))
		return names
	}
	if got := list("packs/"); len(got) != 0 {
		t.Errorf("an empty target lists %v", got)
	}
	if _, err := at.Get(ctx, "key", 0, -1); !errors.Is(err, target.ErrNotFound) {
		t.Errorf("a file that is not there: got %v", err)
	}
	must(at.Delete(ctx, "packs/none"))
	for i := range 1100 { // more than a page of S3
		must(at.Put(ctx, fmt.Sprintf("packs/%02x/%04d", i%7, i), []byte("x")))
	}
	must(at.Put(ctx, "key", []byte("0123456789")))
	must(at.Put(ctx, "key", []byte("abcdefghij")))
	for _, c := range []struct {
		off, length int64
		want        string
	}{{0, -1, "abcdefghij"}, {3, -1, "defghij"}, {2, 3, "cde"}, {8, 5, "ij"}, {10, 5, ""}, {50, 5, ""}, {0, 0, ""}} {
		if got, err := at.Get(ctx, "key", c.off, c.length); err != nil || string(got) != c.want {
			t.Errorf("%d bytes from %d on: got %q, %v, want %q", c.length, c.off, got, err, c.want)
		}
	}
	all := list("packs/")
	if len(all) != 1100 || !slices.IsSorted(all) {
		t.Errorf("got %d files, sorted %v", len(all), slices.IsSorted(all))
	}
	if got := list(""); len(got) != 1101 || got[0] != "key 10" {
		t.Errorf("got %d files, first %v", len(got), got[:1])
	}
	must(at.Delete(ctx, "packs/00/0000"))
	if got := list("packs/00/"); len(got) != 157 {
		t.Errorf("got %d files in a folder after a deletion", len(got))
	}
	large := bytes.Repeat([]byte("large"), 4<<20)
	must(at.Put(ctx, "large", large))
	if got, err := at.Get(ctx, "large", 0, -1); err != nil || !bytes.Equal(got, large) {
		t.Errorf("a file of %d bytes: got %d, %v", len(large), len(got), err)
	}
	stopped := errors.New("stop")
	if err := at.List(ctx, "packs/", func(target.File) error { return stopped }); !errors.Is(err, stopped) {
		t.Errorf("the error of a visitor: got %v", err)
	}
	over, cancel := context.WithCancel(ctx)
	cancel()
	if err := at.Put(over, "late", []byte("x")); err == nil {
		t.Error("a file was written after the end of the context")
	}
}

// Faulty is a target that fails when it is told to.
type Faulty struct {
	target.Target
	mu   sync.Mutex
	fail func(method, name string) error
}

// Fail lets f decide about each call; its error is that of the call, and a failed Put or Delete has done nothing.
func (f *Faulty) Fail(decide func(method, name string) error) {
	f.mu.Lock()
	defer f.mu.Unlock()
	f.fail = decide
}

func (f *Faulty) decide(method, name string) error {
	f.mu.Lock()
	defer f.mu.Unlock()
	if f.fail == nil {
		return nil
	}
	return f.fail(method, name)
}

// Put implements target.Target.
func (f *Faulty) Put(ctx context.Context, name string, data []byte) error {
	if err := f.decide("put", name); err != nil {
		return err
	}
	return f.Target.Put(ctx, name, data)
}

// Get implements target.Target.
func (f *Faulty) Get(ctx context.Context, name string, off, length int64) ([]byte, error) {
	if err := f.decide("get", name); err != nil {
		return nil, err
	}
	return f.Target.Get(ctx, name, off, length)
}

// List implements target.Target.
func (f *Faulty) List(ctx context.Context, prefix string, visit func(target.File) error) error {
	if err := f.decide("list", prefix); err != nil {
		return err
	}
	return f.Target.List(ctx, prefix, visit)
}

// Delete implements target.Target.
func (f *Faulty) Delete(ctx context.Context, name string) error {
	if err := f.decide("delete", name); err != nil {
		return err
	}
	return f.Target.Delete(ctx, name)
}
