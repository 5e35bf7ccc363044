package item_test

import (
	"errors"
	"strings"
	"testing"
	"time"

	"grange/internal/cluster/index"
	"grange/internal/cluster/index/engine"
	"grange/internal/cluster/index/item"
	"grange/internal/cluster/index/object"
	"grange/internal/lib/id"
	"grange/internal/raft/raftgroup/core"
)

func values(i item.Item) (out []string) {
	for _, v := range i.Values {
		if v.Deleted {
			out = append(out, "deleted")
		} else {
			out = append(out, string(v.Inline))
		}
	}
	return out
}

func (w *world) values(partition, key string) string {
	w.t.Helper()
	a := w.ask(item.Read{Partition: partition, Key: key}.Encode())
	if len(a.Items) == 0 {
		return "none"
	}
	return strings.Join(values(a.Items[0]), " ")
}

func TestWritersThatDidNotSeeEachOtherBothStay(t *testing.T) {
	w := newWorld(t)
	first := w.change("p", seen("k", text("bread"), 0))
	w.change("p", seen("k", text("milk"), first)) // Ada saw the first value
	w.change("p", seen("k", text("eggs"), first)) // so did Bob
	if got := w.values("p", "k"); got != "milk eggs" {
		t.Errorf("got %s", got)
	}
	both := w.ask(item.Read{Partition: "p", Key: "k"}.Encode())
	w.change("p", seen("k", text("milk, eggs"), both.Revision))
	if got := w.values("p", "k"); got != "milk, eggs" {
		t.Errorf("after the merge: %s", got)
	}
}

func TestAWriteBesideADeletionStays(t *testing.T) {
	w := newWorld(t)
	first := w.change("p", seen("k", text("old"), 0))
	w.change("p", seen("k", text("new"), first))
	w.change("p", seen("k", item.Value{Deleted: true}, first))
	if got := w.values("p", "k"); got != "new deleted" {
		t.Errorf("got %s", got)
	}
}

func TestChangeIsMadeAsAWholeOrNotAtAll(t *testing.T) {
	w := newWorld(t)
	at := w.change("p", write("there", text("1")))
	c := item.Change{Partition: "p", Writes: []item.Write{
		write("fresh", text("2")),
		{Key: "there", Value: text("3"), Condition: item.Condition{Rule: item.Absent}},
		{Key: "there", Value: text("3"), Condition: item.Condition{Rule: item.Unchanged, Revision: at - 1}},
		{Key: "there", Value: text("3"), Condition: item.Condition{Rule: item.Unchanged, Revision: at}},
	}}
	code, r, _ := w.apply(c.Encode())
	if code != engine.PreconditionFailed || len(r.Failed) != 2 || r.Failed[0] != 1 || r.Failed[1] != 2 {
		t.Errorf("got %v, %+v", code, r)
	}
	if got := w.values("p", "fresh"); got != "none" {
		t.Errorf("a refused change wrote %s", got)
	}
}

func TestNobodyFillsAnItemWithValuesThatNobodyMerges(t *testing.T) {
	w := newWorld(t)
	for i := range item.ValuesMax {
		w.change("p", seen("k", text(strings.Repeat("x", i)), 0))
	}
	c := item.Change{Partition: "p", Writes: []item.Write{seen("k", text("one more"), 0)}}
	if code, _, _ := w.apply(c.Encode()); code != engine.StateConflict {
		t.Errorf("got %v", code)
	}
	w.change("p", seen("k", text("merged"), w.ask(item.Read{Partition: "p", Key: "k"}.Encode()).Revision))
	if got := w.values("p", "k"); got != "merged" {
		t.Errorf("got %s", got)
	}
}

func TestItemsCountTowardsTheQuota(t *testing.T) {
	for name, c := range map[string]struct {
		write  item.Write
		limits engine.Limits
		want   engine.Code
	}{
		"too many bytes": {write("c", text("1")), engine.Limits{Bytes: 10}, engine.QuotaExceeded},
		"one too many":   {write("c", text("1")), engine.Limits{Objects: 2}, engine.QuotaExceeded},
		"in place":       {write("a", text("54321")), engine.Limits{Bytes: 10, Objects: 2}, engine.OK},
		"smaller":        {write("b", text("1")), engine.Limits{Bytes: 3}, engine.OK},
	} {
		w := newWorld(t)
		w.change("p", write("a", text("12345")), write("b", text("12345")))
		change := item.Change{Partition: "p", Writes: []item.Write{c.write}, Limits: c.limits}
		if code, _, _ := w.apply(change.Encode()); code != c.want {
			t.Errorf("%s: got %v, want %v", name, code, c.want)
		}
	}
}

