package raftgroup

import (
	"time"

	"grange/internal/lib/id"
)

// heirPatience is how long a replica has to take the leadership before another one may be asked.
const heirPatience = handOverMax / 4

// heir is the replica that was asked to take the leadership; zero: none was.
type heir struct {
	replica id.Replica
	asked   time.Time
}

// handOver gives up the leadership of groups that others can lead. It returns false when there is nothing to wait for.
//
// The best successor changes with each answer to an append, and a request to take over cannot be called back. Two that
// were asked stand in the same term, and each votes for itself. So the choice holds for a while, and this replica stays
// until there is a new leader: its vote may be the one that decides.
func (l *loop) handOver() (waiting bool) {
	for _, r := range l.order {
		l.guard(r, func() error {
			s := r.core.Status()
			best := s.Successor()
			if best == 0 {
				waiting = waiting || r.heir.replica != 0 && s.Leader == 0
				return nil
			}
			if time.Since(r.heir.asked) > heirPatience {
				r.heir = heir{best, time.Now()}
			}
			waiting = true
			return r.core.Transfer(r.heir.replica)
		})
	}
	return waiting
}
