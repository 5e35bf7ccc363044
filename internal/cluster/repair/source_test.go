package repair

import (
	"fmt"
	"slices"
	"testing"

	"grange/internal/cluster/block"
	"grange/internal/cluster/index/engine"
	"grange/internal/cluster/index/object"
	"grange/internal/lib/id"
)

// What another node tells of a group is what its replica says, over the ends of pages too: also when thousands of
// buckets have a block of the same content.
func TestOtherNodesTellTheSameAsAReplica(t *testing.T) {
	w := newWorld(t, 2, 1)
	g := groupOfBucket(0)
	data := contentOf(1)
	for i := range pageMax + 100 {
		b := id.Bucket(i * worldGroups)
		p := object.Put{Version: object.Version{Bucket: b, Key: "a", Size: int64(len(data))}}
		p.Payload.Extents = []engine.Extent{{
			Hash: addressOf(b, data).Hash, Size: uint32(len(data)),
			Length: uint32(len(data)),
		}}
		if r := w.apply(g, p); r.Code != engine.OK {
			t.Fatal(r.Code)
		}
	}
	w.put(0, "b", pageMax, nil)
	here := newLocalSource(w.nodes[0].db, g)
	there := &remoteSource{caller: w.nodes[1], group: g, nodes: w.Replicas(g)}
	list := func(s source, spans ...span) (all []named) {
		if err := s.each(t.Context(), spans, func(n named) bool { all = append(all, n); return true }); err != nil {
			t.Fatal(err)
		}
		return all
	}
	for p := range worldPartitions + 1 {
		sp := everything
		if p > 0 {
			sp = partitionSpan(p-1, worldPartitions)
		}
		want := list(here, sp)
		if got := list(there, sp); !slices.Equal(got, want) || p == 0 && len(want) != 2*pageMax+99 { // one is in both
			t.Errorf("range %d: %d blocks from another node, want %d", p, len(got), len(want))
		}
	}
	var parts []span
	for p := range spansMax + 20 { // more than one question
		parts = append(parts, partitionSpan(2*p, 4*spansMax)) // with gaps between them
	}
	if got, want := list(there, parts...), list(here, parts...); !slices.Equal(got, want) || len(want) == 0 {
		t.Errorf("many ranges: %d blocks from another node, want %d", len(got), len(want))
	}
	want, err := here.digests(t.Context(), parts)
	if err != nil {
		t.Fatal(err)
	}
	if got, err := there.digests(t.Context(), parts); err != nil || !slices.Equal(got, want) {
		t.Errorf("digests differ, error %v", err)
	}
}

// An answer may end early: the other ranges are asked for again.
func TestALongDigestEndsEarly(t *testing.T) {
	w := newWorld(t, 1, 1)
	w.put(0, "a", 100, nil)
	src := newLocalSource(w.nodes[0].db, groupOfBucket(0))
	spans := []span{partitionSpan(0, 4), partitionSpan(1, 4), partitionSpan(2, 4), partitionSpan(3, 4)}
	all, err := src.digests(t.Context(), spans)
	if err != nil || len(all) != 4 {
		t.Fatalf("got %d digests, error %v", len(all), err)
	}
	for most := int64(1); most < 100; most += 7 {
		some, err := src.someDigests(t.Context(), spans, most)
		if err != nil || len(some) == 0 || !slices.Equal(some, all[:len(some)]) {
			t.Fatalf("with a bound of %d: %d digests, error %v", most, len(some), err)
		}
		before := int64(0)
		for _, d := range some[:len(some)-1] {
			before += d.Blocks
		}
		if before >= most || len(some) < 4 && before+some[len(some)-1].Blocks < most {
			t.Errorf("with a bound of %d the answer ends behind %d ranges", most, len(some))
		}
	}
}

// A replica that is removed from this node leaves an empty state behind, which must not be compared with: another node
// is asked.
func TestARemovedReplicaIsNotComparedWith(t *testing.T) {
	w := newWorld(t, 3, 2)
	o := w.put(1, "a", 20, func(node int, _ block.Address) bool { return node == 0 })
	n := w.nodes[0]
	n.repair.o.Groups = &removing{n: n, group: groupOfBucket(1)}
	if got := n.settle(); !got.Proven() || got.Fetched.Blocks != int64(len(o.blocks)) {
		t.Errorf("got %+v, want %d fetched", got, len(o.blocks))
	}
}

func TestUnanswerableQuestionsNameTheirGroup(t *testing.T) {
	w := newWorld(t, 2, 0)
	src := &remoteSource{caller: w.nodes[0], group: 17}
	if _, _, err := src.check(t.Context(), nil); err == nil || err.Error() != fmt.Sprintf("group 17: %v", ErrNoReplica) {
		t.Errorf("got error %v", err)
	}
}
