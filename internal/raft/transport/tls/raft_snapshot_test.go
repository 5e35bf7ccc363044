package tlsnet_test

import (
	"context"
	"errors"
	"fmt"
	"io"
	"math/rand/v2"
	"sync/atomic"
	"testing"
	"time"

	"grange/internal/lib/id"
	"grange/internal/lib/kv"
	"grange/internal/lib/kv/mem"
	"grange/internal/raft/raftgroup"
	"grange/internal/raft/raftgroup/core"
	"grange/internal/raft/transport"
	tlsnet "grange/internal/raft/transport/tls"
	"grange/internal/raft/transport/transporttest"
)

// lateStream is a caller that is made after its user, and counts what is sent.
type lateStream struct {
	transport.StreamCaller
	calls, bytes atomic.Int64
}

func (l *lateStream) CallStream(
	ctx context.Context, to id.Node, method string, request []byte, body io.Reader,
) ([]byte, io.ReadCloser, error) {
	if body != nil {
		l.calls.Add(1)
		body = counted{body, &l.bytes}
	}
	return l.StreamCaller.CallStream(ctx, to, method, request, body)
}

type counted struct {
	io.Reader
	n *atomic.Int64
}

func (c counted) Read(p []byte) (int, error) {
	n, err := c.Reader.Read(p)
	c.n.Add(int64(n))
	return n, err
}

// A replica joins over a line that breaks several times while its state is on the way.
func TestSnapshotOverTLSGoesOnAfterCuts(t *testing.T) {
	t.Parallel()
	const size, cuts = 24, 3
	w := newWorld(t)
	two := w.options(2)
	p := newProxy(t, two.Listener.Addr().String())
	two.Address = p.Addr().String()
	w.peers.set(nodeID(2), tlsnet.Peer{Standing: tlsnet.Member, Addresses: []string{two.Address}})

	hosts, stores, stream := map[byte]*raftgroup.Host{}, map[byte]kv.Store{}, new(lateStream)
	for n, o := range map[byte]tlsnet.Options{1: w.options(1), 2: two} {
		sender := new(late)
		stores[n] = mem.New()
		hosts[n] = raftgroup.NewHost(raftgroup.Options{
			Store: stores[n], Node: nodeID(n), Transport: sender, StreamCaller: stream, Tick: 10 * time.Millisecond,
			SnapshotBytesPerSecond: 32 << 20,
		})
		if err := hosts[n].AddGroup(raftgroup.GroupConfig{
			ID: group, StateMachine: register{}, Members: []raftgroup.Member{{Replica: 1, Node: nodeID(1)}}, Replica: 2,
		}); err != nil {
			t.Fatal(err)
		}
		o.Streams, o.Errors = hosts[n].Streams(), raftgroup.ErrorCodes()
		net, err := tlsnet.New(o)
		if err != nil {
			t.Fatal(err)
		}
		sender.Sender = net
		if n == 1 {
			stream.StreamCaller = net
		}
		startHost(t, hosts[n], net)
	}
	fill(t, stores[1], size)
	changes := []core.Change{{Kind: core.AddLearner, Replica: 2, Node: nodeID(2)}}
	if err := hosts[1].ChangeMembers(withTimeout(t), group, changes); err != nil {
		t.Fatal(err)
	}
	for cut := int64(1); cut <= cuts; cut++ {
		eventually(t, "some more of the snapshot", func() bool {
			return stream.calls.Load() >= cut &&
				stream.bytes.Load() > cut*5<<20
		})
		p.cut()
	}
	eventually(t, "the learner has caught up", func() bool {
		s, err := hosts[2].Status(withTimeout(t), group)
		return err == nil && s.Applied > 1
	})
	t.Logf("%d MB of %d went over in %d calls", stream.bytes.Load()>>20, size, stream.calls.Load())
	if stream.calls.Load() < 2 || stream.bytes.Load() > (size+4*stream.calls.Load())<<20 {
		t.Errorf("%d MB went over in %d calls: nothing was cut, or the transfer began anew", stream.bytes.Load()>>20,
			stream.calls.Load())
	}
	for i := range size {
		key := raftgroup.StateSpace(group).Key(fmt.Append(nil, "k", i))
		a, err := stores[1].Get(key)
		b, err2 := stores[2].Get(key)
		if errors.Join(err, err2) != nil || string(a) != string(b) {
			t.Errorf("key %d differs: %v, %v", i, err, err2)
		}
	}
}

// startHost runs a host and its network until the test ends.
func startHost(t *testing.T, h *raftgroup.Host, net *tlsnet.Node) {
	ctx, cancel := context.WithCancel(context.Background())
	ended := make(chan error, 1)
	go func() { ended <- h.Run(ctx) }()
	stopNet := transporttest.Start(t, end(net), h)
	t.Cleanup(func() {
		stopNet()
		cancel()
		if err := <-ended; err != nil {
			t.Error(err)
		}
	})
}

// fill writes a state of count MiB past the log.
func fill(t *testing.T, store kv.Store, count int) {
	t.Helper()
	rng := rand.NewChaCha8([32]byte{2})
	value := make([]byte, 1<<20)
	b := store.NewWriteBatch()
	for i := range count {
		_, _ = rng.Read(value)
		if err := b.Set(raftgroup.StateSpace(group).Key(fmt.Append(nil, "k", i)), value); err != nil {
			t.Fatal(err)
		}
	}
	if err := errors.Join(b.Commit(true), b.Close()); err != nil {
		t.Fatal(err)
	}
}
