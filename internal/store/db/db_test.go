package db_test

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"golang.org/x/sync/errgroup"

	"grange/internal/cluster/catalog"
	"grange/internal/store"
	"grange/internal/store/db"
	"grange/internal/store/storetest"
)

type counter struct {
	N int `json:"n"`
}

var counters = db.Table[counter]{Prefix: "c/"}

func increment(c *counter, _ bool) error {
	c.N++
	return nil
}

func check(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func partitionOf(t *testing.T, p *storetest.Parts) db.Partition {
	t.Helper()
	partition, err := db.SystemPartition(t.Context(), p.Store, catalog.SystemBucket+"test", "p")
	check(t, err)
	return partition
}

func wantCount(t *testing.T, from db.Source, key string, want int) {
	t.Helper()
	got, err := counters.Get(t.Context(), from, key)
	if want == 0 && errors.Is(err, db.ErrNotFound) {
		return
	}
	if err != nil || got.N != want {
		t.Errorf("counter %q: got %v, %v, want %d", key, got, err, want)
	}
}

// onEachNode runs f several times at once on each node of a new cluster. One of the nodes has no replicas.
func onEachNode(t *testing.T, f func(*storetest.Node, db.Partition) error) (c *storetest.Cluster, calls int) {
	t.Helper()
	c = storetest.NewCluster(t, 4)
	var group errgroup.Group
	for _, n := range c.Nodes {
		p := partitionOf(t, n.Parts)
		for range 10 {
			calls++
			group.Go(func() error { return f(n, p) })
		}
	}
	check(t, group.Wait())
	return c, calls
}

func TestStoredBytes(t *testing.T) {
	parts := storetest.New(t)
	p := partitionOf(t, parts)
	committer := db.Committer{RootKey: "root"}
	check(t, committer.Run(t.Context(), p, func(tx *db.Txn) error {
		counters.Put(tx, "a", &counter{7})
		db.Table[[]byte]{Codec: db.Bytes{}}.Put(tx, "raw", &[]byte{1, 2})
		return nil
	}))
	for key, want := range map[string]string{
		"c/a": `{"format":1,"record":{"n":7}}`, "root": `{"format":1,"record":{}}`, "raw": "\x01\x02",
	} {
		i, err := p.Store.Item(t.Context(), p.Bucket, p.Key, key, store.ItemReader{})
		check(t, err)
		if got := string(i.Values[0].Data); got != want {
			t.Errorf("%s: got %q, want %q", key, got, want)
		}
	}
	if _, err := db.Decode[counter]([]byte(`{"format":2,"record":{}}`), "x"); err == nil {
		t.Error("a newer format was accepted")
	}
}

func TestRowLifecycle(t *testing.T) {
	ctx, p := t.Context(), partitionOf(t, storetest.New(t))
	if _, err := counters.Update(ctx, p, "a", func(*counter) error { return nil }); !errors.Is(err, db.ErrNotFound) {
		t.Errorf("update of a missing row: %v", err)
	}
	check(t, counters.Create(ctx, p, "a", &counter{1}))
	if err := counters.Create(ctx, p, "a", &counter{2}); !errors.Is(err, db.ErrExists) {
		t.Errorf("second create: %v", err)
	}
	before, _ := counters.GetRow(ctx, p, "a")
	for _, outcome := range []error{nil, db.SkipWrite} {
		_, err := counters.Update(ctx, p, "a", func(*counter) error { return outcome })
		check(t, err)
	}
	if after, _ := counters.GetRow(ctx, p, "a"); after.Revision != before.Revision {
		t.Error("an update without a change was written")
	}
	_, err := counters.Update(ctx, p, "a", func(*counter) error { return db.DeleteRow })
	check(t, err)
	wantCount(t, p, "a", 0)
	_, err = counters.Upsert(ctx, p, "a", increment)
	check(t, err)
	wantCount(t, p, "a", 1)
}

func TestPagesMergeBufferedWritesInOrder(t *testing.T) {
	ctx, p := t.Context(), partitionOf(t, storetest.New(t))
	for _, key := range []string{"b", "d", "e", "f"} {
		check(t, counters.Set(ctx, p, key, &counter{1}))
	}
	check(t, db.Table[counter]{}.Set(ctx, p, "other", &counter{1}))
	check(t, db.Read(ctx, p, func(tx *db.Txn) error {
		for _, key := range []string{"a", "c", "d", "g"} {
			counters.Put(tx, key, &counter{2})
		}
		counters.Delete(tx, "e")
		for reverse, want := range map[bool]string{false: "a2b1 c2d2 f1g2 ", true: "g2f1 d2c2 b1a2 "} {
			var got strings.Builder
			for q := (db.Query{Reverse: reverse, Limit: 2}); ; {
				rows, next, err := counters.Page(ctx, tx, q)
				check(t, err)
				for _, row := range rows {
					fmt.Fprint(&got, row.Key, row.Value.N)
				}
				got.WriteString(" ")
				if next == "" {
					break
				}
				q.After = next
			}
			if got.String() != want {
				t.Errorf("reverse %t: got %q, want %q", reverse, &got, want)
			}
		}
		return nil
	}))
	wantCount(t, p, "a", 0)
}

func TestExpiryKeepsARowThatWasRenewed(t *testing.T) {
	ctx, p := t.Context(), partitionOf(t, storetest.New(t))
	for key, n := range map[string]int{"old": 1, "renewed": 2, "young": 9} {
		check(t, counters.Set(ctx, p, key, &counter{n}))
	}
	table := counters
	table.Expired = func(c *counter, now time.Time) bool {
		if c.N == 2 {
			check(t, counters.Set(ctx, p, "renewed", &counter{8}))
		}
		return int64(c.N) < now.Unix()
	}
	check(t, table.DeleteExpired(ctx, p, time.Unix(5, 0)))
	wantCount(t, p, "old", 0)
	wantCount(t, p, "renewed", 8)
	wantCount(t, p, "young", 9)
}

func TestNoUpdateIsLostBetweenNodes(t *testing.T) {
	setting := db.Setting[counter]{Prefix: "test/"}
	c, calls := onEachNode(t, func(n *storetest.Node, p db.Partition) error {
		_, rowErr := counters.Upsert(t.Context(), p, "a", increment)
		_, settingErr := setting.Upsert(t.Context(), n.Catalog, "a", increment)
		return errors.Join(rowErr, settingErr)
	})
	wantCount(t, partitionOf(t, c.Nodes[0].Parts), "a", calls)
	v, err := c.Nodes[0].Catalog.Read(t.Context())
	check(t, err)
	if all, err := setting.List(v); err != nil || len(all) != 1 || all[0].N != calls {
		t.Errorf("settings: got %v, %v, want one with %d", all, err, calls)
	}
}

func TestRetryIsBounded(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		err := db.Retry(t.Context(), func() error { return store.ErrPrecondition })
		if !errors.Is(err, db.ErrContention) || !errors.Is(err, store.ErrUnavailable) {
			t.Errorf("got %v, want ErrContention", err)
		}
	})
}

