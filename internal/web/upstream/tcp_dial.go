package upstream

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"slices"
	"time"

	"grange/internal/lib/id"
	"grange/internal/lib/panics"
	"grange/internal/netx/route"
)

const (
	methodTCP  = "route/tcp" // joins the caller with an upstream of a TCP route
	tcpVersion = 1
	// retryInterval is the pause between the attempts of a connection that waits for an upstream.
	retryInterval = 200 * time.Millisecond
)

var errStopping = errors.New("the node is stopping")

// tcpRequest asks a node for a connection to an upstream that its own catalog lists.
type tcpRequest struct {
	Version int    `json:"version"`
	Route   string `json:"route"`
	Address string `json:"address"`
	Zone    string `json:"zone,omitempty"`
	Term    uint64 `json:"term,omitempty"` // of the primary, or the token of the lease's holder
	tunnelOptions
}

// upstreamConn is a connection to an upstream.
type upstreamConn struct {
	byteStream
	// lifetimes each cut the connection when they end.
	lifetimes []context.Context
}

// relayTo passes the connection of a client on.
func (c upstreamConn) relayTo(ctx context.Context, client byteStream, draining <-chan struct{}) {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	for _, life := range c.lifetimes {
		defer context.AfterFunc(life, cancel)() //nolint:gocritic // for as long as the relay runs
	}
	relay(ctx, client, c.byteStream, draining)
}

// serveTCP serves a connection that this node has accepted.
func (x *Router) serveTCP(r *tcpRoute, client socket, release func()) {
	defer release()
	defer client.abort() // no effect after a regular end
	defer panics.Recover("TCP route relay", nil)
	c, err := x.awaitUpstream(r)
	if err != nil {
		r.failed.Add(1)
		x.o.Proxy.Logger.LogAttrs(r.life, slog.LevelDebug, "a connection found no upstream",
			slog.String("route", r.config.Load().Name), slog.Any("error", err))
		return
	}
	r.passed.Add(1)
	c.relayTo(r.life, client, x.tcp.draining)
}

// awaitUpstream tries to connect until the wait is over. The client's bytes stay unread meanwhile.
func (x *Router) awaitUpstream(r *tcpRoute) (upstreamConn, error) {
	ctx, cancel := context.WithTimeout(r.life, x.o.MaxWait)
	defer cancel()
	for {
		c, err := x.dialTCP(ctx, r.config.Load())
		if err == nil || x.tcp.isDraining() || !sleep(ctx, min(retryInterval, x.o.Interval)) {
			return c, err
		}
	}
}

// dialTCP makes one attempt at each upstream that the route may use now.
func (x *Router) dialTCP(ctx context.Context, config *tcpConfig) (upstreamConn, error) {
	if config.key() == (targetKey{}) {
		return x.dialNearest(ctx, config)
	}
	t, err := x.targets.find(config.key())
	if err != nil {
		return upstreamConn{}, err
	}
	u := config.upstreams[0]
	if config.SinglePrimary {
		u = config.find(t.backend)
	}
	if u == nil {
		return upstreamConn{}, errNoPrimary
	}
	c, err := x.dialVia(ctx, t.node, config, u, t.term)
	c.lifetimes = append(c.lifetimes, t.life)
	return c, err
}

// dialNearest tries the upstreams of this node's zone, and then the others in their order.
func (x *Router) dialNearest(ctx context.Context, config *tcpConfig) (upstreamConn, error) {
	zone := x.o.Zone()
	own := slices.DeleteFunc(slices.Clone(config.upstreams), func(u *tcpUpstream) bool { return u.Zone != zone })
	others := slices.DeleteFunc(slices.Clone(config.upstreams), func(u *tcpUpstream) bool { return u.Zone == zone })
	var first error
	for _, u := range slices.Concat(own, others) {
		var nodes []id.Node
		if u.Zone == zone || u.Zone == "" {
			nodes = append(nodes, x.o.Self)
		}
		if u.Zone != "" {
			nodes = append(nodes, x.o.Nodes(u.Zone)...)
		}
		for _, n := range nodes[:min(len(nodes), programWays+1)] {
			c, err := x.dialVia(ctx, n, config, u, 0)
			if err == nil {
				return c, nil
			}
			first = cmp.Or(first, err)
		}
	}
	return upstreamConn{}, cmp.Or(first, errors.New("no node beside an upstream can be reached"))
}

