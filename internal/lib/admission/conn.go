package admission

import (
	"container/list"
	"context"
	"io"
	"net"
	"net/netip"
	"os"
	"sync/atomic"
	"time"
)

// standing is how a connection is seen. The lock of the gate guards it.
type standing uint8

const (
	gone      standing = iota // it has left the gate
	awaited                   // a stranger whom the node waits for
	served                    // a stranger whose request is being worked on
	permitted                 // its request was permitted
	idle                      // its last request was, and nothing has come since
)

// Conn is a connection that came through a Gate.
type Conn struct {
	net.Conn
	gate    *Gate
	address netip.Prefix
	counts  atomic.Bool // what is read: while the connection is awaited or idle
	silent  atomic.Bool // nothing was read yet, or a read waits for the client
	// displaced: it was ended to make room.
	displaced atomic.Bool

	// The lock of the gate guards what follows.
	standing standing
	place    *list.Element // among strangers or idle ones
	since    time.Time     // when it became a stranger
	bytes    int64         // that it takes as a stranger who is waited for
	requests int           // under way: over HTTP/2 there may be several
	until    time.Time     // how long a stranger is waited for; zero: no matter
	wanted   time.Time     // the deadline for reads that was asked for
	away     int           // handlers whose requests go on when they return: they took the connection away
	sent     bool          // all answers were
}

// enterLocked makes the connection a stranger, the youngest of all.
func (c *Conn) enterLocked() {
	c.place, c.since = c.gate.mu.strangers.PushBack(c), time.Now()
	c.awaitLocked(c.gate.deadline())
}

// deadline is until when a client may keep the node waiting that begins to do so now.
func (g *Gate) deadline() time.Time {
	if g.o.Patience == 0 {
		return time.Time{}
	}
	return time.Now().Add(g.o.Patience)
}

func (c *Conn) awaitLocked(until time.Time) {
	c.standing, c.until = awaited, until
	c.counts.Store(true)
	c.weighLocked(ConnectionBytes)
	c.armLocked()
}

// weighLocked notes what the connection takes.
func (c *Conn) weighLocked(bytes int64) {
	g := c.gate
	g.mu.bytes += bytes - c.bytes
	if g.mu.addresses[c.address] += bytes - c.bytes; g.mu.addresses[c.address] == 0 {
		delete(g.mu.addresses, c.address)
	}
	c.bytes = bytes
}

// armLocked sets the earlier of the two deadlines.
func (c *Conn) armLocked() {
	t := c.wanted
	if !c.until.IsZero() && (t.IsZero() || c.until.Before(t)) {
		t = c.until
	}
	_ = c.Conn.SetReadDeadline(t) // fails on a closed connection only
}

// dropLocked takes the connection out of the list that it is in.
func (c *Conn) dropLocked() {
	if c.place == nil {
		return
	}
	if c.standing == idle {
		c.gate.mu.idle.Remove(c.place)
	} else {
		c.gate.mu.strangers.Remove(c.place)
	}
	c.place = nil
}

func (c *Conn) leaveLocked() {
	if c.standing == gone {
		return
	}
	c.dropLocked()
	c.weighLocked(0)
	c.standing = gone
	c.gate.mu.conns--
}

// Leave takes the connection out of the gate without closing it: it is no stranger any more, and others count it.
func (c *Conn) Leave() {
	c.gate.mu.Lock()
	defer c.gate.mu.Unlock()
	c.leaveLocked()
}

// Close implements net.Conn.
func (c *Conn) Close() error {
	c.Leave()
	return c.Conn.Close()
}

// SetReadDeadline implements net.Conn. A stranger has no more time than the gate gives.
func (c *Conn) SetReadDeadline(t time.Time) error {
	c.gate.mu.Lock()
	defer c.gate.mu.Unlock()
	c.wanted = t
	if c.until.IsZero() {
		return c.Conn.SetReadDeadline(t)
	}
	c.armLocked()
	return nil
}

// SetDeadline implements net.Conn.
func (c *Conn) SetDeadline(t time.Time) error {
	if err := c.Conn.SetWriteDeadline(t); err != nil {
		return err
	}
	return c.SetReadDeadline(t)
}

