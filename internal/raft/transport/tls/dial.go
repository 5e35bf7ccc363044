package tlsnet

import (
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"net"
	"slices"
	"time"

	"grange/internal/lib/id"
	"grange/internal/raft/transport"
)

const (
	// AddressesMax is how many addresses of a node are tried for one connection.
	AddressesMax = 12
	// dialNext is how long an address is waited for before the next one is tried beside it (RFC 8305, 5).
	dialNext = 250 * time.Millisecond
	// dialBack is how long the addresses are waited for before the node is asked to make the connection itself.
	dialBack = time.Second
	// wayBack stands for no address: the node makes the connection when it is asked to.
	wayBack = ""
)

// errNoAddress reports a member whose address is not known yet: it will connect to this node by itself.
var errNoAddress = errors.New("transport: no address of the node is known")

// addresses are where the node may be: where it was reached last, then as Peers and its own hello have them.
func (p *peer) addresses() []string {
	p.mu.Lock()
	defer p.mu.Unlock()
	var list []string
	for _, a := range append([]string{p.mu.reached}, append(slices.Clip(p.mu.addresses), p.mu.learned)...) {
		if a != "" && !slices.Contains(list, a) && len(list) < AddressesMax {
			list = append(list, a)
		}
	}
	return list
}

// worked notes by which way the node was reached.
func (p *peer) worked(way string) {
	p.mu.Lock()
	if p.mu.back = way == wayBack; !p.mu.back {
		p.mu.reached = way
	}
	p.mu.Unlock()
	p.n.opt.Events.Reached(p.id, way)
}

// race opens one connection by several ways. A machine that moved, or stands behind a router, has several addresses of
// which some lead nowhere: so the next one is tried soon, beside those before, and the first that works is taken.
type race struct {
	// next chooses a way that is not in tried. idle says that none is being tried, since is how long the race lasts.
	next func(tried map[string]bool, idle bool, since time.Duration) (way string, ok bool)
	try  func(ctx context.Context, way string) (*tls.Conn, error)
	// spawn runs a goroutine; it returns false when everything stops.
	spawn func(func()) bool
}

// dialled is what came of one way.
type dialled struct {
	conn *tls.Conn
	way  string
	err  error
}

// run returns the connection and its way, or the failures by way; those that were not over yet are missing there.
func (r race) run(ctx context.Context) (*tls.Conn, string, map[string]error) {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel() // ends the attempts that are not needed any more
	began, results := time.Now(), make(chan dialled)
	tried, failed := map[string]bool{}, map[string]error{}
	timer := time.NewTimer(0)
	defer timer.Stop()
	for {
		select {
		case <-timer.C:
			idle := len(tried) == len(failed)
			way, ok := r.next(tried, idle, time.Since(began))
			if !ok && idle {
				return nil, "", failed
			}
			if ok {
				tried[way] = true
				if !r.spawn(func() { r.one(ctx, way, results) }) {
					return nil, "", failed
				}
			}
			timer.Reset(dialNext) // also without a way: there may be one by then
		case d := <-results:
			if d.err == nil {
				return d.conn, d.way, nil
			}
			failed[d.way] = d.err
			timer.Reset(0)
		case <-ctx.Done():
			return nil, "", failed
		}
	}
}

// one goes one way, and tells what came of it while somebody waits for that.
func (r race) one(ctx context.Context, way string, results chan<- dialled) {
	c, err := r.try(ctx, way)
	select {
	case results <- dialled{c, way, err}:
	case <-ctx.Done():
		if err == nil {
			_ = c.Close()
		}
	}
}

// dial opens a connection to the node, at whichever of its addresses it is. Where it is at none, and is connected to
// this one, it is asked to make the connection. direct asks it last; otherwise it is asked first where nothing else
// worked before.
func (p *peer) dial(ctx context.Context, proto string, use *meter, direct bool) (*tls.Conn, string, error) {
	ctx, cancel := context.WithTimeout(ctx, dialTimeout)
	defer cancel()
	c, way, failed := race{
		next: func(tried map[string]bool, idle bool, since time.Duration) (string, bool) {
			return p.untried(tried, idle, direct, since)
		},
		try:   func(ctx context.Context, way string) (*tls.Conn, error) { return p.connect(ctx, way, proto, use) },
		spawn: p.spawn,
	}.run(ctx)
	if c == nil {
		return nil, "", p.failure(failed)
	}
	return c, way, nil
}

// untried chooses the next way. idle says that none is being tried.
func (p *peer) untried(tried map[string]bool, idle, direct bool, since time.Duration) (way string, ok bool) {
	addresses := p.addresses()
	i := slices.IndexFunc(addresses, func(a string) bool { return !tried[a] })
	if !tried[wayBack] && p.canCallBack() {
		p.mu.Lock()
		usual := p.mu.back
		p.mu.Unlock()
		if usual && !direct || since >= dialBack || i < 0 && idle {
			return wayBack, true
		}
	}
	if i < 0 {
		return "", false
	}
	return addresses[i], true
}

// failure is what the address says that is the likeliest one.
func (p *peer) failure(failed map[string]error) error {
	addresses := p.addresses()
	if len(addresses) == 0 {
		return errNoAddress
	}
	err := failed[addresses[0]]
	if err == nil {
		err = context.DeadlineExceeded
	}
	if e, ok := errors.AsType[*net.OpError](err); ok && e.Op == "dial" {
		err = e.Err // without the address, which is said here
	}
	if more := len(addresses) - 1; more > 0 {
		return fmt.Errorf("dial %s, and %d more: %w", addresses[0], more, err)
	}
	return fmt.Errorf("dial %s: %w", addresses[0], err)
}

func (p *peer) connect(ctx context.Context, way, proto string, use *meter) (*tls.Conn, error) {
	open := func() (net.Conn, error) { return dialTCP(ctx, way, p.n.opt.DeadAfter) }
	if way == wayBack {
		open = func() (net.Conn, error) { return p.callBack(ctx) }
	}
	raw, err := open()
	if err != nil {
		return nil, err
	}
	tracked := &trackedConn{Conn: raw, meter: use, ended: p.forget}
	if !p.track(tracked) {
		_ = raw.Close()
		return nil, transport.ErrUnreachable
	}
	c := tls.Client(tracked, tlsConfig(p.n.cert, []string{proto}, p.verify))
	if err := handshake(ctx, c, proto); err != nil {
		_ = c.Close()
		return nil, err
	}
	return c, nil
}

// Identify tells which member is at an address. It fails with ErrStranger for a node of another cluster, or one that
// was expelled, and with ErrImpostor where this node itself answers.
func (n *Node) Identify(ctx context.Context, address string) (who id.Node, err error) {
	ctx, cancel := context.WithTimeout(ctx, dialTimeout)
	defer cancel()
	raw, err := dialTCP(ctx, address, n.opt.DeadAfter)
	if err != nil {
		return who, err
	}
	defer func() { _ = raw.Close() }()
	// The protocol for calls, since a connection without one is no news there.
	c := tls.Client(raw, tlsConfig(n.cert, []string{protoCalls}, func(s tls.ConnectionState) (err error) {
		if who, err = nodeIn(s); err != nil {
			return err
		}
		if who == n.self {
			return fmt.Errorf("%w: this node itself", ErrImpostor)
		}
		return n.admit(who)
	}))
	return who, handshake(ctx, c, protoCalls)
}
