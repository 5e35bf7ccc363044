package outbound

import (
	"context"
	"crypto/tls"
	"errors"
	"net"
	"net/netip"
	"slices"
	"time"

	"grange/internal/lib/lru"
	"grange/internal/lib/timestamp"
	"grange/internal/mail/mta/dsn"
	"grange/internal/mail/mta/pace"
)

const (
	// avoidFor is how long a node does not connect to an address that has timed out, nor with bulk mail to one that has
	// refused its connection (RFC 5321, 4.5.4.1). The other nodes may have better luck, so they are not told.
	avoidFor   = time.Minute
	maxAvoided = 1000
	// maxRefusals is how many a connection may have had to be used again: servers hang up after too many.
	maxRefusals = 5
	// maxLeaseTries bounds how often one attempt gives up a connection that the server finds one too many.
	maxLeaseTries = 3
)

// Pool sends within the limits of each server, and uses one connection for several messages.
type Pool struct {
	network *Network
	pacer   *pace.Pacer
	now     func() time.Time
	avoided lru.Cache[networkPath, avoidance]
}

type networkPath struct {
	source netip.Addr
	target netip.AddrPort
}

type avoidance struct {
	failure *dsn.Status
	until   time.Time
}

// NewPool makes a pool whose connections the pacer keeps.
func NewPool(n *Network, pacer *pace.Pacer, now func() time.Time) *Pool {
	p := &Pool{network: n, pacer: pacer, now: now}
	p.avoided.MaxCost = maxAvoided
	return p
}

// Send gives a status for each recipient, and the last server whose limits applied (zero: none did). The statuses are
// [pace.ErrBusy] if the message has to wait for its turn. After a "slow down" they have RetryAfter.
func (p *Pool) Send(ctx context.Context, a *Attempt, bulk bool) ([]*dsn.Status, pace.Server) {
	d := &delivery{Attempt: a, network: p.network, pool: p, bulk: bulk}
	each := d.send(ctx)
	return each, d.paced
}

// Forget has the addresses that failed lately tried again.
func (p *Pool) Forget() { p.avoided.Clear() }

func (p *Pool) avoid(s server, failure *dsn.Status) {
	p.avoided.Put(networkPath{s.source, s.address}, avoidance{failure, p.now().Add(avoidFor)})
}

func isTimeout(err error) bool {
	e, ok := errors.AsType[net.Error](err)
	return ok && e.Timeout()
}

// avoidedFailure is the reason not to connect to a server now, or nil.
func (d *delivery) avoidedFailure(to server) *dsn.Status {
	known, ok := d.pool.avoided.Get(networkPath{to.source, to.address})
	switch {
	case !ok || !timestamp.Pending(known.until, d.pool.now(), avoidFor):
		return nil
	case known.failure.Host == "":
		d.noteIPv4(to, ipv4Silent)
	case d.bulk:
		d.noteIPv4(to, ipv4Answered)
	default:
		return nil
	}
	return known.failure
}

func (d *delivery) sendByPool(ctx context.Context, to server) (each []*dsn.Status, failure *dsn.Status) {
	if failure := d.avoidedFailure(to); failure != nil {
		return nil, failure
	}
	d.paced = pacedAs(d.Attempt, to)
	for range maxLeaseTries {
		lease, err := d.pool.pacer.Acquire(ctx, d.paced, d.bulk)
		if err != nil {
			d.noteIPv4(to, ipv4Answered) // a limit is no reason to turn to IPv6
			if told, ok := errors.AsType[*dsn.Status](err); ok {
				return nil, told
			}
			return nil, dsn.New(451, "4.3.0 the connection limits could not be read from the cluster")
		}
		each, failure = d.sendByLease(ctx, lease, to)
		if failure != pace.ErrBusy {
			break
		}
	}
	return each, failure
}

// sendByLease ends the lease. It gives pace.ErrBusy if the server wants the message on a connection that is open.
func (d *delivery) sendByLease(
	ctx context.Context, lease *pace.Lease, to server,
) (each []*dsn.Status, failure *dsn.Status) {
	ended := false
	defer func() { // also after a panic
		if !ended {
			lease.Release(slices.ContainsFunc(each, (*dsn.Status).OK))
		}
	}()
	each, failure = d.useConnection(ctx, lease, to)
	if failure != nil && failure.Host != "" && failure.Stage <= dsn.StageMail && failure.Class() == dsn.ClassReputation {
		d.pool.avoid(to, failure.Redacted())
	}
	all := append(slices.Clone(each), failure)
	i := slices.IndexFunc(all, asksToSlowDown)
	if i < 0 || slices.ContainsFunc(each, (*dsn.Status).OK) {
		return each, failure
	}
	ended = true
	pause := lease.SlowDown(ctx, all[i].Redacted())
	switch {
	case each == nil && pause == 0:
		return nil, pace.ErrBusy
	case each == nil:
		return nil, failure.RetryIn(pause)
	}
	for i, s := range each {
		if asksToSlowDown(s) {
			each[i] = s.RetryIn(pause)
		}
	}
	return each, nil
}

func asksToSlowDown(s *dsn.Status) bool {
	return s != nil && s.Host != "" && s.Class() == dsn.ClassRate && s.Cause() != dsn.TooManyRecipients
}

// useConnection sends on the connection of a lease if that suits the message, and else on a new one.
func (d *delivery) useConnection(ctx context.Context, lease *pace.Lease, to server) ([]*dsn.Status, *dsn.Status) {
	s, _ := lease.Conn.(*session)
	// A transcript has to show the whole dialogue.
	if s != nil && d.Transcript == nil && s.suits(d.Attempt, to) && s.reset(ctx) {
		d.noteIPv4(to, ipv4Answered)
		s.host = to.host
		each, failure := s.transact(ctx, d.Attempt)
		// A refusal of MAIL may only mean that this connection has carried enough.
		if s.stage != dsn.StageMail {
			to.report(d.Attempt, s.tlsResult)
			return each, failure
		}
	}
	if s != nil {
		_ = s.Close() // its messages are decided
		lease.Conn = nil
	}
	s, failure := d.connect(ctx, to)
	if failure != nil {
		return nil, failure
	}
	lease.Conn = s
	defer func() { s.transcript = nil }() // the session outlives the attempt
	return s.transact(ctx, d.Attempt)
}

// suits tells whether an open session is as good for a message as a new one to a server would be. The certificate is
// verified anew, since each domain has its own DANE and MTA-STS policy.
func (s *session) suits(a *Attempt, to server) bool {
	var relay Relay
	if a.Relay != nil {
		relay = *a.Relay
	}
	sameClient := s.source == to.source && s.greeting == a.Hello && s.relay == relay
	sameFamily := s.address.Addr().Is4() == to.address.Addr().Is4()
	if s.broken || s.refusals >= maxRefusals || !sameClient || !sameFamily {
		return false
	}
	c, secure := s.conn.(*tls.Conn)
	if !secure {
		return !to.required && to.verify == nil && (s.host == to.host || s.address == to.address)
	}
	return s.host == to.host && s.tlsaBase == to.tlsaBase && s.tlsResult == "" &&
		(to.verify == nil || to.verify(c.ConnectionState().PeerCertificates) == nil)
}
