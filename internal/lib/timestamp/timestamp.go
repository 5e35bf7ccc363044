// Package timestamp recognizes stored times that were written while a clock was ahead, so that no schedule waits for
// them.
package timestamp

import "time"

// maxSkew is how far the clock that wrote a time may have been ahead of the one that reads it.
const maxSkew = time.Hour

// InFuture reports that the time of a past event lies after now, by more than working clocks differ. It is false if
// now is the zero time, which stands for unknown.
func InFuture(event, now time.Time) bool { return !now.IsZero() && event.Sub(now) > maxSkew }

// Pending reports that a pause has not reached its end. An end that is further away than the longest possible pause
// counts as reached.
func Pending(end, now time.Time, longest time.Duration) bool {
	return now.Before(end) && !InFuture(end.Add(-longest), now)
}
