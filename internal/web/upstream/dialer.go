// Package upstream connects the reverse proxy to upstreams in any zone.
//
// Programs beside grange, such as a chat, run in one home, at an address that means nothing in the others. So a node
// reaches those of its own zone directly, and for all others asks a node of their zone to join it with them. That one
// looks the program up in its own catalog: whoever calls can name a route, and no address.
//
// TCP routes use the same links. A route that follows a lease or a single primary has one target, which the catalog
// names. All its connections go through the target's node, whose [targetGuard] fences a target that was replaced.
package upstream

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"net"
	"net/netip"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"syscall"
	"time"

	"grange/internal/lib/id"
	"grange/internal/lib/panics"
	"grange/internal/netx/route"
	"grange/internal/raft/transport"
	"grange/internal/web/proxy"
)

const (
	methodProgram  = "route/program" // joins the caller with a program
	methodPrograms = "route/health"  // tells how the programs of the zone are

	programVersion = 1
	// programWays is how many nodes of a zone are asked to reach a program.
	programWays = 3
	// programTimeout is how long each way to a program may take.
	programTimeout = 2 * time.Second
	// programFarewell is how long a program has to take what was sent before its caller left.
	programFarewell = 5 * time.Second
)

var (
	errOwnListener = errors.New("this is grange itself, which no route leads to")
	errHidden      = errors.New("the name leads to the machine itself: write its address instead, if that is meant")
	errNoProgram   = errors.New("node: no route of this zone has such a program")
	errBusy        = errors.New("node: too many connections to programs are open")
)

// programRequest asks for a connection to a program, or for how programs are.
type programRequest struct {
	Version int    `json:"version"`
	Host    string `json:"host,omitempty"`
	URL     string `json:"url,omitempty"`
	Token   uint64 `json:"token,omitempty"` // of the holder, if the route follows a lease
	tunnelOptions
}

// Options are what routes need of a node.
type Options struct {
	Self id.Node
	Zone func() string
	// Nodes are the other nodes of a zone that can be reached, nearest first.
	Nodes func(zone string) []id.Node
	// Via returns a node that reaches n while this one does not. nil: there never is one.
	Via func(n id.Node) (via id.Node, ok bool)
	Net interface {
		transport.Caller
		transport.Connector
	}
	// Links is told by the node of links that go down. nil: it is never told.
	Links *Links
	// Listeners are the addresses of this node itself.
	Listeners func() []net.Addr
	// OthersMax is how many connections other nodes may have through this one.
	OthersMax int
	// MaxTCPConnections is how many connections the listeners of TCP routes may have open.
	MaxTCPConnections int
	Catalog           Catalog
	// Interval is the pause between health checks of TCP routes, and between confirmations; 0 means a second.
	Interval time.Duration
	// CheckTimeout bounds a health check of a TCP route; 0 means 3 seconds.
	CheckTimeout time.Duration
	// MaxWait is how long a TCP connection waits for an upstream; 0 means 30 seconds.
	MaxWait time.Duration
	Proxy   proxy.Options
}

// Router pass requests on to the other programs of the association, in whichever home they run.
type Router struct {
	*proxy.Proxy
	o      Options
	others atomic.Int64 // connections for other nodes

	targets    targetTable
	guard      *targetGuard
	tcp        *tcpTable
	tcpRunning atomic.Bool
}

// New returns a Router without routes.
func New(o Options) *Router {
	o.Links = cmp.Or(o.Links, new(Links))
	if o.Via == nil {
		o.Via = func(id.Node) (via id.Node, ok bool) { return via, false }
	}
	o.Interval = cmp.Or(o.Interval, time.Second)
	o.CheckTimeout = cmp.Or(o.CheckTimeout, checkTimeout)
	o.MaxWait = cmp.Or(o.MaxWait, startupWait)
	o.Proxy.Logger = cmp.Or(o.Proxy.Logger, slog.New(slog.DiscardHandler))
	x := &Router{o: o, guard: newTargetGuard(), tcp: newTCPTable()}
	o.Proxy.IsStarting = x.isStarting
	o.Proxy.Dial, o.Proxy.Zone = x.dial, o.Zone
	x.Proxy = proxy.New(o.Proxy)
	return x
}

