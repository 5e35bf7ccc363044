package db_test

import (
	"context"
	"errors"
	"fmt"
	"runtime"
	"sync"
	"testing"

	"grange/internal/lib/panics"
	"grange/internal/store"
	"grange/internal/store/db"
	"grange/internal/store/storetest"
)

// appendRow numbers a new row by counting the others, which only serializable transactions get right.
func appendRow(ctx context.Context, tx *db.Txn) error {
	rows, _, err := counters.Page(ctx, tx, db.Query{})
	counters.Put(tx, fmt.Sprint(len(rows)), &counter{1})
	return err
}

func withLease() *db.Committer {
	return &db.Committer{RootKey: "root", LeaseKey: "root-lease", LeaseValue: []byte{1}}
}

func wantRows(t *testing.T, p db.Partition, want int) {
	t.Helper()
	if rows, _, err := counters.Page(t.Context(), p, db.Query{}); err != nil || len(rows) != want {
		t.Errorf("got %d rows, %v, want %d", len(rows), err, want)
	}
}

func TestTransactionsAreSerializableBetweenNodes(t *testing.T) {
	var committers sync.Map
	c, calls := onEachNode(t, func(n *storetest.Node, p db.Partition) error {
		committer, _ := committers.LoadOrStore(n, withLease())
		return committer.(*db.Committer).Run(t.Context(), p, func(tx *db.Txn) error { return appendRow(t.Context(), tx) })
	})
	wantRows(t, partitionOf(t, c.Nodes[0].Parts), calls)
}

type outcome struct {
	revision uint64
	err      error
}

// runAsGroup queues transactions behind one that blocks, and then lets them run.
func runAsGroup(ctxs []context.Context, p db.Partition, fs ...func(*db.Txn) error) []outcome {
	c := &db.Committer{RootKey: "root"}
	started, release := make(chan struct{}), make(chan struct{})
	start := sync.OnceFunc(func() { close(started) })
	outcomes := make([]outcome, len(fs)+1)
	fs = append([]func(*db.Txn) error{func(*db.Txn) error { start(); <-release; return nil }}, fs...)
	var wg sync.WaitGroup
	for i, f := range fs {
		wg.Go(func() {
			outcomes[i].err = c.Run(ctxs[i%len(ctxs)], p, func(tx *db.Txn) error {
				tx.AfterCommit(func(revision uint64) { outcomes[i].revision = revision })
				return f(tx)
			})
		})
		<-started // until then, the next transaction could join the group of the blocking one
		for c.Waiting() <= i {
			runtime.Gosched()
		}
	}
	close(release)
	wg.Wait()
	return outcomes[1:]
}

func TestWaitingTransactionsShareACommitAndFailAlone(t *testing.T) {
	ctx, p := t.Context(), partitionOf(t, storetest.New(t))
	defer panics.Observe(func(*panics.Error) {})()
	refused := errors.New("refused")
	add := func(tx *db.Txn) error { return appendRow(ctx, tx) }
	got := runAsGroup([]context.Context{ctx}, p, add,
		func(tx *db.Txn) error { return errors.Join(add(tx), refused) },
		func(tx *db.Txn) error { panic(add(tx)) },
		add)
	if got[0].err != nil || got[0].revision == 0 || got[3] != got[0] {
		t.Errorf("no shared commit: %v", got)
	}
	if !errors.Is(got[1].err, refused) || !panics.Is(got[2].err) {
		t.Errorf("wrong failures: %v", got)
	}
	wantRows(t, p, 2)
}

func TestLeaderThatGivesUpDoesNotFailTheGroup(t *testing.T) {
	ctx, p := t.Context(), partitionOf(t, storetest.New(t))
	impatient, cancel := context.WithCancel(ctx)
	add := func(tx *db.Txn) error { return appendRow(ctx, tx) }
	got := runAsGroup([]context.Context{ctx, impatient, ctx}, p,
		func(tx *db.Txn) error { cancel(); return add(tx) }, add)
	if got[1].err != nil {
		t.Errorf("the second member: %v", got[1].err)
	}
	wantRows(t, p, 2)
}

func TestGroupIsSplitAtTheLimits(t *testing.T) {
	ctx, p := t.Context(), partitionOf(t, storetest.New(t))
	write := func(prefix string, rows, size int) func(*db.Txn) error {
		return func(tx *db.Txn) error {
			for i := range rows {
				tx.Put(fmt.Sprint(prefix, i), make([]byte, size))
			}
			return nil
		}
	}
	got := runAsGroup([]context.Context{ctx}, p,
		write("a", 600, 1), write("b", 600, 1), write("c", db.MaxWrites+1, 1), write("d", 1, 1<<20+1), write("e", 1, 1))
	for i, want := range []error{nil, nil, db.ErrTooManyWrites, store.ErrTooLarge, nil} {
		if !errors.Is(got[i].err, want) {
			t.Errorf("transaction %d: got %v, want %v", i, got[i].err, want)
		}
	}
}

// A rival commits during every attempt, as a node next to the leader would, unless it sees the lease.
func TestLosingNodeTakesTheLease(t *testing.T) {
	ctx, p := t.Context(), partitionOf(t, storetest.New(t))
	c := withLease()
	raw := db.Table[[]byte]{Codec: db.Bytes{}}
	check(t, c.Run(ctx, p, func(tx *db.Txn) error {
		if _, err := raw.Get(ctx, p, c.LeaseKey); err != nil {
			check(t, raw.Set(ctx, p, c.RootKey, &[]byte{1}))
		}
		return appendRow(ctx, tx)
	}))
	if _, err := raw.Get(ctx, p, c.LeaseKey); !errors.Is(err, db.ErrNotFound) {
		t.Errorf("the lease was not released: %v", err)
	}
}

func TestReadsThatSpanACommitRunAgain(t *testing.T) {
	ctx, p := t.Context(), partitionOf(t, storetest.New(t))
	c, rival := &db.Committer{RootKey: "root"}, &db.Committer{RootKey: "root"}
	for name, run := range map[string]func(context.Context, db.Partition, func(*db.Txn) error) error{
		"View": c.View, "Run": c.Run,
	} {
		runs := 0
		err := run(ctx, p, func(tx *db.Txn) error {
			runs++
			if _, _, err := counters.Page(ctx, tx, db.Query{}); err != nil || runs > 1 {
				return err
			}
			check(t, rival.Run(ctx, p, func(tx *db.Txn) error { return appendRow(ctx, tx) }))
			return errors.New("refused on torn reads")
		})
		if err != nil || runs != 2 {
			t.Errorf("%s: got %v after %d runs, want success after 2", name, err, runs)
		}
	}
}
