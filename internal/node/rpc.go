package node

import (
	"context"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"net"
	"net/netip"
	"slices"
	"strconv"
	"sync/atomic"
	"time"

	"grange/internal/cluster/block/remote"
	"grange/internal/cluster/membership"
	"grange/internal/cluster/repair"
	"grange/internal/cluster/replica"
	"grange/internal/lib/id"
	"grange/internal/raft/address"
	"grange/internal/raft/raftgroup"
	"grange/internal/raft/transport"
	"grange/internal/raft/transport/lan"
	tlsnet "grange/internal/raft/transport/tls"
)

// rpc is this node's end of the network between the nodes. The parts that send through it are built before it can run,
// since the cluster has to be known first: until then every other node is unreachable.
type rpc struct {
	listener net.Listener
	address  atomic.Pointer[string] // where other nodes reach this one, the likeliest
	news     chan struct{}          // holds a token after that has changed
	methods  transport.Mux
	node     atomic.Pointer[tlsnet.Node]
	relays   *relays
	self     id.Node
}

var (
	_ transport.Sender       = (*rpc)(nil)
	_ transport.Caller       = (*rpc)(nil)
	_ transport.StreamCaller = (*rpc)(nil)
	_ transport.Connector    = (*rpc)(nil)
	_ membership.Links       = (*rpc)(nil)
)

// Send queues a frame: see transport.Sender.
func (r *rpc) Send(to id.Node, class transport.Class, frame []byte) error {
	n := r.node.Load()
	if n == nil {
		return transport.ErrUnreachable
	}
	err := n.Send(to, class, frame)
	if via, ok := r.relays.to(to); ok && (errors.Is(err, transport.ErrUnreachable) || len(frame) <= relayTwice) {
		return n.Send(via, class, wrap(0, r.self, to, frame))
	}
	return err
}

// Call calls a method: see transport.Caller.
func (r *rpc) Call(ctx context.Context, to id.Node, method string, request []byte) ([]byte, error) {
	n := r.node.Load()
	if n == nil {
		return nil, transport.ErrUnreachable
	}
	if via, ok := r.relays.to(to); ok && !r.sure(to) {
		return n.Call(ctx, via, methodRelay, relayedCall(to, method, request))
	}
	return n.Call(ctx, to, method, request)
}

// CallStream calls a streaming method: see transport.StreamCaller.
func (r *rpc) CallStream(
	ctx context.Context, to id.Node, method string, request []byte, body io.Reader,
) ([]byte, io.ReadCloser, error) {
	if n := r.node.Load(); n != nil {
		return n.CallStream(ctx, to, method, request, body)
	}
	return nil, nil, transport.ErrUnreachable
}

// Connect makes a streaming call that lasts: see transport.Connector.
func (r *rpc) Connect(
	ctx context.Context, to id.Node, method string, request []byte, body io.Reader,
) ([]byte, io.ReadCloser, error) {
	if n := r.node.Load(); n != nil {
		return n.Connect(ctx, to, method, request, body)
	}
	return nil, nil, transport.ErrUnreachable
}

// Up tells whether the node can be reached: see membership.Links.
func (r *rpc) Up(n id.Node) bool {
	node := r.node.Load()
	if node == nil {
		return false
	}
	up, _ := node.Link(n)
	return up
}

// sure tells whether the node can be reached, and gave a sign of life just now.
func (r *rpc) sure(n id.Node) bool { return r.Up(n) && r.node.Load().Silent(n) < relayDoubt }

// RTT is the measured round trip to the node: see membership.Links.
func (r *rpc) RTT(n id.Node) time.Duration {
	node := r.node.Load()
	if node == nil {
		return 0
	}
	_, rtt := node.Link(n)
	return rtt
}