// Read implements net.Conn. What a stranger sends counts as the header of a request.
func (c *Conn) Read(p []byte) (int, error) {
	c.silent.Store(true) // also when there is something to read, for a moment
	n, err := c.Conn.Read(p)
	c.silent.Store(false)
	if err != nil && c.displaced.Load() {
		err = os.ErrDeadlineExceeded // it took longer than there is room for
	}
	if n == 0 || !c.counts.Load() {
		return n, err
	}
	g := c.gate
	g.mu.Lock()
	if c.standing == idle {
		c.dropLocked()
		c.enterLocked()
	}
	if c.standing != awaited {
		g.mu.Unlock()
		return n, err
	}
	c.weighLocked(min(c.bytes+int64(n)*headerFactor, g.o.heaviest()))
	g.makeRoomAndUnlock()
	return n, err
}

// begin notes that the header of a request is complete, and that it is the node's turn.
func (c *Conn) begin() {
	c.gate.mu.Lock()
	defer c.gate.mu.Unlock()
	c.requests++
	c.sent = false
	c.serveLocked()
}

// goOn notes that it is the node's turn again, after await.
func (c *Conn) goOn() {
	c.gate.mu.Lock()
	defer c.gate.mu.Unlock()
	c.serveLocked()
}

func (c *Conn) serveLocked() {
	if c.standing == awaited {
		c.standing = served
		c.freeLocked()
	}
}

// freeLocked lifts what a stranger is bound to while it is waited for.
func (c *Conn) freeLocked() {
	c.until = time.Time{}
	c.counts.Store(false)
	c.weighLocked(0)
	c.armLocked()
}

func (c *Conn) permit() {
	c.gate.mu.Lock()
	defer c.gate.mu.Unlock()
	if c.standing == served || c.standing == awaited {
		c.dropLocked()
		c.standing = permitted
		c.freeLocked()
	}
}

// takeAway notes that a handler takes the connection away from the http.Server: its request does not end with it.
func (c *Conn) takeAway() {
	c.gate.mu.Lock()
	defer c.gate.mu.Unlock()
	c.away++
}

// end notes that a handler has returned. After the last one that was under way, a stranger keeps its place in the
// order, and has time for another request.
func (c *Conn) end() {
	g := c.gate
	g.mu.Lock()
	c.requests--
	switch {
	case c.away > 0:
		c.away--
	case c.requests > 0:
	case c.standing == permitted:
		c.standing = idle
		c.counts.Store(true)
		c.restLocked()
	case c.standing == served:
		c.awaitLocked(g.deadline())
	}
	g.makeRoomAndUnlock()
}

// rest notes that nothing is left to be sent.
func (c *Conn) rest() {
	g := c.gate
	g.mu.Lock()
	c.sent = true
	c.restLocked()
	g.makeRoomAndUnlock()
}

// restLocked lets an idle connection make room for others, once its answers were sent.
func (c *Conn) restLocked() {
	if c.standing == idle && c.sent && c.place == nil {
		c.place = c.gate.mu.idle.PushBack(c)
	}
}

// await notes that the node waits for more of the body of a stranger's request. It returns false when the client is
// none.
func (c *Conn) await(until time.Time) bool {
	g := c.gate
	g.mu.Lock()
	if c.standing != served {
		g.mu.Unlock()
		return false
	}
	c.awaitLocked(until)
	g.makeRoomAndUnlock()
	return true
}

// body is that of a request that may not be permitted yet.
type body struct {
	io.ReadCloser
	conn  *Conn
	until time.Time // for all of it that comes before the permission
	free  bool      // the request was permitted
}

// Read implements io.Reader.
func (b *body) Read(p []byte) (int, error) {
	if b.until.IsZero() {
		b.until = b.conn.gate.deadline()
	}
	if b.free = b.free || !b.conn.await(b.until); b.free {
		return b.ReadCloser.Read(p)
	}
	n, err := b.ReadCloser.Read(p)
	b.conn.goOn()
	return n, err
}

// Serve is for servers of protocols other than HTTP: work does a request that was read as a whole, and calls [Permit]
// with its context, then send sends what is left of the answer. A stranger who does not take that keeps the node
// waiting.
func Serve(ctx context.Context, c net.Conn, work func(context.Context), send func()) {
	own := connOf(c)
	if own == nil {
		work(ctx)
		send()
		return
	}
	own.begin()
	work(context.WithValue(ctx, connKey{}, own))
	own.end()
	send()
	own.rest()
}
