package repair

import (
	"context"
	"encoding/binary"
	"fmt"
	"slices"
	"testing"

	"github.com/zeebo/blake3"

	"grange/internal/cluster/block"
	blockmem "grange/internal/cluster/block/mem"
	"grange/internal/cluster/index"
	"grange/internal/cluster/index/engine"
	"grange/internal/cluster/index/object"
	"grange/internal/lib/id"
	"grange/internal/lib/kv"
	"grange/internal/raft/raftgroup"
	"grange/internal/raft/raftgroup/grouptest"
)

// sortedBlocks is a store that only lists.
type sortedBlocks struct {
	block.Store
	list []block.Info
}

func (s sortedBlocks) Each(_ context.Context, from id.Hash, f func(block.Info) bool) error {
	i, _ := slices.BinarySearchFunc(s.list, from, func(b block.Info, h id.Hash) int { return compareHashes(b.Hash, h) })
	for _, b := range s.list[i:] {
		if !f(b) {
			break
		}
	}
	return nil
}

// benchNode is a single node whose index names blocks of 1 MiB, all of which it has.
func benchNode(b *testing.B, blocks int) *Repair {
	b.Helper()
	db, err := kv.Open(b.TempDir(), kv.Options{})
	if err != nil {
		b.Fatal(err)
	}
	b.Cleanup(func() { _ = db.Close() })
	groups := grouptest.New(db)
	const group = id.FirstIndexGroup
	groups.Add(group, index.NewMachine(raftgroup.StateSpace(group)))
	own := sortedBlocks{Store: blockmem.New()}
	const perObject = 1000
	for i := range blocks / perObject {
		p := object.Put{Version: object.Version{Bucket: 1, Key: fmt.Sprint(i), Size: perObject << 20}}
		for k := range perObject {
			h := id.Hash(blake3.Sum256(binary.BigEndian.AppendUint64(nil, uint64(i*perObject+k))))
			p.Payload.Extents = append(p.Payload.Extents, engine.Extent{Hash: h, Size: 1 << 20, Length: 1 << 20})
			own.list = append(own.list, block.Info{Address: block.Address{Bucket: 1, Hash: h}, Size: 1 << 20})
		}
		if _, err := groups.Propose(b.Context(), group, index.Encode(p)); err != nil {
			b.Fatal(err)
		}
	}
	slices.SortFunc(own.list, func(x, y block.Info) int { return compareAddresses(x.Address, y.Address) })
	layout := Layout{Epoch: 1, Partitions: 256}
	for p := range layout.Partitions {
		layout.Held = append(layout.Held, p)
	}
	r, err := New(Options{
		Local: own, State: db, Groups: groups, Router: benchDirectory{}, Directory: benchDirectory{},
		Layout: func() Layout { return layout },
	})
	if err != nil {
		b.Fatal(err)
	}
	return r
}

type benchDirectory struct{}

func (benchDirectory) Groups(context.Context) ([]id.Group, error) {
	return []id.Group{id.FirstIndexGroup}, nil
}

func (benchDirectory) GroupsOf(id.Bucket) ([]id.Group, error) {
	return []id.Group{id.FirstIndexGroup}, nil
}
func (benchDirectory) Replicas(id.Group) []id.Node { return nil }

// A whole round of a node that lacks nothing, over its own replica: the daily cost.
func BenchmarkRound(b *testing.B) {
	const blocks = 200_000
	r := benchNode(b, blocks)
	for b.Loop() {
		r.mu.next = due{}
		for idle := false; !idle; {
			p, err := r.Step(b.Context())
			if err != nil {
				b.Fatal(err)
			}
			idle = p.Idle
		}
		if report := r.Report(); !report.Proven() || report.Proof.Expected.Blocks != blocks {
			b.Fatalf("%+v", report)
		}
	}
	b.ReportMetric(float64(b.Elapsed().Nanoseconds())/float64(b.N)/blocks, "ns/block")
}
