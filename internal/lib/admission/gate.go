package admission

import (
	"container/list"
	"context"
	"net"
	"net/http"
	"net/netip"
	"sync"
	"time"
)

const (
	// ConnectionBytes is what a connection takes that has said nothing: its goroutine and its buffers.
	ConnectionBytes = 32 << 10
	// headerFactor is how many bytes one byte of a header can take: net/http makes an entry of a map from each line,
	// which has four at least.
	headerFactor = 50
	// headerFieldsMax is how many names the header of a request may have.
	headerFieldsMax = 500
	// addressPart is the part of the strangers' memory from which on an address loses its own connections first.
	addressPart = 16
	// grace is how long a stranger keeps its place at least, so that a burst of connections turns away nobody who is
	// quick. Meanwhile strangers may take twice their memory, a quarter of it for what they send: newcomers wait.
	grace = 250 * time.Millisecond
	// usualBytesMax is what a TLS handshake and a usual header take. No newcomer waits for who takes more: else a few
	// long headers without an end would fill the gate, and let in as few clients in each grace.
	usualBytesMax = 8 * ConnectionBytes
)

// Options are the bounds of a Gate.
type Options struct {
	// Bytes are for all strangers together, and for a moment twice as much; each connection takes ConnectionBytes at
	// least. One with the longest header always fits.
	Bytes int64
	// Connections is how many clients may stay connected that were permitted something. 0: any number.
	Connections int
	// Patience is how long a client may keep the node waiting in all until its request is permitted. 0: whoever reads has
	// deadlines of its own.
	Patience time.Duration
	// HeaderBytesMax is the longest header that the server takes.
	HeaderBytesMax int
	// ClientSpeaksFirst says that clients wait for no greeting. A silent one's time in the listen queue then counts as
	// its grace: otherwise thousands of them would keep the clients behind them in that queue for seconds.
	ClientSpeaksFirst bool
}

// heaviest is what a connection takes at most.
func (o *Options) heaviest() int64 { return ConnectionBytes + int64(o.HeaderBytesMax)*headerFactor }

// Gate has the connections of a listener. Make it with New.
type Gate struct {
	o  Options
	mu struct {
		sync.Mutex
		strangers list.List // of *Conn, the oldest first
		idle      list.List // of *Conn whose last request was permitted and has ended, the longest idle first
		conns     int
		bytes     int64 // of strangers that are waited for
		addresses map[netip.Prefix]int64
		displaced int64
	}
}

// New makes a gate without connections.
func New(o Options) *Gate {
	o.Bytes = max(o.Bytes, o.heaviest())
	g := &Gate{o: o}
	g.mu.addresses = make(map[netip.Prefix]int64)
	return g
}

// Stats are numbers of connections.
type Stats struct {
	Open      int
	Strangers int
	Displaced int64 // since the start: ended to make room for others
}

// Stats tells how many connections there are.
func (g *Gate) Stats() Stats {
	g.mu.Lock()
	defer g.mu.Unlock()
	return Stats{Open: g.mu.conns, Strangers: g.mu.strangers.Len(), Displaced: g.mu.displaced}
}

// Listener gives the connections of l through the gate.
func (g *Gate) Listener(l net.Listener) net.Listener {
	closed := make(chan struct{})
	return &listener{Listener: l, gate: g, closed: closed, close: sync.OnceFunc(func() { close(closed) })}
}

type listener struct {
	net.Listener
	gate   *Gate
	closed chan struct{}
	close  func()
}

// Accept implements net.Listener.
func (l *listener) Accept() (net.Conn, error) {
	l.gate.AwaitRoom(l.closed)
	raw, err := l.Listener.Accept()
	if err != nil {
		return nil, err
	}
	return l.gate.Add(raw), nil
}

// Close implements net.Listener.
func (l *listener) Close() error {
	l.close()
	return l.Listener.Close()
}

// AwaitRoom waits until there is room for one more stranger, but no longer than any of them is spared, nor after done
// is closed.
func (g *Gate) AwaitRoom(done <-chan struct{}) {
	if g.hasRoom() {
		return
	}
	tick := time.NewTicker(grace / 50)
	defer tick.Stop()
	for end := time.Now().Add(grace); time.Now().Before(end) && !g.hasRoom(); {
		select {
		case <-tick.C:
		case <-done:
			return
		}
	}
}

// hasRoom tells whether a stranger may come, for whom one may have to go that is not spared.
func (g *Gate) hasRoom() bool {
	g.mu.Lock()
	defer g.mu.Unlock()
	if g.mu.bytes+ConnectionBytes <= g.o.Bytes*3/2 || g.oldestLocked() != nil {
		return true
	}
	heaviest := g.heaviestLocked()
	return heaviest != nil && heaviest.bytes > usualBytesMax
}

// Add takes a connection in, as a stranger. Others may lose theirs for it.
func (g *Gate) Add(raw net.Conn) *Conn {
	c := &Conn{Conn: raw, gate: g, address: addressOf(raw)}
	c.silent.Store(true)
	var silence time.Duration
	if g.o.ClientSpeaksFirst {
		silence = silentFor(raw)
	}
	g.mu.Lock()
	g.mu.conns++
	c.enterLocked()
	if silence >= grace {
		c.since = c.since.Add(-silence)
		g.mu.strangers.MoveToFront(c.place)
	}
	g.makeRoomAndUnlock()
	return c
}