// dialVia connects to an upstream from a node, which may be this one.
func (x *Router) dialVia(
	ctx context.Context, n id.Node, config *tcpConfig, u *tcpUpstream, term uint64,
) (upstreamConn, error) {
	if n == x.o.Self {
		return x.dialLocal(ctx, config, u, term)
	}
	path := x.pathTo(n)
	s, err := x.dialTunnel(ctx, path, tcpRequest{
		Version: tcpVersion, Route: config.Name, Address: u.Address, Zone: u.Zone, Term: term,
	})
	return upstreamConn{s, []context.Context{u.life, path.link}}, err
}

// dialLocal connects to an upstream from this machine, if it is healthy and may be used in this term. Every connection
// of a TCP route passes here.
func (x *Router) dialLocal(ctx context.Context, config *tcpConfig, u *tcpUpstream, term uint64) (upstreamConn, error) {
	ctx, cancel := context.WithTimeout(ctx, programTimeout)
	defer cancel()
	var t *liveTarget
	if config.key() != (targetKey{}) {
		var err error
		t, err = x.ownTarget(ctx, config.key(), term)
		if err != nil {
			return upstreamConn{}, err
		}
		if config.SinglePrimary && t.backend != u.Backend() {
			return upstreamConn{}, errMoved
		}
	}
	healthy, err := u.admit()
	if err != nil {
		return upstreamConn{}, err
	}
	s, err := x.dialSocket(ctx, u.Backend())
	if err != nil {
		return upstreamConn{}, err
	}
	c := upstreamConn{s, []context.Context{healthy}}
	if t != nil {
		guarded := x.guard.wrap(s, t)
		c = upstreamConn{guarded, []context.Context{healthy, guarded.life}}
	}
	return c, nil
}

// serveTunnel serves a connection that another node has accepted.
func (x *Router) serveTunnel(
	ctx context.Context, _ id.Node, raw []byte, body io.Reader,
) ([]byte, io.ReadCloser, error) {
	var want tcpRequest
	if err := json.Unmarshal(raw, &want); err != nil || want.Version != tcpVersion {
		return nil, nil, fmt.Errorf("%w: version %d of the request, this node speaks %d", errNoProgram, want.Version,
			tcpVersion)
	}
	r := x.tcp.find(want.Route)
	if r == nil {
		return nil, nil, errNoProgram
	}
	config := r.config.Load()
	u := config.find(route.TCPUpstream{Address: want.Address, Zone: want.Zone}.Backend())
	if u == nil || !x.reaches(config, u) {
		return nil, nil, errNoProgram
	}
	if x.tcp.isDraining() {
		return nil, nil, errStopping
	}
	if x.others.Add(1) > int64(x.o.OthersMax) {
		x.others.Add(-1)
		return nil, nil, errBusy
	}
	c, err := x.dialLocal(ctx, config, u, want.Term)
	if err != nil {
		x.others.Add(-1)
		return nil, nil, err
	}
	answers, w := io.Pipe()
	r.open.Add(1)
	go func() {
		defer x.others.Add(-1)
		defer r.open.Add(-1)
		defer panics.Recover("TCP route relay", nil)
		c.relayTo(ctx, &tunnelServer{Reader: body, answers: w}, x.tcp.draining)
	}()
	return nil, answers, nil
}

// reaches reports whether this node connects to the upstream itself.
func (x *Router) reaches(config *tcpConfig, u *tcpUpstream) bool {
	if config.Lease != "" {
		t, err := x.targets.find(config.key())
		return err == nil && t.node == x.o.Self
	}
	return u.Zone == "" || u.Zone == x.o.Zone()
}
