package store_test

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"testing"
	"time"

	"grange/internal/cluster/catalog"
	"grange/internal/cluster/index"
	"grange/internal/cluster/index/item"
	"grange/internal/lib/id"
	"grange/internal/lib/seal"
	"grange/internal/raft/raftgroup/core"
	"grange/internal/raft/raftgroup/grouptest"
	"grange/internal/store"
	"grange/internal/store/storetest"
)

func writeItem(key, data string) store.ItemWrite {
	return store.ItemWrite{Key: key, Data: []byte(data)}
}

func changeItems(t *testing.T, s *storetest.Parts, b *catalog.Bucket, partition string, w ...store.ItemWrite) uint64 {
	t.Helper()
	revision, err := s.ChangeItems(t.Context(), b, store.ItemChange{Partition: partition, Writes: w})
	if err != nil {
		t.Fatal(err)
	}
	return revision
}

// everywhere runs a test on one node, on a node without replicas, and with encryption.
func everywhere(t *testing.T, test func(t *testing.T, s *storetest.Parts)) {
	ring := seal.NewRing(seal.NewKey())
	t.Run("one node", func(t *testing.T) { test(t, storetest.New(t)) })
	t.Run("through a gateway", func(t *testing.T) { test(t, storetest.Through(t)) })
	t.Run("encrypted", func(t *testing.T) { test(t, storetest.New(t, storetest.WithRing(ring))) })
}

func TestItemsAreReadAsTheyWereWritten(t *testing.T) {
	everywhere(t, func(t *testing.T, s *storetest.Parts) {
		b := s.Bucket(t, "box")
		contents := map[string][]byte{
			"empty": {}, "small": []byte("milk"), "inline": bytes.Repeat([]byte("a"), item.InlineMax),
			"in a block": bytes.Repeat([]byte("b"), item.InlineMax+1), "largest": bytes.Repeat([]byte("c"), item.ValueMax),
		}
		var writes []store.ItemWrite
		for key, data := range contents {
			writes = append(writes, store.ItemWrite{Key: key, Data: data})
		}
		revision := changeItems(t, s, b, "p", writes...)
		for key, want := range contents {
			got, err := s.Item(t.Context(), b, "p", key, store.ItemReader{})
			if err != nil || got.Revision != revision || len(got.Values) != 1 || !bytes.Equal(got.Values[0].Data, want) {
				t.Errorf("%s: %d values at %d, %v", key, len(got.Values), got.Revision, err)
			}
		}
		if _, err := s.Item(t.Context(), b, "p", "none", store.ItemReader{}); !errors.Is(err, store.ErrNoItem) {
			t.Errorf("an item that never was: %v", err)
		}
		stats, err := s.Stats(t.Context(), b)
		if err != nil || stats.Items != 5 {
			t.Errorf("the bucket counts %+v, %v", stats, err)
		}
	})
}

func TestChangeThatIsRefusedNamesTheItems(t *testing.T) {
	s := storetest.New(t)
	b := s.Bucket(t, "box")
	changeItems(t, s, b, "p", writeItem("there", "1"))
	absent := item.Condition{Rule: item.Absent}
	_, err := s.ChangeItems(t.Context(), b, store.ItemChange{Partition: "p", Writes: []store.ItemWrite{
		{Key: "fresh", Data: []byte("2"), Condition: absent}, {Key: "there", Data: []byte("2"), Condition: absent},
	}})
	refused, ok := errors.AsType[*store.ConditionError](err)
	if !ok || !errors.Is(err, store.ErrPrecondition) || len(refused.Failed) != 1 || refused.Failed[0] != 1 {
		t.Errorf("got %v", err)
	}
	_, err = s.ChangeItems(t.Context(), b, store.ItemChange{Partition: "p", Writes: []store.ItemWrite{
		{Key: "huge", Data: make([]byte, item.ValueMax+1)},
	}})
	if !errors.Is(err, store.ErrTooLarge) {
		t.Errorf("a value that is too large: %v", err)
	}
}

// awaitItems waits until items changed, or ctx ends.
func awaitItems(
	ctx context.Context, s *storetest.Parts, b *catalog.Bucket, w *store.ItemWatch,
) (page *store.ItemPage, err error) {
	defer w.Close()
	page, err = s.WatchItems(ctx, b, w)
	for err == nil && len(page.Items) == 0 {
		woken := make(chan struct{}, 2)
		w.Wait(time.Now().Add(time.Hour), func() { woken <- struct{}{} }) //nolint:contextcheck // Close ends it
		select {
		case <-woken:
			page, err = s.LookAgain(ctx, b, w)
		case <-ctx.Done():
			return page, nil
		}
	}
	return page, err
}

