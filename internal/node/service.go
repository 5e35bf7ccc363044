package node

import (
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"net"
	"sync"
	"time"

	"grange/internal/node/config"
)

// service is what clients of one kind find at a listener of this node. Each has a file service_NAME.go with a method
// that describes it, and stands in [node.services]: nothing else is needed to add one.
type service struct {
	// name is in the setting NAME_listen, in metrics, logs and "grange status", and systemd keeps the socket under it.
	name string
	// address is where it listens; [config.Off]: the node goes without it.
	address string
	// scheme is that of its URLs, without the "s" that says TLS.
	scheme string
	// tls says that it speaks TLS where the node has a certificate.
	tls bool
	// tlsConfig is for a service that always speaks TLS, with certificates of its own, from start on; nil: it is none.
	tlsConfig func() *tls.Config
	// operators says that it is for those who look after the node. It answers while the node starts, and until the other
	// services have stopped. Its socket ends with the process: who asks a node that is down how it is hears so at once.
	operators bool
	// connections is how many clients may stay connected, idle ones included.
	connections int
	// strangers is the memory for clients that are not yet permitted anything.
	strangers int64
	// patience is how long a client has to log in; 0: as long as is usual.
	patience time.Duration
	// start makes the server: when the store is there, or before that for operators.
	start func(*frontend) server
}

// services are all that clients can find at this node.
func (n *node) services() []service {
	return []service{
		n.adminService(),
		n.s3Service(),
		n.k2vService(),
		n.webService(),
		n.webTLSService(),
		n.consoleService(),
		n.davService(),
		n.sftpService(),
		n.imapService(),
		n.imapTLSService(),
		n.manageSieveService(),
		n.smtpService(),
		n.submissionService(),
		n.submissionTLSService(),
		n.lmtpService(),
		n.ldapService(),
		n.ldapTLSService(),
		n.dnsService(),
	}
}

// server speaks a protocol with the clients of a service. [httpServer] is the one for HTTP.
type server interface {
	// Serve answers those who connect until the listener is closed. With a configuration it speaks TLS.
	Serve(net.Listener, *tls.Config) error
	// Drain has clients connect anew for their next request, as far as the protocol can say that, and serves them
	// meanwhile. It returns when the requests that were under way have ended, or ctx.
	Drain(ctx context.Context)
	// Shutdown closes the listener, and each connection as soon as its request has ended. The error is that of ctx if
	// that ends before.
	Shutdown(ctx context.Context) error
	// Close ends all connections at once.
	Close() error
}

// openServices opens the listeners. Those of operators are answered from now on, the others from serve on.
func (n *node) openServices(ctx context.Context) error {
	for _, s := range n.services() {
		if s.address == config.Off {
			continue
		}
		f, err := n.listenWhole(ctx, s)
		if err != nil && n.skipListener(ctx, s, err) {
			continue
		}
		if err != nil {
			return err
		}
		f.quorum = n.quorum
		f.listener = n.reach.responder.Listener(s.name, f.listener)
		n.frontends = append(n.frontends, f)
		n.later(f.close)
	}
	n.serveServices(true)
	return nil
}

// serveServices begins to answer the clients of the services that are for operators, or of the others.
func (n *node) serveServices(operators bool) {
	for _, f := range n.frontends {
		if f.operators == operators {
			f.serve(n.cert)
		}
	}
}

// stopServices lets requests in flight finish until ctx ends. For draining they have half of the time.
func (n *node) stopServices(ctx context.Context, atMost time.Duration) error {
	if n.jmap != nil {
		n.jmap.EndPush()
	}
	errs := make([]error, len(n.frontends))
	var clients sync.WaitGroup
	for i, f := range n.frontends {
		if !f.operators {
			clients.Go(func() {
				f.drain(ctx, atMost/2)
				errs[i] = f.stop(ctx)
			})
		}
	}
	clients.Wait()
	for i, f := range n.frontends {
		if f.operators {
			errs[i] = f.stop(ctx)
		}
	}
	return errors.Join(errs...)
}

// listen opens the listener of a service. Nothing is accepted before it serves.
func (n *node) listen(ctx context.Context, s service) (*frontend, error) {
	sockets := n.o.Sockets
	if s.operators {
		sockets = nil
	}
	l, err := sockets.Listen(ctx, s.name, s.address)
	if err != nil {
		return nil, fmt.Errorf("open %s on %s: %w; choose another address with --%s-listen", s.name, s.address, err, s.name)
	}
	l = n.behindRelay(s, l)
	return newFrontend(s, l, n.log), nil
}
