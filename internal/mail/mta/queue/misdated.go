package queue

import (
	"container/heap"
	"time"

	"grange/internal/lib/timestamp"
)

// maxDelay is longer than any claim, and than any pause between two attempts.
const maxDelay = 12 * time.Hour

// plausibleDue returns due, or now if due was computed from a clock that was ahead.
func plausibleDue(due, now time.Time) time.Time {
	if due.Before(never) && due.Sub(now) > maxDelay {
		return now
	}
	return due
}

// redate corrects the times of an entry that was written while the clock was ahead.
func (e *Entry[Job]) redate(now time.Time) {
	e.Due = plausibleDue(e.Due, now)
	if timestamp.InFuture(e.Created, now) {
		e.Created = now
	}
}

// followClock corrects the schedule if the clock was set back since the last call.
func (c *schedule) followClock(now time.Time) {
	now = now.Round(0) // the monotonic clock is never set back
	if timestamp.InFuture(c.lastSeen, now) {
		for _, s := range c.slots {
			s.due = plausibleDue(s.due, now)
		}
		for _, s := range c.later {
			s.ready = plausibleDue(s.ready, now)
		}
		heap.Init(&c.later)
	}
	c.lastSeen = now
}
