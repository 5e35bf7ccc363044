package repair

import (
	"bytes"
	"context"
	"encoding/hex"
	"errors"
	"reflect"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"grange/internal/cluster/block"
	"grange/internal/cluster/repair/repairpb"
	"grange/internal/lib/id"
	"grange/internal/raft/raftgroup"
)

// The bytes of each version stay readable, and stay what is written.
func TestMessagesKeepTheirBytes(t *testing.T) {
	h := id.Hash(bytes.Repeat([]byte{7}, hashBytes))
	a := block.Address{Bucket: 5, Hash: h}
	for name, c := range map[string]struct {
		raw  []byte
		want string
	}{
		"digest request": {
			encodeDigestRequest(17, nil, []span{{id.Hash{}, h}}),
			"080210112a40" + strings.Repeat("00", hashBytes) + hex.EncodeToString(h[:]),
		},
		"list request": {
			encodeListRequest(17, nil, place{a, []span{{id.Hash{}, h}}}),
			"080210113228" + hex.EncodeToString(h[:]) + "0000000000000005" + "3a40" + strings.Repeat("00", hashBytes) +
				hex.EncodeToString(h[:]),
		},
		"list request of a share": {
			encodeListRequest(17, &Share{before: []byte{2, notHeld}, usual: 3, chosen: map[id.Bucket]int{5: 2}},
				place{a, []span{{id.Hash{}, h}}}),
			"080210113228" + hex.EncodeToString(h[:]) + "0000000000000005" + "3a40" + strings.Repeat("00", hashBytes) +
				hex.EncodeToString(h[:]) +
				"420c0a0202ff10031a0408051002",
		},
		"list answer": {
			encodeListAnswer([]named{{Address: a, size: 258}}, true),
			"0801122c" + hex.EncodeToString(h[:]) + "0000000000000005000001021801",
		},
		"check request": {encodeCheckRequest(17, []block.Address{a}), "080110111a28" + hex.EncodeToString(h[:]) +
			"0000000000000005"},
		"check answer": {encodeCheckAnswer([]uint64{0, 259}, 3), "080110031a03008302"},
	} {
		if got := hex.EncodeToString(c.raw); got != c.want {
			t.Errorf("%s: got %s, want %s", name, got, c.want)
		}
	}
}

func TestMessagesOfAnotherVersionAreRefused(t *testing.T) {
	newer := encode(&repairpb.ReportRequest{Version: rangesVersion + 1})
	for name, read := range map[string]func([]byte) error{
		"digest request": func(b []byte) error { _, _, _, err := decodeDigestRequest(b); return err },
		"digest answer":  func(b []byte) error { _, err := decodeDigestAnswer(b, 1); return err },
		"list request":   func(b []byte) error { _, _, _, err := decodeListRequest(b); return err },
		"list answer":    func(b []byte) error { _, _, err := decodeListAnswer(b, beginOf([]span{everything})); return err },
		"check request":  func(b []byte) error { _, _, err := decodeCheckRequest(b); return err },
		"check answer":   func(b []byte) error { _, _, err := decodeCheckAnswer(b, 0); return err },
		"suspects":       func(b []byte) error { _, err := decodeSuspectRequest(b); return err },
		"report":         func(b []byte) error { _, err := decodeReport(b); return err },
		"round":          func(b []byte) error { _, err := decodeRound(b); return err },
		"partition":      func(b []byte) error { _, _, err := decodePartition(b); return err },
	} {
		if err := read(newer); !errors.Is(err, ErrVersion) {
			t.Errorf("%s: got error %v, want ErrVersion", name, err)
		}
	}
}

// A list out of order would make a comparison wrong without a word.
func TestListsOutOfPlaceAreRefused(t *testing.T) {
	at := func(first byte, bucket id.Bucket) named {
		return named{Address: block.Address{Bucket: bucket, Hash: id.Hash{first}}, size: 1}
	}
	want := place{at(2, 5).Address, []span{{id.Hash{1}, id.Hash{6}}, {id.Hash{8}, id.Hash{9}}}}
	for name, c := range map[string]struct {
		page []named
		more bool
		ok   bool
	}{
		"in order":               {[]named{at(2, 5), at(2, 6), at(9, 0)}, true, true},
		"empty":                  {nil, false, true},
		"empty, and more":        {nil, true, false},
		"before its begin":       {[]named{at(2, 4)}, false, false},
		"between two ranges":     {[]named{at(6, 0), at(7, 0), at(8, 0)}, false, false},
		"before the first range": {[]named{at(0, 7)}, false, false},
		"behind its end":         {[]named{at(9, 0), at(10, 0)}, false, false},
		"falling":                {[]named{at(4, 0), at(3, 0)}, false, false},
		"twice":                  {[]named{at(4, 0), at(4, 0)}, false, false},
		"larger than any block":  {[]named{{Address: at(4, 0).Address, size: block.SizeMax + 1}}, false, false},
		"longer than a page may": {make([]named, pageMax+1), false, false},
	} {
		got, more, err := decodeListAnswer(encodeListAnswer(c.page, c.more), want)
		if (err == nil) != c.ok || err != nil && !errors.Is(err, ErrInvalid) {
			t.Errorf("%s: got error %v", name, err)
		}
		if c.ok && (len(got) != len(c.page) || more != c.more) {
			t.Errorf("%s: got %v", name, got)
		}
	}
}

