package item_test

import (
	"testing"

	"grange/internal/cluster/block"
	"grange/internal/cluster/index"
	"grange/internal/cluster/index/engine"
	"grange/internal/cluster/index/engine/enginetest"
	"grange/internal/cluster/index/item"
	"grange/internal/cluster/index/item/itempb"
	"grange/internal/lib/id"
	"grange/internal/lib/kv"
	"grange/internal/lib/kv/mem"
	"grange/internal/raft/raftgroup"
	"grange/internal/raft/raftgroup/core"
)

const bucket = id.Bucket(7)

var space = raftgroup.StateSpace(id.FirstIndexGroup)

// world is one replica. Every command is checked for what must always hold.
type world struct {
	t       testing.TB
	db      kv.Store
	machine *index.Machine
	clock   core.Clock // that the leader writes
	index   uint64
}

func newWorld(t testing.TB) *world {
	w := &world{t: t, db: mem.New(), machine: index.NewMachine(space)}
	w.machine.Forget() // it remembers, as under a host
	return w
}

// apply carries out a command on items as the host would.
func (w *world) apply(body []byte) (engine.Code, item.Result, index.Result) {
	w.t.Helper()
	r := w.applyAny(index.ModelCommand{Model: item.Number, Bucket: bucket, Body: body, Needs: item.Needs})
	result, err := item.DecodeResult(r.Body)
	if err != nil {
		w.t.Fatal(err)
	}
	return r.Code, result, r
}

func (w *world) applyAny(c index.Command) index.Result {
	w.t.Helper()
	w.index++
	b := w.db.NewBatch()
	raw, err := w.machine.Apply(b, raftgroup.Entry{Index: w.index, Command: index.Encode(c), Clock: w.clock})
	if err != nil {
		w.t.Fatalf("apply %#v: %v", c, err)
	}
	if err := b.Commit(false); err != nil {
		w.t.Fatal(err)
	}
	r, err := index.DecodeResult(raw)
	if err != nil {
		w.t.Fatal(err)
	}
	return r
}

// change writes items, and wants that it is accepted.
func (w *world) change(partition string, writes ...item.Write) (revision uint64) {
	w.t.Helper()
	c := item.Change{Partition: partition, Writes: writes}
	code, r, _ := w.apply(c.Encode())
	if code != engine.OK {
		w.t.Fatalf("change %+v: %v", c, code)
	}
	return r.Revision
}

// ask answers a question about items.
func (w *world) ask(question []byte) item.Answer {
	w.t.Helper()
	view := index.NewView(space, w.db)
	a, err := view.Ask(index.ModelQuery{Model: item.Number, Bucket: bucket, Body: question})
	if err != nil {
		w.t.Fatal(err)
	}
	answer, err := item.DecodeAnswer(a.Body)
	if err != nil {
		w.t.Fatal(err)
	}
	return answer
}

func (w *world) check() {
	w.t.Helper()
	enginetest.Check(w.t, w.db, space, func(v engine.View) map[block.Address]uint64 {
		named := map[block.Address]uint64{}
		for _, row := range enginetest.Rows(w.t, v, 'i') {
			var stored itempb.Item
			row.Into(w.t, &stored)
			for _, value := range stored.Values {
				for _, e := range value.Extents {
					named[block.Address{Bucket: bucket, Hash: id.Hash(e.Hash)}]++
				}
			}
		}
		return named
	})
}

func text(s string) item.Value { return item.Value{Size: int64(len(s)), Inline: []byte(s)} }

// inBlocks is a value of whole blocks of ten bytes each, by their names.
func inBlocks(names ...string) (v item.Value) {
	for _, n := range names {
		e := engine.Extent{Size: 10, Length: 10}
		copy(e.Hash[:], n)
		v.Extents = append(v.Extents, e)
		v.Size += 10
	}
	return v
}

func write(key string, v item.Value) item.Write { return item.Write{Key: key, Value: v} }

func seen(key string, v item.Value, revision uint64) item.Write {
	return item.Write{Key: key, Value: v, Condition: item.Condition{Rule: item.Seen, Revision: revision}}
}
