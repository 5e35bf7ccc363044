// Package relay carries messages between nodes, around failed links where necessary.
//
// Lines between homes do not fail only with a whole home: a route between two of them can be gone while a third reaches
// both. Raft then has a leader that a voter cannot hear, and no reason to choose another one. So what a node cannot
// send to another one directly it sends by way of a third that reaches both. The third is a member of the cluster like
// the two, and passes on at most once.
//
// The way is looked for as soon as a line is in doubt, before it counts as down: so the voter that cannot hear its
// leader directly has heard it by way of another one before it would ask for votes, and a request at that node waits
// for a second or so instead of three. Until the line is down small frames take both ways; the groups do not mind that
// one comes twice.
package relay

import (
	"context"
	"errors"
	"log/slog"
	"sync"
	"time"

	"grange/internal/lib/cadence"
	"grange/internal/lib/id"
	"grange/internal/raft/transport"
)

const (
	relayEvery   = 500 * time.Millisecond // between looks for ways round lines that are in doubt or down
	relayTimeout = time.Second
	// relayDoubt is how long a node may be silent, which is to give a sign of life every 0.4 s.
	relayDoubt = time.Second
	// relayTwice is how large a frame may be that takes both ways: a line in doubt may only be full.
	relayTwice = 16 << 10
	relayAsked = 8 // members that are asked for each node that cannot be reached

	methodReach = "node/reach"
	methodRelay = "node/relay"

	relayFrame  = 0xf1 // begins a frame that is passed on; frames of the groups begin otherwise
	relayHeader = 2 + 2*nodeSize
	nodeSize    = len(id.Node{})
)

// routeTable are the ways round lines that are in doubt or down.
type routeTable struct {
	rpc      *Network
	members  func() []id.Node // set before run
	isMember func(id.Node) bool
	may      func(from id.Node, method string) error
	log      *slog.Logger
	mu       struct {
		sync.RWMutex
		via  map[id.Node]id.Node
		told map[id.Node]bool // which of them the log tells of
	}
}

func newRouteTable(r *Network, log *slog.Logger) *routeTable {
	x := &routeTable{rpc: r, log: log}
	x.mu.via = map[id.Node]id.Node{}
	return x
}

// to is the node that reaches the other one.
func (x *routeTable) to(n id.Node) (via id.Node, ok bool) {
	x.mu.RLock()
	defer x.mu.RUnlock()
	via, ok = x.mu.via[n]
	return via, ok
}

// wrap makes the frame that a third node passes on: 0xf1, the times that it was passed on, sender, receiver, and the
// frame.
func wrap(passed byte, from, to id.Node, frame []byte) []byte {
	b := make([]byte, 0, relayHeader+len(frame))
	b = append(b, relayFrame, passed)
	b = append(b, from[:]...)
	b = append(b, to[:]...)
	return append(b, frame...)
}

// unwrap takes it apart; ok is false for what is no such frame.
func unwrap(b []byte) (passed byte, from, to id.Node, frame []byte, ok bool) {
	if len(b) < relayHeader || b[0] != relayFrame {
		return 0, from, to, nil, false
	}
	return b[1], id.Node(b[2 : 2+nodeSize]), id.Node(b[2+nodeSize : relayHeader]), b[relayHeader:], true
}

// receiver is the receiver of all frames: it passes on what is for others, and hands the rest to the groups.
type receiver struct {
	transport.Receiver
	rpc *Network
}

// Receive implements transport.Receiver.
func (r receiver) Receive(ctx context.Context, from id.Node, class transport.Class, raw []byte) {
	passed, sender, to, frame, ok := unwrap(raw)
	switch {
	case !ok:
		r.Receiver.Receive(ctx, from, class, raw)
	case to == r.rpc.self && r.rpc.relays.isMember(sender):
		r.Receiver.Receive(ctx, sender, class, frame)
	case passed == 0 && sender == from && r.rpc.Up(to):
		// A frame that is lost is sent again by raft.
		_ = r.rpc.node.Load().Send(to, class, wrap(1, sender, to, frame))
	}
}

