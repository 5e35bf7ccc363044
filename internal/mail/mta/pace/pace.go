// Package pace limits the connections and the message rate of a whole cluster to each receiving server, and keeps
// connections open for the next message.
//
// The nodes share a [State] for each server. A node takes a [Slot] in it before it connects, and holds that as a
// [Lease], which carries one message at a time. So the store is written for each connection, not for each message.
//
// The limits are a courtesy, not a guarantee: after a node was cut off, they may be exceeded for a moment. Whether a
// message is sent once does not depend on them.
package pace

import (
	"context"
	"crypto/rand"
	"fmt"
	"io"
	"slices"
	"sync"
	"time"

	"grange/internal/lib/lru"
	"grange/internal/lib/timestamp"
	"grange/internal/mail/mta/dsn"
)

const (
	// maxWait is how long Acquire waits for a lease of this node.
	maxWait = 5 * time.Second
	// askAgainAfter is how long a node that found no free slot does not look for one.
	askAgainAfter = time.Second
	// recheckAfter is how often a node reads the state of a paused server, whose pause an operator may have ended.
	recheckAfter = 10 * time.Second
	pollEvery    = 50 * time.Millisecond
	maxServers   = 2000
)

// Server names a receiving server, and gives its usual limits.
type Server struct {
	Name string
	// Connections is the limit for the cluster, and Messages that for each connection.
	Connections, Messages int
}

// Options are the parts of a Pacer. All are needed.
type Options struct {
	Now func() time.Time
	// Update changes the stored state of a server in a transaction. It writes if change returns true.
	Update func(ctx context.Context, server string, change func(*State) bool) error
	// Failed is told what went wrong in the background.
	Failed func(error)
}

// Pacer is that of one node. It may be used concurrently.
type Pacer struct {
	o     Options
	wake  chan struct{}
	views lru.Cache[string, *serverView] // guarded by mu as well

	mu     sync.Mutex
	leases map[string][]*Lease // by server
}

// serverView is what this node has last seen of a server.
type serverView struct {
	used        time.Time
	limit       int
	spacing     time.Duration
	nextMessage time.Time
	// paused is the reply that has paused the server; it counts until recheck.
	paused  *dsn.Status
	recheck time.Time
	// full says until when no slot is looked for, for bulk mail (true) and for other mail.
	full map[bool]time.Time
	// urgent counts the messages that wait for a lease and are not bulk.
	urgent int
}

// New starts nothing. Leases are renewed and ended by [Pacer.Run].
func New(o Options) *Pacer {
	p := &Pacer{o: o, wake: make(chan struct{}, 1), leases: map[string][]*Lease{}}
	p.views.MaxCost = maxServers
	return p
}

func (p *Pacer) viewLocked(s Server) *serverView {
	v := p.views.GetOrCreate(s.Name, func() *serverView {
		return &serverView{limit: s.Connections, full: map[bool]time.Time{}}
	})
	now := p.o.Now()
	if timestamp.InFuture(v.used, now) { // the clock was set back
		v.nextMessage = now
		v.recheck = now
		clear(v.full)
	}
	v.used = now
	return v
}

// update changes the stored state, and brings the view up to date. paused is the reply that has paused the server,
// with the time that is left; nil: it is not paused.
func (p *Pacer) update(
	ctx context.Context, s Server, change func(*State, time.Time) bool,
) (paused *dsn.Status, err error) {
	var seen State
	err = p.o.Update(ctx, s.Name, func(state *State) bool {
		now := p.o.Now()
		state.Expire(now)
		changed := change(state, now)
		seen = *state
		return changed
	})
	if err != nil {
		return nil, fmt.Errorf("update the state of server %s: %w", s.Name, err)
	}
	now := p.o.Now()
	left := seen.PausedUntil.Sub(now)
	if left > 0 && seen.Reply != nil {
		paused = seen.Reply.RetryIn(left)
	}
	p.mu.Lock()
	defer p.mu.Unlock()
	v := p.viewLocked(s)
	v.limit = seen.limit(s.Connections)
	v.spacing = seen.Spacing
	v.paused = paused
	v.recheck = now.Add(min(left, recheckAfter))
	return paused, nil
}

// ErrBusy reports that all connections to a server are in use. The message was not tried.
var ErrBusy = dsn.New(451, "4.4.5 waiting for a free connection to the other server")

