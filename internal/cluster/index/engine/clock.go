package engine

import "time"

// clockApart is how far the time of a command may be from that of the leader: as much as S3 lets a client's clock
// differ.
const clockApart = 15 * time.Minute

// CorrectDate corrects a date that a command writes, in milliseconds since 1970, where the proposer's clock is wrong,
// so that no lifecycle rule takes something new for old.
func (tx *Tx) CorrectDate(t *int64) {
	at, known, _ := tx.clock.Written()
	if known && *t != 0 && max(*t-at, at-*t) > clockApart.Milliseconds() {
		*t = at
	}
}

// NotAfter is the time that ends are held against, such as those of locks: what the proposer says, but never later than
// the leader's clock, and 0, by which nothing has ended, while the leader knows no time. So a machine whose clock is
// wrong, or is made wrong, ends nothing early.
func (tx *Tx) NotAfter(now int64) int64 {
	switch at, known, written := tx.clock.Written(); {
	case !written:
		return now // an older program may apply the same command
	case !known:
		return 0
	default:
		return min(now, at)
	}
}
