package replicated

import (
	"sync/atomic"

	"grange/internal/lib/id"
)

// HintStats count the pending hints for one node.
type HintStats struct {
	Node      id.Node
	Blocks    int   // that it lacks
	Bytes     int64 // their content
	Unwritten int   // since the start: there was no room for the hint, so that only repair finds them
}

// Stats are counts since the start, and what there is now.
type Stats struct {
	Puts          uint64 // that succeeded
	PutsHeld      uint64 // that had to wait for a majority at some time
	PutsFailed    uint64
	Late          uint64 // copies that became durable after their Put had returned
	GivenUp       uint64 // copies ended half-way because there was no memory to go on with them
	Hints         uint64 // that were written, or should have been
	Delivered     uint64 // copies that hints brought to their node
	Held          uint64 // copies that the node turned out to have, in spite of the hint
	Dropped       uint64 // hints whose block or node is gone
	ReadsLocal    uint64 // reads answered by the node's own copy
	ReadsRemote   uint64 // by another node
	ReadsFailed   uint64
	Hedges        uint64 // nodes asked because an earlier one kept silent
	HedgesWon     uint64 // of these, those that answered first
	DeletesMissed uint64 // deletions that did not reach a node

	Behind          int         // copies under way whose Put has returned
	BackgroundBytes int64       // of memory for contents that these and deliveries hold
	PendingHints    []HintStats // by node
}

type counters struct {
	puts, putsHeld, putsFailed, late, givenUp, hints, delivered, held, dropped atomic.Uint64
	readsLocal, readsRemote, readsFailed, hedges, hedgesWon, deletesMissed     atomic.Uint64

	background atomic.Int64
}

// Stats tells what the store has done and what it is doing.
func (s *Store) Stats() Stats {
	c := &s.count
	st := Stats{
		Puts: c.puts.Load(), PutsHeld: c.putsHeld.Load(), PutsFailed: c.putsFailed.Load(),
		Late: c.late.Load(), GivenUp: c.givenUp.Load(), Hints: c.hints.Load(),
		Delivered: c.delivered.Load(), Held: c.held.Load(), Dropped: c.dropped.Load(),
		ReadsLocal: c.readsLocal.Load(), ReadsRemote: c.readsRemote.Load(), ReadsFailed: c.readsFailed.Load(),
		Hedges: c.hedges.Load(), HedgesWon: c.hedgesWon.Load(), DeletesMissed: c.deletesMissed.Load(),
		BackgroundBytes: c.background.Load(), PendingHints: s.hints.stats(),
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	for _, l := range s.mu.lag {
		st.Behind += l.copies
	}
	return st
}