// Workers tells how many messages this node should try on a server at a time. It is 0 while that would be in vain.
func (p *Pacer) Workers(s Server, bulk bool) int {
	now := p.o.Now()
	p.mu.Lock()
	defer p.mu.Unlock()
	v := p.viewLocked(s)
	connected := slices.ContainsFunc(p.leases[s.Name], func(l *Lease) bool { return l.carries(bulk, v.limit) })
	switch {
	case v.isPaused(now), v.nextMessage.Sub(now) > time.Second, !connected && v.full[bulk].After(now):
		return 0
	case !connected:
		return 1 // it finds out whether there is a slot
	case bulk:
		return bulkLimit(v.limit)
	}
	return v.limit
}

func (v *serverView) isPaused(now time.Time) bool { return v.paused != nil && v.recheck.After(now) }

// Resume forgets the pauses that this node has seen, after the caller has ended those in the store.
func (p *Pacer) Resume() {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.views.Clear()
}

// Acquire gives a lease for one message, to be ended by [Lease.Release] or [Lease.SlowDown]. Bulk mail yields to other
// mail. The error is ErrBusy, or for a paused server the *dsn.Status that has paused it, with RetryAfter.
func (p *Pacer) Acquire(ctx context.Context, s Server, bulk bool) (*Lease, error) {
	if !bulk {
		defer p.announceUrgent(s)()
	}
	deadline := time.After(maxWait)
	for {
		l, open, err := p.reuse(s, bulk)
		if open {
			l, err = p.open(ctx, s, bulk)
		}
		if l != nil || err != nil {
			return l, err
		}
		select {
		case <-time.After(pollEvery):
		case <-deadline:
			return nil, ErrBusy
		case <-ctx.Done():
			return nil, ErrBusy
		}
	}
}

func (p *Pacer) announceUrgent(s Server) (withdraw func()) {
	p.mu.Lock()
	defer p.mu.Unlock()
	v := p.viewLocked(s)
	v.urgent++
	return func() {
		p.mu.Lock()
		defer p.mu.Unlock()
		v.urgent--
	}
}

// reuse takes an idle lease, or says to open a new one. With neither, and no error, the caller waits.
func (p *Pacer) reuse(s Server, bulk bool) (_ *Lease, open bool, _ error) {
	now := p.o.Now()
	p.mu.Lock()
	defer p.mu.Unlock()
	v, held := p.viewLocked(s), p.leases[s.Name]
	switch {
	case v.isPaused(now):
		return nil, false, v.paused
	case v.nextMessage.After(now), bulk && v.urgent > 0:
		return nil, false, nil
	}
	for _, l := range held {
		if !l.inUse && l.carries(bulk, v.limit) {
			l.inUse = true
			v.nextMessage = now.Add(v.spacing)
			return l, false, nil
		}
	}
	switch {
	case len(held) >= v.limit:
		return nil, false, nil
	case !v.full[bulk].After(now):
		v.nextMessage = now.Add(v.spacing)
		return nil, true, nil
	case len(held) == 0: // the other nodes have them all, and will take the message
		return nil, false, ErrBusy
	}
	return nil, false, nil
}

// open takes a slot in the store. Without a free one it gives neither a lease nor an error.
func (p *Pacer) open(ctx context.Context, s Server, bulk bool) (*Lease, error) {
	l := &Lease{pacer: p, server: s, token: rand.Text(), bulk: bulk, inUse: true, renewed: time.Now()}
	taken := false
	paused, err := p.update(ctx, s, func(state *State, now time.Time) bool {
		taken = state.take(now, s.Connections, l.token, bulk)
		return taken
	})
	switch {
	case err != nil:
		return nil, err
	case paused != nil:
		return nil, paused
	}
	p.mu.Lock()
	defer p.mu.Unlock()
	if !taken {
		p.viewLocked(s).full[bulk] = p.o.Now().Add(askAgainAfter)
		return nil, nil //nolint:nilnil // the caller waits
	}
	p.leases[s.Name] = append(p.leases[s.Name], l)
	p.signal()
	return l, nil
}

func (p *Pacer) signal() {
	select {
	case p.wake <- struct{}{}:
	default:
	}
}

// Lease is a slot that this node holds.
type Lease struct {
	// Conn is the connection that the last holder has left open, or nil. The holder may close and replace it.
	Conn io.Closer

	pacer  *Pacer
	server Server
	token  string
	bulk   bool

	// Guarded by pacer.mu. The times are by the machine's own clock.
	inUse, renewing   bool
	spent             bool // it carries no further message
	progressed        bool // it has delivered since it was last renewed
	messages          int
	renewed, released time.Time
}

// carries tells whether the lease may be used for a message. Bulk mail must not take over the connection that is left
// to other mail.
func (l *Lease) carries(bulk bool, limit int) bool {
	return !l.spent && (l.bulk || !bulk || limit == 1)
}
