package ldap

import (
	"cmp"
	"context"
	"crypto/tls"
	"fmt"
	"log/slog"
	"net"
	"sync/atomic"
	"time"

	"grange/internal/lib/admission"
	"grange/internal/netx/tcpserver"
)

// Options are the parts and settings of a Server. Directory and Base are needed.
type Options struct {
	Directory Directory
	// Base is the name under which everything stands, such as dc=example,dc=org.
	Base string
	// TLS lets clients begin TLS on a plain connection (StartTLS). nil: they cannot.
	TLS *tls.Config
	// Logger gets internal errors and panics, and why connections ended, for those who look for that. Default: none.
	Logger *slog.Logger
	// SearchesMax is how many searches may be in flight. Default 256.
	SearchesMax int
	// Memory bounds what the requests that are being read take together, in bytes. Default 16 MiB.
	Memory int64
	// Patience is how long a client may take until it has bound, and for each request once that has begun. Default 30 s.
	Patience time.Duration
	// Idle is how long a connection on which somebody has bound may be silent. Default 20 minutes: longer than the 15
	// after which sssd closes its own.
	Idle time.Duration
	// RequestTimeout is how long a request may take, together with sending its answers. Default 2 minutes.
	RequestTimeout time.Duration
	Events         Events
}

// Events tell what happens. A nil function is not called.
type Events struct {
	// RequestEnded is called when the answer was given, or broken off.
	RequestEnded func(RequestEnd)
}

// RequestEnd is what a request came to.
type RequestEnd struct {
	Operation string // such as "search"
	Code      Code
	Person    string // who has bound; "": nobody
	Entries   int    // that were sent
	Duration  time.Duration
}

// Server answers LDAP clients. Make it with New.
type Server struct {
	*tcpserver.Server
	o        Options
	tree     *tree
	oldTree  atomic.Pointer[oldTree] // the latest
	budget   *admission.Budget
	draining atomic.Bool
	early    atomic.Int64 // requests under way that began before Drain
}

// New puts a Server together. It starts nothing.
func New(o Options) (*Server, error) {
	o.Patience = cmp.Or(o.Patience, 30*time.Second)
	o.Idle = cmp.Or(o.Idle, 20*time.Minute)
	o.RequestTimeout = cmp.Or(o.RequestTimeout, 2*time.Minute)
	if o.Logger == nil {
		o.Logger = slog.New(slog.DiscardHandler)
	}
	t, ok := newTree(o.Base)
	if !ok {
		return nil, fmt.Errorf("ldap: %q is not a distinguished name such as dc=example,dc=org", o.Base)
	}
	s := &Server{o: o, tree: t}
	s.budget = admission.NewBudget(cmp.Or(o.SearchesMax, 256), max(cmp.Or(o.Memory, 16<<20), 4*requestMax))
	s.Server = tcpserver.New(func(raw net.Conn, secure *tls.Config) tcpserver.Conn {
		c := newConn(s, raw)
		if secure != nil {
			c.encrypt(secure)
		}
		return c
	})
	return s, nil
}

// Drain ends each connection after its next answer, and serves clients meanwhile. It returns when the requests that
// were under way have ended, or ctx.
func (s *Server) Drain(ctx context.Context) {
	s.draining.Store(true)
	tick := time.NewTicker(5 * time.Millisecond)
	defer tick.Stop()
	for s.early.Load() > 0 {
		select {
		case <-ctx.Done():
			return
		case <-tick.C:
		}
	}
}
