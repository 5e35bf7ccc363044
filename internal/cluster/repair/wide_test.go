package repair

import (
	"context"
	"testing"
	"testing/synctest"
	"time"

	"grange/internal/cluster/block"
	blockmem "grange/internal/cluster/block/mem"
	"grange/internal/cluster/index"
	"grange/internal/cluster/index/engine"
	"grange/internal/cluster/index/object"
	"grange/internal/lib/id"
	kvmem "grange/internal/lib/kv/mem"
	"grange/internal/raft/raftgroup"
	"grange/internal/raft/raftgroup/grouptest"
	"grange/internal/raft/transport"
	transportmem "grange/internal/raft/transport/mem"
)

// The wide world: towns far apart, and a node with replicas of only some groups.
const (
	wideRTT        = 100 * time.Millisecond
	wideGroups     = 16
	wideHere       = 6 // groups of which the node itself has a replica; two others have all
	widePartitions = 256
)

// wideNode is a node whose questions to others, barriers included, take time.
type wideNode struct {
	groups  *grouptest.Groups
	caller  transport.Caller
	others  []id.Node
	fetched map[id.Hash][]byte
}

// Barrier asks a leader elsewhere, and that one a majority.
func (n *wideNode) Barrier(ctx context.Context, g id.Group) error {
	time.Sleep(2 * wideRTT)
	return n.groups.Barrier(ctx, g)
}

func (n *wideNode) Call(ctx context.Context, to id.Node, method string, request []byte) ([]byte, error) {
	time.Sleep(wideRTT)
	return n.caller.Call(ctx, to, method, request)
}

func (n *wideNode) Groups(context.Context) (all []id.Group, err error) {
	for g := range id.Group(wideGroups) {
		all = append(all, id.FirstIndexGroup+g)
	}
	return all, nil
}

func (n *wideNode) GroupsOf(b id.Bucket) ([]id.Group, error) {
	return []id.Group{id.FirstIndexGroup + id.Group(b%wideGroups)}, nil
}

func (n *wideNode) Replicas(id.Group) []id.Node { return n.others }

func (n *wideNode) Fetch(_ context.Context, a block.Address, _ int) ([]byte, error) {
	return n.fetched[a.Hash], nil
}

func (n *wideNode) addGroups(db *kvmem.DB, count int) {
	n.groups = grouptest.New(db)
	for g := range id.Group(count) {
		n.groups.Add(id.FirstIndexGroup+g, index.NewMachine(raftgroup.StateSpace(id.FirstIndexGroup+g)))
	}
}

// newWide makes the node and two others, and so many objects of a block each, of which the node lacks those that skip
// names.
func newWide(t *testing.T, objects int, skip func(block.Address) bool) *Repair {
	t.Helper()
	net := transportmem.New()
	net.SetErrorCodes(ErrorCodes())
	self, db := &wideNode{fetched: map[id.Hash][]byte{}}, kvmem.New()
	self.addGroups(db, wideHere)
	end := net.Join(id.Node{1}, nil)
	self.caller = end
	nodes := []*wideNode{self}
	for i := range 2 {
		other, state := new(wideNode), kvmem.New()
		other.addGroups(state, wideGroups)
		self.others = append(self.others, id.Node{byte(i + 2)})
		net.Join(self.others[i], NewServer(state, other).Handlers())
		nodes = append(nodes, other)
	}
	own := blockmem.New()
	for i := range objects {
		b, data := id.Bucket(i), contentOf(i)
		a := addressOf(b, data)
		p := object.Put{Version: object.Version{Bucket: b, Key: "a", Size: int64(len(data))}}
		p.Payload.Extents = []engine.Extent{{Hash: a.Hash, Size: uint32(len(data)), Length: uint32(len(data))}}
		for k, n := range nodes {
			g := id.FirstIndexGroup + id.Group(b%wideGroups)
			if k == 0 && int(g-id.FirstIndexGroup) >= wideHere {
				continue
			}
			if _, err := n.groups.Propose(t.Context(), g, index.Encode(p)); err != nil {
				t.Fatal(err)
			}
		}
		self.fetched[a.Hash] = data
		if !skip(a) {
			if err := own.Put(t.Context(), a, 0, data); err != nil {
				t.Fatal(err)
			}
		}
	}
	layout := Layout{Epoch: 1, Partitions: widePartitions}
	for p := range widePartitions {
		layout.Held = append(layout.Held, p)
	}
	r, err := New(Options{
		Self: id.Node{1}, Local: own, State: db, Groups: self, Router: self, Caller: self, Directory: self, Fetcher: self,
		Layout: func() Layout { return layout },
	})
	if err != nil {
		t.Fatal(err)
	}
	return r
}

// Over slow lines what counts is how often one question waits for the answer to another. That must not grow with the
// number of partitions or groups, nor with the number of those that differ.
func TestARoundOverSlowLinesTakesFewRoundTrips(t *testing.T) {
	const look = 4 * wideRTT     // two barriers of the own replicas, to open a look at the index
	const question = 5 * wideRTT // there and back, and the two barriers of the node that is asked
	hit := map[int]bool{}
	for name, c := range map[string]struct {
		objects int
		skip    func(block.Address) bool
		missing int64
		most    time.Duration
	}{
		"an empty store": {0, nil, 0, look + question},
		"all is well":    {1500, func(block.Address) bool { return false }, 0, look + question},
		// The survey; then a look for each batch of 64: second comparisons, first ones, each with a digest and a list, and
		// the check.
		"a block is missing in each partition": {3000, func(a block.Address) bool {
			p := partitionOf(a.Hash, widePartitions)
			seen := hit[p]
			hit[p] = true
			return !seen
		}, widePartitions, look + 2*question + 5*(look+5*question)},
		"an empty disk": {1500, func(block.Address) bool { return true }, 1500, look + 2*question + 25*(look+4*question)},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				r := newWide(t, c.objects, c.skip)
				begun := time.Now()
				for idle := false; !idle; {
					p, err := r.Step(t.Context())
					if err != nil {
						t.Fatal(err)
					}
					idle = p.Idle
				}
				took := time.Since(begun)
				got := r.Report()
				if !got.Proven() || got.Proof.Expected.Blocks != int64(c.objects) || got.Fetched.Blocks != c.missing {
					t.Errorf("got %d expected, %d fetched, proven %v", got.Proof.Expected.Blocks, got.Fetched.Blocks, got.Proven())
				}
				if took > c.most {
					t.Errorf("the round took %v, want at most %v", took, c.most)
				}
			})
		})
	}
}
