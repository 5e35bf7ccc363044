package store_test

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"grange/internal/cluster/block"
	blockmem "grange/internal/cluster/block/mem"
	"grange/internal/cluster/block/remote"
	"grange/internal/cluster/block/replicated"
	"grange/internal/cluster/catalog"
	"grange/internal/cluster/index"
	"grange/internal/cluster/replica"
	"grange/internal/lib/format"
	"grange/internal/lib/id"
	"grange/internal/lib/kv"
	memkv "grange/internal/lib/kv/mem"
	"grange/internal/raft/raftgroup"
	"grange/internal/raft/raftgroup/core"
	"grange/internal/raft/transport"
	"grange/internal/raft/transport/mem"
	"grange/internal/store"
)

// zones is a cluster of the real parts in one process: three nodes in three zones with replicas and disks, and a
// gateway.
type zones struct {
	t     *testing.T
	net   *mem.Network
	nodes [4]*zoneNode
	// layout is that of the cluster, known what its nodes know of it.
	layout, known atomic.Pointer[zoneLayout]
}

// zoneLayout says which nodes hold all blocks.
type zoneLayout struct {
	epoch uint64
	nodes []int
}

func (l *zoneLayout) Epoch() uint64 { return l.epoch }

func (l *zoneLayout) Holders(block.Address) (list []block.Holder) {
	for _, i := range l.nodes {
		list = append(list, block.Holder{Node: id.Node{15: byte(i + 1)}, Zone: fmt.Sprint("zone", i)})
	}
	return list
}

// Newest implements store.Layouts.
func (z *zones) Newest() store.Layout { return z.known.Load() }

// Renew implements store.Layouts.
func (z *zones) Renew(context.Context) error {
	z.known.Store(z.layout.Load())
	return nil
}

const gateway = 3

// zoneNode is a node whose database and disk outlive its process.
type zoneNode struct {
	*machine
	id     id.Node
	db     kv.Store
	disk   *blockmem.Store
	shared *replicated.Store
	up     atomic.Bool
}

func (n *zoneNode) String() string { return n.id.Short() }

func newZones(t *testing.T) *zones {
	z := &zones{t: t, net: mem.New()}
	z.layout.Store(&zoneLayout{1, []int{0, 1, 2}})
	z.known.Store(z.layout.Load())
	z.net.SetErrorCodes(slices.Concat(raftgroup.ErrorCodes(), remote.ErrorCodes(), replica.ErrorCodes()))
	for i := range z.nodes {
		z.nodes[i] = &zoneNode{id: id.Node{15: byte(i + 1)}, db: memkv.New()}
		if i != gateway {
			z.nodes[i].disk = blockmem.New()
		}
	}
	for i := range z.nodes {
		z.start(i)
	}
	t.Cleanup(func() {
		for _, n := range z.nodes {
			n.stop()
		}
	})
	ctx, cancel := context.WithTimeout(t.Context(), 20*time.Second)
	defer cancel()
	client := z.nodes[0].catalog
	if _, err := client.Init(ctx, catalog.InitOptions{First: catalog.Node{
		ID: z.nodes[0].id, Zone: "zone0",
		Capacity: 1 << 40,
	}, IndexGroups: 1}); err != nil {
		t.Fatal(err)
	}
	for i, n := range z.nodes[1:] {
		if err := client.PutNode(ctx, catalog.Node{
			ID: n.id, Zone: fmt.Sprint("zone", i+1), Capacity: 1 << 40,
			Format: format.Current,
		}); err != nil {
			t.Fatal(err)
		}
	}
	if _, err := client.EnsureKeyAndBucket(ctx, catalog.FirstStart{
		KeyID: "tester", Secret: "testersecret",
		Bucket: theBucket,
	}); err != nil {
		t.Fatal(err)
	}
	return z
}