func TestDeletionsAreForgottenAfterNinetyDaysAndNotSilently(t *testing.T) {
	w := newWorld(t)
	day := func(n int) core.Clock { return core.ClockAt(int64(n) * 24 * time.Hour.Milliseconds()) }
	w.clock = day(1)
	start := w.change("p", write("a", text("1")), write("b", text("2")))
	w.change("gone", write("a", text("1")))
	w.change("p", write("a", item.Value{Deleted: true}))
	w.change("gone", write("a", item.Value{Deleted: true}))
	purge := func(now core.Clock) int {
		w.clock = now
		code, r, _ := w.apply(item.Purge{Max: 10}.Encode())
		if code != engine.OK {
			t.Fatal(code)
		}
		w.check()
		return r.Purged
	}
	if n := purge(day(90)); n != 0 {
		t.Errorf("%d deletions were forgotten after 89 days", n)
	}
	if n := purge(core.NoTime); n != 0 {
		t.Errorf("%d deletions were forgotten by a leader that knows no time", n)
	}
	since := item.Changes{Partition: "p", Since: start, Limit: 10}
	if a := w.ask(since.Encode()); a.TooOld || len(a.Items) != 1 || !a.Items[0].Deleted() {
		t.Errorf("before: %+v", a)
	}
	if n := purge(day(92)); n != 2 {
		t.Errorf("%d deletions were forgotten after 91 days, want 2", n)
	}
	if got := w.values("p", "a"); got != "none" {
		t.Errorf("got %s", got)
	}
	for _, partition := range []string{"p", "gone"} {
		if a := w.ask(item.Changes{Partition: partition, Since: start, Limit: 10}.Encode()); !a.TooOld {
			t.Errorf("whoever watches %s since before is not told: %+v", partition, a)
		}
		if a := w.ask(item.Changes{Partition: partition, Limit: 10}.Encode()); a.TooOld {
			t.Errorf("from the beginning on nothing is missed in %s", partition)
		}
	}
}

func TestBucketWithItemsIsNotDeleted(t *testing.T) {
	w := newWorld(t)
	w.change("p", write("a", text("1")))
	if r := w.applyAny(index.SealBucket{Bucket: bucket}); r.Code != engine.NotEmpty {
		t.Errorf("got %v", r.Code)
	}
	w.change("p", write("a", item.Value{Deleted: true}))
	if r := w.applyAny(index.SealBucket{Bucket: bucket}); r.Code != engine.OK {
		t.Errorf("got %v", r.Code)
	}
	w.check()
	c := item.Change{Partition: "p", Writes: []item.Write{write("a", text("1"))}}
	if code, _, _ := w.apply(c.Encode()); code != engine.BucketSealed {
		t.Errorf("a write to a deleted bucket: %v", code)
	}
}

