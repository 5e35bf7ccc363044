package mem_test

import (
	"errors"
	"fmt"
	"testing"

	"grange/internal/lib/kv"
	"grange/internal/lib/kv/kvtest"
	"grange/internal/lib/kv/mem"
)

func TestMemKeepsTheContract(t *testing.T) {
	kvtest.Run(t, func(*testing.T) kv.Store { return mem.New() })
}

func TestForkGoesItsOwnWay(t *testing.T) {
	a := mem.New()
	set(t, a, "k", "1")
	b := a.Fork()
	set(t, a, "k", "2")
	set(t, b, "other", "3")
	if v, err := b.Get([]byte("k")); err != nil || string(v) != "1" {
		t.Errorf("fork: got %q, %v, want the value before the fork", v, err)
	}
	if _, err := a.Get([]byte("other")); !errors.Is(err, kv.ErrNotFound) {
		t.Errorf("got %v, want the fork's write to stay with the fork", err)
	}
}

func set(t *testing.T, d *mem.DB, key, value string) {
	t.Helper()
	b := d.NewWriteBatch()
	if err := errors.Join(b.Set([]byte(key), []byte(value)), b.Commit(true), b.Close()); err != nil {
		t.Fatal(err)
	}
}

func TestDigestIsThatOfTheContent(t *testing.T) {
	forth, back := mem.New(), mem.New()
	for i := range 100 {
		set(t, forth, fmt.Sprintf("k%02d", i), fmt.Sprint(i))
		set(t, back, fmt.Sprintf("k%02d", 99-i), fmt.Sprint(99-i))
	}
	set(t, back, "other", "1")
	digest := func(d *mem.DB) uint64 { return d.Digest([]byte("k"), []byte("l")) }
	if digest(forth) != digest(back) {
		t.Error("the same content, written in another order, has another digest")
	}
	before := digest(back)
	set(t, back, "k50", "51")
	if digest(back) == before {
		t.Error("another value has the same digest")
	}
	set(t, back, "k50", "50")
	if digest(back) != before {
		t.Error("the old value has not the old digest")
	}
}
