package ballast

import (
	"os"
	"path/filepath"
	"strings"
	"sync/atomic"
	"syscall"
	"testing"
	"testing/synctest"
	"time"

	"github.com/cockroachdb/pebble/v2/vfs"
	"github.com/cockroachdb/pebble/v2/vfs/errorfs"
)

func TestABallastTakesRoomAndGivesItBack(t *testing.T) {
	f := New(filepath.Join(t.TempDir(), "ballast"), 1<<20)
	if f.Whole() {
		t.Error("it is whole before it was made")
	}
	if err := f.Fill(); err != nil {
		t.Fatal(err)
	}
	var s syscall.Stat_t
	if err := syscall.Stat(f.path, &s); err != nil || s.Blocks*512 < f.Size() {
		t.Errorf("it takes %d bytes of the disk, %v, want %d", s.Blocks*512, err, f.Size())
	}
	if !f.Whole() || !f.GiveUp() || f.Whole() {
		t.Error("it was not there, or was not given up")
	}
	if left, err := os.ReadDir(filepath.Dir(f.path)); err != nil || len(left) > 0 {
		t.Errorf("%v stays behind, %v", left, err)
	}
}

// fullDisk has no room for anything until the ballast is given up.
func fullDisk() (fs vfs.FS, givenUp *atomic.Int64) {
	givenUp = new(atomic.Int64)
	inner := errorfs.Wrap(vfs.NewMem(), errorfs.InjectorFunc(func(op errorfs.Op) error {
		if (op.Kind == errorfs.OpCreate || op.Kind == errorfs.OpFileWrite) && givenUp.Load() == 0 {
			return syscall.ENOSPC
		}
		return nil
	}))
	return FS(inner, FullOptions{GiveUp: func() { givenUp.Add(1) }, Spare: func() bool { return givenUp.Load() > 0 }}),
		givenUp
}

func TestWhatADatabaseCannotDoWithoutGetsTheRoomOfTheBallast(t *testing.T) {
	for _, name := range []string{
		"000007.log", "MANIFEST-000001", "marker.manifest.000002.MANIFEST-000001",
		"OPTIONS-000003", "temporary.000001.dbtmp",
	} {
		t.Run(name, func(t *testing.T) {
			fs, givenUp := fullDisk()
			f, err := fs.Create(name, vfs.WriteCategoryUnspecified)
			if err != nil {
				t.Fatal(err)
			}
			if _, err := f.Write([]byte("what must be written")); err != nil {
				t.Error(err)
			}
			if givenUp.Load() != 1 {
				t.Errorf("the ballast was given up %d times, want once", givenUp.Load())
			}
		})
	}
}

// Pebble tries a table again at once, and for ever: without a pause a full disk would keep a processor busy.
func TestTablesWaitForRoomWithoutTheBallast(t *testing.T) {
	for category, pause := range map[vfs.DiskWriteCategory]time.Duration{
		"pebble-memtable-flush": tablePause,
		compaction:              compactionPause,
	} {
		t.Run(string(category), func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				fs, givenUp := fullDisk()
				began := time.Now()
				_, err := fs.Create("000008.sst", category)
				if !vfs.IsNoSpaceError(err) || givenUp.Load() != 0 {
					t.Errorf("got %v, and the ballast was given up %d times", err, givenUp.Load())
				}
				if took := time.Since(began); took != pause {
					t.Errorf("the next try comes after %v, want %v", took, pause)
				}
			})
		})
	}
}

func TestACompactionEndsWhenRoomGetsShort(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		spare := true
		fs := FS(vfs.NewMem(), FullOptions{GiveUp: func() {}, Spare: func() bool { return spare }})
		f, err := fs.Create("000009.sst", compaction)
		if err != nil {
			t.Fatal(err)
		}
		spare = false
		written := 0
		for ; err == nil && written < 4*spareEvery; written += 1 << 10 {
			_, err = f.Write([]byte(strings.Repeat("x", 1<<10)))
		}
		if !vfs.IsNoSpaceError(err) || written > spareEvery {
			t.Errorf("it wrote %d bytes more, then %v", written, err)
		}
	})
}