// listenRPC opens the listener for other nodes.
func (n *node) listenRPC(ctx context.Context) error {
	var lc net.ListenConfig
	l, err := lc.Listen(ctx, "tcp", n.c.RPCListen)
	if err != nil {
		return fmt.Errorf("open rpc on %s: %w; choose another address with --rpc-listen", n.c.RPCListen, err)
	}
	n.later(func() error { _ = l.Close(); return nil }) // a transport that ran has closed it
	n.rpc = &rpc{listener: l, self: n.dir.node, news: make(chan struct{}, 1)}
	n.rpc.relays = newRelays(n.rpc, n.log)
	n.rumours = newRumours(n)
	n.rpc.moved(n.ownAddresses(nil))
	return nil
}

// moved says where this node is now.
func (r *rpc) moved(own []string) {
	if old := r.address.Swap(&own[0]); old != nil && *old != own[0] {
		r.tellCatalog()
	}
	if t := r.node.Load(); t != nil {
		_ = t.SetAddress(own[0]) // has the length of an address: it is in a record
	}
}

// tellCatalog says that the catalog has something else of this node than what is.
func (r *rpc) tellCatalog() {
	select {
	case r.news <- struct{}{}:
	default:
	}
}

// outsideMax is how many numbers of routers a node tells as its own.
const outsideMax = 2

// ownAddresses are where other nodes may reach this one, at least one, the likeliest first: as it was configured, as
// the machine has them, and with the numbers of the routers in between as others see them.
func (n *node) ownAddresses(outside []netip.Addr) (list []string) {
	add := func(a string) {
		if !slices.Contains(list, a) {
			list = append(list, a)
		}
	}
	if n.c.RPCPublicAddr != "" {
		add(n.c.RPCPublicAddr)
	}
	own, err := netip.ParseAddrPort(n.rpc.listener.Addr().String())
	if err != nil {
		add(n.rpc.listener.Addr().String())
		return list
	}
	if !own.Addr().IsUnspecified() {
		add(own.String())
		return list
	}
	port := own.Port()
	if _, text, err := net.SplitHostPort(n.c.RPCPublicAddr); err == nil { // the router may forward another one
		if p, err := strconv.ParseUint(text, 10, 16); err == nil {
			port = uint16(p)
		}
	}
	machine := machineAddresses()
	first := slices.IndexFunc(machine, netip.Addr.Is6)
	if first < 0 {
		first = len(machine)
	}
	for _, a := range machine[:first] {
		add(netip.AddrPortFrom(a, own.Port()).String())
	}
	for _, a := range outside {
		if !slices.Contains(machine, a) {
			add(netip.AddrPortFrom(a, port).String())
		}
	}
	for _, a := range machine[first:] {
		add(netip.AddrPortFrom(a, own.Port()).String())
	}
	if len(list) == 0 {
		add(netip.AddrPortFrom(netip.MustParseAddr("127.0.0.1"), own.Port()).String())
	}
	return list
}

// machineAddresses are the addresses of this machine that others may know, IPv4 first.
func machineAddresses() (out []netip.Addr) {
	interfaces, err := lan.Interfaces()
	if err != nil {
		return nil
	}
	for _, i := range interfaces {
		for _, p := range i.Prefixes {
			if p.Addr().IsGlobalUnicast() {
				out = append(out, p.Addr())
			}
		}
	}
	slices.SortStableFunc(out, func(a, b netip.Addr) int { return a.BitLen() - b.BitLen() })
	return out
}