// start runs the process of a node.
func (z *zones) start(i int) {
	z.t.Helper()
	n := z.nodes[i]
	handlers := map[string]transport.Handler{}
	end := z.net.Join(n.id, handlers)
	host := raftgroup.NewHost(raftgroup.Options{
		Store: n.db, Node: n.id, Transport: end, Router: z, Caller: end, StreamCaller: end, Tick: 20 * time.Millisecond,
		Core: core.Config{ElectionTicks: 10, HeartbeatTicks: 2, RetryTicks: 5},
	})
	streams := host.Streams()
	var local block.Store
	if n.disk != nil {
		local = n.disk
		server := remote.NewServer(local, remote.Options{})
		maps.Copy(handlers, server.Handlers())
		maps.Copy(streams, server.Streams())
	}
	shared, err := replicated.New(replicated.Options{
		Self: n.id, Local: local, Client: remote.NewClient(end, end), Placement: z, Links: z, DB: n.db,
	})
	if err != nil {
		z.t.Fatal(err)
	}
	client := catalog.NewClient(host, n.db, replica.Fence)
	replicas := replica.New(replica.Options{
		Proposer: host, State: n.db, Catalog: client, Self: n.id, Caller: end, Router: z,
		Holds: func(g id.Group) bool { return i != gateway || g == id.SystemGroup },
	})
	s := store.New(store.Options{
		Replicas: replicas, Blocks: shared, Local: local, Catalog: client, Layouts: z,
		Leads: func(g id.Group) bool {
			ctx, cancel := context.WithTimeout(context.Background(), time.Second)
			defer cancel()
			status, err := host.Status(ctx, g)
			return err == nil && status.Leading
		},
		Settings: store.Settings{GarbageGrace: 10 * time.Millisecond},
	})
	maps.Copy(handlers, host.Handlers())
	maps.Copy(handlers, replicas.Handlers())
	end.ServeStreams(streams)
	z.open(host, i)
	n.run(z.t, host.Run, replicas.Run, func(ctx context.Context) error { return end.Run(ctx, host) })
	stop := n.stop
	n.machine = &machine{Store: s, catalog: client, stop: func() { shared.Close(); stop() }}
	n.shared = shared
	n.up.Store(true)
}

// open opens the groups of a node.
func (z *zones) open(host *raftgroup.Host, i int) {
	var voters []raftgroup.Member
	for v := range gateway {
		voters = append(voters, raftgroup.Member{Replica: id.Replica(v + 1), Node: z.nodes[v].id})
	}
	all := append(slices.Clone(voters), raftgroup.Member{Replica: gateway + 1, Node: z.nodes[gateway].id, Learner: true})
	groups := []raftgroup.GroupConfig{{
		ID: id.SystemGroup, StateMachine: catalog.NewMachine(raftgroup.StateSpace(id.SystemGroup)), Members: all,
	}}
	if i != gateway {
		groups = append(groups, raftgroup.GroupConfig{
			ID: id.FirstIndexGroup, StateMachine: index.NewMachine(raftgroup.StateSpace(id.FirstIndexGroup)), Members: voters,
		})
	}
	for _, g := range groups {
		if err := host.AddGroup(g); err != nil {
			z.t.Fatal(err)
		}
	}
}

// run runs the parts of a node until its stop.
func (n *zoneNode) run(t *testing.T, parts ...func(context.Context) error) {
	ctx, cancel := context.WithCancel(context.Background())
	var running sync.WaitGroup
	for _, part := range parts {
		running.Go(func() {
			if err := part(ctx); err != nil {
				t.Errorf("node %v: %v", n, err)
			}
		})
	}
	n.machine = &machine{stop: func() {
		cancel()
		running.Wait()
	}}
}

// cut cuts a node off from all others, or joins it to them again.
func (z *zones) cut(i int, cut bool) {
	z.nodes[i].up.Store(!cut)
	z.net.Isolate(z.nodes[i].id, cut)
}

// kill ends a node's process without a word to the others.
func (z *zones) kill(i int) {
	z.cut(i, true)
	z.nodes[i].stop()
}

// Replicas implements raftgroup.Router.
func (z *zones) Replicas(id.Group) (list []id.Node) {
	for _, n := range z.nodes[:gateway] {
		list = append(list, n.id)
	}
	return list
}

// Holders implements block.Placement.
func (z *zones) Holders(a block.Address) []block.Holder { return z.known.Load().Holders(a) }

// Others implements block.Placement.
func (z *zones) Others(block.Address) []id.Node { return z.Replicas(0) }

// RTT implements replicated.Links.
func (z *zones) RTT(id.Node) time.Duration { return time.Millisecond }

// Up implements replicated.Links.
func (z *zones) Up(node id.Node) bool {
	for _, n := range z.nodes {
		if n.id == node {
			return n.up.Load()
		}
	}
	return false
}

