package longpoll

import (
	"context"
	"crypto/tls"
	"net"
	"net/http"
	"sync/atomic"

	"grange/internal/lib/panics"
)

// connKey is where the context of a connection has the *returned; a nil one: it has not been away.
type connKey struct{}

// ConnContext is for the http.Server, together with Handler. next is another one that is asked as well; nil: there is
// none.
func (ws *Waiters) ConnContext(
	next func(context.Context, net.Conn) context.Context,
) func(context.Context, net.Conn) context.Context {
	return func(ctx context.Context, c net.Conn) context.Context {
		if next != nil {
			ctx = next(ctx, c)
		}
		return context.WithValue(ctx, connKey{}, asReturned(c))
	}
}

// Handler answers the requests that have waited, and leaves all others to h.
func (ws *Waiters) Handler(h http.Handler) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if c, _ := r.Context().Value(connKey{}).(*returned); c != nil {
			if p := c.waiter.Swap(nil); p != nil {
				p.answer(w)
				return
			}
		}
		h.ServeHTTP(w, r)
	})
}

// returned is a connection that comes back to its server.
type returned struct {
	net.Conn
	unread []byte                 // what is read before anything else
	waiter atomic.Pointer[waiter] // the request to be answered; nil: it was
}

// returnedTLS is one that speaks TLS. net/http asks it for the state, and handlers see that.
type returnedTLS struct{ *returned }

func newReturned(p *waiter) net.Conn {
	c := &returned{Conn: p.conn, unread: append([]byte(p.standIn), p.unread...)}
	c.waiter.Store(p)
	if _, ok := p.conn.(*tls.Conn); ok {
		return returnedTLS{c}
	}
	return c
}

// asReturned is a connection that came back; nil: it has not been away.
func asReturned(c net.Conn) *returned {
	switch c := c.(type) {
	case *returned:
		return c
	case returnedTLS:
		return c.returned
	default:
		return nil
	}
}

// NetConn is the connection as it was, as with tls.Conn.
func (c *returned) NetConn() net.Conn { return c.Conn }

// Read implements net.Conn.
func (c *returned) Read(p []byte) (int, error) {
	if len(c.unread) == 0 {
		return c.Conn.Read(p)
	}
	n := copy(p, c.unread)
	if c.unread = c.unread[n:]; len(c.unread) == 0 {
		c.unread = nil
	}
	return n, nil
}

// Close implements net.Conn. A request that was not answered until now ends.
func (c *returned) Close() error {
	err := c.Conn.Close()
	if p := c.waiter.Swap(nil); p != nil {
		go panics.Run("long poll", func() { p.answer(nowhere{}) }) // the server may hold a lock
	}
	return err
}

// ConnectionState is that of the TLS connection.
func (c returnedTLS) ConnectionState() tls.ConnectionState {
	return c.Conn.(*tls.Conn).ConnectionState()
}

// nowhere is where answers go when the client has left.
type nowhere http.Header

// Header implements http.ResponseWriter.
func (n nowhere) Header() http.Header { return http.Header(n) }

// WriteHeader implements http.ResponseWriter.
func (nowhere) WriteHeader(int) {}

// Write implements http.ResponseWriter.
func (nowhere) Write([]byte) (int, error) { return 0, net.ErrClosed }

// listener gives a server one connection.
type listener struct{ next net.Conn }

// Accept implements net.Listener.
func (l *listener) Accept() (net.Conn, error) {
	c := l.next
	if l.next = nil; c == nil {
		return nil, net.ErrClosed
	}
	return c, nil
}

// Close implements net.Listener.
func (*listener) Close() error { return nil }

// Addr implements net.Listener.
func (l *listener) Addr() net.Addr { return new(net.TCPAddr) }
