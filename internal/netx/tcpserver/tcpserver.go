// Package tcpserver accepts and ends the connections of a protocol that is not HTTP.
package tcpserver

import (
	"context"
	"crypto/tls"
	"errors"
	"net"
	"sync"
	"time"

	"grange/internal/lib/panics"
	"grange/internal/lib/quorum"
)

// Conn is the protocol's side of one connection.
type Conn interface {
	// Serve answers the client until the connection ends, and closes it.
	Serve()
	// Wake has Serve end as soon as no request is under way. It does not wait.
	Wake()
}

// Server has the listeners and connections of one protocol. Make it with New.
type Server struct {
	newConn func(net.Conn, *tls.Config) Conn
	ctx     context.Context
	cancel  context.CancelFunc
	open    sync.WaitGroup
	mu      struct {
		sync.Mutex
		ended     bool
		listeners map[net.Listener]bool
		conns     map[net.Conn]Conn
	}
}

// New makes a server. newConn gets each connection with the configuration that Serve got, and does not wait.
func New(newConn func(net.Conn, *tls.Config) Conn) *Server {
	s := &Server{newConn: newConn}
	s.ctx, s.cancel = context.WithCancel(quorum.Begin(context.Background(), quorum.Write))
	s.mu.listeners, s.mu.conns = map[net.Listener]bool{}, map[net.Conn]Conn{}
	return s
}

// Context is that of all requests. It ends with the server. It is under the deadline of package quorum, and never
// reads stale state: a request that may begins its own.
func (s *Server) Context() context.Context { return s.ctx }

// Serve answers those who connect until the listener is closed. With a configuration it speaks TLS from the start. It
// can be called for several listeners.
func (s *Server) Serve(l net.Listener, c *tls.Config) error {
	if !s.listen(l) {
		return net.ErrClosed
	}
	for pause := time.Duration(0); ; {
		raw, err := l.Accept()
		if passing, ok := errors.AsType[interface {
			error
			Temporary() bool
		}](err); ok && passing.Temporary() { // such as too many open files
			pause = min(max(2*pause, 5*time.Millisecond), time.Second)
			s.pause(pause)
			continue
		}
		if err != nil {
			return err
		}
		pause = 0
		s.welcome(raw, c)
	}
}

func (s *Server) pause(d time.Duration) {
	select {
	case <-time.After(d):
	case <-s.ctx.Done():
	}
}

// listen notes a listener; false: the server has ended.
func (s *Server) listen(l net.Listener) bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	if !s.mu.ended {
		s.mu.listeners[l] = true
	}
	return !s.mu.ended
}

// welcome begins to answer a client.
func (s *Server) welcome(raw net.Conn, secure *tls.Config) {
	var c Conn
	panics.Run("client connection", func() { c = s.newConn(raw, secure) })
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.mu.ended || c == nil {
		_ = raw.Close()
		return
	}
	s.mu.conns[raw] = c
	s.open.Go(func() {
		if panics.Do("client connection", func() error { c.Serve(); return nil }) != nil {
			_ = raw.Close()
		}
		s.mu.Lock()
		defer s.mu.Unlock()
		delete(s.mu.conns, raw)
	})
}

// Shutdown closes the listeners, and each connection as soon as its request has ended: clients are told. The error is
// that of ctx if that ends before.
func (s *Server) Shutdown(ctx context.Context) error {
	s.end(func(_ net.Conn, c Conn) { c.Wake() })
	gone := make(chan struct{})
	go func() { s.open.Wait(); close(gone) }()
	select {
	case <-gone:
		s.cancel()
		return nil
	case <-ctx.Done():
		return ctx.Err()
	}
}

// Close ends all connections at once, and returns when nothing of them is left.
func (s *Server) Close() error {
	s.cancel()
	s.end(func(raw net.Conn, _ Conn) { _ = raw.Close() })
	s.open.Wait()
	return nil
}

// end lets nobody in any more, and does something with each connection.
func (s *Server) end(do func(net.Conn, Conn)) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.mu.ended = true
	for l := range s.mu.listeners {
		_ = l.Close()
	}
	for raw, c := range s.mu.conns {
		do(raw, c)
	}
}
