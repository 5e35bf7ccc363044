package node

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
	"grange/internal/lib/handover"
	"grange/internal/lib/id"
	"grange/internal/lib/runstate"
	"grange/internal/netx/frontend"
)

// syncTimeout is how long a start or a stop waits for the other nodes to hear of it.
const syncTimeout = time.Second

// reachability knows at which public addresses the nodes are reached. It connects package reach to the node.
type reachability struct {
	n         *node
	responder reach.Responder
	monitor   atomic.Pointer[reach.Monitor]
	// candidates are this node's addresses by its settings and interfaces.
	candidates atomic.Pointer[[]reach.Candidate]
	named      []netip.Addr // what the host of cluster.public_addr last resolved to
	resolved   time.Time
}

// Snapshot returns what this node knows now. It does no I/O, and is empty until the cluster is known.
func (r *reachability) Snapshot() reach.Snapshot {
	if m := r.monitor.Load(); m != nil {
		return m.Snapshot()
	}
	return reach.Snapshot{}
}

// start begins to exchange reports with the other nodes.
func (r *reachability) start(ctx context.Context) error {
	n := r.n
	r.scanAddresses(ctx)
	offers := r.offers()
	o := reach.Options{
		Self: n.dir.Node, Key: n.cluster.ID, Direct: n.rpc.Direct(), Relayed: n.rpc,
		Members: r.members, Remembered: r.readReports(ctx),
		Local: func() reach.Local { return r.local(offers) }, Changed: r.logChanges,
	}
	if !frontend.BoundAddress(n.endpoint.Listener).Addr().IsLoopback() { // such a node has no peers on the internet
		o.Dial = new(net.Dialer).DialContext
	}
	m := reach.New(o)
	r.monitor.Store(m)
	r.responder.Enable(o.Key, o.Self)
	n.rpc.Methods.Handle(m.Handlers())
	n.observer.WatchReachability(n.dir.Node, r.Snapshot, publishedAddresses)
	if slices.ContainsFunc(offers, func(o reach.Offer) bool { return o.Service == "dns" }) {
		ctx, cancel := context.WithTimeout(ctx, syncTimeout) // the first answers should have the other zones
		defer cancel()
		m.Sync(ctx)
	}
	n.run("reachability", m.Run)
	n.run("own public addresses", r.watchAddresses)
	return nil
}

// connected says that a member has connected anew.
func (r *reachability) connected(other id.Node) {
	if m := r.monitor.Load(); m != nil {
		m.Connected(other)
	}
}

func (r *reachability) local(offers []reach.Offer) reach.Local {
	return reach.Local{
		State: r.state(), Candidates: *r.candidates.Load(), Learns: len(r.n.c.PublicAddresses) == 0,
		Dialled: r.n.meet.DialledAt(), Offers: offers,
	}
}

// state says whether clients should be sent to this node.
func (r *reachability) state() reach.NodeState {
	switch why, _ := r.n.ready(); {
	case errors.Is(why, runstate.ErrStarting):
		return reach.Starting
	case errors.Is(why, runstate.ErrStopping):
		return reach.Stopping
	case why != nil || r.n.quorum.CutOff():
		return reach.Unhealthy
	}
	// A drained node has the role of a gateway, but is about to be turned off, unless it was set up as one.
	self := r.n.members.State().Nodes[r.n.dir.Node]
	if self.Capacity == 0 && !self.Witness && self.Proposed == nil && !r.n.c.Gateway {
		return reach.Draining
	}
	return reach.Serving
}

func (r *reachability) members() (all []reach.Member) {
	s := r.n.members.State()
	for _, node := range membership.NodesByZone(s) {
		if s.Expelled(node.ID) {
			continue
		}
		m := reach.Member{ID: node.ID, Zone: presentOrProposedZone(node), Connected: r.n.rpc.Up(node.ID)}
		if m.Connected {
			m.From = r.n.meet.SourceOf(node.ID)
		}
		m.Addresses = discovery.NumericHosts(r.n.meet.Book().Addresses(node.ID))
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

// withdraw takes this node out of the answers of all name servers. If that moves clients elsewhere, it then waits for
// public.stop_delay, while they are still served here. A restart keeps the sockets open and does not wait.
func (r *reachability) withdraw(ctx context.Context, restart bool) {
	n, before := r.n, r.Snapshot()
	if len(before.Node(n.dir.Node).Addresses) == 0 {
		return
	}
	telling, cancel := context.WithTimeout(context.WithoutCancel(ctx), syncTimeout)
	defer cancel()
	r.monitor.Load().Withdraw(telling)
	delay := n.c.PublicStopDelay
	if restart || delay == 0 || n.ended.Err() != nil || !before.CanReplace(n.dir.Node, "dns") {
		return
	}
	n.log.LogAttrs(ctx, slog.LevelInfo, "node has left DNS, and serves until cached answers have expired",
		slog.Duration("stop_delay", delay))
	needed := delay + n.c.StopTimeout + 10*time.Second
	if err := handover.Notify("EXTEND_TIMEOUT_USEC=" + strconv.FormatInt(needed.Microseconds(), 10)); err != nil {
		n.log.LogAttrs(ctx, slog.LevelWarn, "systemd could not be asked for more time to stop", slog.Any("error", err))
	}
	waiting, cancel := context.WithTimeout(n.ended, delay)
	defer cancel()
	<-waiting.Done()
}
