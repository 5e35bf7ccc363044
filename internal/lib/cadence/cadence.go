// Package cadence puts the periodic work of a process on one grid of time, so that an idle process wakes once for all
// of it and not once for each timer. Periods that are multiples of [Grid] share their wake-ups.
package cadence

import (
	"sync"
	"time"
)

// Grid is how often an idle node wakes.
const Grid = 500 * time.Millisecond

// origin is where the grid begins. It carries a monotonic reading, so that setting the wall clock moves nothing.
// It lies before the year 2000, where the fake clock of tests begins.
var origin = time.Now().Add(-64 * 365 * 24 * time.Hour)

// Tick is the number of whole periods since the grid began.
func Tick(period time.Duration) int64 { return int64(time.Since(origin) / period) }

// UntilTick is the time until the period with the given number begins.
func UntilTick(period time.Duration, tick int64) time.Duration {
	return time.Duration(tick)*period - time.Since(origin)
}

// Round shortens a wait of at least a second so that it ends on the grid. Shorter waits stay as they are.
func Round(wait time.Duration) time.Duration {
	if wait < 2*Grid {
		return wait
	}
	return wait - (Grid+(wait-UntilTick(Grid, Tick(Grid)))%Grid)%Grid
}

// Ticker is a time.Ticker whose ticks lie on the grid. So the first may come in less than a period.
type Ticker struct {
	C <-chan time.Time

	mu struct {
		sync.Mutex
		timer *time.Timer // nil when stopped
	}
}

// NewTicker starts a ticker, which must be stopped. Ticks that nobody takes are dropped.
func NewTicker(period time.Duration) *Ticker {
	c := make(chan time.Time, 1)
	t := &Ticker{C: c}
	untilNext := func() time.Duration { return UntilTick(period, Tick(period)+1) }
	t.mu.Lock()
	defer t.mu.Unlock()
	t.mu.timer = time.AfterFunc(untilNext(), func() {
		t.mu.Lock()
		defer t.mu.Unlock()
		if t.mu.timer == nil {
			return
		}
		t.mu.timer.Reset(untilNext())
		select {
		case c <- time.Now():
		default:
		}
	})
	return t
}

// Stop ends the ticks.
func (t *Ticker) Stop() {
	t.mu.Lock()
	defer t.mu.Unlock()
	if t.mu.timer != nil {
		t.mu.timer.Stop()
		t.mu.timer = nil
	}
}
