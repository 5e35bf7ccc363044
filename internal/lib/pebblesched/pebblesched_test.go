package pebblesched

import (
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/cockroachdb/pebble/v2"
)

// busyDB always has a compaction that waits, and never ends one.
type busyDB struct{ allowed, running atomic.Int32 }

func (d *busyDB) GetAllowedWithoutPermission() int { return int(d.allowed.Load()) }

func (d *busyDB) GetWaitingCompaction() (bool, pebble.WaitingCompaction) {
	return true, pebble.WaitingCompaction{}
}

func (d *busyDB) Schedule(pebble.CompactionGrantHandle) bool {
	d.running.Add(1)
	return true
}

func TestWaitingCompactionsBeginWhenMoreAreAllowed(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		db, s := &busyDB{}, NewScheduler()
		s.Register(1, db)
		defer s.Unregister()
		for i, event := range []func(){s.UpdateGetAllowedWithoutPermission, func() { time.Sleep(lookInterval) }} {
			db.allowed.Add(1)
			event()
			synctest.Wait()
			if got := int(db.running.Load()); got != i+1 {
				t.Errorf("%d compactions run, want %d", got, i+1)
			}
		}
	})
}