// handlers pass calls on, and tell whom this node reaches.
func (x *routeTable) handlers() map[string]transport.Handler {
	return map[string]transport.Handler{
		methodReach: func(_ context.Context, _ id.Node, request []byte) ([]byte, error) {
			if len(request) == nodeSize && x.rpc.sure(id.Node(request)) {
				return []byte{1}, nil
			}
			return []byte{0}, nil
		},
		methodRelay: func(ctx context.Context, from id.Node, request []byte) ([]byte, error) {
			to, method, payload, err := readRelayed(request)
			if err != nil {
				return nil, err
			}
			if err := x.may(from, method); err != nil { // the other one sees this node as the caller
				return nil, err
			}
			return x.rpc.node.Load().Call(ctx, to, method, payload)
		},
	}
}

// errRelayed reports a call that cannot be passed on because it is malformed.
var errRelayed = errors.New("node: malformed call to be passed on")

// relayedCall is the request of methodRelay: receiver, length of the method's name, the name, and the request.
func relayedCall(to id.Node, method string, request []byte) []byte {
	b := make([]byte, 0, nodeSize+1+len(method)+len(request))
	b = append(b, to[:]...)
	b = append(b, byte(len(method)))
	b = append(b, method...)
	return append(b, request...)
}

func readRelayed(b []byte) (to id.Node, method string, request []byte, err error) {
	if len(b) < nodeSize+1 || len(b) < nodeSize+1+int(b[nodeSize]) {
		return to, "", nil, errRelayed
	}
	to, b = id.Node(b[:nodeSize]), b[nodeSize:]
	method, request = string(b[1:1+b[0]]), b[1+b[0]:]
	if method == methodRelay {
		return to, "", nil, errRelayed // it was passed on once
	}
	return to, method, request, nil
}

// run looks for ways round lines that are in doubt or down, until ctx ends.
func (x *routeTable) run(ctx context.Context) error {
	tick := cadence.NewTicker(relayEvery)
	defer tick.Stop()
	for {
		select {
		case <-ctx.Done():
			return nil
		case <-tick.C:
		}
		x.look(ctx)
	}
}

func (x *routeTable) look(ctx context.Context) {
	ctx, cancel := context.WithTimeout(ctx, relayTimeout)
	defer cancel()
	var up, down []id.Node
	for _, n := range x.members() {
		switch {
		case n == x.rpc.self:
		case x.rpc.sure(n):
			up = append(up, n)
		default:
			down = append(down, n)
		}
	}
	found := make(map[id.Node]id.Node, len(down))
	var mu sync.Mutex
	var wait sync.WaitGroup
	for _, to := range down {
		wait.Go(func() {
			if via, ok := x.find(ctx, to, up); ok {
				mu.Lock()
				defer mu.Unlock()
				found[to] = via
			}
		})
	}
	wait.Wait()
	x.replace(ctx, found)
}

// find asks who reaches the node, the present way first.
func (x *routeTable) find(ctx context.Context, to id.Node, up []id.Node) (id.Node, bool) {
	if via, ok := x.to(to); ok {
		up = append([]id.Node{via}, up...)
	}
	for i, via := range up {
		if i == relayAsked {
			break
		}
		answer, err := x.rpc.node.Load().Call(ctx, via, methodReach, to[:])
		if err == nil && len(answer) == 1 && answer[0] == 1 {
			return via, true
		}
	}
	return id.Node{}, false
}

// replace makes the ways that were found the present ones. What is still so at the next look is worth a line in the
// log.
func (x *routeTable) replace(ctx context.Context, found map[id.Node]id.Node) {
	x.mu.Lock()
	defer x.mu.Unlock()
	told := map[id.Node]bool{}
	for to, via := range found {
		if x.rpc.sure(to) { // meanwhile
			delete(found, to)
			continue
		}
		if _, before := x.mu.via[to]; !before {
			continue
		}
		if !x.mu.told[to] {
			x.log.LogAttrs(ctx, slog.LevelWarn, "node cannot be reached directly: another node passes the messages on",
				slog.String("node", to.Short()), slog.String("via", via.Short()))
		}
		told[to] = true
	}
	x.mu.via, x.mu.told = found, told
}
