package frontend

import (
	"cmp"
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"log/slog"
	"net"
	"net/http"
	"net/netip"
	"time"

	"grange/internal/lib/admission"
	"grange/internal/lib/quorum"
	"grange/internal/netx/certfile"
	"grange/internal/netx/longpoll"
)

// Frontend is a service with its listener and its server.
type Frontend struct {
	Service
	Listener net.Listener
	Gate     *admission.Gate
	Waiters  *longpoll.Waiters // of a service that speaks HTTP
	Quorum   *quorum.Monitor
	Log      *slog.Logger
	server   Server     // nil until it serves
	done     chan error // of Serve
	stopped  bool
}

// lastRequest is how long a connected client has for one more request, whose answer tells it to connect anew.
const lastRequest = 500 * time.Millisecond

// patience is how long a client may keep the node waiting in all until its request is permitted: for a TLS handshake, a
// header, and what of the body has to be known before.
const patience = 30 * time.Second

// New puts admission control in front of a listener. Nothing is accepted before Serve.
func New(s Service, l net.Listener, log *slog.Logger) *Frontend {
	gate := admission.New(admission.Options{
		Bytes: s.Strangers, Connections: s.Connections, Patience: cmp.Or(s.Patience, patience),
		HeaderBytesMax: headerBytesMax, ClientSpeaksFirst: s.Scheme == "http",
	})
	return &Frontend{
		Service: s, Listener: gate.Listener(l), Gate: gate, Waiters: longpoll.New(),
		Log: log.With(slog.String("service", s.Name)), done: make(chan error, 1),
	}
}

// Serve begins to answer clients, over TLS if there is a certificate and the service wants it.
func (f *Frontend) Serve(cert *certfile.Pair) {
	f.server = f.Start(f)
	var c *tls.Config
	switch {
	case f.TLSConfig != nil:
		c = f.TLSConfig()
	case f.TLS && cert != nil:
		c = &tls.Config{MinVersion: tls.VersionTLS12, GetCertificate: cert.Get}
	}
	go func() { f.done <- f.server.Serve(f.Listener, c) }()
}

// URL is where clients on this machine reach the service.
func (f *Frontend) URL(cert *certfile.Pair) string {
	scheme := f.Scheme
	if f.TLS && cert != nil || f.TLSConfig != nil {
		scheme += "s"
	}
	return scheme + "://" + LocalAddress(f.Listener.Addr())
}

// Drain prepares for Stop, which drops requests that are just arriving. Clients are served as before, and told to
// connect anew, until the requests that were under way have ended, for which they have at most so long. Then nobody is
// let in any more: clients wait for the next process, if there is one, and who is connected has the time for a last
// request.
func (f *Frontend) Drain(ctx context.Context, most time.Duration) {
	underWay, cancel := context.WithTimeout(ctx, most)
	f.server.Drain(underWay)
	cancel()
	f.closeListener(ctx)
}

func (f *Frontend) closeListener(ctx context.Context) {
	f.awaitLeaving(ctx)
	_ = f.Listener.Close() // nothing can be lost with it
	f.done <- <-f.done     // what was accepted before is counted by now
	f.awaitLeaving(ctx)
}

// awaitLeaving waits until no client is connected, but no longer than lastRequest.
func (f *Frontend) awaitLeaving(ctx context.Context) {
	ctx, cancel := context.WithTimeout(ctx, lastRequest)
	defer cancel()
	await(ctx, func() bool { return f.Gate.Stats().Open == 0 })
}

// await waits until something is over, or ctx.
func await(ctx context.Context, over func() bool) {
	tick := time.NewTicker(5 * time.Millisecond)
	defer tick.Stop()
	for !over() && ctx.Err() == nil {
		select {
		case <-ctx.Done():
		case <-tick.C:
		}
	}
}

// Stop closes the listener and lets requests in flight finish until ctx ends; then it breaks them off.
func (f *Frontend) Stop(ctx context.Context) error {
	if f.stopped {
		return nil
	}
	f.stopped = true
	if f.server == nil {
		return f.Listener.Close()
	}
	err := f.server.Shutdown(ctx)
	if errors.Is(err, context.DeadlineExceeded) || errors.Is(err, context.Canceled) {
		err = fmt.Errorf("stop %s: requests were broken off after the stop time-out", f.Name)
		_ = f.server.Close()
	}
	if serr := <-f.done; !errors.Is(serr, http.ErrServerClosed) && !errors.Is(serr, net.ErrClosed) {
		err = errors.Join(err, serr)
	}
	return err
}

// Close stops a frontend that a failed start leaves behind.
func (f *Frontend) Close() error {
	ctx, cancel := context.WithCancel(context.Background())
	cancel()
	return f.Stop(ctx)
}

// LocalAddress is the address at which a listener can be reached from this machine.
func LocalAddress(a net.Addr) string {
	host, port, err := net.SplitHostPort(a.String())
	if err != nil {
		return a.String()
	}
	if ip := net.ParseIP(host); ip != nil && ip.IsUnspecified() {
		host = "127.0.0.1"
	}
	return net.JoinHostPort(host, port)
}

// BoundAddress is where a listener is bound.
func BoundAddress(l net.Listener) netip.AddrPort {
	at, _ := netip.ParseAddrPort(l.Addr().String()) // all listeners are TCP
	return netip.AddrPortFrom(at.Addr().Unmap(), at.Port())
}
