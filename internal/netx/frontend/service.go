// Package frontend runs the listeners of a node alike, whatever protocol they speak: admission control, TLS, draining
// and shutdown.
//
// A [Service] describes a listener, a [Server] speaks its protocol, and a [Frontend] joins the two. [HTTPServer] is the
// Server of all HTTP services; it also applies the policy of package quorum to each request.
package frontend

import (
	"context"
	"crypto/tls"
	"net"
	"time"
)

// Service is what clients of one kind find at a listener of this node.
type Service struct {
	// Name is in the setting NAME_listen, in metrics, logs and "grange status", and systemd keeps the socket under it.
	Name string
	// Address is where it listens; "off": the node goes without it.
	Address string
	// Scheme is that of its URLs, without the "s" that says TLS.
	Scheme string
	// TLS says that it speaks TLS where the node has a certificate.
	TLS bool
	// TLSConfig is for a service that always speaks TLS, with certificates of its own, from Start on; nil: it is none.
	TLSConfig func() *tls.Config
	// Operators says that it is for those who look after the node. It answers while the node starts, and until the other
	// services have stopped. Its socket ends with the process: who asks a node that is down how it is hears so at once.
	Operators bool
	// Stage says when it stops, unless it is for operators.
	Stage StopStage
	// Connections is how many clients may stay connected, idle ones included.
	Connections int
	// Strangers is the memory for clients that are not yet permitted anything.
	Strangers int64
	// Patience is how long a client has to log in; 0: as long as is usual.
	Patience time.Duration
	// Start makes the server: when the store is there, or before that for operators.
	Start func(*Frontend) Server
}

// StopStage orders the end of the services. The programs on a node's machine need some of them until their own clients
// have been answered, and give up their roles if they miss them for long.
type StopStage int

// The stages, in their order.
const (
	ClientStage StopStage = iota
	// StorageStage accepts connections until the requests of ClientStage, and its own earlier ones, have ended.
	StorageStage
	// ConsensusStage is not disturbed until all else has ended.
	ConsensusStage
)

// Server speaks a protocol with the clients of a service. [HTTPServer] is the one for HTTP.
type Server interface {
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
