// Package proxyprotocol tells servers who their clients are behind a TCP proxy that speaks the PROXY protocol,
// version 1 or 2.
//
// A connection from a trusted address must begin with a header, and is closed without one. Connections from all other
// addresses are passed on unread, so a header there is a syntax error in the server's own protocol.
package proxyprotocol

import (
	"bufio"
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"net/netip"
	"slices"
	"sync"
	"syscall"
	"time"

	proxyproto "github.com/pires/go-proxyproto"

	"grange/internal/lib/panics"
)

const (
	// headerTimeout covers a few retransmissions; the specification asks for at least 3 s.
	headerTimeout = 5 * time.Second
	// maxPending bounds the connections whose header is awaited. Each takes a goroutine and a buffer of 4 KiB.
	maxPending = 256
	// closeGrace is how long connections that were accepted before Close may still reach the server.
	closeGrace = 250 * time.Millisecond
)

var errTooManyPending = errors.New("too many of its connections have sent no header yet")

// Options configure a listener.
type Options struct {
	// Trusted are the addresses of the proxies.
	Trusted []netip.Prefix
	// Rejected is called for each connection of a proxy that is closed for want of a valid header.
	Rejected func(proxy netip.Addr, err error)
}

// Listener wraps l. Headers are read in the background, so a slow one delays no other connection. Nothing is accepted
// before the first call of Accept.
func Listener(l net.Listener, o Options) net.Listener {
	if len(o.Trusted) == 0 {
		return l
	}
	p := &listener{
		Listener: l, o: o, accepted: make(chan acceptResult), done: make(chan struct{}),
		pending: make(chan struct{}, maxPending),
	}
	p.ctx, p.abandon = context.WithCancel(context.Background())
	return p
}

type listener struct {
	net.Listener

	o        Options
	start    sync.Once
	accepted chan acceptResult
	pending  chan struct{} // a semaphore
	done     chan struct{} // closed when no more connections will come
	ctx      context.Context
	abandon  context.CancelFunc
}

type acceptResult struct {
	conn net.Conn
	err  error
}

// Accept implements net.Listener.
func (l *listener) Accept() (net.Conn, error) {
	l.start.Do(func() { go l.acceptAll() })
	select {
	case r := <-l.accepted:
		return r.conn, r.err
	case <-l.done:
		return nil, net.ErrClosed
	}
}

// Close implements net.Listener.
func (l *listener) Close() error {
	time.AfterFunc(closeGrace, l.abandon)
	return l.Listener.Close()
}

func (l *listener) acceptAll() {
	var handshakes sync.WaitGroup
	defer close(l.done)
	defer handshakes.Wait()
	for l.ctx.Err() == nil {
		c, err := l.Listener.Accept()
		if errors.Is(err, net.ErrClosed) {
			return
		}
		if err != nil || !l.trusts(peerOf(c)) {
			l.deliver(c, err)
			continue
		}
		select {
		case l.pending <- struct{}{}:
			handshakes.Go(func() {
				defer func() { <-l.pending }()
				l.handshake(c)
			})
		default:
			l.reject(c, errTooManyPending)
		}
	}
}

func peerOf(c net.Conn) netip.Addr {
	peer, _ := netip.ParseAddrPort(c.RemoteAddr().String()) // what is not TCP is not trusted
	return peer.Addr().Unmap().WithZone("")
}

func (l *listener) trusts(peer netip.Addr) bool {
	return slices.ContainsFunc(l.o.Trusted, func(p netip.Prefix) bool { return p.Contains(peer) })
}

func (l *listener) deliver(c net.Conn, err error) {
	select {
	case l.accepted <- acceptResult{c, err}:
	case <-l.ctx.Done():
		if c != nil {
			_ = c.Close()
		}
	}
}

func (l *listener) reject(c net.Conn, err error) {
	if l.o.Rejected != nil && !errors.Is(err, errHungUp) && l.ctx.Err() == nil {
		l.o.Rejected(peerOf(c), err)
	}
	_ = c.Close()
}

func (l *listener) handshake(c net.Conn) {
	stop := context.AfterFunc(l.ctx, func() { _ = c.Close() })
	var proxied *proxiedConn
	err := panics.Do("PROXY header", func() (err error) {
		proxied, err = readHeader(c)
		return err
	})
	stop()
	if err != nil {
		l.reject(c, err)
		return
	}
	l.deliver(proxied, nil)
}

// errHungUp is a connection that ended before its first byte, as that of a plain TCP health check does.
var errHungUp = errors.New("the proxy hung up")

func readHeader(c net.Conn) (*proxiedConn, error) {
	if err := c.SetReadDeadline(time.Now().Add(headerTimeout)); err != nil {
		return nil, errHungUp
	}
	r := bufio.NewReader(c)
	if _, err := r.Peek(1); errors.Is(err, io.EOF) || errors.Is(err, syscall.ECONNRESET) {
		return nil, errHungUp
	}
	header, err := proxyproto.Read(r)
	if err != nil {
		return nil, fmt.Errorf("read the PROXY header: %w", err)
	}
	early, _ := r.Peek(r.Buffered()) // that much is there
	proxied := &proxiedConn{Conn: c, early: slices.Clone(early), client: anonymous(), server: anonymous()}
	if client, server, ok := header.TCPAddrs(); ok && header.Command.IsProxy() {
		proxied.client = outside(client)
		proxied.server = outside(server)
	}
	return proxied, c.SetReadDeadline(time.Time{})
}

// anonymous stands for a client that the proxy does not name. It must not inherit what the proxy's own address may do.
func anonymous() *net.TCPAddr { return &net.TCPAddr{IP: net.IPv4zero} }

// outside hides a loopback address: it is one of the proxy's machine, and servers trust that of their own.
func outside(a *net.TCPAddr) *net.TCPAddr {
	if a.IP.IsLoopback() {
		return anonymous()
	}
	return a
}

// proxiedConn is a connection with the addresses of its header.
type proxiedConn struct {
	net.Conn

	early          []byte // came with the header
	client, server *net.TCPAddr
}

// Read implements net.Conn.
func (c *proxiedConn) Read(p []byte) (int, error) {
	if len(c.early) == 0 {
		c.early = nil
		return c.Conn.Read(p)
	}
	n := copy(p, c.early)
	c.early = c.early[n:]
	return n, nil
}

// RemoteAddr implements net.Conn.
func (c *proxiedConn) RemoteAddr() net.Addr { return c.client }

// LocalAddr implements net.Conn.
func (c *proxiedConn) LocalAddr() net.Addr { return c.server }

// SyscallConn lets package admission see whether the client has sent something.
func (c *proxiedConn) SyscallConn() (syscall.RawConn, error) {
	if raw, ok := c.Conn.(syscall.Conn); ok {
		return raw.SyscallConn()
	}
	return nil, errors.ErrUnsupported
}