// dial connects to a program, wherever it is.
func (x *Router) dial(ctx context.Context, r *route.Route, b route.Backend) (net.Conn, error) {
	if r.Lease != "" {
		return x.dialHolder(ctx, r, b)
	}
	var first error
	if own := b.Zone == x.o.Zone(); own || b.Zone == "" {
		c, err := x.direct(ctx, b)
		if err == nil || !own {
			return c, err
		}
		first = err // it may run on another machine of the zone, at an address of that machine alone
	}
	nodes := x.o.Nodes(b.Zone)
	for _, n := range nodes[:min(len(nodes), programWays)] {
		c, err := x.through(ctx, context.WithoutCancel(ctx), n, programRequest{Host: r.Name(), URL: b.URL})
		if err == nil {
			return c, nil
		}
		first = cmp.Or(first, err)
	}
	if first == nil {
		first = fmt.Errorf("no node of zone %s can be reached", b.Zone)
	}
	return nil, first
}

// direct connects to a program from this machine.
func (x *Router) direct(ctx context.Context, b route.Backend) (net.Conn, error) {
	_, host, port := b.Address()
	d := net.Dialer{Timeout: programTimeout, KeepAliveConfig: keepAlive, ControlContext: func(
		_ context.Context, _, address string, _ syscall.RawConn,
	) error {
		return x.mayDial(host, address)
	}}
	c, err := d.DialContext(ctx, "tcp", net.JoinHostPort(host, port))
	if e, ok := errors.AsType[*net.OpError](err); ok {
		err = e.Err // without the address, which people see beside it
	}
	if e, ok := errors.AsType[syscall.Errno](err); ok {
		err = e
	}
	return c, err
}

// dialSocket is direct for a connection that can be half-closed and reset.
func (x *Router) dialSocket(ctx context.Context, b route.Backend) (socket, error) {
	c, err := x.direct(ctx, b)
	if err != nil {
		return socket{}, err
	}
	return socket{c.(*net.TCPConn)}, nil
}

// mayDial tells why a connection may not be made, whatever name has led to the address.
func (x *Router) mayDial(host, address string) error {
	to, err := netip.ParseAddrPort(address)
	if err != nil {
		return err
	}
	ip := to.Addr().Unmap().WithZone("")
	_, notNumber := netip.ParseAddr(host)
	named := notNumber != nil && strings.Contains(host, ".")
	if named && (ip.IsLoopback() || ip.IsLinkLocalUnicast()) || ip.IsUnspecified() {
		return errHidden // who answers for the name could reach what listens on this machine only
	}
	own := func(a net.Addr) bool {
		at, err := netip.ParseAddrPort(a.String())
		return err == nil && at.Port() == to.Port() && (at.Addr().Unmap() == ip || at.Addr().IsUnspecified())
	}
	if slices.ContainsFunc(slices.Concat(x.o.Listeners(), x.tcp.listeners()), own) && (ip.IsLoopback() || isMachine(ip)) {
		return errOwnListener
	}
	return nil
}

// isMachine tells whether an address is one of this machine's.
func isMachine(ip netip.Addr) bool {
	all, err := net.InterfaceAddrs()
	return err != nil || slices.ContainsFunc(all, func(a net.Addr) bool {
		p, err := netip.ParsePrefix(a.String())
		return err == nil && p.Addr().Unmap() == ip
	})
}

// through has another node connect to a program. ctx is for the dialling alone; the connection is cut when life ends.
func (x *Router) through(ctx, life context.Context, n id.Node, request programRequest) (net.Conn, error) {
	request.Version = programVersion
	request.RefuseInAnswer = true
	path := x.pathTo(n)
	here, there := net.Pipe()
	answers, end, err := x.openTunnel(ctx, path, methodProgram, request, there)
	if err != nil {
		_, _ = here.Close(), there.Close() // closing a pipe does not fail
		return nil, err
	}
	c := &joined{Conn: here, end: end}
	detach := context.AfterFunc(life, c.abort)
	unlink := context.AfterFunc(path.link, c.abort)
	go func() { // until either side closes
		defer panics.Recover("route relay", nil)
		defer detach()
		defer unlink()
		defer end()
		defer answers.Close()
		defer func() { _ = there.Close() }() // never fails
		if _, err := io.Copy(there, answers); err != nil {
			c.broken.Store(true)
		}
	}()
	return c, nil
}

