package item_test

import (
	"cmp"
	"fmt"
	"maps"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"

	gocmp "github.com/google/go-cmp/cmp"
	"github.com/google/go-cmp/cmp/cmpopts"

	"grange/internal/cluster/index/engine"
	"grange/internal/cluster/index/item"
)

// twin does slowly and plainly what the model does.
type twin struct {
	seq   uint64
	items map[[2]string]item.Item // by partition and key
}

func (tw *twin) change(c item.Change) (engine.Code, item.Result) {
	next := maps.Clone(tw.items)
	var failed []int
	touched := map[[2]string]bool{}
	for i, w := range c.Writes {
		at := [2]string{c.Partition, w.Key}
		old, there := next[at]
		switch w.Condition.Rule {
		case item.Absent:
			if there && !old.Deleted() {
				failed = append(failed, i)
				continue
			}
		case item.Always, item.Seen:
		case item.Unchanged:
			if !there || touched[at] || old.Revision != w.Condition.Revision {
				failed = append(failed, i)
				continue
			}
		}
		var values []item.Value
		for _, v := range old.Values {
			same := v.Deleted == w.Value.Deleted && string(v.Inline) == string(w.Value.Inline) &&
				slices.Equal(v.Extents, w.Value.Extents)
			if w.Condition.Rule == item.Seen && v.Revision > w.Condition.Revision && !same {
				values = append(values, v)
			}
		}
		if w.Value.Deleted && len(values) == 0 && (!there || old.Deleted()) {
			continue
		}
		value := w.Value
		value.Revision = tw.seq + 1
		next[at] = item.Item{Partition: at[0], Key: at[1], Revision: tw.seq + 1, Values: append(values, value)}
		touched[at] = true
	}
	switch {
	case len(failed) > 0:
		return engine.PreconditionFailed, item.Result{Failed: failed}
	case len(touched) == 0:
		return engine.OK, item.Result{Revision: tw.seq}
	}
	tw.items = next
	tw.seq++
	return engine.OK, item.Result{Revision: tw.seq}
}

// sorted are the items that f wants, in an order.
func (tw *twin) sorted(f func(item.Item) bool, order func(a, b item.Item) int) (out []item.Item) {
	for _, i := range tw.items {
		if f(i) {
			out = append(out, i)
		}
	}
	slices.SortFunc(out, order)
	return out
}

func byKey(a, b item.Item) int { return strings.Compare(a.Key, b.Key) }

func byChange(a, b item.Item) int {
	return cmp.Or(cmp.Compare(a.Revision, b.Revision), strings.Compare(a.Key, b.Key))
}

var (
	partitions = []string{"a", "ab", "a\x00", "\xff"}
	sortKeys   = []string{"", "k", "k/", "k/1", "k\x00", "k\xff", "\xff\xff", "z"}
)

func one[T any](r *rand.Rand, all []T) T { return all[r.IntN(len(all))] }

func randomChange(r *rand.Rand, tw *twin) item.Change {
	c := item.Change{Partition: one(r, partitions)}
	for range 1 + r.IntN(4) {
		w := item.Write{Key: one(r, sortKeys)}
		switch r.IntN(4) {
		case 0:
			w.Value = item.Value{Deleted: true}
		case 1:
			w.Value = inBlocks(one(r, []string{"A", "B", "C"}), "D")
		default:
			w.Value = text(one(r, []string{"", "1", "22", "333"}))
		}
		w.Condition.Rule = one(r, []item.Rule{item.Always, item.Absent, item.Unchanged, item.Seen, item.Seen, item.Seen})
		if w.Condition.Rule == item.Unchanged || w.Condition.Rule == item.Seen {
			w.Condition.Revision = tw.items[[2]string{c.Partition, w.Key}].Revision
			if r.IntN(3) == 0 {
				w.Condition.Revision = uint64(r.IntN(int(tw.seq) + 1))
			}
		}
		c.Writes = append(c.Writes, w)
	}
	return c
}

// TestItemsBehaveLikeTheirTwin applies random changes to both, and compares all that can be read.
func TestItemsBehaveLikeTheirTwin(t *testing.T) {
	for seed := range uint64(6) {
		t.Run(fmt.Sprint("seed ", seed), func(t *testing.T) {
			t.Parallel()
			r := rand.New(rand.NewPCG(seed, 0))
			w, tw := newWorld(t), &twin{items: map[[2]string]item.Item{}}
			codes := map[engine.Code]int{}
			for step := range 600 {
				c := randomChange(r, tw)
				wantCode, want := tw.change(c)
				code, got, _ := w.apply(c.Encode())
				codes[code]++
				if diff := gocmp.Diff(want, got, cmpopts.EquateEmpty()); diff != "" || code != wantCode {
					t.Fatalf("step %d: %v, want %v, for %+v (-twin +model):\n%s", step, code, wantCode, c, diff)
				}
				if step%20 == 0 {
					w.check()
					compareReads(t, r, w, tw)
				}
				if t.Failed() {
					t.Fatalf("step %d, after %+v", step, c)
				}
			}
			if codes[engine.OK] < 100 || codes[engine.PreconditionFailed] < 100 {
				t.Errorf("the changes are not random enough: %v", codes)
			}
		})
	}
}

