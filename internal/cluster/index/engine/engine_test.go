package engine_test

import (
	"errors"
	"fmt"
	"testing"

	"grange/internal/cluster/block"
	"grange/internal/cluster/index/engine"
	"grange/internal/cluster/index/engine/enginetest"
	"grange/internal/cluster/index/indexpb"
	"grange/internal/lib/id"
	"grange/internal/lib/kv"
	"grange/internal/lib/kv/mem"
	"grange/internal/raft/raftgroup"
)

// table is that of the smallest data model: a row names blocks.
const table = 'z'

// world is one replica with that model.
type world struct {
	t     *testing.T
	db    kv.Store
	group *engine.Group
	space kv.Space
	index uint64
}

func newWorld(t *testing.T) *world {
	space := raftgroup.StateSpace(id.FirstIndexGroup)
	w := &world{t: t, db: mem.New(), group: engine.NewGroup(space), space: space}
	w.group.Forget()
	return w
}

func (w *world) view() engine.View { return engine.NewView(w.space, w.db) }

// apply carries out a command, and checks what must always hold.
func (w *world) apply(cmd *indexpb.Command, run func(*engine.Tx, *indexpb.Command) (*indexpb.Result,
	error),
) engine.Code {
	w.t.Helper()
	w.index++
	b := w.db.NewBatch()
	r, err := w.group.Apply(b, raftgroup.Entry{Index: w.index}, cmd, run)
	if err != nil {
		w.t.Fatal(err)
	}
	if err := b.Commit(false); err != nil {
		w.t.Fatal(err)
	}
	enginetest.Check(w.t, w.db, w.space, w.named)
	return engine.Code(r.GetCode())
}

// in carries out a change of a bucket.
func (w *world) in(b id.Bucket, run func(*engine.Tx) (*indexpb.Result, error)) engine.Code {
	w.t.Helper()
	return w.apply(new(indexpb.Command), func(tx *engine.Tx, _ *indexpb.Command) (*indexpb.Result, error) {
		return tx.WithBucket(b, func() (*indexpb.Result, error) { return run(tx) })
	})
}

// own carries out a command of the engine.
func (w *world) own(c interface{ ToPB(m *indexpb.Command) }) {
	w.t.Helper()
	cmd := new(indexpb.Command)
	c.ToPB(cmd)
	none := func(engine.Keys, *indexpb.Release) ([]byte, error) { return nil, errors.New("there are no objects") }
	if code := w.apply(cmd, func(tx *engine.Tx, cmd *indexpb.Command) (*indexpb.Result, error) {
		return engine.Apply(tx, cmd, none)
	}); code != engine.OK {
		w.t.Fatalf("%T: got %s", c, code)
	}
}

func (w *world) named(v engine.View) map[block.Address]uint64 {
	count := make(map[block.Address]uint64)
	for _, row := range enginetest.Rows(w.t, v, table) {
		b, _, err := engine.CutBucket(row.Tail)
		if err != nil {
			w.t.Fatal(err)
		}
		var p indexpb.Payload
		row.Into(w.t, &p)
		for _, e := range p.Extents {
			count[block.Address{Bucket: b, Hash: id.Hash(e.Hash)}]++
		}
	}
	return count
}

func extents(n int) (out []engine.Extent) {
	for i := range n {
		out = append(out, engine.Extent{Hash: id.Hash{byte(i), byte(i >> 8), 1}, Size: 10, Length: 10})
	}
	return out
}

// put stores a row that names the blocks.
func put(text string, blocks []engine.Extent, w engine.Writer) func(*engine.Tx) (*indexpb.Result, error) {
	return func(tx *engine.Tx) (*indexpb.Result, error) {
		claimed, refusal, err := tx.Claim(blocks, w)
		if err != nil || refusal != nil {
			return refusal, err
		}
		row := tx.OfText(table, tx.Bucket(), text)
		if err := tx.Set(row, &indexpb.Payload{Extents: engine.ExtentsToPB(blocks)}); err != nil {
			return nil, err
		}
		return engine.Accept(), tx.Refer(claimed)
	}
}

// remove deletes a row that names the blocks.
func remove(text string, blocks []engine.Extent) func(*engine.Tx) (*indexpb.Result, error) {
	return func(tx *engine.Tx) (*indexpb.Result, error) {
		if err := tx.Delete(tx.OfText(table, tx.Bucket(), text)); err != nil {
			return nil, err
		}
		return engine.Accept(), tx.Release(blocks)
	}
}