func TestAReportTravelsWhole(t *testing.T) {
	at := time.UnixMilli(1_700_000_000_123)
	want := Report{
		Epoch: 3, Round: 5, Phase: Mend, Reason: "a peer returned", Begun: at, Held: 4, Compared: 3, Unknown: 1, Undecided: 2,
		Missing: Tally{5, 600}, Since: at.Add(time.Second), Fetching: Tally{1, 10}, Fetched: Tally{2, 20}, Rate: 1.5,
		Remaining: time.Minute, Lost: Tally{1, 7}, LostFirst: []block.Address{{Bucket: 9, Hash: id.Hash{1}}}, Suspects: 8,
		Replaced: 11,
		Proof:    Proof{at, at.Add(time.Hour), 2, Tally{100, 10_000}, 4, true},
		Partitions: []PartitionReport{{
			Partition: 7, Epoch: 3, At: at, Expected: Tally{50, 5000}, Missing: Tally{5, 600},
			Lost: Tally{1, 7}, Undecided: 1,
		}},
		Trouble: "no space",
	}
	got, err := decodeReport(encodeReport(&want))
	if err != nil || !reflect.DeepEqual(got, want) {
		t.Errorf("got %+v, error %v, want %+v", got, err, want)
	}
}

func TestAServerAnswersOnlyForReplicasThatItHas(t *testing.T) {
	w := newWorld(t, 2, 1)
	caller := w.nodes[0]
	request := encodeCheckRequest(id.FirstIndexGroup, nil)
	if _, err := caller.Call(t.Context(), w.nodes[1].id, methodCheck, request); !errors.Is(err, ErrNoReplica) {
		t.Errorf("without a replica: got error %v, want ErrNoReplica", err)
	}
	caller = w.nodes[1]
	for name, request := range map[string][]byte{
		"the system group": encodeCheckRequest(id.SystemGroup, nil),
		"no message":       {0xff},
		"too many":         encodeCheckRequest(id.FirstIndexGroup, make([]block.Address, checkMax+1)),
	} {
		if _, err := caller.Call(t.Context(), w.nodes[0].id, methodCheck, request); !errors.Is(err, ErrInvalid) {
			t.Errorf("%s: got error %v, want ErrInvalid", name, err)
		}
	}
}

// A replica that goes away between the barrier and the snapshot leaves nothing behind to be believed.
func TestAReplicaThatIsRemovedIsNotAnEmptyGroup(t *testing.T) {
	w := newWorld(t, 2, 1)
	w.put(1, "a", 3, nil)
	n := w.nodes[0]
	s := NewServer(n.db, &vanishing{n})
	if _, err := s.serveCheck(t.Context(), n.id, encodeCheckRequest(groupOfBucket(1), nil)); !errors.Is(err,
		ErrNoReplica) {
		t.Errorf("got error %v, want ErrNoReplica", err)
	}
}

// vanishing passes one barrier.
type vanishing struct{ n *testNode }

func (v *vanishing) Barrier(ctx context.Context, g id.Group) error {
	if v.n == nil {
		return raftgroup.ErrUnknownGroup
	}
	defer func() { v.n = nil }()
	return v.n.Barrier(ctx, g)
}

// removing wipes the state of a group's replica behind its first barrier, as a removal does.
type removing struct {
	n     *testNode
	group id.Group
	gone  atomic.Bool
}

func (r *removing) Barrier(ctx context.Context, g id.Group) error {
	if g != r.group {
		return r.n.Barrier(ctx, g)
	}
	if r.gone.Swap(true) {
		return raftgroup.ErrUnknownGroup
	}
	b := r.n.db.NewWriteBatch()
	defer b.Close()
	lower, upper := raftgroup.StateSpace(g).Bounds()
	return errors.Join(b.DeleteRange(lower, upper), b.Commit(false))
}

