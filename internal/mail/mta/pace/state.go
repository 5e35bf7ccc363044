package pace

import (
	"slices"
	"time"

	"grange/internal/lib/timestamp"
	"grange/internal/mail/mta/dsn"
)

const (
	// slotLease is how long a slot lasts that is not renewed, as that of a dead node.
	slotLease = 45 * time.Second
	// The pause after a "slow down" doubles from firstPause to MaxPause while no message gets through.
	firstPause = 5 * time.Second
	// MaxPause is the longest time for which a server is left alone.
	MaxPause = 10 * time.Minute
	// The time between two messages doubles with each pause, from minSpacing to maxSpacing.
	minSpacing = 100 * time.Millisecond
	maxSpacing = 30 * time.Second
	// throttleLasts is how long after the last "slow down" a server's usual limits apply again.
	throttleLasts = time.Hour
)

// State is what all nodes know of one receiving server. It is stored. The zero State is that of a server to which
// nobody is connected, and which has not complained.
type State struct {
	Slots []Slot `json:"slots,omitempty"`

	// Throttled is when the server last asked us to slow down, and Reply how. The other fields follow from that.
	Throttled time.Time   `json:"throttled,omitzero"`
	Reply     *dsn.Status `json:"reply,omitempty"`
	// Connections is the limit that replaces the usual one; 0: none does.
	Connections int           `json:"connections,omitempty"`
	Spacing     time.Duration `json:"spacing,omitempty"`
	// Pause is the length of the last pause; 0: a message has got through since.
	Pause       time.Duration `json:"pause,omitempty"`
	PausedUntil time.Time     `json:"paused_until,omitzero"`
}

// Slot is the right to have one connection open.
type Slot struct {
	Token string    `json:"token"`
	Until time.Time `json:"until"`
	Bulk  bool      `json:"bulk,omitempty"`
}

// Expire drops the slots that were not renewed, and forgets an old throttle.
func (s *State) Expire(now time.Time) {
	s.Slots = slices.DeleteFunc(s.Slots, func(slot Slot) bool {
		return slot.Until.Before(now) || timestamp.InFuture(slot.Until, now)
	})
	if now.Sub(s.Throttled).Abs() > throttleLasts {
		*s = State{Slots: s.Slots}
	}
}

// IsZero tells that the state need not be stored.
func (s *State) IsZero() bool { return len(s.Slots) == 0 && s.Throttled.IsZero() }

func (s *State) limit(usual int) int {
	if s.Connections > 0 {
		return min(s.Connections, usual)
	}
	return usual
}

// bulkLimit leaves one connection to other mail, if there are several.
func bulkLimit(limit int) int { return max(1, limit-1) }

func (s *State) indexOf(token string) int {
	return slices.IndexFunc(s.Slots, func(slot Slot) bool { return slot.Token == token })
}

// take adds a slot if the server is not paused and has one free.
func (s *State) take(now time.Time, usual int, token string, bulk bool) bool {
	s.free(token) // the transaction may run twice
	inBulk := 0
	for _, slot := range s.Slots {
		if slot.Bulk {
			inBulk++
		}
	}
	limit := s.limit(usual)
	if s.PausedUntil.After(now) || len(s.Slots) >= limit || bulk && inBulk >= bulkLimit(limit) {
		return false
	}
	s.Slots = append(s.Slots, Slot{Token: token, Until: now.Add(slotLease), Bulk: bulk})
	return true
}

// renew extends a slot, and tells whether it may carry further messages.
func (s *State) renew(now time.Time, usual int, token string) bool {
	i := s.indexOf(token)
	if i < 0 {
		return false
	}
	s.Slots[i].Until = now.Add(slotLease)
	return i < s.limit(usual) && !s.PausedUntil.After(now)
}

func (s *State) free(token string) {
	s.Slots = slices.DeleteFunc(s.Slots, func(slot Slot) bool { return slot.Token == token })
}

// speedUp is for when messages have got through.
func (s *State) speedUp(now time.Time) {
	if s.PausedUntil.After(now) {
		return
	}
	s.Pause = 0
	s.Spacing = s.Spacing * 3 / 4
	if s.Spacing < minSpacing/2 {
		s.Spacing = 0
	}
}

// slowDown is for a rate reply on a connection whose slot was freed. If the server objects only to the further
// connection, the limit becomes the number that it has accepted. Otherwise the server is paused, once for all the
// connections that get such a reply at the same time.
func (s *State) slowDown(now time.Time, usual int, reply *dsn.Status) {
	s.Throttled = now
	s.Reply = reply
	oneTooMany := reply.Cause() == dsn.TooManySessions || reply.Stage == dsn.StageGreeting
	switch {
	case s.PausedUntil.After(now):
	case oneTooMany && len(s.Slots) > 0:
		s.Connections = min(len(s.Slots), s.limit(usual))
	default:
		s.Connections = (s.limit(usual) + 1) / 2
		s.Spacing = min(max(2*s.Spacing, minSpacing), maxSpacing)
		s.Pause = min(max(2*s.Pause, firstPause), MaxPause)
		s.PausedUntil = now.Add(s.Pause)
	}
}
