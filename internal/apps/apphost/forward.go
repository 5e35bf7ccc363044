package apphost

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"sync"
	"time"

	"grange/internal/lib/panics"
)

// maxConnections bounds those of one listener. Further ones wait in its backlog.
const maxConnections = 4096

const (
	// A connection attempt on loopback that takes longer than this has lost its SYN. The time doubles with each attempt.
	minAttemptTimeout = 2 * time.Millisecond
	maxAttemptTimeout = 250 * time.Millisecond
	// dialTimeout covers all attempts, and the wait for earlier connections.
	dialTimeout = time.Minute
)

// portDialer connects to a loopback port whose accept queue may be short: slirp4netns listens with a backlog of 1.
// The kernel drops a handshake that finds the queue full, and repeats it only after 1 s, 3 s, 7 s and so on, which
// would stall a page that loads many files. So portDialer makes one attempt at a time, and retries early.
type portDialer struct {
	address string
	lock    chan struct{}
}

func newPortDialer(port int) *portDialer {
	return &portDialer{address: loopback(port), lock: make(chan struct{}, 1)}
}

func (d *portDialer) dial(ctx context.Context) (net.Conn, error) {
	ctx, cancel := context.WithTimeout(ctx, dialTimeout)
	defer cancel()
	select {
	case d.lock <- struct{}{}:
		defer func() { <-d.lock }()
	case <-ctx.Done():
		return nil, ctx.Err()
	}
	for timeout := minAttemptTimeout; ; timeout = min(2*timeout, maxAttemptTimeout) {
		conn, err := (&net.Dialer{Timeout: timeout}).DialContext(ctx, "tcp", d.address)
		failure, ok := errors.AsType[net.Error](err)
		if !ok || !failure.Timeout() || ctx.Err() != nil {
			return conn, err
		}
	}
}

// forwarder passes connections on to loopback ports, until it is closed.
type forwarder struct {
	ctx     context.Context //nolint:containedctx // it is the forwarder's lifetime
	stop    context.CancelFunc
	workers sync.WaitGroup
}

func newForwarder(ctx context.Context) *forwarder {
	f := new(forwarder)
	f.ctx, f.stop = context.WithCancel(context.WithoutCancel(ctx))
	return f
}

func loopback(port int) string { return fmt.Sprint("127.0.0.1:", port) }

// listen passes the connections of an address on to a port.
func (f *forwarder) listen(network, address string, port int) error {
	listener, err := new(net.ListenConfig).Listen(f.ctx, network, address)
	if err != nil {
		return err
	}
	f.start(func() {
		<-f.ctx.Done()
		_ = listener.Close() // which ends Accept
	})
	f.start(func() {
		dialer := newPortDialer(port)
		places := make(chan struct{}, maxConnections)
		for f.ctx.Err() == nil {
			places <- struct{}{}
			client, err := listener.Accept()
			if err != nil { // out of file descriptors, unless closed
				<-places
				sleep(f.ctx, 100*time.Millisecond)
				continue
			}
			f.start(func() {
				defer func() { <-places }()
				f.relay(client, dialer)
			})
		}
	})
	return nil
}

func (f *forwarder) start(work func()) {
	f.workers.Go(func() {
		defer panics.Recover("forward a connection", nil)
		work()
	})
}

// relay passes on the end of each direction, so that a half-closed connection still gets its answer.
func (f *forwarder) relay(client net.Conn, dialer *portDialer) {
	server, err := dialer.dial(f.ctx)
	if err != nil {
		_ = client.Close() // which tells the client
		return
	}
	closeBoth := func() { _ = errors.Join(client.Close(), server.Close()) }
	defer closeBoth()
	defer context.AfterFunc(f.ctx, closeBoth)()
	pass := func(to, from net.Conn) {
		_, err := io.Copy(to, from)
		half, canHalfClose := to.(interface{ CloseWrite() error })
		if err != nil || !canHalfClose || half.CloseWrite() != nil {
			closeBoth()
		}
	}
	sent := make(chan struct{})
	f.start(func() {
		defer close(sent)
		pass(server, client)
	})
	pass(client, server)
	<-sent
}

// close ends the listeners and all connections.
func (f *forwarder) close() {
	f.stop()
	f.workers.Wait()
}
