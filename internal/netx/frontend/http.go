package frontend

import (
	"context"
	"crypto/tls"
	"log/slog"
	"net"
	"net/http"
	"sync/atomic"
	"time"

	"grange/internal/lib/panics"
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

// HTTPServer is the server of a service that speaks HTTP.
type HTTPServer struct {
	http.Server
	waiters  *longpoll.Waiters // of requests that wait for something, in case there are any
	draining atomic.Bool
	early    atomic.Int64 // requests under way that began before Drain
}

// NewHTTPServer serves h at a frontend, over HTTP/1.
func NewHTTPServer(f *Frontend, h http.Handler) *HTTPServer {
	s := &HTTPServer{waiters: f.Waiters}
	h = withQuorumPolicy(f.Quorum, h)
	s.Server = http.Server{
		Handler:           reportPanics(f.Name+" request", s.drained(f.Gate.Handler(f.Waiters.Handler(h)))),
		ConnContext:       f.Waiters.ConnContext(f.Gate.ConnContext),
		ConnState:         f.Gate.ConnState,
		ReadHeaderTimeout: headerTimeout,
		IdleTimeout:       idleTimeout,
		MaxHeaderBytes:    headerBytesMax,
		ErrorLog:          slog.NewLogLogger(f.Log.Handler(), slog.LevelDebug),
		Protocols:         new(http.Protocols),
	}
	// One connection for many streams serves S3's large bodies badly, and would go round the limit of connections.
	s.Protocols.SetHTTP1(true)
	return s
}

// Serve implements Server.
func (s *HTTPServer) Serve(l net.Listener, c *tls.Config) error {
	if c == nil {
		return s.Server.Serve(l)
	}
	s.TLSConfig = c
	return s.ServeTLS(l, "", "")
}

// drained ends connections after their next answer while the server drains.
func (s *HTTPServer) drained(h http.Handler) http.Handler {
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

// Drain implements Server.
func (s *HTTPServer) Drain(ctx context.Context) {
	s.draining.Store(true)
	await(ctx, func() bool { return s.early.Load() == 0 })
}

// Shutdown implements Server. Who waits for something is answered now, and asks the next process. That comes first: an
// http.Server that shuts down takes no connection back.
func (s *HTTPServer) Shutdown(ctx context.Context) error {
	await(ctx, func() bool {
		s.waiters.End()
		return s.waiters.Count() == 0
	})
	return s.Server.Shutdown(ctx)
}

// Close implements Server.
func (s *HTTPServer) Close() error {
	s.waiters.Close()
	return s.Server.Close()
}

// reportPanics reports the panics that a handler does not recover itself; net/http would log them at debug level only.
// The connection is closed, since a part of the response may have been sent.
func reportPanics(task string, h http.Handler) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		defer func() {
			value := recover()
			if value == nil {
				return
			}
			if value != http.ErrAbortHandler { //nolint:errorlint // the value itself is the signal of net/http
				_ = panics.Report(task, value)
			}
			panic(http.ErrAbortHandler)
		}()
		h.ServeHTTP(w, r)
	})
}
