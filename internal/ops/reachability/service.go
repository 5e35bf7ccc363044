// Package reachability runs the protocol of cluster/reach for a node. It finds the node's public addresses and ports,
// and tells the admin API, DNS, mail and the health checks which addresses the internet reaches.
package reachability

import (
	"context"
	"errors"
	"log/slog"
	"net"
	"net/netip"
	"slices"
	"strconv"
	"sync/atomic"
	"time"

	"grange/internal/cluster/catalog"
	"grange/internal/cluster/discovery"
	"grange/internal/cluster/membership"
	"grange/internal/cluster/reach"
	"grange/internal/cluster/relay"
	"grange/internal/lib/handover"
	"grange/internal/lib/id"
	"grange/internal/lib/quorum"
	"grange/internal/lib/runstate"
	"grange/internal/netx/frontend"
	"grange/internal/netx/portmap"
)

// syncTimeout is how long a start or a stop waits for the other nodes to hear of it.
const syncTimeout = time.Second

// Options connect a Service to its node.
type Options struct {
	Self    id.Node
	Cluster [16]byte
	// ReportsFile keeps the last reports, from which a node that restarts alone knows what to publish.
	ReportsFile string
	Listeners   Listeners
	// Detect says that public.addresses is not set; otherwise Addresses are its value.
	Detect    bool
	Addresses []netip.Addr
	// Gateway, StopDelay and StopTimeout are the node's settings.
	Gateway                bool
	StopDelay, StopTimeout time.Duration

	Members    *membership.Directory
	Network    *relay.Network
	Discovery  *discovery.Service
	Quorum     *quorum.Monitor
	PortMapper *portmap.Mapper // nil: port mapping is off
	// Unready tells why the node serves no requests; nil: it does.
	Unready func() error
	// Go runs a loop until Ended is over.
	Go     func(what string, loop func(context.Context) error)
	Ended  context.Context
	Logger *slog.Logger
}

// Service knows at which public addresses the nodes are reached. The zero value is ready for
// Start. Responder, Snapshot, Connected, Advised and SMTPVerdict may be used before that.
type Service struct {
	// Responder answers the probes of other nodes at the listeners.
	Responder reach.Responder

	o       Options // set by Start, before monitor
	monitor atomic.Pointer[reach.Monitor]
	// candidates are this node's addresses by its settings and interfaces.
	candidates atomic.Pointer[[]reach.Candidate]
	named      []netip.Addr // what the host of cluster.public_addr last resolved to
	resolved   time.Time
}

// Snapshot returns what this node knows now. It does no I/O, and is empty until the cluster is known.
func (r *Service) Snapshot() reach.Snapshot {
	if m := r.monitor.Load(); m != nil {
		return m.Snapshot()
	}
	return reach.Snapshot{}
}

// Start begins to exchange reports with the other nodes.
func (r *Service) Start(ctx context.Context, options Options) {
	r.o = options
	r.scanAddresses(ctx)
	offers := r.o.Listeners.offers()
	o := reach.Options{
		Self: r.o.Self, Key: r.o.Cluster, Direct: r.o.Network.Direct(), Relayed: r.o.Network,
		Members: r.members, Remembered: r.readReports(ctx),
		Local: func() reach.Local { return r.local(offers) }, Changed: r.logChanges,
	}
	if !frontend.BoundAddress(r.o.Listeners.RPC).Addr().IsLoopback() { // such a node has no peers on the internet
		o.Dial = new(net.Dialer).DialContext
	}
	m := reach.New(o)
	r.monitor.Store(m)
	r.Responder.Enable(o.Key, o.Self)
	r.o.Network.Methods.Handle(m.Handlers())
	if slices.ContainsFunc(offers, func(o reach.Offer) bool { return o.Service == "dns" }) {
		ctx, cancel := context.WithTimeout(ctx, syncTimeout) // the first answers should have the other zones
		defer cancel()
		m.Sync(ctx)
	}
	r.o.Go("reachability", m.Run)
	r.o.Go("own public addresses", r.watchAddresses)
}

// Connected says that a member has connected anew.
func (r *Service) Connected(other id.Node) {
	if m := r.monitor.Load(); m != nil {
		m.Connected(other)
	}
}

func (r *Service) local(offers []reach.Offer) reach.Local {
	return reach.Local{
		State: r.state(), Candidates: *r.candidates.Load(), Learns: r.o.Detect,
		Dialled: r.o.Discovery.DialledAt(), Offers: offers,
	}
}

// state says whether clients should be sent to this node.
func (r *Service) state() reach.NodeState {
	switch why := r.o.Unready(); {
	case errors.Is(why, runstate.ErrStarting):
		return reach.Starting
	case errors.Is(why, runstate.ErrStopping):
		return reach.Stopping
	case why != nil || r.o.Quorum.CutOff():
		return reach.Unhealthy
	}
	// A drained node has the role of a gateway, but is about to be turned off, unless it was set up as one.
	self := r.o.Members.State().Nodes[r.o.Self]
	if self.Capacity == 0 && !self.Witness && self.Proposed == nil && !r.o.Gateway {
		return reach.Draining
	}
	return reach.Serving
}

func (r *Service) members() (all []reach.Member) {
	s := r.o.Members.State()
	for _, node := range membership.NodesByZone(s) {
		if s.Expelled(node.ID) {
			continue
		}
		m := reach.Member{ID: node.ID, Zone: presentOrProposedZone(node), Connected: r.o.Network.Up(node.ID)}
		if m.Connected {
			m.From = r.o.Discovery.SourceOf(node.ID)
		}
		m.Addresses = discovery.NumericHosts(r.o.Discovery.Book().Addresses(node.ID))
		all = append(all, m)
	}
	return all
}

// presentOrProposedZone gives a zone to a node that has joined but is not in the layout yet.
func presentOrProposedZone(n catalog.Node) string {
	if n.Proposed != nil && n.Zone == "" {
		return n.Proposed.Zone
	}
	return n.Zone
}

// Withdraw takes this node out of the answers of all name servers. If that moves clients elsewhere, it then waits for
// public.stop_delay, while they are still served here. A restart keeps the sockets open and does not wait.
func (r *Service) Withdraw(ctx context.Context, restart bool) {
	before := r.Snapshot()
	if len(before.Node(r.o.Self).Addresses) == 0 {
		return
	}
	telling, cancel := context.WithTimeout(context.WithoutCancel(ctx), syncTimeout)
	defer cancel()
	r.monitor.Load().Withdraw(telling)
	delay := r.o.StopDelay
	if restart || delay == 0 || r.o.Ended.Err() != nil || !before.CanReplace(r.o.Self, "dns") {
		return
	}
	r.o.Logger.LogAttrs(ctx, slog.LevelInfo, "node has left DNS, and serves until cached answers have expired",
		slog.Duration("stop_delay", delay))
	needed := delay + r.o.StopTimeout + 10*time.Second
	if err := handover.Notify("EXTEND_TIMEOUT_USEC=" + strconv.FormatInt(needed.Microseconds(), 10)); err != nil {
		r.o.Logger.LogAttrs(ctx, slog.LevelWarn, "systemd could not be asked for more time to stop", slog.Any("error", err))
	}
	waiting, cancel := context.WithTimeout(r.o.Ended, delay)
	defer cancel()
	<-waiting.Done()
}