func compareReads(t *testing.T, r *rand.Rand, w *world, tw *twin) {
	t.Helper()
	same := func(what string, want, got any) {
		t.Helper()
		if diff := gocmp.Diff(want, got, cmpopts.EquateEmpty()); diff != "" {
			t.Errorf("%s (-twin +model):\n%s", what, diff)
		}
	}
	for _, p := range partitions {
		key := one(r, sortKeys)
		found := w.ask(item.Read{Partition: p, Key: key}.Encode())
		same("read", tw.sorted(func(i item.Item) bool { return i.Partition == p && i.Key == key }, byKey), found.Items)

		span := item.WithPrefix(one(r, []string{"", "k", "k/", "\xff"}))
		if r.IntN(2) == 0 {
			span = span.And(item.Span{From: one(r, sortKeys), To: one(r, sortKeys), Bounded: r.IntN(2) == 0})
		}
		q := item.Range{
			Partition: p, Span: span, Reverse: r.IntN(2) == 0, Conflicts: r.IntN(4) == 0, Tombstones: r.IntN(2) == 0,
			Limit: 1 + r.IntN(4),
		}
		want := tw.sorted(func(i item.Item) bool {
			return i.Partition == p && span.Contains(i.Key) && (q.Tombstones || !i.Deleted()) &&
				(!q.Conflicts || len(i.Values) > 1)
		}, byKey)
		if q.Reverse {
			slices.Reverse(want)
		}
		same(fmt.Sprintf("range %+v", q), want, readAll(t, w, q))

		since := uint64(r.IntN(int(tw.seq) + 1))
		want = tw.sorted(func(i item.Item) bool {
			return i.Partition == p && span.Contains(i.Key) && i.Revision > since
		}, byChange)
		same(fmt.Sprintf("changes since %d", since), want, readChanges(t, w, item.Changes{
			Partition: p, Span: span, Since: since, Limit: 1 + r.IntN(4),
		}))
	}
	compareCounts(t, w, tw)
}

// compareCounts wants that the counts of partitions, and of the bucket, are those of the items.
func compareCounts(t *testing.T, w *world, tw *twin) {
	t.Helper()
	counts := map[string]*item.Partition{}
	for at, i := range tw.items {
		c := counts[at[0]]
		if c == nil {
			c = &item.Partition{Key: at[0]}
			counts[at[0]] = c
		}
		if !i.Deleted() {
			c.Items++
		}
		if len(i.Values) > 1 {
			c.Conflicts++
		}
		for _, v := range i.Values {
			if !v.Deleted {
				c.Values++
				c.Bytes += v.Size
			}
		}
	}
	var want []item.Partition
	var items, bytes int64
	for _, p := range slices.Sorted(maps.Keys(counts)) {
		if counts[p].Items > 0 {
			want = append(want, *counts[p])
			items += counts[p].Items
			bytes += counts[p].Bytes
		}
	}
	got := w.ask(item.Partitions{Limit: 100}.Encode()).Partitions
	if diff := gocmp.Diff(want, got, cmpopts.EquateEmpty()); diff != "" {
		t.Errorf("partitions (-twin +model):\n%s", diff)
	}
	view := engine.NewView(space, w.db)
	if s, err := view.Stats(bucket); err != nil || s.Items != items || s.ItemBytes != bytes {
		t.Errorf("the bucket counts %d items of %d bytes, %v; want %d of %d", s.Items, s.ItemBytes, err, items, bytes)
	}
}

// readAll reads a range to its end, page by page.
func readAll(t *testing.T, w *world, q item.Range) (all []item.Item) {
	t.Helper()
	for {
		a := w.ask(q.Encode())
		all = append(all, a.Items...)
		switch {
		case !a.More:
			return all
		case q.Reverse:
			q.Span.To, q.Span.Bounded = a.Next+"\x00", true
		default:
			q.Span.From = a.Next
		}
		if len(all) > 100 {
			t.Fatalf("the range %+v has no end", q)
		}
	}
}

func readChanges(t *testing.T, w *world, q item.Changes) (all []item.Item) {
	t.Helper()
	for {
		a := w.ask(q.Encode())
		all = append(all, a.Items...)
		if !a.More {
			return all
		}
		if a.Revision <= q.Since {
			t.Fatalf("the changes %+v go on at %d", q, a.Revision)
		}
		q.Since = a.Revision
	}
}
