package repair

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"math/rand/v2"
	"slices"
	"sync"
	"sync/atomic"
	"testing"

	"github.com/zeebo/blake3"

	"grange/internal/cluster/block"
	blockmem "grange/internal/cluster/block/mem"
	"grange/internal/cluster/catalog"
	"grange/internal/cluster/index"
	"grange/internal/cluster/index/engine"
	"grange/internal/cluster/index/object"
	"grange/internal/lib/id"
	"grange/internal/lib/kv"
	kvmem "grange/internal/lib/kv/mem"
	"grange/internal/raft/raftgroup"
	"grange/internal/raft/raftgroup/grouptest"
	"grange/internal/raft/transport"
	transportmem "grange/internal/raft/transport/mem"
)

const (
	worldGroups     = 3
	worldPartitions = 4
	worldCopies     = 3
)

// world is a cluster in memory: each node has a block store, and a replica of some groups, which all apply the same
// commands.
type world struct {
	t      testing.TB
	net    *transportmem.Network
	nodes  []*testNode
	layout atomic.Pointer[worldLayout]

	mu      sync.Mutex // one command at a time; guards what is below
	objects map[string]stored
	next    int
}

type worldLayout struct {
	epoch      uint64
	partitions [][]int // the nodes of each
	chosen     []catalog.BucketCopies
}

type stored struct {
	bucket id.Bucket
	key    string
	blocks []block.Address
}

// testNode is one node of a world.
type testNode struct {
	w       *world
	number  int
	id      id.Node
	db      kv.Store
	groups  *grouptest.Groups
	blocks  *faultyBlocks
	replica map[id.Group]bool
	down    atomic.Bool // its copies cannot be fetched, and it answers no calls
	mute    atomic.Bool // its replicas cannot be asked

	muteGroup atomic.Uint32 // this one cannot, if not 0
	fetched   sync.Map      // block.Address → *atomic.Int64
	repair    *Repair
	end       *transportmem.Node
	onFetch   func(block.Address)
	onContent func([]byte) []byte // spoils what is fetched
	answers   atomic.Int64        // bytes that it got from others
	barriers  atomic.Int64
	options   func(*Options)
}

// faultyBlocks is a store whose copies can be spoilt.
type faultyBlocks struct {
	*blockmem.Store
	mu       sync.Mutex
	bad      map[block.Address]bool
	dropPuts bool  // acknowledge and store nothing
	putError error // instead of storing
}

func (f *faultyBlocks) spoil(a block.Address) {
	f.mu.Lock()
	defer f.mu.Unlock()
	f.bad[a] = true
}

func (f *faultyBlocks) Verify(ctx context.Context, a block.Address) error {
	if _, err := f.Store.Stat(ctx, a); err != nil {
		return err
	}
	f.mu.Lock()
	defer f.mu.Unlock()
	if f.bad[a] {
		return block.ErrCorrupt
	}
	return nil
}

func (f *faultyBlocks) Stat(ctx context.Context, a block.Address) (block.Info, error) {
	if err := f.Verify(ctx, a); err != nil {
		return block.Info{}, err
	}
	return f.Store.Stat(ctx, a)
}

func (f *faultyBlocks) Put(ctx context.Context, a block.Address, e block.Epoch, data []byte) error {
	f.mu.Lock()
	dropped, err := f.dropPuts, f.putError
	if err == nil && !dropped {
		delete(f.bad, a)
	}
	f.mu.Unlock()
	if err != nil || dropped {
		return err
	}
	return f.Store.Put(ctx, a, e, data)
}

// Each leaves out copies that are known to be bad, as the store on disk does.
func (f *faultyBlocks) Each(ctx context.Context, from id.Hash, g func(block.Info) bool) error {
	return f.Store.Each(ctx, from, func(i block.Info) bool {
		f.mu.Lock()
		bad := f.bad[i.Address]
		f.mu.Unlock()
		return bad || g(i)
	})
}

func groupOfBucket(b id.Bucket) id.Group { return id.FirstIndexGroup + id.Group(b%worldGroups) }

// Groups implements Directory.
func (w *world) Groups(ctx context.Context) (all []id.Group, err error) {
	for g := range id.Group(worldGroups) {
		all = append(all, id.FirstIndexGroup+g)
	}
	return all, ctx.Err()
}

// GroupsOf implements Directory.
func (w *world) GroupsOf(b id.Bucket) ([]id.Group, error) { return []id.Group{groupOfBucket(b)}, nil }

// Replicas implements raftgroup.Router.
func (w *world) Replicas(g id.Group) (nodes []id.Node) {
	for _, n := range w.nodes {
		if n.replica[g] {
			nodes = append(nodes, n.id)
		}
	}
	return nodes
}

