package kv_test

import (
	"bytes"
	"errors"
	"fmt"
	"math/rand/v2"
	"sync/atomic"
	"testing"

	"github.com/cockroachdb/pebble/v2/vfs"
	"github.com/cockroachdb/pebble/v2/vfs/errorfs"

	"grange/internal/lib/kv"
)

// ingestOf replaces the space "gb" by k0 to kn with a value.
func ingestOf(db *kv.DB, n int, value string) (err error) {
	in, err := db.NewIngest(kv.Space("gb"))
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, in.Close()) }()
	for _, table := range []string{"gbk", "gba"} {
		for i := range n {
			if err := in.Set(fmt.Appendf(nil, "%s%06d", table, i), []byte(value)); err != nil {
				return err
			}
		}
	}
	return in.Commit()
}

// content lists the values under "gb", and how many keys have each.
func content(t *testing.T, db *kv.DB) map[string]int {
	t.Helper()
	it, err := db.NewIter([]byte("gb"), []byte("gc"))
	if err != nil {
		t.Fatal(err)
	}
	found := map[string]int{}
	for it.First(); it.Valid(); it.Next() {
		found[string(it.Value())]++
	}
	if err := errors.Join(it.Error(), it.Close()); err != nil {
		t.Fatal(err)
	}
	return found
}

// A power cut at each write of an ingest leaves the old content or the new one, and all that was committed before it.
func TestPowerCutDuringAnIngestLeavesTheOldOrTheNewContent(t *testing.T) {
	for _, flushed := range []bool{false, true} {
		for cut := int32(0); ; cut++ {
			disk := vfs.NewCrashableMem()
			var cutState atomic.Pointer[vfs.MemFS]
			var left atomic.Int32
			left.Store(1 << 30)
			rng := rand.New(rand.NewPCG(uint64(cut), 2))
			db := open(t, errorfs.Wrap(disk, errorfs.InjectorFunc(func(op errorfs.Op) error {
				if op.Kind.ReadOrWrite() == errorfs.OpIsWrite && left.Add(-1) == -1 {
					cutState.Store(disk.CrashClone(vfs.CrashCloneCfg{UnsyncedDataPercent: rng.IntN(101), RNG: rng}))
				}
				return nil
			})), kv.Options{})
			for i := range 3 {
				if err := set(db, fmt.Sprint("gbk00000", i), "old", true); err != nil {
					t.Fatal(err)
				}
			}
			if flushed {
				if err := db.Flush(); err != nil {
					t.Fatal(err)
				}
			}
			left.Store(cut)
			if err := set(db, "n1", "before", false); err != nil {
				t.Fatal(err)
			}
			if err := errors.Join(ingestOf(db, 40, "new")); err != nil {
				t.Fatal(err)
			}
			after := cutState.Load()
			done := after == nil
			if done {
				after = disk.CrashClone(vfs.CrashCloneCfg{})
			}
			if err := db.Close(); err != nil {
				t.Fatal(err)
			}
			checkAfterIngest(t, after, cut, done)
			if done {
				break
			}
		}
	}
}

func checkAfterIngest(t *testing.T, fs vfs.FS, cut int32, done bool) {
	t.Helper()
	db := open(t, fs, kv.Options{})
	defer db.Close()
	found := content(t, db)
	isOld := len(found) == 1 && found["old"] == 3
	isNew := len(found) == 1 && found["new"] == 80
	if !isOld && !isNew || done && !isNew {
		t.Fatalf("cut at write %d (done: %v): got %v", cut, done, found)
	}
	if _, err := db.Get([]byte("n1")); isNew && err != nil {
		t.Fatalf("cut at write %d: the ingest is there without the batch before it: %v", cut, err)
	}
	if names, err := fs.List("db/incoming"); err == nil && len(names) > 0 {
		t.Fatalf("cut at write %d: %v were left over", cut, names)
	}
	if err := ingestOf(db, 2, "again"); err != nil {
		t.Fatal(err)
	}
	if found := content(t, db); found["again"] != 4 || len(found) != 1 {
		t.Fatalf("cut at write %d: an ingest after the restart gives %v", cut, found)
	}
}

func TestLargeIngestIsManyFilesAndLeavesNoneBehind(t *testing.T) {
	fs := vfs.NewMem()
	db := open(t, fs, kv.Options{})
	defer db.Close()
	value := bytes.Repeat([]byte("0123456789abcdef"), 64<<10/16)
	const keys = 1100 // 70 MB
	in, err := db.NewIngest(kv.Space("gb"))
	if err != nil {
		t.Fatal(err)
	}
	for i := range keys {
		if err := in.Set(fmt.Appendf(nil, "gbk%06d", i), value); err != nil {
			t.Fatal(err)
		}
	}
	if names, err := fs.List("db/incoming"); err != nil || len(names) < 3 {
		t.Errorf("%d files are staged (%v), want 3", len(names), err)
	}
	if err := errors.Join(in.Commit(), in.Close()); err != nil {
		t.Fatal(err)
	}
	if found := content(t, db); found[string(value)] != keys {
		t.Errorf("got %d keys, want %d", found[string(value)], keys)
	}
	in, err = db.NewIngest(kv.Space("gb"))
	if err != nil {
		t.Fatal(err)
	}
	if err := errors.Join(in.Set([]byte("gbk1"), value), in.Close()); err != nil {
		t.Fatal(err)
	}
	if names, err := fs.List("db/incoming"); err != nil || len(names) > 0 {
		t.Errorf("%v are left over (%v)", names, err)
	}
}

func TestIngestOnAFullDiskChangesNothing(t *testing.T) {
	var full atomic.Bool
	cause := errors.New("no space")
	fs := errorfs.Wrap(vfs.NewMem(), errorfs.InjectorFunc(func(op errorfs.Op) error {
		if full.Load() && op.Kind == errorfs.OpFileWrite {
			return cause
		}
		return nil
	}))
	db := open(t, fs, kv.Options{})
	defer db.Close()
	if err := ingestOf(db, 3, "old"); err != nil {
		t.Fatal(err)
	}
	full.Store(true)
	if err := ingestOf(db, 3, "new"); !errors.Is(err, cause) {
		t.Errorf("got %v, want the disk's error", err)
	}
	full.Store(false)
	if found := content(t, db); found["old"] != 6 || len(found) != 1 {
		t.Errorf("got %v, want the old content", found)
	}
	if err := db.Err(); err != nil {
		t.Errorf("the store failed: %v", err)
	}
	if err := ingestOf(db, 3, "new"); err != nil {
		t.Errorf("with room again: %v", err)
	}
}