// addressOf is whom a connection is from: IPv6 networks of 64 bits belong to one client (RFC 6177).
func addressOf(c net.Conn) netip.Prefix {
	a, err := netip.ParseAddrPort(c.RemoteAddr().String())
	if err != nil {
		return netip.Prefix{}
	}
	ip := a.Addr().Unmap().WithZone("")
	bits := 32
	if ip.Is6() {
		bits = 64
	}
	p, _ := ip.Prefix(bits) // the bits fit
	return p
}

// makeRoomAndUnlock ends connections until the others are within the bounds.
func (g *Gate) makeRoomAndUnlock() {
	var over []*Conn
	for c := g.surplusLocked(); c != nil; c = g.surplusLocked() {
		c.leaveLocked()
		c.displaced.Store(true)
		g.mu.displaced++
		over = append(over, c)
	}
	g.mu.Unlock()
	for _, c := range over {
		_ = c.Conn.Close() // whoever reads from it sees the end
	}
}

// surplusLocked is the connection that has to go next; nil: none, or all that are left are being served, which has its
// own bounds.
func (g *Gate) surplusLocked() *Conn {
	switch first := g.mu.idle.Front(); {
	case first != nil && g.mu.conns-g.mu.strangers.Len() > g.o.Connections && g.o.Connections > 0:
		return first.Value.(*Conn)
	case g.mu.bytes <= g.o.Bytes:
		return nil
	}
	c := g.oldestLocked()
	if c == nil && g.mu.bytes > 2*g.o.Bytes { // by what they sent, since newcomers wait
		c = g.heaviestLocked()
	}
	return c
}

// heaviestLocked is the awaited stranger that has sent most.
func (g *Gate) heaviestLocked() (heaviest *Conn) {
	for e := g.mu.strangers.Front(); e != nil; e = e.Next() {
		if c := e.Value.(*Conn); c.standing == awaited && (heaviest == nil || c.bytes > heaviest.bytes) {
			heaviest = c
		}
	}
	return heaviest
}

// oldestLocked is the oldest stranger that is silent, of the address that has most if that is more than its part. It
// spares those that came just now, and those whose turn has not come yet on a busy machine.
func (g *Gate) oldestLocked() (oldest *Conn) {
	var greedy netip.Prefix
	most := g.o.Bytes / addressPart
	for a, bytes := range g.mu.addresses {
		if bytes > most {
			greedy, most = a, bytes
		}
	}
	for e := g.mu.strangers.Front(); e != nil; e = e.Next() {
		c := e.Value.(*Conn)
		switch {
		case time.Since(c.since) < grace: // as for all that follow
			return oldest
		case oldest != nil && c.address != greedy: // not worth the system call below
		case c.standing != awaited || !c.silent.Load() || unread(c.Conn):
		case !greedy.IsValid() || c.address == greedy:
			return c
		default:
			oldest = c
		}
	}
	return oldest
}

// connKey is where the context of a request has its connection.
type connKey struct{}

// ConnContext is for the http.Server that serves the gate's listener, together with ConnState and Handler.
func (g *Gate) ConnContext(ctx context.Context, c net.Conn) context.Context {
	return context.WithValue(ctx, connKey{}, connOf(c))
}

// ConnState is for the http.Server, too.
func (g *Gate) ConnState(c net.Conn, s http.ConnState) {
	own := connOf(c)
	switch {
	case own == nil:
	case s == http.StateIdle:
		own.rest()
	case s == http.StateHijacked:
		own.takeAway()
	}
}

// connOf is the gate's own connection below TLS, and below whatever else tells of it as that does; nil: there is none.
func connOf(c net.Conn) *Conn {
	for {
		if own, ok := c.(*Conn); ok {
			return own
		}
		around, ok := c.(interface{ NetConn() net.Conn })
		if !ok {
			return nil
		}
		c = around.NetConn()
	}
}

// Permit tells that the request of the context is permitted: from now on its client may take its time.
func Permit(ctx context.Context) {
	if c, _ := ctx.Value(connKey{}).(*Conn); c != nil {
		c.permit()
	}
}

// Handler serves the requests of the gate's listener. The bodies of those that are not yet permitted are read within
// the bounds of strangers.
func (g *Gate) Handler(h http.Handler) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		c, _ := r.Context().Value(connKey{}).(*Conn)
		if c == nil {
			h.ServeHTTP(w, r)
			return
		}
		c.begin()
		defer c.end()
		if len(r.Header) > headerFieldsMax {
			w.Header().Set("Connection", "close")
			http.Error(w, "too many header fields", http.StatusRequestHeaderFieldsTooLarge)
			return
		}
		if r.Body != http.NoBody {
			own := *r // net/http looks at the body of its own request to decide what becomes of the connection
			own.Body = &body{ReadCloser: r.Body, conn: c}
			r = &own
		}
		h.ServeHTTP(w, r)
	})
}