// startTransport lets this node and the members of its cluster speak with each other.
func (n *node) startTransport(clusterID [16]byte) error {
	key, err := n.dir.readKey()
	if err != nil {
		return err
	}
	if err := n.openBook(clusterID); err != nil {
		return err
	}
	t, err := tlsnet.New(tlsnet.Options{
		Key: key, Cluster: clusterID, Listener: n.rpc.listener, Address: *n.rpc.address.Load(), Peers: peers{
			n.members,
			n.meet.book,
		},
		Lowest: func() uint16 { return uint16(n.members.State().Cluster.Format) },
		May:    n.may, Methods: &n.rpc.methods, Errors: errorCodes(),
		Join:   membership.Admit(n.catalog, n.members, n.inviter()),
		Events: n.rpcEvents(), Tracer: n.tracer, Logger: n.log,
		StrangerBytes: n.budget.strangers / 4,
	})
	if err != nil {
		return err
	}
	n.rpc.methods.Handle(n.groups.Handlers())
	n.rpc.methods.HandleStreams(n.groups.Streams())
	n.rpc.methods.Handle(map[string]transport.Handler{methodLed: n.serveLed, methodMeet: n.meet.serve})
	n.rpc.methods.Handle(membership.RejoinHandlers(n.catalog, n.members))
	n.rpc.methods.Handle(n.recoveryHandlers())
	n.rpc.methods.Handle(n.welcomeHandlers())
	n.rpc.node.Store(t)
	n.members.SetLinks(n.rpc)
	n.members.Watch(func(*membership.State) { t.PeersChanged() })
	n.rpc.relays.may = n.may
	n.rpc.methods.Handle(n.rpc.relays.handlers())
	n.run("connections to other nodes", func(context.Context) error { return t.Run(n.linked, relayed{n.groups, n}) })
	n.rpc.relays.members = n.members.Members
	n.run("ways round lines that are down", n.rpc.relays.run)
	return nil
}

// errorCodes are the errors that keep their kind between nodes.
func errorCodes() transport.ErrorCodes {
	return slices.Concat(raftgroup.ErrorCodes(), remote.ErrorCodes(), replica.ErrorCodes(), repair.ErrorCodes())
}

// peers are the members of the cluster as the transport asks for them.
type peers struct {
	members *membership.Directory
	book    *address.Book
}

// Lookup tells what a node may do here.
func (p peers) Lookup(n id.Node) tlsnet.Peer {
	known, ok := p.members.Address(n)
	switch {
	case p.members.State().Expelled(n):
		return tlsnet.Peer{Standing: tlsnet.Expelled}
	case !ok:
		return tlsnet.Peer{Standing: tlsnet.Stranger}
	}
	return tlsnet.Peer{
		Standing: tlsnet.Member, Addresses: append(p.book.Addresses(n), known),
		Ready: p.members.Close(n),
	}
}

// Members lists the nodes to stay in touch with.
func (p peers) Members() []id.Node { return p.members.Members() }

func (n *node) rpcEvents() tlsnet.Events {
	return tlsnet.Events{
		Up: func(other id.Node) {
			n.membership.met(other, nil)
			n.peerReturned(other)
			n.meet.up(other)
			n.reach.connected(other)
			n.resampleQuorum()
		},
		Down: func(other id.Node, err error) {
			n.meet.down(other)
			n.membership.met(other, err)
			level := slog.LevelDebug // the same trouble, in other words
			if n.peerLost(other) {
				level = slog.LevelWarn
			}
			n.log.LogAttrs(context.Background(), level, "node is not reachable", slog.String("node", other.Short()),
				slog.Any("error", err))
		},
		Reached: func(other id.Node, at string) {
			if at == "" {
				n.log.LogAttrs(context.Background(), slog.LevelInfo,
					"no address of the node answers, it makes the connections itself: its router should forward port 3901",
					slog.String("node", other.Short()))
				return
			}
			n.log.LogAttrs(context.Background(), slog.LevelInfo, "node is reachable",
				slog.String("node", other.Short()), slog.String("at", at))
			n.meet.book.Reached(other, at)
		},
		AddressSeen: func(other id.Node, _ string, from netip.AddrPort) { n.meet.connected(other, from.Addr()) },
		Refused: func(remote netip.Addr, other id.Node, err error) {
			level := slog.LevelDebug // it tries again every second or two
			if _, member := n.members.Address(other); n.refusals.note(other, member, err, time.Now()) {
				level = slog.LevelWarn
			}
			n.log.LogAttrs(context.Background(), level, "connection was refused",
				slog.String("from", remote.String()), slog.String("node", other.Short()), slog.Any("error", err))
		},
	}
}
