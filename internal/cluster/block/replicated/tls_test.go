package replicated_test

import (
	"bytes"
	"context"
	"crypto/ed25519"
	"errors"
	"net"
	"sync"
	"sync/atomic"
	"syscall"
	"testing"
	"time"

	"github.com/zeebo/blake3"

	"grange/internal/cluster/block"
	"grange/internal/cluster/block/blocktest"
	blockmem "grange/internal/cluster/block/mem"
	"grange/internal/cluster/block/remote"
	"grange/internal/cluster/block/replicated"
	"grange/internal/lib/id"
	kvmem "grange/internal/lib/kv/mem"
	"grange/internal/raft/transport"
	tlsnet "grange/internal/raft/transport/tls"
	"grange/internal/raft/transport/transporttest"
)

// tlsWorld is three nodes that speak TLS over loopback.
type tlsWorld struct {
	addresses map[id.Node]string
	nodes     []*tlsNode
}

type tlsNode struct {
	*replicated.Store
	end    *tlsnet.Node
	local  block.Store
	server *remote.Server
	client *remote.Client
	up     sync.Map // of id.Node
}

// Up and RTT implement replicated.Links.
func (n *tlsNode) Up(to id.Node) bool { _, up := n.up.Load(to); return up }

func (n *tlsNode) RTT(id.Node) time.Duration { return time.Millisecond }

// Lookup and Members implement tlsnet.Peers.
func (w *tlsWorld) Lookup(n id.Node) tlsnet.Peer {
	if a, ok := w.addresses[n]; ok {
		return tlsnet.Peer{Standing: tlsnet.Member, Addresses: []string{a}}
	}
	return tlsnet.Peer{}
}

func (w *tlsWorld) Members() (all []id.Node) {
	for n := range w.addresses {
		all = append(all, n)
	}
	return all
}

// Holders and Others implement block.Placement.
func (w *tlsWorld) Holders(block.Address) (holders []block.Holder) {
	for _, n := range w.nodes {
		holders = append(holders, block.Holder{Node: n.end.ID(), Zone: n.end.ID().String()})
	}
	return holders
}

func (w *tlsWorld) Others(block.Address) []id.Node { return nil }

type nobody struct{}

func (nobody) Receive(context.Context, id.Node, transport.Class, []byte) {}
func (nobody) Unreachable(id.Node)                                       {}

func newTLSWorld(t testing.TB, store func() block.Store) *tlsWorld {
	w := &tlsWorld{addresses: map[id.Node]string{}}
	var options []tlsnet.Options
	for i := range 3 {
		key := ed25519.NewKeyFromSeed(append(make([]byte, 31), byte(i+1)))
		l, err := net.Listen("tcp", "127.0.0.1:0")
		must(t, err)
		w.addresses[tlsnet.NodeOf(key.Public().(ed25519.PublicKey))] = l.Addr().String()
		options = append(options, tlsnet.Options{
			Key: key, Cluster: [16]byte{1}, Listener: l, Peers: w, Errors: remote.ErrorCodes(),
		})
	}
	for _, o := range options {
		n := &tlsNode{local: store()}
		n.server = remote.NewServer(n.local, remote.Options{})
		o.Handlers, o.Streams = n.server.Handlers(), n.server.Streams()
		o.Events.Up = func(to id.Node) { n.up.Store(to, true) }
		o.Events.Down = func(to id.Node, _ error) { n.up.Delete(to) }
		var err error
		n.end, err = tlsnet.New(o)
		must(t, err)
		n.client = remote.NewClient(n.end, n.end)
		n.Store, err = replicated.New(replicated.Options{
			Self: n.end.ID(), Local: n.local, Client: n.client, Placement: w, Links: n, DB: kvmem.New(),
		})
		must(t, err)
		transporttest.Start(t, transporttest.End{ID: n.end.ID(), Run: n.end.Run}, nobody{})
		t.Cleanup(n.Close)
		w.nodes = append(w.nodes, n)
	}
	for _, n := range w.nodes {
		for to := range w.addresses {
			transporttest.Eventually(t, "all nodes see each other", func() bool { return to == n.end.ID() || n.Up(to) })
		}
	}
	return w
}

func TestSuiteOverTLS(t *testing.T) {
	blocktest.Run(t, func(t *testing.T) block.Store {
		return newTLSWorld(t, func() block.Store { return blockmem.New() }).nodes[0]
	})
}

// lateStore stores a block only when it is released, even if the sender has given up by then.
type lateStore struct {
	block.Store
	received, release chan struct{}
}

func (s lateStore) Put(ctx context.Context, addr block.Address, epoch block.Epoch, data []byte) error {
	close(s.received)
	<-s.release
	return s.Store.Put(context.WithoutCancel(ctx), addr, epoch, data)
}