func TestWhoWaitsForItemsIsToldOfEachChange(t *testing.T) {
	everywhere(t, func(t *testing.T, s *storetest.Parts) {
		b := s.Bucket(t, "box")
		since := changeItems(t, s, b, "p", writeItem("k", "0"))
		ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
		defer cancel()
		asked := 0
		for n := range 3 {
			go func() {
				time.Sleep(5 * time.Millisecond)
				_, err := s.ChangeItems(ctx, b, store.ItemChange{
					Partition: "p", Writes: []store.ItemWrite{writeItem("k", fmt.Sprint(n))},
				})
				if err != nil {
					t.Error(err)
				}
				for _, n := range s.All() { // replicas in memory apply when they are asked
					_, _ = n.ItemRevisions(ctx, b, item.Range{Partition: "p"})
				}
			}()
			page, err := awaitItems(ctx, s, b, &store.ItemWatch{
				Changes:   item.Changes{Partition: "p", Since: since, Limit: 10},
				Permitted: func(*store.Store) error { asked++; return nil },
			})
			if err != nil || len(page.Items) != 1 || string(page.Items[0].Values[0].Data) != fmt.Sprint(n) {
				t.Fatalf("change %d: %+v, %v", n, page, err)
			}
			since = page.Revision
		}
		if asked == 0 {
			t.Error("nobody was asked whether the changes may be shown")
		}
	})
}

// A replica can tell of a change, and be behind the one that was read before: it is asked without a barrier.
func TestWhoWaitsIsNotShownWhatIsOlder(t *testing.T) {
	everywhere(t, func(t *testing.T, s *storetest.Parts) {
		b, key := s.Bucket(t, "box"), "k"
		since := changeItems(t, s, b, "p", writeItem(key, "0"))
		for name, w := range map[string]*store.ItemWatch{
			"a range": {Changes: item.Changes{Partition: "p", Limit: 10}},
			"an item": {Changes: item.Changes{Partition: "p"}, Key: &key},
		} {
			w.Since, w.Permitted = since, func(*store.Store) error { return nil }
			if page, err := s.WatchItems(t.Context(), b, w); err != nil || len(page.Items) > 0 {
				t.Fatalf("%s: at first: %+v, %v", name, page, err)
			}
			woken := make(chan struct{}, 2)
			w.Wait(time.Now().Add(time.Hour), func() { woken <- struct{}{} })
			since = changeItems(t, s, b, "p", store.ItemWrite{Key: key, Data: []byte("1")})
			for _, n := range s.All() { // replicas in memory apply when they are asked
				_, _ = n.ItemRevisions(t.Context(), b, item.Range{Partition: "p"})
			}
			<-woken
			w.Since = since + 10 // as if that had been read elsewhere
			page, err := s.LookAgain(t.Context(), b, w)
			if err != nil || len(page.Items) > 0 || w.Since != since+10 {
				t.Errorf("%s: got %+v, %v, and waits from %d on", name, page, err, w.Since)
			}
			w.Close()
		}
	})
}

// Where there is no replica, the answer comes with the news: to ask for it would take a round trip more.
func TestAnswerComesAheadWhereThereIsNoReplica(t *testing.T) {
	s := storetest.Through(t)
	b := s.Bucket(t, "box")
	changeItems(t, s, b, "p", writeItem("k", "0"))
	woken := make(chan struct{}, 1)
	q := index.ModelQuery{Model: item.Number, Bucket: b.ID, Body: item.Read{Partition: "p", Key: "k"}.Encode()}
	a := s.Replicas.Ahead(b.Group("p"), item.Topic(b.ID, "p"), q, func() { woken <- struct{}{} })
	defer a.Stop()
	if _, ok := a.Answer(false); ok {
		t.Fatal("there is an answer before anything changed")
	}
	for waiting := true; waiting; { // until the question has arrived there
		changeItems(t, s, b, "p", writeItem("k", "1"))
		for _, n := range s.All() { // replicas in memory apply when they are asked
			_, _ = n.ItemRevisions(t.Context(), b, item.Range{Partition: "p"})
		}
		select {
		case <-woken:
			waiting = false
		case <-time.After(10 * time.Millisecond):
		}
	}
	answer, ok := a.Answer(true)
	if !ok {
		t.Fatal("woken without an answer")
	}
	items, err := item.DecodeAnswer(answer.Body)
	if err != nil || len(items.Items) != 1 || string(items.Items[0].Values[0].Inline) != "1" {
		t.Errorf("got %+v, %v", items, err)
	}
	if here := storetest.New(t); here.Replicas.Ahead(b.Group("p"), 1, q, func() {}) != nil {
		t.Error("a node with a replica asks others")
	}
}