// newWorld makes nodes; withIndex of them have a replica of every group, the others of none.
func newWorld(t testing.TB, nodes, withIndex int, options ...func(*Options)) *world {
	t.Helper()
	w := &world{t: t, net: transportmem.New(), objects: map[string]stored{}}
	w.net.SetErrorCodes(append(ErrorCodes(), transport.Sentinel("test/mute", errMute)))
	w.setLayout(1, nodes)
	for i := range nodes {
		n := &testNode{w: w, number: i, id: id.Node{15: byte(i + 1)}, db: kvmem.New(), replica: map[id.Group]bool{}}
		n.groups = grouptest.New(n.db)
		n.blocks = &faultyBlocks{Store: blockmem.New(), bad: map[block.Address]bool{}}
		n.options = func(o *Options) {
			for _, f := range options {
				f(o)
			}
		}
		if i < withIndex {
			for g := id.FirstIndexGroup; g < id.FirstIndexGroup+worldGroups; g++ {
				n.groups.Add(g, index.NewMachine(raftgroup.StateSpace(g)))
				n.replica[g] = true
			}
		}
		w.nodes = append(w.nodes, n)
		n.start()
	}
	return w
}

// setLayout gives each partition to consecutive nodes, the first of them being its number.
func (w *world) setLayout(epoch uint64, nodes int) {
	l := &worldLayout{epoch: epoch}
	for p := range worldPartitions {
		var holders []int
		for c := range min(worldCopies, nodes) {
			holders = append(holders, (p+c)%nodes)
		}
		l.partitions = append(l.partitions, holders)
	}
	w.layout.Store(l)
}

// choose gives buckets a number of copies of their own, by a layout that is otherwise as before.
func (w *world) choose(chosen ...catalog.BucketCopies) {
	l := *w.layout.Load()
	l.epoch, l.chosen = l.epoch+1, chosen
	w.layout.Store(&l)
}

func (w *world) holders(a block.Address) []int {
	l := w.layout.Load()
	nodes := l.partitions[partitionOf(a.Hash, worldPartitions)]
	for _, c := range l.chosen {
		if c.Bucket == a.Bucket {
			return nodes[:min(c.Copies, len(nodes))]
		}
	}
	return nodes
}

var errMute = errors.New("no quorum")

// Barrier implements Groups.
func (n *testNode) Barrier(ctx context.Context, g id.Group) error {
	n.barriers.Add(1)
	if n.mute.Load() || n.muteGroup.Load() == uint32(g) {
		return errMute
	}
	return n.groups.Barrier(ctx, g)
}

// Call implements transport.Caller, and counts.
func (n *testNode) Call(ctx context.Context, to id.Node, method string, request []byte) ([]byte, error) {
	if n.w.nodes[to[15]-1].down.Load() {
		return nil, transport.ErrUnreachable
	}
	answer, err := n.end.Call(ctx, to, method, request)
	n.answers.Add(int64(len(answer)))
	return answer, err
}

func (n *testNode) handlers() map[string]transport.Handler {
	all := NewServer(n.db, n).Handlers()
	maps.Copy(all, n.repair.Handlers())
	return all
}

// Fetch implements Fetcher.
func (n *testNode) Fetch(ctx context.Context, a block.Address, size int) ([]byte, error) {
	count, _ := n.fetched.LoadOrStore(a, new(atomic.Int64))
	count.(*atomic.Int64).Add(1)
	if n.onFetch != nil {
		n.onFetch(a)
	}
	result := block.ErrNotFound
	for _, o := range n.w.nodes {
		if o == n {
			continue
		}
		if o.down.Load() {
			result = transport.ErrUnreachable
			continue
		}
		if o.blocks.Verify(ctx, a) != nil {
			continue
		}
		data := make([]byte, size)
		got, err := o.blocks.ReadAt(ctx, a, data, 0)
		if err == nil && n.onContent != nil {
			return n.onContent(data[:got]), nil
		}
		if err == nil {
			return data[:got], nil
		}
	}
	return nil, result
}

func (n *testNode) layout() Layout {
	l := n.w.layout.Load()
	out := Layout{Epoch: l.epoch, Partitions: worldPartitions}
	for p, holders := range l.partitions {
		if slices.Contains(holders, n.number) {
			out.Held = append(out.Held, p)
		}
	}
	known := catalog.Layout{Epoch: l.epoch, Copies: len(l.partitions[0]), Chosen: l.chosen}
	for _, holders := range l.partitions {
		var nodes []id.Node
		for _, i := range holders {
			nodes = append(nodes, id.Node{15: byte(i + 1)})
		}
		known.Partitions = append(known.Partitions, nodes)
	}
	out.Share = ShareOf(&known, n.id)
	return out
}

// start makes the node's Repair, as a start of the process does.
func (n *testNode) start() {
	n.w.t.Helper()
	o := Options{
		Self: n.id, Local: n.blocks, State: n.db, Groups: n, Router: n.w, Caller: n, Directory: n.w, Fetcher: n,
		Layout: n.layout,
	}
	n.options(&o)
	r, err := New(o)
	if err != nil {
		n.w.t.Fatal(err)
	}
	n.repair = r
	n.end = n.w.net.Join(n.id, n.handlers())
}

