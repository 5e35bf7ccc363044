// Package portmap asks the router of a home network to forward IPv4 ports to this machine, by PCP (RFC 6887), NAT-PMP
// (RFC 6886) or UPnP IGD, and keeps them forwarded.
//
// It speaks with one address only: the default gateway, or the router that the operator names. A port is forwarded
// under the number that was asked for or not at all, because clients look for it there.
package portmap

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"net/netip"
	"slices"
	"strings"
	"sync/atomic"
	"time"
)

// Protocol is a way to ask a router.
type Protocol string

// The protocols. Auto tries the others in this order.
const (
	Auto   Protocol = "auto"
	PCP    Protocol = "pcp"
	NATPMP Protocol = "nat-pmp"
	UPnP   Protocol = "upnp"
)

// Port is a listener that the internet should reach.
type Port struct {
	UDP      bool
	Bound    netip.AddrPort // of the listener
	External uint16
}

// String is the port as the internet sees it, such as "53/udp".
func (p Port) String() string { return fmt.Sprintf("%d/%s", p.External, p.transport()) }

func (p Port) transport() string {
	if p.UDP {
		return "udp"
	}
	return "tcp"
}

// PortStatus says whether a port is forwarded.
type PortStatus struct {
	Port

	Err error // nil: it is
}

// Status is what the last round found. It is zero before the first, and on a machine that has a public address itself.
type Status struct {
	// Err says why there is no router to ask.
	Err      error
	Protocol Protocol
	// External is the router's outside address, if it tells one. Behind a second NAT it is private, or 0.0.0.0.
	External netip.Addr
	Ports    []PortStatus
}

// Options configure a Mapper.
type Options struct {
	Protocol Protocol
	// Router is the address to ask; the zero value is the default gateway.
	Router netip.Addr
	Ports  []Port
	// Owner stays the same across restarts, and differs between machines. With PCP only the owner can renew a mapping.
	Owner  []byte
	Logger *slog.Logger
}

const (
	// lifetime is asked for each mapping, so that those of a machine that has died go soon. Half of it is used.
	lifetime = 20 * time.Minute
	// checkInterval is how often the router is asked whether it has restarted.
	checkInterval = 15 * time.Second
	// retryInterval is the pause after a refusal, and after a search that found no router.
	retryInterval = time.Minute
	// releaseTimeout is how long a stop waits for the router.
	releaseTimeout = 3 * time.Second
)

// errPortTaken reports that the router does not give this machine the port. PCP does not tell why.
var errPortTaken = errors.New("the port is in use at the router, or not allowed")

// errNotAllowed reports a refusal by the router's policy, which often forbids ports below 1024.
var errNotAllowed = errors.New("the router does not allow it")

// errDirect reports that the machine needs no mapping.
var errDirect = errors.New("this machine has a public address")

// routerClient speaks one protocol with one router.
type routerClient interface {
	// check tells whether the router has lost its mappings since the last call.
	check(ctx context.Context) (lost bool, err error)
	// external is the outside address that the router last told, if any.
	external() netip.Addr
	// add makes or renews a mapping, and returns for how long it holds.
	add(ctx context.Context, p Port) (time.Duration, error)
	remove(ctx context.Context, p Port) error
}

// route is the way to the router.
type route struct{ router, local netip.Addr }

// Mapper keeps ports forwarded. Make it with New.
type Mapper struct {
	o         Options
	status    atomic.Pointer[Status]
	findRoute func(context.Context) (route, error)
	connect   func(context.Context, route) (routerClient, Protocol, error)

	// Only Run, and Release after it, use the following.
	route    route
	client   routerClient // nil: no router is known
	protocol Protocol
	mappings []mapping
}

type mapping struct {
	PortStatus

	due  time.Time
	made bool // the router may have it
}

// New makes a mapper. Nothing is sent before Run.
func New(o Options) *Mapper {
	m := &Mapper{o: o}
	m.findRoute = func(ctx context.Context) (route, error) { return findRoute(ctx, o.Router) }
	m.connect = m.discover
	m.status.Store(&Status{})
	for _, p := range o.Ports {
		m.mappings = append(m.mappings, mapping{PortStatus: PortStatus{Port: p}})
	}
	return m
}

// Status returns what the last round found.
func (m *Mapper) Status() Status { return *m.status.Load() }

// Run makes and renews the mappings until ctx ends, and returns nil. They outlast it unless Release is called.
func (m *Mapper) Run(ctx context.Context) error {
	for failures := 0; ; {
		status := m.round(ctx)
		if ctx.Err() == nil {
			m.publish(ctx, status)
		}
		pause := checkInterval
		failures++
		if status.Err == nil {
			failures = 0
		}
		if time.Duration(failures)*checkInterval > lifetime/4 { // longer than a router takes to restart
			pause = retryInterval
		}
		select {
		case <-ctx.Done():
			return nil
		case <-time.After(pause):
		}
	}
}

