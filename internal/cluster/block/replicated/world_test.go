package replicated_test

import (
	"context"
	"encoding/binary"
	"fmt"
	"io"
	"math/rand/v2"
	"slices"
	"sync"
	"testing"
	"time"

	"grange/internal/cluster/block"
	"grange/internal/cluster/block/blocktest"
	blockmem "grange/internal/cluster/block/mem"
	"grange/internal/cluster/block/remote"
	"grange/internal/cluster/block/replicated"
	"grange/internal/lib/id"
	kvmem "grange/internal/lib/kv/mem"
	"grange/internal/raft/transport"
	"grange/internal/raft/transport/mem"
)

// world is a few nodes of one process with lines between them that can be cut, silenced and slowed.
type world struct {
	t     testing.TB
	net   *mem.Network
	nodes []*node
	mu    struct {
		sync.Mutex
		holders func(block.Address) []block.Holder
		cut     map[[2]id.Node]bool // fails at once, and is known to be down
		silent  map[[2]id.Node]bool // takes everything and answers nothing; nobody knows
		unknown map[[2]id.Node]bool // is cut, but thought to be up
		slow    map[[2]id.Node]time.Duration

		trustees []block.Trustee
		unheard  map[id.Node]bool // nobody knows of them before renew
		noNews   error            // of renew
	}
}

type node struct {
	*replicated.Store
	w      *world
	id     id.Node
	local  *faulty
	db     *kvmem.DB
	end    *mem.Node
	server *remote.Server
	client *remote.Client
	mu     struct {
		sync.Mutex
		missing, corrupt []id.Node
		unwritten        int
	}
}

func nodeID(i int) id.Node { return id.Node{0: 'n', 15: byte(i + 1)} }

// newWorld makes n nodes in as many zones, all of which hold every block.
func newWorld(t testing.TB, n int, set replicated.Settings) *world {
	w := &world{t: t, net: mem.New()}
	w.net.SetErrorCodes(remote.ErrorCodes())
	w.mu.cut, w.mu.silent = map[[2]id.Node]bool{}, map[[2]id.Node]bool{}
	w.mu.unknown, w.mu.slow = map[[2]id.Node]bool{}, map[[2]id.Node]time.Duration{}
	w.mu.holders = func(block.Address) []block.Holder { return w.all(n) }
	for i := range n {
		w.add(i, set)
	}
	return w
}

func (w *world) all(n int) (holders []block.Holder) {
	for i := range n {
		holders = append(holders, block.Holder{Node: nodeID(i), Zone: fmt.Sprint("zone", i)})
	}
	return holders
}

func (w *world) add(i int, set replicated.Settings) *node {
	n := &node{w: w, id: nodeID(i), local: &faulty{Store: blockmem.New()}, db: kvmem.New()}
	n.server = remote.NewServer(n.local, remote.Options{})
	n.end = w.net.Join(n.id, n.server.Handlers())
	n.end.ServeStreams(n.server.Streams())
	n.client = remote.NewClient(line{n}, line{n})
	n.open(set)
	w.nodes = append(w.nodes, n)
	w.t.Cleanup(func() { n.Close() })
	return n
}

// open starts the node's store over what its disks have.
func (n *node) open(set replicated.Settings) {
	n.w.t.Helper()
	o := replicated.Options{
		Self: n.id, Client: n.client, Placement: n.w, Renew: n.w.renew, Trustees: n.w.trustees, Links: links{n}, DB: n.db,
		Settings: set,
		Events: replicated.Events{
			Missing: func(at id.Node, _ block.Address) { n.note(&n.mu.missing, at) },
			Corrupt: func(at id.Node, _ block.Address) { n.note(&n.mu.corrupt, at) },
			Unwritten: func(id.Node, block.Address, error) {
				n.mu.Lock()
				defer n.mu.Unlock()
				n.mu.unwritten++
			},
		},
	}
	if n.local != nil {
		o.Local = n.local
	}
	var err error
	if n.Store, err = replicated.New(o); err != nil {
		n.w.t.Fatal(err)
	}
}

// gateway adds a node that keeps no blocks.
func (w *world) gateway() *node {
	n := &node{w: w, id: nodeID(99), db: kvmem.New()}
	n.end = w.net.Join(n.id, nil)
	n.client = remote.NewClient(line{n}, line{n})
	n.open(replicated.Settings{})
	w.t.Cleanup(func() { n.Close() })
	return n
}

func (n *node) note(list *[]id.Node, at id.Node) {
	n.mu.Lock()
	defer n.mu.Unlock()
	*list = append(*list, at)
}

// Holders implements block.Placement.
func (w *world) Holders(a block.Address) []block.Holder {
	w.mu.Lock()
	defer w.mu.Unlock()
	return w.mu.holders(a)
}

// Others implements block.Placement.
func (w *world) Others(block.Address) (others []id.Node) {
	w.mu.Lock()
	defer w.mu.Unlock()
	for _, n := range w.nodes {
		if !w.mu.unheard[n.id] {
			others = append(others, n.id)
		}
	}
	return others
}

func (w *world) trustees(block.Address) []block.Trustee {
	w.mu.Lock()
	defer w.mu.Unlock()
	return w.mu.trustees
}

