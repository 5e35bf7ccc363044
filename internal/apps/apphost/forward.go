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
				f.relay(client, port)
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
func (f *forwarder) relay(client net.Conn, port int) {
	server, err := new(net.Dialer).DialContext(f.ctx, "tcp", loopback(port))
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
