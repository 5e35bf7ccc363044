package raftgroup_test

import (
	"errors"
	"fmt"
	"strings"
	"sync/atomic"
	"syscall"
	"testing"

	"github.com/cockroachdb/pebble/v2/vfs"
	"github.com/cockroachdb/pebble/v2/vfs/errorfs"

	"grange/internal/lib/id"
	"grange/internal/raft/raftgroup"
)

// tableDisk runs full under the store's tables, at one of the operations on them. The log, which is written in place,
// goes on.
type tableDisk struct {
	left  atomic.Int64 // operations that still find room
	roomy atomic.Bool  // there is room again
}

func (s *tableDisk) inject(op errorfs.Op) error {
	takesRoom := op.Kind == errorfs.OpCreate || op.Kind == errorfs.OpLink || op.Kind == errorfs.OpFileWrite ||
		op.Kind == errorfs.OpFileSync || op.Kind == errorfs.OpFileSyncData || op.Kind == errorfs.OpFileSyncTo
	if !takesRoom || !strings.HasSuffix(op.Path, ".sst") || s.roomy.Load() || s.left.Add(-1) >= 0 {
		return nil
	}
	return syscall.ENOSPC
}

// Whatever operation on the tables of a snapshot finds the disk full, the last ones before it is put in place included:
// the node goes on, nothing stays behind, and the snapshot comes again.
func TestDiskThatRunsFullUnderASnapshotOnlyPutsItOff(t *testing.T) {
	if testing.Short() {
		t.Skip("long: make test runs it")
	}
	const atATime = 8
	tried := atomic.Int64{}
	for first, done := int64(0), false; !done; first += atATime {
		before := tried.Load()
		t.Run(fmt.Sprint("from-", first), func(t *testing.T) {
			for operation := first; operation < first+atATime; operation++ {
				t.Run(fmt.Sprint(operation), func(t *testing.T) {
					t.Parallel()
					if runsFullAt(t, operation) {
						tried.Add(1)
					}
				})
			}
		})
		done = tried.Load() < before+atATime
	}
	if tried.Load() < 20 {
		t.Errorf("only %d operations were tried", tried.Load())
	}
}

// runsFullAt returns false when the snapshot was in place before so many operations.
func runsFullAt(t *testing.T, operation int64) bool {
	c := prepareCluster(t, 1)
	w := watch(c)
	var refused atomic.Int64
	before := c.options
	c.options = func(n int, o *raftgroup.Options) {
		before(n, o)
		o.Events.SnapshotRefused = func(_ id.Group, err error) {
			if !errors.Is(err, syscall.ENOSPC) {
				t.Errorf("operation %d: refused for %v", operation, err)
			}
			refused.Add(1)
		}
	}
	disk := vfs.NewMem()
	full := new(tableDisk)
	full.left.Store(operation)
	db := openSmall(t, "db", errorfs.Wrap(disk, errorfs.InjectorFunc(full.inject)))
	c.disks[2] = db
	bigGroup(t, c, 1)
	c.start(2)
	c.addLearner(2)
	c.eventually("an end of the transfer", func() bool { return w.failed.Load()+w.sent.Load() > 0 })
	met := w.failed.Load() > 0
	if met != (refused.Load() > 0) {
		t.Errorf("operation %d: %d snapshots were refused, %d transfers failed", operation, refused.Load(), w.failed.Load())
	}
	full.roomy.Store(true)
	c.caughtUp(2)
	c.nodes[1].put("later", fmt.Sprint(operation))
	if got := c.nodes[2].get("later"); got != fmt.Sprint(operation) {
		t.Errorf("operation %d: the replica reads %q later", operation, got)
	}
	c.stop(2)
	if names, err := disk.List("db/incoming"); err != nil || len(names) > 0 {
		t.Errorf("operation %d: %v stayed behind (%v)", operation, names, err)
	}
	c.stop(1)
	if err := db.Close(); err != nil {
		t.Fatal(err)
	}
	return met
}

func TestSnapshotWithoutRoomForItIsRefusedBeforeItIsTaken(t *testing.T) {
	t.Parallel()
	const size = 4
	c := prepareCluster(t, 1)
	w := watch(c)
	free := atomic.Int64{} // beside what the node keeps
	free.Store(2 << 20)
	before := c.options
	var refused atomic.Int64
	c.options = func(n int, o *raftgroup.Options) {
		before(n, o)
		o.HasRoom = func(bytes int64) bool { return n != 2 || bytes <= free.Load() }
		o.Events.SnapshotRefused = func(_ id.Group, err error) {
			if !errors.Is(err, raftgroup.ErrNoRoom) {
				t.Errorf("refused for %v, want ErrNoRoom", err)
			}
			refused.Add(1)
		}
	}
	bigGroup(t, c, size)
	c.start(2)
	c.addLearner(2)
	c.eventually("two refusals", func() bool { return refused.Load() > 1 })
	if got := w.bytes.Load(); got > 3<<20 {
		t.Errorf("%d bytes were sent to a node that has no room", got)
	}
	if w.sent.Load() > 0 {
		t.Error("the snapshot was taken")
	}
	free.Store(1 << 40)
	c.caughtUp(2)
}