func TestOutboxKeepsWhatWasNotDelivered(t *testing.T) {
	ctx, p := t.Context(), partitionOf(t, storetest.New(t))
	var delivered []string
	down := true
	outbox := db.Outbox[counter]{
		Table: counters,
		Due:   func(c *counter) bool { return c.N < 3 },
		Deliver: func(_ context.Context, key string, _ *counter) error {
			if down && key == "a" {
				return errors.New("down")
			}
			delivered = append(delivered, key)
			return nil
		},
	}
	posted := []db.Row[counter]{{Key: "a", Value: &counter{1}}, {Key: "b", Value: &counter{2}}}
	check(t, db.Transact(ctx, p, func(tx *db.Txn) error {
		outbox.Put(tx, "a", posted[0].Value)
		outbox.Put(tx, "b", posted[1].Value)
		outbox.Put(tx, "recent", &counter{3})
		return nil
	}))
	gone, cancel := context.WithCancel(ctx)
	cancel()
	if outbox.Flush(gone, p, posted...) == nil {
		t.Error("the failed delivery was not reported")
	}
	down = false
	check(t, outbox.Drain(ctx, p))
	check(t, outbox.Drain(ctx, p))
	if want := []string{"b", "a"}; !slices.Equal(delivered, want) {
		t.Errorf("delivered %v, want %v", delivered, want)
	}
	wantCount(t, p, "recent", 3)
}

func TestRacingNodesGetTheFirstValueOfASetting(t *testing.T) {
	secret := db.Setting[counter]{Prefix: "test/secret"}
	var next atomic.Int32
	var values sync.Map
	onEachNode(t, func(n *storetest.Node, _ db.Partition) error {
		got, err := secret.GetOrCreate(t.Context(), n.Catalog, "", &counter{int(next.Add(1))})
		if err != nil {
			return err
		}
		if first, _ := values.LoadOrStore("first", got.N); first != got.N || got.N == 0 {
			return fmt.Errorf("got %d, and another caller %d", got.N, first)
		}
		return nil
	})
}

func TestPartitionsAreListedAndDeletedByPrefix(t *testing.T) {
	p := partitionOf(t, storetest.New(t))
	for _, p.Key = range []string{"a/1", "a/2", "b/1"} {
		check(t, counters.Set(t.Context(), p, "n", &counter{1}))
	}
	check(t, db.EachPartition(t.Context(), p.Store, p.Bucket, "a/", func(found db.Partition) error {
		return found.DeleteAll(t.Context())
	}))
	var left []string
	check(t, db.EachPartition(t.Context(), p.Store, p.Bucket, "", func(found db.Partition) error {
		left = append(left, found.Key)
		return nil
	}))
	if want := []string{"b/1"}; !slices.Equal(left, want) {
		t.Errorf("got %q, want %q", left, want)
	}
}

func TestPlainJSONHasNoEnvelope(t *testing.T) {
	var codec db.PlainJSON[counter]
	raw := codec.Encode("k", &counter{7})
	if got, err := codec.Decode("k", raw); string(raw) != `{"n":7}` || err != nil || got.N != 7 {
		t.Errorf("%s is decoded as %v, %v", raw, got, err)
	}
}