func TestImportedItemsAreThoseThatWereExported(t *testing.T) {
	from, to := newWorld(t), newWorld(t)
	from.change("p", write("a", text("1")), write("b", inBlocks("A", "B")))
	from.change("q", seen("", text("x"), 0), seen("", text("y"), 0))
	from.change("p", write("a", item.Value{Deleted: true}))
	var all []item.Item
	for q := (item.Export{Limit: 1}); ; {
		a := from.ask(q.Encode())
		all = append(all, a.Items...)
		if !a.More {
			break
		}
		q.Partition, q.Key = all[len(all)-1].Partition, all[len(all)-1].Key
	}
	if len(all) != 3 {
		t.Fatalf("%d items were exported", len(all))
	}
	c := item.Import{Items: all}
	if code, _, _ := to.apply(c.Encode()); code != engine.Invalid {
		t.Errorf("revisions that are still to come were accepted: %v", code)
	}
	to.applyAny(object.BeginImport{Bucket: bucket, LastSeq: 9})
	for range 2 { // the second is a repetition
		if code, _, _ := to.apply(c.Encode()); code != engine.OK {
			t.Fatal(code)
		}
	}
	to.check()
	for _, i := range all {
		want, got := from.values(i.Partition, i.Key), to.values(i.Partition, i.Key)
		if want != got {
			t.Errorf("%q %q: got %s, want %s", i.Partition, i.Key, got, want)
		}
	}
	if a := to.ask(item.Changes{Partition: "p", Limit: 9}.Encode()); len(a.Items) != 2 {
		t.Errorf("changes from the beginning on: %+v", a)
	}
	first := to.ask(item.Changes{Partition: "p", Limit: 1}.Encode())
	next := item.Changes{Partition: "p", Limit: 1, Since: first.Revision, Began: first.Began}
	if a := to.ask(next.Encode()); len(first.Items) != 1 || a.TooOld || len(a.Items) != 1 {
		t.Errorf("who reads from the beginning on, page by page, gets %+v and then %+v", first, a)
	}
	for _, partition := range []string{"p", "lost"} {
		if a := to.ask(item.Changes{Partition: partition, Since: all[1].Revision, Limit: 9}.Encode()); !a.TooOld {
			t.Errorf("whoever watched %s before is not told that all is to be read anew: %+v", partition, a)
		}
	}
}

func TestPartitionThatComesBackStillSaysWhatIsForgotten(t *testing.T) {
	w := newWorld(t)
	w.clock = core.ClockAt(1)
	start := w.change("p", write("a", text("1")))
	w.change("p", write("a", item.Value{Deleted: true}))
	w.clock = core.ClockAt(item.KeepDeleted.Milliseconds() + 2)
	if _, r, _ := w.apply(item.Purge{Max: 10}.Encode()); r.Purged != 1 {
		t.Fatalf("%d deletions were forgotten", r.Purged)
	}
	w.change("p", write("b", text("2")))
	if a := w.ask(item.Changes{Partition: "p", Since: start, Limit: 10}.Encode()); !a.TooOld {
		t.Errorf("whoever watches since before is not told of the deletion: %+v", a)
	}
}

// FuzzCommands applies commands that nobody sent: none may panic, or leave the state contradicting itself.
func FuzzCommands(f *testing.F) {
	change := item.Change{Partition: "p", Writes: []item.Write{write("k", text("1")), write("l", inBlocks("A"))}}
	f.Add(change.Encode())
	f.Add(item.Purge{Max: 3}.Encode())
	imported := item.Import{Items: []item.Item{{Partition: "p", Key: "k", Revision: 1, Values: []item.Value{text("1")}}}}
	f.Add(imported.Encode())
	f.Fuzz(func(t *testing.T, body []byte) {
		w := newWorld(t)
		w.change("p", write("k", text("0")))
		b := w.db.NewBatch()
		defer b.Close()
		command := index.Encode(index.ModelCommand{Model: item.Number, Bucket: bucket, Body: body})
		_, err := w.machine.Apply(b, core.Entry{Index: 2, Command: command})
		if err != nil {
			if !errors.Is(err, engine.ErrFormat) && !errors.Is(err, engine.ErrCorrupt) {
				t.Errorf("an error of another kind: %v", err)
			}
			return
		}
		if err := b.Commit(false); err != nil {
			t.Fatal(err)
		}
		w.check()
	})
}

// FuzzQuestions asks what nobody asks.
func FuzzQuestions(f *testing.F) {
	f.Add(item.Read{Partition: "p", Key: "k"}.Encode())
	f.Add(item.Range{Partition: "p", Limit: 3, Reverse: true}.Encode())
	f.Add(item.Partitions{Limit: 3}.Encode())
	f.Add(item.Changes{Partition: "p", Limit: 3}.Encode())
	f.Add(item.Export{Limit: 3}.Encode())
	f.Fuzz(func(t *testing.T, question []byte) {
		w := newWorld(t)
		w.change("p", write("k", text("0")), write("l", item.Value{Deleted: true}))
		_, _ = item.Model{}.Ask(engine.NewView(space, w.db), id.Bucket(7), question)
	})
}
