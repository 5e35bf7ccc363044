package reach

import (
	"io"
	"net"
	"net/netip"
	"sync/atomic"
	"time"

	"grange/internal/lib/id"
)

// Responder answers the probes of other nodes. The zero value answers none until Enable is called.
type Responder struct {
	identity atomic.Pointer[responderIdentity]
}

type responderIdentity struct {
	key  ProbeKey
	node id.Node
}

// Enable begins to answer as a node of a cluster.
func (r *Responder) Enable(key ProbeKey, node id.Node) {
	r.identity.Store(&responderIdentity{key, node})
}

// Answer returns the answer if data is a probe of this cluster, and nil otherwise.
func (r *Responder) Answer(service string, data []byte, source netip.Addr) []byte {
	identity := r.identity.Load()
	if identity == nil {
		return nil
	}
	return identity.key.answer(data, identity.node, service, source)
}

// Listener answers the probes that arrive at a service's listener. The service's server sees a client that hangs up
// without a word, so a probe is no request, no failed login and no protocol error.
func (r *Responder) Listener(service string, l net.Listener) net.Listener {
	return &probedListener{Listener: l, responder: r, service: service}
}

type probedListener struct {
	net.Listener

	responder *Responder
	service   string
}

func (l *probedListener) Accept() (net.Conn, error) {
	c, err := l.Listener.Accept()
	if err != nil {
		return nil, err
	}
	return &probedConn{Conn: c, listener: l}, nil
}

// probedConn looks at the first data that is read. A probe fits into one TCP segment, so it is there whole.
type probedConn struct {
	net.Conn

	listener *probedListener
	started  bool
	probed   bool
	unread   []byte // of the first data
}

// NetConn returns the connection below, as tls.Conn does.
func (c *probedConn) NetConn() net.Conn { return c.Conn }

func (c *probedConn) Read(p []byte) (int, error) {
	if !c.started && len(p) > 0 {
		return c.readFirst(p)
	}
	switch {
	case c.probed:
		return 0, io.EOF
	case len(c.unread) > 0:
		n := copy(p, c.unread)
		c.unread = c.unread[n:]
		return n, nil
	}
	return c.Conn.Read(p)
}

func (c *probedConn) readFirst(p []byte) (int, error) {
	buffer := p
	if len(p) < probeBytes { // SSH servers read the first line byte by byte
		buffer = make([]byte, probeBytes)
	}
	n, err := c.Conn.Read(buffer)
	if n == 0 {
		return 0, err
	}
	c.started = true
	if n == probeBytes && c.answerProbe(buffer[:n]) {
		c.probed = true
		return 0, io.EOF
	}
	if len(p) < probeBytes {
		c.unread = buffer[:n]
		return c.Read(p)
	}
	return n, err
}

func (c *probedConn) answerProbe(data []byte) bool {
	source, _ := netip.ParseAddrPort(c.RemoteAddr().String()) // the prober does without a valid one
	answer := c.listener.responder.Answer(c.listener.service, data, source.Addr())
	if answer == nil {
		return false
	}
	_ = c.SetWriteDeadline(time.Now().Add(probeTimeout)) // on failure the prober sees no answer
	_, _ = c.Write(answer)
	return true
}