func FuzzDecoders(f *testing.F) {
	h := id.Hash{1, 2, 3}
	a := block.Address{Bucket: 5, Hash: h}
	f.Add(encodeDigestRequest(17, nil, partitionSpan(0, 1).split([]block.Address{a, {Hash: id.Hash{9}}}, 2)))
	f.Add(encodeDigestAnswer([]digest{{h, Tally{3, 4}}}))
	f.Add(encodeListRequest(17, nil, place{a, []span{{id.Hash{}, h}}}))
	f.Add(encodeListRequest(17, &Share{before: []byte{1, notHeld}, usual: 3, chosen: map[id.Bucket]int{5: 2}},
		place{a, []span{{id.Hash{}, h}}}))
	f.Add(encodeListAnswer([]named{{Address: a, size: 4}}, true))
	f.Add(encodeCheckRequest(17, []block.Address{a}))
	f.Add(encodeCheckAnswer([]uint64{0, 7}, 3))
	f.Add(encodeReport(&Report{
		Phase: Survey, LostFirst: []block.Address{a},
		Partitions: []PartitionReport{{Partition: 3}},
	}))
	f.Add(encodeRound(&round{phase: Mend, number: 4}))
	f.Add(encodePartition(3, &partition{missing: Tally{1, 2}}))
	f.Fuzz(func(t *testing.T, raw []byte) {
		if g, share, spans, err := decodeDigestRequest(raw); err == nil {
			g2, share2, again, err := decodeDigestRequest(encodeDigestRequest(g, share, spans))
			if err != nil || g2 != g || !reflect.DeepEqual(share2, share) || !reflect.DeepEqual(again, spans) {
				t.Errorf("digest request: %v, error %v, want %v", again, err, spans)
			}
		}
		if d, err := decodeDigestAnswer(raw, spansMax); err == nil {
			if again, err := decodeDigestAnswer(encodeDigestAnswer(d), spansMax); err != nil || !reflect.DeepEqual(again, d) {
				t.Errorf("digest answer: %v, error %v, want %v", again, err, d)
			}
		}
		if g, share, want, err := decodeListRequest(raw); err == nil {
			g2, share2, again, err := decodeListRequest(encodeListRequest(g, share, want))
			if err != nil || g2 != g || !reflect.DeepEqual(share2, share) || !reflect.DeepEqual(again, want) {
				t.Errorf("list request: %v, error %v, want %v", again, err, want)
			}
		}
		halves := beginOf([]span{partitionSpan(0, 2), partitionSpan(1, 2)})
		if page, more, err := decodeListAnswer(raw, halves); err == nil {
			again, more2, err := decodeListAnswer(encodeListAnswer(page, more), halves)
			if err != nil || more2 != more || !reflect.DeepEqual(again, page) {
				t.Errorf("list answer: %v, error %v, want %v", again, err, page)
			}
		}
		if g, list, err := decodeCheckRequest(raw); err == nil {
			if g2, again, err := decodeCheckRequest(encodeCheckRequest(g, list)); err != nil || g2 != g ||
				!reflect.DeepEqual(again, list) {
				t.Errorf("check request: %v, error %v, want %v", again, err, list)
			}
		}
		if sizes, epoch, err := decodeCheckAnswer(raw, 2); err == nil {
			if again, e2, err := decodeCheckAnswer(encodeCheckAnswer(sizes, epoch), 2); err != nil || e2 != epoch ||
				!reflect.DeepEqual(again, sizes) {
				t.Errorf("check answer: %v, error %v, want %v", again, err, sizes)
			}
		}
		if r, err := decodeReport(raw); err == nil {
			again, err := decodeReport(encodeReport(&r))
			if err != nil {
				t.Errorf("report: error %v", err)
			}
			if r.Rate == r.Rate && !reflect.DeepEqual(again, r) { // not a number is not itself
				t.Errorf("report: %+v, want %+v", again, r)
			}
		}
		if r, err := decodeRound(raw); err == nil {
			if again, err := decodeRound(encodeRound(&r)); err != nil || !reflect.DeepEqual(again, r) {
				t.Errorf("round: %+v, error %v, want %+v", again, err, r)
			}
		}
		if number, p, err := decodePartition(raw); err == nil {
			if n2, again, err := decodePartition(encodePartition(number, &p)); err != nil || n2 != number ||
				!reflect.DeepEqual(again, p) {
				t.Errorf("partition: %+v, error %v, want %+v", again, err, p)
			}
		}
	})
}

// The clock of the node is 20 hours behind.
func TestReportIsToldByTheReadersClock(t *testing.T) {
	asked := time.Now()
	node := asked.Add(-20 * time.Hour)
	r := Report{Now: node, Begun: node.Add(-time.Minute), Proof: Proof{
		Begun: node.Add(-time.Minute),
		Ended: node.Add(-time.Second),
	}}
	r.retell(asked)
	if !r.Now.Equal(asked) || !r.Proof.Ended.Equal(asked.Add(-time.Second)) || !r.Begun.Equal(asked.Add(-time.Minute)) ||
		!r.Since.IsZero() {
		t.Errorf("got %+v", r)
	}
}
