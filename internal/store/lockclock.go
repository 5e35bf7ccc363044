package store

import "time"

// lockClockAhead is by how much the wall clock may run ahead of what has passed since the store was made before locks
// do not believe it: as much as S3 lets the clock of a client differ.
const lockClockAhead = 15 * time.Minute

// HeldBack is a clock that does not follow a wall clock that is set forward. What has passed since its first look is
// measured by elapsed, whose times carry a monotonic reading.
func HeldBack(wall, elapsed Clock) Clock {
	began, since := wall(), elapsed()
	return func() time.Time {
		now := wall()
		if most := began.Add(elapsed().Sub(since) + lockClockAhead); now.After(most) {
			return most
		}
		return now
	}
}

// TimeConfirmed reports that the cluster knows the time, and that its clock has not leapt. Code that deletes something
// because of its age reads the time first, and then asks here.
func (s *Store) TimeConfirmed() bool { return !s.lockNow().IsZero() }
