// Package pebblesched schedules the compactions of a Pebble database without waking an idle process.
//
// Pebble's default scheduler looks for waiting compactions ten times a second. This is the same scheduler, but it looks
// after each flush and otherwise once a second, on the grid of package cadence. Most compactions are granted
// when they are asked for or when another one ends.
package pebblesched

import (
	"sync"
	"time"

	"github.com/cockroachdb/pebble/v2"

	"grange/internal/lib/cadence"
)

const lookInterval = time.Second

type scheduler struct {
	*pebble.ConcurrencyLimitScheduler

	flushed chan struct{}
	stop    chan struct{}
	looking sync.WaitGroup
}

// NewScheduler makes the scheduler for one call of pebble.Open.
func NewScheduler() pebble.CompactionScheduler {
	return &scheduler{
		// In spite of its name, this constructor only leaves out the goroutine that Register starts here.
		ConcurrencyLimitScheduler: pebble.NewConcurrencyLimitSchedulerWithNoPeriodicGrantingForTest(),
		flushed:                   make(chan struct{}, 1),
		stop:                      make(chan struct{}),
	}
}

// Register implements pebble.CompactionScheduler.
func (s *scheduler) Register(goroutinesPerCompaction int, db pebble.DBForCompaction) {
	s.ConcurrencyLimitScheduler.Register(goroutinesPerCompaction, db)
	s.looking.Go(s.look)
}

func (s *scheduler) look() {
	tick := cadence.NewTicker(lookInterval)
	defer tick.Stop()
	for {
		select {
		case <-s.stop:
			return
		case <-tick.C:
		case <-s.flushed:
		}
		// Giving a free slot back makes the scheduler offer it to the compactions that wait.
		if free, slot := s.TrySchedule(); free {
			slot.Done()
		}
	}
}

// UpdateGetAllowedWithoutPermission implements pebble.CompactionScheduler.
func (s *scheduler) UpdateGetAllowedWithoutPermission() {
	select {
	case s.flushed <- struct{}{}:
	default:
	}
}

// Unregister implements pebble.CompactionScheduler.
func (s *scheduler) Unregister() {
	close(s.stop)
	s.looking.Wait()
	s.ConcurrencyLimitScheduler.Unregister()
}
