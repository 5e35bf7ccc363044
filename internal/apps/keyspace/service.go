package keyspace

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"sync"
	"time"

	"grange/internal/cluster/catalog"
	"grange/internal/lib/format"
	"grange/internal/lib/id"
	"grange/internal/lib/lru"
	"grange/internal/store"
	"grange/internal/store/db"
)

// maxAttempts bounds how often a call starts again because the node's catalog was out of date or a snapshot was lost.
const maxAttempts = 8

// maxCommitters is how many access keys can each have their writes share commits.
const maxCommitters = 256

// Options are the parts of a Service. Store and Catalog are required.
type Options struct {
	Store   *store.Store
	Catalog *catalog.Client
	// MajorityLost reports whether this node knows that a group has no majority.
	MajorityLost func(id.Group) bool
	// LeaseExpired is called for each lease that this node has expired.
	LeaseExpired func()
	Logger       *slog.Logger
}

// Service serves the keyspaces of all buckets. Its methods may be called concurrently. Leases expire, and watches are
// woken, only while Run runs.
type Service struct {
	o Options
	// committers are by access key. A shared commit is proposed by one caller's request, and the store fences it by that
	// request's key. Eviction is harmless: commits are serialized by the root.
	committers lru.Cache[string, *db.Committer]
	added      chan struct{} // tells Run of a new follower
	mu         struct {
		sync.Mutex
		followers map[id.Bucket]*follower
		lastTick  time.Time // of Run
	}
}

// New returns a Service. It starts nothing.
func New(o Options) *Service {
	if o.Logger == nil {
		o.Logger = slog.New(slog.DiscardHandler)
	}
	if o.MajorityLost == nil {
		o.MajorityLost = func(id.Group) bool { return false }
	}
	if o.LeaseExpired == nil {
		o.LeaseExpired = func() {}
	}
	s := &Service{o: o, added: make(chan struct{}, 1)}
	s.committers.MaxCost = maxCommitters
	s.mu.followers = map[id.Bucket]*follower{}
	return s
}

// Authorize checks that the caller may read its keyspace, usually without a round trip. It is for refusing a request
// early: each call decides again, behind the store's fence.
func (s *Service) Authorize(ctx context.Context, c Caller) error {
	return s.request(ctx, c, false, func(db.Partition) error { return nil })
}

// request runs f on the caller's partition. Only failures that have certainly changed nothing are repeated.
func (s *Service) request(ctx context.Context, c Caller, write bool, f func(db.Partition) error) error {
	run := func(speculative bool) error {
		request := s.o.Store.Begin(ctx, store.RequestOptions{})
		defer request.End()
		// The outcome of f is a result, not a failure of the attempt: another caller's request may have committed it.
		attempt := func() (outcome, refusal error) {
			bucket, err := c.Authorize(ctx, request, write)
			if err != nil {
				return nil, err
			}
			return f(db.Partition{Store: request, Bucket: bucket, Key: Partition}), nil
		}
		if speculative {
			return cmp.Or(store.Attempt(request, attempt, nil))
		}
		return cmp.Or(attempt())
	}
	for n := 1; ; n++ {
		err := run(n == 1)
		if n == maxAttempts || !errors.Is(err, store.ErrOldCatalog) && !errors.Is(err, errSnapshotLost) {
			return err
		}
	}
}

// read runs f behind one barrier.
func (s *Service) read(ctx context.Context, c Caller, f func(*transaction, *catalog.Bucket) error) error {
	return s.request(ctx, c, false, func(p db.Partition) error {
		root, err := readRoot(ctx, p)
		if err != nil {
			return err
		}
		s.noteLeases(p.Bucket.ID, root)
		return f(&transaction{source: p, root: root, reserve: c.Reserve}, p.Bucket)
	})
}

// write runs f, perhaps several times, and commits its changes: one barrier and one proposal without contention.
func (s *Service) write(ctx context.Context, c Caller, f func(*transaction) error) error {
	if err := s.o.Catalog.Allow(ctx, format.Five); err != nil {
		return fmt.Errorf("write to a keyspace: %w", err)
	}
	return s.request(ctx, c, true, func(p db.Partition) error {
		return s.commit(ctx, c.KeyID(), p, func(t *transaction) error {
			if err := s.authorizeCommit(ctx, c, t.tx.Partition()); err != nil {
				return err
			}
			t.reserve = c.Reserve
			return f(t)
		})
	})
}

// authorizeCommit repeats the decision once the root has been read, so that a write that waited, or whose node was
// paused, cannot land on top of anything that was written after its key was revoked. The commit may be proposed by
// another caller's request. If that request trusts the local catalog, the fence covers a decision made through it.
// Otherwise the decision needs a catalog barrier that begins now.
func (s *Service) authorizeCommit(ctx context.Context, c Caller, p db.Partition) error {
	request := p.Store
	if !request.Repeatable() {
		request = s.o.Store.Begin(ctx, store.RequestOptions{})
		defer request.End()
	}
	bucket, err := c.Authorize(ctx, request, true)
	if err == nil && bucket.ID != p.Bucket.ID {
		return store.ErrOldCatalog
	}
	return err
}

// commit runs f for an access key, or for the node itself if keyID is empty.
func (s *Service) commit(ctx context.Context, keyID string, p db.Partition, f func(*transaction) error) error {
	committer := s.committers.GetOrCreate(keyID, newCommitter)
	err := committer.Run(ctx, p, func(tx *db.Txn) error {
		root, err := readRoot(ctx, tx)
		if err != nil {
			return err
		}
		s.noteLeases(p.Bucket.ID, root)
		t := &transaction{source: tx, tx: tx, root: root, reserve: unlimited}
		if err := f(t); err != nil {
			return err
		}
		t.finish()
		return nil
	})
	if errors.Is(err, db.ErrTooManyWrites) {
		return ErrTooManyChanges
	}
	return err
}

func newCommitter() *db.Committer {
	return &db.Committer{RootKey: rootKey, LeaseKey: commitLockKey, LeaseValue: []byte{1}}
}

func unlimited(int) error { return nil }
