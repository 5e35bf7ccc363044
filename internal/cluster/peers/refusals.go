package peers

import (
	"bytes"
	"errors"
	"slices"
	"sync"
	"time"

	"grange/internal/lib/id"
	tlsnet "grange/internal/raft/transport/tls"
)

const (
	// refusalPause is the time between two warnings of the same node, which tries again every second or two.
	refusalPause = 10 * time.Minute
	// twinSeen is for how long after its last attempt a second node with the identity of another is taken to run.
	twinSeen = time.Minute
)

// Refusals remember whom this node turned away, so that the log says it once and the status as long as it lasts. There
// is one entry for each member, and one for all strangers together: they cannot fill it.
type Refusals struct {
	mu struct {
		sync.Mutex
		of map[id.Node]refusal
	}
}

type refusal struct {
	warned time.Time
	twin   time.Time // when a second node with this identity was last turned away
}

// Note keeps a refusal and tells whether it is time for a warning.
func (r *Refusals) Note(n id.Node, member bool, err error, now time.Time) bool {
	if !member {
		n = id.Node{}
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.mu.of == nil {
		r.mu.of = map[id.Node]refusal{}
	}
	known := r.mu.of[n]
	warn := known.warned.IsZero() || now.Sub(known.warned) >= refusalPause
	if warn {
		known.warned = now
	}
	if member && errors.Is(err, tlsnet.ErrDuplicate) {
		known.twin = now
	}
	r.mu.of[n] = known
	return warn
}

// Twins are the members that run twice.
func (r *Refusals) Twins(now time.Time) (all []id.Node) {
	r.mu.Lock()
	defer r.mu.Unlock()
	for n, known := range r.mu.of {
		if !known.twin.IsZero() && now.Sub(known.twin) < twinSeen {
			all = append(all, n)
		}
	}
	slices.SortFunc(all, func(a, b id.Node) int { return bytes.Compare(a[:], b[:]) })
	return all
}