// renew is how nodes hear of others.
func (w *world) renew(context.Context) error {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.mu.unheard = nil
	return w.mu.noNews
}

// set changes a property of the line from one node to another.
func (w *world) set(property map[[2]id.Node]bool, from, to int, on bool) {
	w.mu.Lock()
	defer w.mu.Unlock()
	property[[2]id.Node{nodeID(from), nodeID(to)}] = on
}

// isolate cuts, or restores, a node from all others.
func (w *world) isolate(node int, on bool) {
	for other := range w.nodes {
		w.set(w.mu.cut, node, other, on && node != other)
		w.set(w.mu.cut, other, node, on && node != other)
	}
}

func (w *world) delay(from, to int, d time.Duration) {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.mu.slow[[2]id.Node{nodeID(from), nodeID(to)}] = d
}

// links is what a node knows of its lines.
type links struct{ n *node }

func (l links) Up(to id.Node) bool {
	l.n.w.mu.Lock()
	defer l.n.w.mu.Unlock()
	return !l.n.w.mu.cut[[2]id.Node{l.n.id, to}]
}

func (l links) RTT(to id.Node) time.Duration {
	l.n.w.mu.Lock()
	defer l.n.w.mu.Unlock()
	return time.Millisecond + l.n.w.mu.slow[[2]id.Node{l.n.id, to}]
}

// line is the node's end of all its lines.
type line struct{ n *node }

// pass waits as the line has it, and tells whether anything gets through.
func (l line) pass(ctx context.Context, to id.Node) error {
	w := l.n.w
	w.mu.Lock()
	key := [2]id.Node{l.n.id, to}
	cut, silent, slow := w.mu.cut[key] || w.mu.unknown[key], w.mu.silent[key], w.mu.slow[key]
	w.mu.Unlock()
	switch {
	case cut:
		return transport.ErrUnreachable
	case silent:
		<-ctx.Done()
		return ctx.Err()
	case slow > 0:
		select {
		case <-time.After(slow):
		case <-ctx.Done():
			return ctx.Err()
		}
	}
	return ctx.Err()
}

func (l line) Call(ctx context.Context, to id.Node, method string, request []byte) ([]byte, error) {
	if err := l.pass(ctx, to); err != nil {
		return nil, err
	}
	return l.n.end.Call(ctx, to, method, request)
}

func (l line) CallStream(
	ctx context.Context, to id.Node, method string, request []byte, body io.Reader,
) ([]byte, io.ReadCloser, error) {
	if err := l.pass(ctx, to); err != nil {
		return nil, nil, err
	}
	return l.n.end.CallStream(ctx, to, method, request, body)
}

// faulty is a store whose operations can be made to fail or to wait.
type faulty struct {
	block.Store
	mu struct {
		sync.Mutex
		put, read func(context.Context) error
	}
}

func (f *faulty) onPut(hook func(context.Context) error) {
	f.mu.Lock()
	defer f.mu.Unlock()
	f.mu.put = hook
}

func (f *faulty) onRead(hook func(context.Context) error) {
	f.mu.Lock()
	defer f.mu.Unlock()
	f.mu.read = hook
}

func (f *faulty) hook(ctx context.Context, which *func(context.Context) error) error {
	f.mu.Lock()
	hook := *which
	f.mu.Unlock()
	if hook == nil {
		return nil
	}
	return hook(ctx)
}

func (f *faulty) Put(ctx context.Context, addr block.Address, epoch block.Epoch, data []byte) error {
	if err := f.hook(ctx, &f.mu.put); err != nil {
		return err
	}
	return f.Store.Put(ctx, addr, epoch, data)
}

func (f *faulty) ReadAt(ctx context.Context, addr block.Address, dst []byte, off int64) (int, error) {
	if err := f.hook(ctx, &f.mu.read); err != nil {
		return 0, err
	}
	return f.Store.ReadAt(ctx, addr, dst, off)
}

func always(err error) func(context.Context) error { return func(context.Context) error { return err } }

// hang waits for the end of the call.
func hang(ctx context.Context) error {
	<-ctx.Done()
	return ctx.Err()
}

// has tells whether a node's own store has the block as it should be.
func (n *node) has(addr block.Address, data []byte) bool {
	got, err := blocktest.Read(context.Background(), n.local.Store, addr, len(data))
	return err == nil && slices.Equal(got, data)
}

// deliver makes deliveries until nothing is left to be delivered now.
func (n *node) deliver() error {
	for {
		more, err := n.Deliver(n.w.t.Context())
		if err != nil || !more {
			return err
		}
	}
}

// pending counts the hints that a node keeps for others.
func (n *node) pending() (blocks int) {
	for _, h := range n.Stats().PendingHints {
		blocks += h.Blocks
	}
	return blocks
}

func must(t testing.TB, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// content is n bytes that depend on the seed; it is quicker than blocktest.Data under the race detector.
func content(seed uint64, n int) []byte {
	var key [32]byte
	binary.LittleEndian.PutUint64(key[:], seed)
	b := make([]byte, n)
	_, _ = rand.NewChaCha8(key).Read(b) // never fails
	return b
}