// settle steps until there is nothing to do.
func (n *testNode) settle() Report {
	n.w.t.Helper()
	for range 10_000 {
		p, err := n.repair.Step(n.w.t.Context())
		if err != nil {
			n.w.t.Fatal(err)
		}
		if p.Idle {
			return n.repair.Report()
		}
	}
	n.w.t.Fatal("the round does not end")
	return Report{}
}

// round runs a whole round.
func (n *testNode) round() Report {
	n.w.t.Helper()
	n.repair.mu.Lock()
	n.repair.mu.next = due{reason: "test"}
	n.repair.mu.Unlock()
	return n.settle()
}

// apply carries a command out on every replica of the group.
func (w *world) apply(g id.Group, c index.Command) index.Result {
	w.mu.Lock()
	defer w.mu.Unlock()
	return w.applyLocked(g, c)
}

func (w *world) applyLocked(g id.Group, c index.Command) (result index.Result) {
	for _, n := range w.nodes {
		if !n.replica[g] {
			continue
		}
		raw, err := n.groups.Propose(context.Background(), g, index.Encode(c))
		if err != nil {
			w.t.Errorf("apply %#v: %v", c, err)
			return result
		}
		if result, err = index.DecodeResult(raw); err != nil {
			w.t.Errorf("result of %#v: %v", c, err)
		}
	}
	return result
}

func contentOf(number int) []byte {
	r := rand.New(rand.NewPCG(uint64(number), 7))
	data := make([]byte, 10+r.IntN(90))
	for i := range data {
		data[i] = byte(r.Uint32())
	}
	return append(data, fmt.Sprint(number)...)
}

func addressOf(b id.Bucket, data []byte) block.Address {
	return block.Address{Bucket: b, Hash: blake3.Sum256(data)}
}

// put writes an object of new blocks as a store does, but leaves out the copies that skip names.
func (w *world) put(b id.Bucket, key string, blocks int, skip func(node int, a block.Address) bool) stored {
	w.t.Helper()
	g := groupOfBucket(b)
	p := object.Put{Version: object.Version{Bucket: b, Key: key}, Epoch: w.epoch(g)}
	o := stored{bucket: b, key: key}
	for range blocks {
		w.mu.Lock()
		w.next++
		data := contentOf(w.next)
		w.mu.Unlock()
		a := addressOf(b, data)
		o.blocks = append(o.blocks, a)
		p.Payload.Extents = append(p.Payload.Extents, engine.Extent{
			Hash: a.Hash, Size: uint32(len(data)),
			Length: uint32(len(data)),
		})
		p.Version.Size += int64(len(data))
		for _, holder := range w.holders(a) {
			if skip == nil || !skip(holder, a) {
				w.putCopy(holder, a, p.Epoch, data)
			}
		}
	}
	if r := w.apply(g, p); r.Code != engine.OK {
		w.t.Errorf("put %s: %s", key, r.Code)
	}
	w.mu.Lock()
	defer w.mu.Unlock()
	w.objects[fmt.Sprint(b, "/", key)] = o
	return o
}

func (w *world) putCopy(node int, a block.Address, e block.Epoch, data []byte) {
	if err := w.nodes[node].blocks.Store.Put(context.Background(), a, e, data); err != nil {
		w.t.Error(err)
	}
}

func (w *world) epoch(g id.Group) block.Epoch {
	w.mu.Lock()
	defer w.mu.Unlock()
	for _, n := range w.nodes {
		if n.replica[g] {
			e, err := newLocalSource(n.db, g).view.Epoch()
			if err != nil {
				w.t.Error(err)
			}
			return e
		}
	}
	return 0
}

// remove deletes an object, and its blocks from all nodes by way of the garbage rules.
func (w *world) remove(o stored) {
	g := groupOfBucket(o.bucket)
	w.mu.Lock()
	delete(w.objects, fmt.Sprint(o.bucket, "/", o.key))
	w.mu.Unlock()
	w.apply(g, object.Delete{Bucket: o.bucket, Key: o.key})
	w.apply(g, engine.Release{Max: 1000})
	r := w.apply(g, engine.Condemn{Blocks: o.blocks, KeepEpochs: 100})
	deleted := engine.Deleted{Epoch: r.Epoch}
	for _, d := range r.Condemned {
		for _, n := range w.nodes {
			if err := n.blocks.Delete(context.Background(), d, r.Epoch); err != nil {
				w.t.Error(err)
			}
		}
		deleted.Blocks = append(deleted.Blocks, d)
	}
	w.apply(g, deleted)
}

// named are the blocks that objects name and the node should have.
func (w *world) named(node int) (all []block.Address) {
	w.mu.Lock()
	defer w.mu.Unlock()
	for _, o := range w.objects {
		for _, a := range o.blocks {
			if slices.Contains(w.holders(a), node) {
				all = append(all, a)
			}
		}
	}
	return all
}

// missing are those of the named that the node does not have, or has badly.
func (w *world) missing(node int) (all []block.Address) {
	for _, a := range w.named(node) {
		if w.nodes[node].blocks.Verify(context.Background(), a) != nil {
			all = append(all, a)
		}
	}
	return all
}
