package relay

import (
	"context"
	"errors"
	"io"
	"log/slog"
	"sync/atomic"
	"time"

	"grange/internal/lib/id"
	"grange/internal/raft/transport"
	tlsnet "grange/internal/raft/transport/tls"
)

// Stats are the links to all members.
func (r *Network) Stats() []tlsnet.PeerStats {
	if n := r.node.Load(); n != nil {
		return n.Stats()
	}
	return nil
}

// connectWait is how long a member that was found may take until it is connected, both ways.
const connectWait = 5 * time.Second

// AwaitUp waits a little until a node is connected.
func (r *Network) AwaitUp(ctx context.Context, who id.Node) {
	ctx, cancel := context.WithTimeout(ctx, connectWait)
	defer cancel()
	tick := time.NewTicker(20 * time.Millisecond)
	defer tick.Stop()
	for !r.Up(who) {
		select {
		case <-ctx.Done():
			return
		case <-tick.C:
		}
	}
}

// Network is this node's end of the network between the nodes. The parts that send through it are built before it can
// run, since the cluster has to be known first: until Attach, every other node is unreachable.
type Network struct {
	Methods transport.Mux // what other nodes may call

	self   id.Node
	node   atomic.Pointer[tlsnet.Node]
	relays *routeTable
}

var (
	_ transport.Sender       = (*Network)(nil)
	_ transport.Caller       = (*Network)(nil)
	_ transport.StreamCaller = (*Network)(nil)
	_ transport.Connector    = (*Network)(nil)
)

// New returns the network of the node self.
func New(self id.Node, log *slog.Logger) *Network {
	r := &Network{self: self}
	r.relays = newRouteTable(r, log)
	return r
}

// Peers says for whom a node relays.
type Peers struct {
	Members func() []id.Node
	// IsMember reports whether a node is in the cluster and not expelled.
	IsMember func(id.Node) bool
	// May refuses a call that the sender could not make directly.
	May func(from id.Node, method string) error
}

// Attach makes the network send through direct. Call it once, before direct runs.
func (r *Network) Attach(direct *tlsnet.Node, p Peers) {
	r.relays.members = p.Members
	r.relays.isMember = p.IsMember
	r.relays.may = p.May
	r.Methods.Handle(r.relays.handlers())
	r.node.Store(direct)
}

// Direct is the transport without relaying; nil before Attach.
func (r *Network) Direct() *tlsnet.Node { return r.node.Load() }

// Receiver forwards the frames that are meant for other nodes, and hands the rest to next.
func (r *Network) Receiver(next transport.Receiver) transport.Receiver { return receiver{next, r} }

// Run looks for relays to unreachable nodes until ctx ends.
func (r *Network) Run(ctx context.Context) error { return r.relays.run(ctx) }

// Send queues a frame: see transport.Sender.
func (r *Network) Send(to id.Node, class transport.Class, frame []byte) error {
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
func (r *Network) Call(ctx context.Context, to id.Node, method string, request []byte) ([]byte, error) {
	n := r.node.Load()
	if n == nil {
		return nil, transport.ErrUnreachable
	}
	if via, ok := r.Via(to); ok {
		return n.Call(ctx, via, methodRelay, relayedCall(to, method, request))
	}
	return n.Call(ctx, to, method, request)
}

// Via returns a node that reaches another one, while the direct link to that is down or in doubt.
func (r *Network) Via(to id.Node) (via id.Node, ok bool) {
	via, ok = r.relays.to(to)
	return via, ok && !r.sure(to)
}

// CallStream calls a streaming method: see transport.StreamCaller.
func (r *Network) CallStream(
	ctx context.Context, to id.Node, method string, request []byte, body io.Reader,
) ([]byte, io.ReadCloser, error) {
	if n := r.node.Load(); n != nil {
		return n.CallStream(ctx, to, method, request, body)
	}
	return nil, nil, transport.ErrUnreachable
}

// Connect makes a streaming call that lasts: see transport.Connector.
func (r *Network) Connect(
	ctx context.Context, to id.Node, method string, request []byte, body io.Reader,
) ([]byte, io.ReadCloser, error) {
	if n := r.node.Load(); n != nil {
		return n.Connect(ctx, to, method, request, body)
	}
	return nil, nil, transport.ErrUnreachable
}

// Up tells whether the node can be reached: see membership.Links.
func (r *Network) Up(n id.Node) bool {
	node := r.node.Load()
	if node == nil {
		return false
	}
	up, _ := node.Link(n)
	return up
}

// sure tells whether the node can be reached, and gave a sign of life just now.
func (r *Network) sure(n id.Node) bool { return r.Up(n) && r.node.Load().Silent(n) < relayDoubt }

// RTT is the measured round trip to the node: see membership.Links.
func (r *Network) RTT(n id.Node) time.Duration {
	node := r.node.Load()
	if node == nil {
		return 0
	}
	_, rtt := node.Link(n)
	return rtt
}
