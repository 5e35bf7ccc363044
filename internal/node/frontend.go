package node

import (
	"cmp"
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"log/slog"
	"net"
	"net/http"
	"time"

	"grange/internal/lib/admission"
	"grange/internal/lib/quorum"
	"grange/internal/netx/certfile"
	"grange/internal/netx/longpoll"
)

// frontend is a service with its listener and its server.
type frontend struct {
	service
	listener net.Listener
	gate     *admission.Gate
	waiters  *longpoll.Waiters // of a service that speaks HTTP
	quorum   *quorum.Monitor
	log      *slog.Logger
	server   server     // nil until it serves
	done     chan error // of Serve
	stopped  bool
}

// lastRequest is how long a connected client has for one more request, whose answer tells it to connect anew.
const lastRequest = 500 * time.Millisecond

// patience is how long a client may keep the node waiting in all until its request is permitted: for a TLS handshake, a
// header, and what of the body has to be known before.
const patience = 30 * time.Second

func newFrontend(s service, l net.Listener, log *slog.Logger) *frontend {
	gate := admission.New(admission.Options{
		Bytes: s.strangers, Connections: s.connections, Patience: cmp.Or(s.patience, patience),
		HeaderBytesMax: headerBytesMax,
	})
	return &frontend{
		service: s, listener: gate.Listener(l), gate: gate, waiters: longpoll.New(),
		log: log.With(slog.String("service", s.name)), done: make(chan error, 1),
	}
}

// serve begins to answer clients, over TLS if there is a certificate and the service wants it.
func (f *frontend) serve(cert *certfile.Pair) {
	f.server = f.start(f)
	var c *tls.Config
	switch {
	case f.tlsConfig != nil:
		c = f.tlsConfig()
	case f.tls && cert != nil:
		c = &tls.Config{MinVersion: tls.VersionTLS12, GetCertificate: cert.Get}
	}
	go func() { f.done <- f.server.Serve(f.listener, c) }()
}

// url is where clients on this machine reach the service.
func (f *frontend) url(cert *certfile.Pair) string {
	scheme := f.scheme
	if f.tls && cert != nil || f.tlsConfig != nil {
		scheme += "s"
	}
	return scheme + "://" + reachable(f.listener.Addr())
}

// drain prepares for stop, which drops requests that are just arriving. Clients are served as before, and told to
// connect anew, until the requests that were under way have ended, for which they have at most so long. Then nobody is
// let in any more: clients wait for the next process, if there is one, and who is connected has the time for a last
// request.
func (f *frontend) drain(ctx context.Context, most time.Duration) {
	underWay, cancel := context.WithTimeout(ctx, most)
	f.server.Drain(underWay)
	cancel()
	f.awaitLeaving(ctx)
	_ = f.listener.Close() // nothing can be lost with it
	f.done <- <-f.done     // what was accepted before is counted by now
	f.awaitLeaving(ctx)
}

// awaitLeaving waits until no client is connected, but no longer than lastRequest.
func (f *frontend) awaitLeaving(ctx context.Context) {
	ctx, cancel := context.WithTimeout(ctx, lastRequest)
	defer cancel()
	await(ctx, func() bool { return f.gate.Stats().Open == 0 })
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

// stop closes the listener and lets requests in flight finish until ctx ends; then it breaks them off.
func (f *frontend) stop(ctx context.Context) error {
	if f.stopped {
		return nil
	}
	f.stopped = true
	if f.server == nil {
		return f.listener.Close()
	}
	err := f.server.Shutdown(ctx)
	if errors.Is(err, context.DeadlineExceeded) || errors.Is(err, context.Canceled) {
		err = fmt.Errorf("stop %s: requests were broken off after the stop time-out", f.name)
		_ = f.server.Close()
	}
	if serr := <-f.done; !errors.Is(serr, http.ErrServerClosed) && !errors.Is(serr, net.ErrClosed) {
		err = errors.Join(err, serr)
	}
	return err
}

// close stops a frontend that a failed start leaves behind.
func (f *frontend) close() error {
	ctx, cancel := context.WithCancel(context.Background())
	cancel()
	return f.stop(ctx)
}