func TestDeleteWaitsForACopyThatAnotherNodeIsStillStoring(t *testing.T) {
	late := lateStore{blockmem.New(), make(chan struct{}), make(chan struct{})}
	stores := []block.Store{late, blockmem.New(), blockmem.New()}
	w := newTLSWorld(t, func() block.Store {
		last := stores[len(stores)-1]
		stores = stores[:len(stores)-1]
		return last
	})
	defer close(late.release)
	data := content(1, 1000)
	addr := blocktest.Addr(1, data)
	must(t, w.nodes[0].Put(t.Context(), addr, 1, data))
	<-late.received
	ctx, cancel := context.WithTimeout(t.Context(), 100*time.Millisecond)
	defer cancel()
	if err := w.nodes[0].Delete(ctx, addr, 2); !errors.Is(err, context.DeadlineExceeded) {
		t.Errorf("got %v, want the delete to wait for the copy", err)
	}
}

func TestAnyNodePutsAndReadsOverTLS(t *testing.T) {
	ctx := t.Context()
	w := newTLSWorld(t, func() block.Store { return blockmem.New() })
	for i, size := range []int{0, 1, 100_000, 1 << 20, block.SizeMax} {
		data := content(uint64(2*i+1), size)
		addr := blocktest.Addr(1, data)
		must(t, w.nodes[i%3].Put(ctx, addr, 1, data))
		for _, n := range w.nodes {
			got, err := blocktest.Read(ctx, n, addr, size)
			if err != nil || !bytes.Equal(got, data) {
				t.Errorf("%d bytes: read %d, %v", size, len(got), err)
			}
		}
	}
}

// A block that is at the receiver already costs at most what the line's buffers take before its answer arrives.
func TestHeldBlockStopsTheSenderOverTLS(t *testing.T) {
	ctx := t.Context()
	w := newTLSWorld(t, func() block.Store { return blockmem.New() })
	data := content(1, block.SizeMax)
	addr := blocktest.Addr(1, data)
	to := w.nodes[1].end.ID()
	must(t, w.nodes[1].local.Put(ctx, addr, 1, data))
	for range 8 {
		held, err := w.nodes[0].client.Put(ctx, to, addr, 2, len(data), bytes.NewReader(data))
		if !held || err != nil {
			t.Fatalf("got %v, %v, want it held", held, err)
		}
	}
	sent, _ := w.nodes[0].client.Bytes()
	if limit := uint64(8 * 5 << 18); sent > limit {
		t.Errorf("%d bytes were sent for 8 blocks that were there, want at most %d", sent, limit)
	}
	if got := w.nodes[1].server.Stats().Received; got != 0 {
		t.Errorf("%d bytes were read, want none", got)
	}
}

// sink is a store that keeps nothing, so that a benchmark measures the way there.
type sink struct {
	block.Store
	bytes *atomic.Int64
}

func (s sink) Put(_ context.Context, _ block.Address, _ block.Epoch, data []byte) error {
	s.bytes.Add(int64(len(data)))
	return nil
}

func (s sink) Stat(context.Context, block.Address) (block.Info, error) {
	return block.Info{}, block.ErrNotFound
}

// BenchmarkPutOverTLS puts blocks as the object store does, four at a time, to this node and two others in the same
// process. One operation is 64 MiB; cpu-s/GiB is what all three nodes together use.
func BenchmarkPutOverTLS(b *testing.B) {
	for name, size := range map[string]int{"1MiB": 1 << 20, "4MiB": 4 << 20, "8MiB": 8 << 20} {
		b.Run(name, func(b *testing.B) {
			var stored atomic.Int64
			w := newTLSWorld(b, func() block.Store { return sink{bytes: &stored} })
			data := content(1, size)
			addr := block.Address{Bucket: 1, Hash: blake3.Sum256(data)}
			const total = 64 << 20
			b.SetBytes(total)
			b.ReportAllocs()
			begun := cpuTime()
			for b.Loop() {
				var wg sync.WaitGroup
				slots := make(chan struct{}, 4)
				for range total / size {
					slots <- struct{}{}
					wg.Go(func() {
						defer func() { <-slots }()
						if err := w.nodes[0].Put(b.Context(), addr, 1, data); err != nil {
							b.Error(err)
						}
					})
				}
				wg.Wait()
			}
			b.ReportMetric((cpuTime()-begun).Seconds()/(float64(b.N)*total/(1<<30)), "cpu-s/GiB")
			s := w.nodes[0].Stats()
			b.ReportMetric(float64(s.Hints)/float64(s.Puts), "hints/put")
		})
	}
}

func cpuTime() time.Duration {
	var u syscall.Rusage
	_ = syscall.Getrusage(syscall.RUSAGE_SELF, &u)
	return time.Duration(u.Utime.Nano() + u.Stime.Nano())
}
