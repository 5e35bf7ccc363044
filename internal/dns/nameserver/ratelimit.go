package nameserver

import (
	"hash/maphash"
	"net/netip"
	"sync"
	"time"
)

// The source address of a UDP query can be forged, which would make the server flood somebody else. So each client
// network gets a limited number of responses. Beyond it, every second query gets an empty truncated response, which is
// no larger than the query and sends a real resolver to TCP.
const (
	sameResponsesPerSecond = 25
	allResponsesPerSecond  = 200
	// burstTime is how long a network can save its responses for.
	burstTime = 4 * time.Second
	// rateSlots is the fixed size of each table. Keys that collide share their limit.
	rateSlots = 8192
	// A client's network has a prefix of so many bits.
	networkBits4, networkBits6 = 24, 56
)

type rateVerdict int

const (
	send rateVerdict = iota
	slip
	drop
)

// responseKey tells responses apart for the rate limit.
type responseKey struct {
	source string
	rrtype uint16
}

// rateLimiter is the generic cell rate algorithm over two hash tables.
type rateLimiter struct {
	seed  maphash.Seed
	epoch time.Time
	mu    struct {
		sync.Mutex
		same, all [rateSlots]rateSlot
	}
}

type rateSlot struct {
	paidUntil time.Duration // since the epoch: when the responses so far would have been sent at the steady rate
	slipped   bool          // the last query over the limit got a truncated response
}

func newRateLimiter() *rateLimiter { return &rateLimiter{seed: maphash.MakeSeed(), epoch: time.Now()} }

func (l *rateLimiter) admit(client netip.Addr, response responseKey, at time.Time) rateVerdict {
	client = client.Unmap().WithZone("")
	bits := networkBits6
	if client.Is4() {
		bits = networkBits4
	}
	network := netip.PrefixFrom(client, bits).Masked()
	type key struct {
		network  netip.Prefix
		response responseKey
	}
	now := at.Sub(l.epoch)
	l.mu.Lock()
	defer l.mu.Unlock()
	same := &l.mu.same[maphash.Comparable(l.seed, key{network, response})%rateSlots]
	all := &l.mu.all[maphash.Comparable(l.seed, network)%rateSlots]
	if same.take(now, sameResponsesPerSecond) && all.take(now, allResponsesPerSecond) {
		return send
	}
	same.slipped = !same.slipped
	if same.slipped {
		return slip
	}
	return drop
}

func (s *rateSlot) take(now time.Duration, perSecond int) bool {
	next := max(s.paidUntil, now) + time.Second/time.Duration(perSecond)
	if next > now+burstTime {
		return false
	}
	s.paidUntil = next
	return true
}