func (m *Mapper) round(ctx context.Context) Status {
	way, err := m.findRoute(ctx)
	if errors.Is(err, errDirect) {
		return Status{}
	}
	if err != nil {
		return Status{Err: err}
	}
	var lost bool
	if m.client != nil && way == m.route {
		lost, err = m.client.check(ctx)
	}
	if m.client == nil || way != m.route || err != nil {
		client, protocol, err := m.connect(ctx, way)
		if ctx.Err() != nil { // the present client is needed for Release
			return Status{}
		}
		m.route, m.client, m.protocol = way, client, protocol
		if err != nil {
			return Status{Err: err}
		}
		lost = true
	}
	status := Status{Protocol: m.protocol}
	for i := range m.mappings {
		if ctx.Err() == nil && (lost || !time.Now().Before(m.mappings[i].due)) {
			m.renew(ctx, &m.mappings[i])
		}
		status.Ports = append(status.Ports, m.mappings[i].PortStatus)
	}
	status.External = m.client.external()
	return status
}

func (m *Mapper) renew(ctx context.Context, p *mapping) {
	p.due = time.Now().Add(retryInterval)
	bound := p.Bound.Addr()
	if !bound.IsUnspecified() && bound != m.route.local {
		p.Err = fmt.Errorf("the listener is at %s, and the router forwards to %s", bound, m.route.local)
		return
	}
	var granted time.Duration
	granted, p.Err = m.client.add(ctx, p.Port)
	p.made = p.made || p.Err == nil || ctx.Err() != nil
	if p.Err == nil {
		p.due = time.Now().Add(min(granted, lifetime) / 2)
	}
}

// publish stores a status, and logs it if it is news.
func (m *Mapper) publish(ctx context.Context, status Status) {
	if fmt.Sprint(status.summary()) == fmt.Sprint(m.status.Swap(&status).summary()) {
		return
	}
	level := slog.LevelInfo
	if status.Err != nil || len(status.Refused()) > 0 {
		level = slog.LevelWarn
	}
	m.o.Logger.LogAttrs(ctx, level, "port mapping at the router has changed", status.summary()...)
}

func (s *Status) summary() []slog.Attr {
	if s.Err != nil {
		return []slog.Attr{slog.Any("error", s.Err)}
	}
	var open, refused []string
	for _, p := range s.Ports {
		if p.Err == nil {
			open = append(open, p.Port.String())
		} else {
			refused = append(refused, p.Port.String())
		}
	}
	return []slog.Attr{
		slog.String("protocol", string(s.Protocol)), slog.Any("external_address", s.External), slog.Any("open", open),
		slog.Any("refused", refused),
	}
}

// Refused returns the ports that are not forwarded.
func (s *Status) Refused() []PortStatus {
	return slices.DeleteFunc(slices.Clone(s.Ports), func(p PortStatus) bool { return p.Err == nil })
}

// Release removes the mappings that Run has made. Call it after Run has returned. What the router does not remove in
// time ends with its lifetime.
func (m *Mapper) Release(ctx context.Context) {
	ctx, cancel := context.WithTimeout(ctx, releaseTimeout)
	defer cancel()
	for _, p := range m.mappings {
		if !p.made || m.client == nil || ctx.Err() != nil {
			continue
		}
		if err := m.client.remove(ctx, p.Port); err != nil {
			m.o.Logger.LogAttrs(ctx, slog.LevelWarn, "a port mapping could not be removed",
				slog.String("port", p.Port.String()), slog.Any("error", err))
		}
	}
}

// discover finds the first protocol in which the router answers.
func (m *Mapper) discover(ctx context.Context, way route) (routerClient, Protocol, error) {
	var tried []string
	for _, protocol := range []Protocol{PCP, NATPMP, UPnP} {
		if m.o.Protocol != Auto && m.o.Protocol != protocol || ctx.Err() != nil {
			continue
		}
		var client routerClient
		switch protocol {
		case PCP:
			client = newPCPClient(way, m.o.Owner)
		case NATPMP:
			client = newNATPMPClient(way)
		default:
			client = newUPnPClient(way)
		}
		if _, err := client.check(ctx); err == nil {
			return client, protocol, nil
		}
		tried = append(tried, string(protocol))
	}
	return nil, "", fmt.Errorf("the router at %s does not offer %s", way.router, strings.Join(tried, " or "))
}

// routerEpoch follows the seconds that a router counts since it last lost its mappings.
type routerEpoch struct {
	seconds uint32
	seen    time.Time
}

// restarted tells whether the count is too far from what the time since the last one lets expect (RFC 6887, 8.5).
func (e *routerEpoch) restarted(seconds uint32, now time.Time) bool {
	before := *e
	*e = routerEpoch{seconds, now}
	if before.seen.IsZero() {
		return false
	}
	ours := int64(now.Sub(before.seen) / time.Second)
	theirs := int64(seconds) - int64(before.seconds)
	return theirs+2 < ours-ours/16 || ours+2 < theirs-theirs/16
}