// joined is a connection to a program by way of another node.
type joined struct {
	net.Conn
	end    context.CancelFunc
	broken atomic.Bool // the answer was cut short: it must not look whole
}

// Read implements net.Conn.
func (c *joined) Read(p []byte) (int, error) {
	n, err := c.Conn.Read(p)
	if errors.Is(err, io.EOF) && c.broken.Load() {
		err = io.ErrUnexpectedEOF
	}
	return n, err
}

// Close implements net.Conn. What was written before is still sent.
func (c *joined) Close() error {
	time.AfterFunc(programFarewell, c.end)
	return c.Conn.Close()
}

// abort cuts the connection at once.
func (c *joined) abort() {
	c.end()
	_ = c.Conn.Close() // closing a pipe does not fail
}

// Streams serve the connections of other nodes.
func (x *Router) Streams() map[string]transport.StreamHandler {
	return map[string]transport.StreamHandler{
		methodTCP:     refuseInAnswer(x.serveTunnel),
		methodProgram: refuseInAnswer(x.serveProgram),
		methodForward: refuseInAnswer(x.serveForward),
	}
}

// serveProgram joins another node with the program of an HTTP route.
func (x *Router) serveProgram(
	ctx context.Context, _ id.Node, raw []byte, body io.Reader,
) ([]byte, io.ReadCloser, error) {
	dial, err := x.wanted(raw)
	if err != nil {
		return nil, nil, err
	}
	if x.others.Add(1) > int64(x.o.OthersMax) {
		x.others.Add(-1)
		return nil, nil, errBusy
	}
	c, err := dial(ctx)
	if err != nil {
		x.others.Add(-1)
		return nil, nil, err
	}
	closed := sync.OnceValue(func() error { x.others.Add(-1); return c.Close() })
	context.AfterFunc(ctx, func() { _ = closed() }) // the caller is gone
	// The goroutine ends with the call, after which nothing can be read from body.
	go func() {
		defer panics.Recover("route relay", nil)
		if _, err := io.Copy(c, body); err != nil {
			_ = closed() // a part must not look like the whole
			return
		}
		_ = c.(interface{ CloseWrite() error }).CloseWrite() // fails only when the program is gone
	}()
	return nil, program{c, closed}, nil
}

// program is the answering half of a connection.
type program struct {
	io.Reader
	close func() error
}

// Close implements io.Closer.
func (p program) Close() error { return p.close() }

// wanted returns how to connect to the program that another node asks for: one of a route, which this node reaches by
// itself.
func (x *Router) wanted(raw []byte) (dial func(context.Context) (net.Conn, error), err error) {
	var want programRequest
	if err := json.Unmarshal(raw, &want); err != nil || want.Version != programVersion {
		return nil, fmt.Errorf("%w: version %d of the request, this node speaks %d", errNoProgram, want.Version,
			programVersion)
	}
	r := x.Route(want.Host)
	if r == nil {
		return nil, errNoProgram
	}
	i := slices.IndexFunc(r.Backends, func(b route.Backend) bool {
		return b.URL == want.URL && (b.Zone == x.o.Zone() || r.Lease != "")
	})
	if i < 0 {
		return nil, errNoProgram
	}
	b := r.Backends[i]
	if r.Lease != "" {
		return func(ctx context.Context) (net.Conn, error) { return x.dialOwnHolder(ctx, r.Lease, b, want.Token) }, nil
	}
	for _, h := range x.Known() {
		if h.Host == r.Name() && h.Backend == b && h.Err != nil && (r.Health != "" || h.Silent) {
			return nil, h.Err // it takes connections, and is not well
		}
	}
	return func(ctx context.Context) (net.Conn, error) { return x.direct(ctx, b) }, nil
}