func TestNothingIsShownToWhoMayNotSeeItAnyMore(t *testing.T) {
	s := storetest.New(t)
	b := s.Bucket(t, "box")
	taken := errors.New("the key was disabled")
	go func() {
		time.Sleep(5 * time.Millisecond)
		_, _ = s.ChangeItems(t.Context(), b, store.ItemChange{Partition: "p", Writes: []store.ItemWrite{writeItem("k", "1")}})
	}()
	q := item.Changes{Partition: "p", Limit: 10}
	page, err := awaitItems(t.Context(), s, b, &store.ItemWatch{
		Changes: q, Permitted: func(*store.Store) error { return taken },
	})
	if !errors.Is(err, taken) || page != nil {
		t.Errorf("got %+v, %v", page, err)
	}
}

func TestWaitingForItemsEndsWithoutAChange(t *testing.T) {
	s := storetest.New(t)
	b := s.Bucket(t, "box")
	since := changeItems(t, s, b, "p", writeItem("k", "0"))
	changeItems(t, s, b, "other", writeItem("k", "0"))
	ctx, cancel := context.WithTimeout(t.Context(), 20*time.Millisecond)
	defer cancel()
	q := item.Changes{Partition: "p", Since: since, Limit: 10}
	page, err := awaitItems(ctx, s, b, &store.ItemWatch{Changes: q, Permitted: func(*store.Store) error { return nil }})
	if err != nil || len(page.Items) > 0 || page.Revision <= since {
		t.Errorf("got %+v, %v", page, err)
	}
}

func TestOldDeletionsOfItemsAreForgotten(t *testing.T) {
	now := time.Date(2026, 1, 1, 0, 0, 0, 0, time.UTC)
	clock := func() time.Time { return now }
	s := storetest.New(t, func(o *storetest.Options) { o.LockClock = clock })
	groups, ok := s.Groups.(*grouptest.Groups)
	if !ok {
		t.Fatalf("the groups are %T", s.Groups)
	}
	b, quiet := s.Bucket(t, "box"), s.Bucket(t, "quiet")
	led := []id.Group{id.SystemGroup, b.Group("")}
	forget := func() (rounds int) {
		t.Helper()
		groups.SetClock(core.ClockAt(now.UnixMilli()))
		for more := true; more; rounds++ {
			var err error
			if more, err = s.ForgetDeletions(t.Context(), led); err != nil {
				t.Fatal(err)
			}
		}
		return rounds - 1
	}
	groups.SetClock(core.ClockAt(now.UnixMilli()))
	changeItems(t, s, quiet, "p", writeItem("stays", "1"))
	kept, key := changeItems(t, s, b, "p", writeItem("kept", "1")), "kept"
	var writes, deletions []store.ItemWrite
	for i := range item.WritesMax {
		writes = append(writes, writeItem(fmt.Sprint(i), "1"))
		deletions = append(deletions, store.ItemWrite{Key: fmt.Sprint(i), Deleted: true})
	}
	for _, partition := range []string{"p", "q"} {
		changeItems(t, s, b, partition, writes...)
		changeItems(t, s, b, partition, deletions...)
	}
	now = now.Add(item.KeepDeleted - time.Second)
	if n := forget(); n != 0 {
		t.Errorf("deletions were forgotten early, in %d rounds", n)
	}
	now = now.Add(2 * time.Second)
	if n := forget(); n != 2 {
		t.Errorf("it took %d rounds, want 2", n)
	}
	if _, err := s.Item(t.Context(), b, "p", "0", store.ItemReader{}); !errors.Is(err, store.ErrNoItem) {
		t.Errorf("a deletion is still there: %v", err)
	}
	if _, err := s.Item(t.Context(), quiet, "p", "stays", store.ItemReader{}); err != nil {
		t.Error(err)
	}
	ctx, cancel := context.WithTimeout(t.Context(), 20*time.Millisecond)
	defer cancel()
	watch := &store.ItemWatch{Changes: item.Changes{Partition: "p", Since: kept}, Key: &key}
	if page, err := awaitItems(ctx, s, b, watch); err != nil || len(page.Items) > 0 {
		t.Errorf("who waits for another item of the partition got %+v, %v", page, err)
	}
}