// One zone after the other is killed or cut off, and comes back, while clients of the others write, read and delete.
// None of them sees an error, each reads what it was last told, and when all is healed and collected every zone has
// every block.
func TestLossOfAnyZoneFailsNoRequest(t *testing.T) {
	t.Parallel()
	z := newZones(t)
	b, err := z.nodes[gateway].Bucket(t.Context(), theBucket)
	if err != nil {
		t.Fatal(err)
	}
	stop := make(chan struct{})
	var clients sync.WaitGroup
	last := make([]int, 4)
	for c := range last {
		at := z.nodes[2+c%2] // a voter that stays, and the gateway
		clients.Go(func() { last[c] = keepWriting(t, at.machine, b, fmt.Sprint("key", c), stop) })
	}
	for round := range 4 {
		time.Sleep(300 * time.Millisecond)
		lost := round % 2
		if round < 2 {
			z.kill(lost)
		} else {
			z.cut(lost, true)
		}
		time.Sleep(time.Second)
		if round < 2 {
			z.start(lost)
		}
		z.cut(lost, false)
	}
	time.Sleep(300 * time.Millisecond)
	close(stop)
	clients.Wait()
	z.settle(t)
	for c, n := range last {
		if n < 20 {
			t.Errorf("client %d came only to %d", c, n)
		}
		for _, at := range z.nodes {
			if err := expectContent(t.Context(), at.machine, b, fmt.Sprint("key", c), n); err != nil {
				t.Errorf("at node %v: %v", at, err)
			}
		}
	}
	want := z.nodes[2].disk
	for _, n := range z.nodes[:2] {
		if a, b := addresses(t, n.disk), addresses(t, want); !slices.Equal(a, b) {
			t.Errorf("node %v has %d blocks, node %v has %d", n, len(a), z.nodes[2], len(b))
		}
	}
}

// keepWriting changes a key and looks at it, over and over, and tells what it came to.
func keepWriting(t *testing.T, m *machine, b *catalog.Bucket, key string, stop <-chan struct{}) (n int) {
	for {
		select {
		case <-stop:
			return n
		default:
		}
		n++
		if err := change(t.Context(), m, b, key, n, n%5 == 4); err != nil {
			t.Errorf("%s: change %d: %v", key, n, err)
			return n - 1
		}
		if err := expectContent(t.Context(), m, b, key, n); err != nil {
			t.Error(err)
			return n
		}
	}
}

// expectContent looks whether the key has the n-th content.
func expectContent(ctx context.Context, m *machine, b *catalog.Bucket, key string, n int) error {
	data, err := readAll(ctx, m, b, key)
	if n%5 == 4 {
		if !errors.Is(err, store.ErrNoObject) {
			return fmt.Errorf("%s: change %d deleted it: got %d bytes, %w", key, n, len(data), err)
		}
		return nil
	}
	if err != nil || string(data) != string(numbered(key, n)) {
		return fmt.Errorf("%s: change %d is not there: got %d bytes, %w", key, n, len(data), err)
	}
	return nil
}

// settle carries out all hints and collects all garbage.
func (z *zones) settle(t *testing.T) {
	t.Helper()
	for _, n := range z.nodes {
		for more := true; more; {
			var err error
			if more, err = n.shared.Deliver(t.Context()); err != nil {
				t.Fatal(err)
			}
		}
	}
	for _, n := range z.nodes {
		sweep := n.NewSweep()
		for done := false; !done; {
			p, wait, err := sweep.Step(t.Context())
			if err != nil {
				t.Fatal(err)
			}
			time.Sleep(wait)
			done = p.Done
		}
	}
	var all []*store.Collector
	for _, n := range z.nodes {
		all = append(all, n.NewCollector(func() []id.Group { return []id.Group{id.FirstIndexGroup} }))
	}
	for range 60 {
		for _, c := range all {
			if _, err := c.Step(t.Context()); err != nil {
				t.Fatal(err)
			}
		}
		time.Sleep(2 * time.Millisecond)
	}
}

func addresses(t *testing.T, s block.Store) (all []string) {
	t.Helper()
	if err := s.Each(t.Context(), id.Hash{}, func(i block.Info) bool {
		all = append(all, fmt.Sprintf("%v %v", i.Bucket, i.Hash))
		return true
	}); err != nil {
		t.Fatal(err)
	}
	return all
}