// TestWideValueIsReleasedInSteps deletes more blocks at once than one command may drop.
func TestWideValueIsReleasedInSteps(t *testing.T) {
	w := newWorld(t)
	wide, small := extents(1500), extents(2)
	w.in(1, put("wide", wide, &indexpb.Put{}))
	w.in(1, put("small", small, &indexpb.Put{}))
	w.in(1, remove("small", small))
	w.in(1, remove("wide", wide))
	for _, want := range []uint64{1100, 700, 300, 0} {
		w.own(engine.Release{Max: 400})
		got := uint64(0)
		v := w.view()
		if err := v.EachReferenced(id.Hash{}, func(engine.Referenced) bool { got++; return true }); err != nil ||
			got != want {
			t.Errorf("%d blocks are named, %v, want %d", got, err, want)
		}
	}
	v := w.view()
	if n, err := v.ReleaseQueueLen(); n != 0 || err != nil {
		t.Errorf("%d entries wait for release, %v", n, err)
	}
}

// TestWriterFromBeforeACondemnIsRefused is the rule that keeps deleted blocks out of records, for any model.
func TestWriterFromBeforeACondemnIsRefused(t *testing.T) {
	w := newWorld(t)
	blocks := extents(1)
	w.in(1, put("a", blocks, &indexpb.Put{}))
	w.in(1, remove("a", blocks))
	w.own(engine.Condemn{Blocks: []block.Address{{Bucket: 1, Hash: blocks[0].Hash}}, KeepEpochs: 9})
	if code := w.in(1, put("a", blocks, &indexpb.Put{})); code != engine.EpochTooOld {
		t.Errorf("got %s, want %s", code, engine.EpochTooOld)
	}
	if code := w.in(1, put("a", blocks, &indexpb.Put{Epoch: 1})); code != engine.OK {
		t.Errorf("a newer writer: got %s", code)
	}
	w.own(engine.RequireLayout{Layout: 3})
	if code := w.in(1, put("b", blocks, &indexpb.Put{Epoch: 1, Layout: 2})); code != engine.OldLayout {
		t.Errorf("blocks of an old layout: got %s, want %s", code, engine.OldLayout)
	}
}

func TestObjectsAndItemsShareTheLimits(t *testing.T) {
	w := newWorld(t)
	w.in(1, func(tx *engine.Tx) (*indexpb.Result, error) {
		s := tx.State()
		s.Objects, s.Bytes, s.Items, s.ItemBytes = 2, 30, 3, 60
		for _, c := range []struct {
			limits        engine.Limits
			bytes, things int64
			want          bool
		}{
			{engine.Limits{}, 1 << 40, 1 << 40, false},
			{engine.Limits{Bytes: 100}, 10, 1, false},
			{engine.Limits{Bytes: 100}, 11, 1, true},
			{engine.Limits{Bytes: 50}, 0, 1, false},
			{engine.Limits{Objects: 6}, 11, 1, false},
			{engine.Limits{Objects: 5}, 11, 1, true},
			{engine.Limits{Objects: 1}, 11, 0, false},
		} {
			if got := tx.OverQuota(c.limits, c.bytes, c.things); got != c.want {
				t.Errorf("%+v, %d bytes and %d things more: got %t", c.limits, c.bytes, c.things, got)
			}
		}
		return engine.Accept(), nil
	})
	v := w.view()
	if s, err := v.Stats(1); err != nil || s.Items != 3 || s.ItemBytes != 60 {
		t.Errorf("the counts were not kept: %+v, %v", s, err)
	}
}

func TestRowsAreWalkedBothWays(t *testing.T) {
	w := newWorld(t)
	for _, text := range []string{"a", "b\x00", "c"} {
		w.in(7, put(text, nil, &indexpb.Put{}))
	}
	v := w.view()
	prefix := v.InBucket(table, 7)
	var got []string
	note := func(row, _ []byte) (bool, error) {
		_, rest, err := engine.CutBucket(v.Tail(row))
		if err != nil {
			return false, err
		}
		text, _, err := engine.CutText(rest)
		got = append(got, text)
		return len(got) != 5, err
	}
	if err := errors.Join(v.Walk(prefix, kv.PrefixEnd(prefix), note),
		v.WalkBack(prefix, kv.PrefixEnd(prefix), note)); err != nil {
		t.Fatal(err)
	}
	if want := []string{"a", "b\x00", "c", "c", "b\x00"}; fmt.Sprintf("%q", got) != fmt.Sprintf("%q", want) {
		t.Errorf("got %q, want %q", got, want)
	}
}
