package node

import (
	"context"
	"crypto/tls"
	"log/slog"
	"net"
	"net/http"
	"sync/atomic"
	"time"

	"grange/internal/netx/longpoll"
)

const (
	// headerBytesMax bounds the header of a request. AWS stops at 8 KiB of x-amz-* headers; browsers bring their own.
	headerBytesMax = 32 << 10
	// headerTimeout is how long a client may take to send the header of a request.
	headerTimeout = 30 * time.Second
	// idleTimeout is how long an unused connection stays open.
	idleTimeout = 2 * time.Minute
)

// httpServer is the server of a service that speaks HTTP.
type httpServer struct {
	http.Server
	waiters  *longpoll.Waiters // of requests that wait for something, in case there are any
	draining atomic.Bool
	early    atomic.Int64 // requests under way that began before Drain
}

func newHTTPServer(f *frontend, h http.Handler) *httpServer {
	s := &httpServer{waiters: f.waiters}
	h = withQuorumPolicy(f.quorum, h)
	s.Server = http.Server{
		Handler:           reportPanics(f.name+" request", s.drained(f.gate.Handler(f.waiters.Handler(h)))),
		ConnContext:       f.waiters.ConnContext(f.gate.ConnContext),
		ConnState:         f.gate.ConnState,
		ReadHeaderTimeout: headerTimeout,
		IdleTimeout:       idleTimeout,
		MaxHeaderBytes:    headerBytesMax,
		ErrorLog:          slog.NewLogLogger(f.log.Handler(), slog.LevelDebug),
		Protocols:         new(http.Protocols),
	}
	// One connection for many streams serves S3's large bodies badly, and would go round the limit of connections.
	s.Protocols.SetHTTP1(true)
	return s
}

// Serve implements server.
func (s *httpServer) Serve(l net.Listener, c *tls.Config) error {
	if c == nil {
		return s.Server.Serve(l)
	}
	s.TLSConfig = c
	return s.ServeTLS(l, "", "")
}

// drained ends connections after their next answer while the server drains.
func (s *httpServer) drained(h http.Handler) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if s.draining.Load() {
			w.Header().Set("Connection", "close")
		} else {
			s.early.Add(1)
			defer s.early.Add(-1)
		}
		h.ServeHTTP(w, r)
	})
}

// Drain implements server.
func (s *httpServer) Drain(ctx context.Context) {
	s.draining.Store(true)
	await(ctx, func() bool { return s.early.Load() == 0 })
}

// Shutdown implements server. Who waits for something is answered now, and asks the next process. That comes first: an
// http.Server that shuts down takes no connection back.
func (s *httpServer) Shutdown(ctx context.Context) error {
	await(ctx, func() bool {
		s.waiters.End()
		return s.waiters.Count() == 0
	})
	return s.Server.Shutdown(ctx)
}

// Close implements server.
func (s *httpServer) Close() error {
	s.waiters.Close()
	return s.Server.Close()
}
