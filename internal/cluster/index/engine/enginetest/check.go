// Package enginetest checks the rows of package engine in tests: each data model's tests call [Check] after each step.
package enginetest

import (
	"encoding/binary"
	"errors"
	"fmt"
	"slices"
	"testing"

	"github.com/google/go-cmp/cmp"
	"google.golang.org/protobuf/proto"

	"grange/internal/cluster/block"
	"grange/internal/cluster/index/engine"
	"grange/internal/cluster/index/indexpb"
	"grange/internal/lib/id"
	"grange/internal/lib/kv"
)

// Row is a row of the state.
type Row struct {
	Tail  []byte // of its key, behind the table byte
	Value []byte
}

// Rows are all rows of a table.
func Rows(t testing.TB, v engine.View, table byte) (out []Row) {
	t.Helper()
	lower := v.InBucket(table, 0)[:len(v.InBucket(table, 0))-8]
	err := v.Walk(lower, kv.PrefixEnd(lower), func(key, value []byte) (bool, error) {
		out = append(out, Row{slices.Clone(v.Tail(key)), slices.Clone(value)})
		return true, nil
	})
	if err != nil {
		t.Fatal(err)
	}
	return out
}

// Into reads the value.
func (r Row) Into(t testing.TB, m proto.Message) {
	t.Helper()
	if err := engine.Decode(r.Value, m); err != nil {
		t.Fatal(err)
	}
}

// Count counts how often the rows of a data model name each block.
type Count func(v engine.View) map[block.Address]uint64

// Check recomputes everything that the engine stores twice, by reading the whole state. The data models tell what their
// rows name, those that wait for release included.
func Check(t testing.TB, r kv.Reader, space kv.Space, named ...Count) {
	t.Helper()
	v := engine.NewView(space, r)
	want := released(t, v)
	for _, count := range named {
		for a, n := range count(v) {
			want[a] += n
		}
	}
	checkReferences(t, v, want)
	checkQueue(t, v)
	checkOutboxes(t, v)
}

// released counts the extents that the engine keeps until they are released. Each of their rows is on the queue.
func released(t testing.TB, v engine.View) map[block.Address]uint64 {
	t.Helper()
	count := make(map[block.Address]uint64)
	waiting := make(map[string]bool)
	for _, row := range Rows(t, v, 'y') {
		b, _, err := engine.CutBucket(row.Tail)
		if err != nil {
			t.Fatal(err)
		}
		var p indexpb.Payload
		row.Into(t, &p)
		for _, e := range p.Extents {
			count[block.Address{Bucket: b, Hash: id.Hash(e.Hash)}]++
		}
		waiting[string(row.Tail)] = true
	}
	for _, row := range Rows(t, v, 'x') {
		var e indexpb.Release
		row.Into(t, &e)
		if e.Kind != indexpb.Release_EXTENTS {
			continue
		}
		tail := binary.BigEndian.AppendUint64(id.Bucket(e.Bucket).AppendKey(nil), e.Seq)
		tail = binary.BigEndian.AppendUint32(tail, e.Number)
		if !waiting[string(tail)] {
			t.Errorf("the release queue names extents at %x, which are not there", tail)
		}
		delete(waiting, string(tail))
	}
	for row := range waiting {
		t.Errorf("extents at %x are not on the release queue", row)
	}
	return count
}

// listed is the table that lists a block which nothing names, and its place there.
func listed(ref *indexpb.Reference, a block.Address) string {
	table, at := 'e', ref.Condemned
	switch {
	case ref.Condemned == 0:
		table, at = 'g', ref.Fell
	case ref.Deleted:
		table = 'f'
	}
	return fmt.Sprint(string(table), at, a)
}

func addressOf(t testing.TB, tail []byte) (a block.Address) {
	t.Helper()
	if len(tail) != len(a.Hash)+8 {
		t.Fatalf("block address of %d bytes", len(tail))
	}
	copy(a.Hash[:], tail)
	a.Bucket = id.Bucket(binary.BigEndian.Uint64(tail[len(a.Hash):]))
	return a
}

func checkReferences(t testing.TB, v engine.View, named map[block.Address]uint64) {
	t.Helper()
	got := make(map[block.Address]uint64)
	want := make(map[string]bool)
	for _, row := range Rows(t, v, 'r') {
		a := addressOf(t, row.Tail)
		var ref indexpb.Reference
		row.Into(t, &ref)
		if ref.Count == 0 {
			want[listed(&ref, a)] = true
			continue
		}
		got[a] = ref.Count
		if ref.Condemned > 0 || ref.Fell > 0 || ref.Deleted {
			t.Errorf("block %v is named %d times and also garbage or condemned", a, ref.Count)
		}
	}
	for a, n := range got {
		if found, err := v.Referenced(a); err != nil || found.Address != a || found.Count != n || found.Size == 0 {
			t.Errorf("block %v: %+v, error %v, want %d references", a, found, err, n)
		}
	}
	if diff := cmp.Diff(named, got); diff != "" {
		t.Errorf("references, counted and stored:\n%s", diff)
	}
	lists := make(map[string]bool)
	for _, table := range []byte{'g', 'e', 'f'} {
		for _, row := range Rows(t, v, table) {
			at, a := binary.BigEndian.Uint64(row.Tail), addressOf(t, row.Tail[8:])
			if found, err := v.Referenced(a); !errors.Is(err, engine.ErrNotFound) {
				t.Errorf("block %v, which nothing names: %+v, error %v", a, found, err)
			}
			lists[fmt.Sprint(string(rune(table)), at, a)] = true
		}
	}
	if diff := cmp.Diff(want, lists); diff != "" {
		t.Errorf("unnamed blocks by address and in the lists of garbage, condemned and deleted ones:\n%s", diff)
	}
}

func checkQueue(t testing.TB, v engine.View) {
	t.Helper()
	var group indexpb.Machine
	for _, row := range Rows(t, v, 'm') {
		row.Into(t, &group)
	}
	waiting := Rows(t, v, 'x')
	if int64(len(waiting)) != group.Releases {
		t.Errorf("%d entries wait for release, counted are %d", len(waiting), group.Releases)
	}
	for _, row := range waiting {
		if at := binary.BigEndian.Uint64(row.Tail); at < group.Released {
			t.Errorf("queue entry of command %d is before the queue's beginning at %d", at, group.Released)
		}
	}
}

// checkOutboxes counts what waits.
func checkOutboxes(t testing.TB, v engine.View) {
	t.Helper()
	waiting, first := map[string]uint64{}, map[string]uint64{}
	rows := Rows(t, v, 'a')
	for _, row := range rows {
		box, seq := string(row.Tail[:len(row.Tail)-8]), binary.BigEndian.Uint64(row.Tail[len(row.Tail)-8:])
		if waiting[box]++; waiting[box] == 1 {
			first[box] = seq
		}
	}
	for _, row := range Rows(t, v, 'o') {
		var box indexpb.Outbox
		row.Into(t, &box)
		if box.Waiting == 0 || box.Waiting != waiting[string(row.Tail)] || box.First > first[string(row.Tail)] {
			t.Errorf("outbox %x says %d events from %d on: there are %d from %d on", row.Tail, box.Waiting, box.First,
				waiting[string(row.Tail)], first[string(row.Tail)])
		}
		delete(waiting, string(row.Tail))
	}
	for box, n := range waiting {
		t.Errorf("%d events are in no outbox %x", n, box)
	}
	if n, _, err := v.Waiting(); err != nil || n != uint64(len(rows)) {
		t.Errorf("%d events wait, counted are %d, %v", len(rows), n, err)
	}
}
