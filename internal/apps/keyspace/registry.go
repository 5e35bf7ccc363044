package keyspace

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"strconv"
	"sync"
	"time"

	"grange/internal/apps/keyspace/etcdpb"
	"grange/internal/cluster/catalog"
	"grange/internal/lib/format"
	"grange/internal/lib/id"
	"grange/internal/lib/panics"
	"grange/internal/store"
	"grange/internal/store/db"
)

const (
	// tickInterval is the time between two looks at the local catalog and at the majority. Both are in memory.
	tickInterval = 500 * time.Millisecond
	// minPause is the gap between two ticks from which the process counts as having been paused.
	minPause = 5 * time.Second
)

// leasedKeyspace marks a bucket whose keyspace has had a lease, so that all nodes follow it.
type leasedKeyspace struct {
	Bucket id.Bucket `json:"bucket"`
}

var leasedKeyspaces = db.Setting[leasedKeyspace]{Prefix: "keyspace/leased/"}

func settingKey(b id.Bucket) string { return strconv.FormatUint(uint64(b), 10) }

func (s *Service) isRegistered(b id.Bucket) bool {
	_, err := leasedKeyspaces.Get(s.o.Catalog.View(), settingKey(b))
	return err == nil
}

func (s *Service) register(ctx context.Context, b id.Bucket) error {
	if s.isRegistered(b) {
		return nil
	}
	err := s.o.Catalog.Allow(ctx, format.Five)
	if err == nil {
		err = leasedKeyspaces.Set(ctx, s.o.Catalog, settingKey(b), &leasedKeyspace{Bucket: b})
	}
	if err != nil {
		return fmt.Errorf("register the keyspace for lease expiry: %w", err)
	}
	s.follow(b)
	return nil
}

// unregisterIfDeleted forgets a bucket that the catalog no longer has. Bucket ids are never reused.
func (s *Service) unregisterIfDeleted(ctx context.Context, b id.Bucket) (deleted bool, err error) {
	v, err := s.o.Catalog.Read(ctx)
	if err != nil {
		return false, fmt.Errorf("read the catalog: %w", err)
	}
	if _, err := v.Bucket(b); !errors.Is(err, catalog.ErrNotFound) {
		return false, err
	}
	if err := store.CheckNoRestore(v); err != nil { // a restore brings the setting before the bucket
		return false, err
	}
	if s.isRegistered(b) {
		err = leasedKeyspaces.Set(ctx, s.o.Catalog, settingKey(b), nil)
	}
	return err == nil, err
}

// noteLeases follows a keyspace in which a call has seen leases. That finds a bucket that was restored under a new id.
func (s *Service) noteLeases(b id.Bucket, root *etcdpb.Root) {
	if len(root.GetLeases()) > 0 {
		s.follow(b)
	}
}

func (s *Service) follow(b id.Bucket) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.followLocked(b)
}

func (s *Service) followLocked(b id.Bucket) *follower {
	f := s.mu.followers[b]
	if f == nil {
		f = newFollower(s, b)
		s.mu.followers[b] = f
		notify(s.added)
	}
	return f
}

// notify leaves a signal in a channel of capacity 1.
func notify(c chan<- struct{}) {
	select {
	case c <- struct{}{}:
	default:
	}
}

// Run expires leases and wakes watches until ctx ends.
func (s *Service) Run(ctx context.Context) error {
	var followers sync.WaitGroup
	defer followers.Wait()
	ticker := time.NewTicker(tickInterval)
	defer ticker.Stop()
	var scanned uint64 // the revision of the catalog
	for {
		if revision, err := s.o.Catalog.View().Revision(); err == nil && revision != scanned {
			scanned = revision
			s.followRegistered(ctx)
		}
		for _, f := range s.tick() {
			followers.Go(func() { panics.Run("keyspace follower", func() { f.run(ctx) }) })
		}
		select {
		case <-ctx.Done():
			return nil
		case <-ticker.C:
		case <-s.added:
		}
	}
}

func (s *Service) followRegistered(ctx context.Context) {
	err := leasedKeyspaces.Scan(s.o.Catalog.View(), "", func(row db.Row[leasedKeyspace]) error {
		s.follow(row.Value.Bucket)
		return nil
	})
	if err != nil {
		s.o.Logger.LogAttrs(ctx, slog.LevelError, "cannot list the keyspaces that have leases", slog.Any("error", err))
	}
}

// tick notes outages, and returns the followers that have yet to be started.
func (s *Service) tick() (fresh []*follower) {
	s.mu.Lock()
	defer s.mu.Unlock()
	now := time.Now()
	for _, f := range s.mu.followers {
		if !f.started {
			f.started = true
			fresh = append(fresh, f)
		}
		if s.wasPausedLocked() || f.following && s.o.MajorityLost(f.group) {
			f.lastOutage = now
		}
	}
	s.mu.lastTick = now
	return fresh
}

func (s *Service) wasPausedLocked() bool { return time.Since(s.mu.lastTick) > minPause }

// remaining returns how long this node would still wait before it expires a lease.
func (s *Service) remaining(b id.Bucket, lease *etcdpb.Lease) time.Duration {
	s.mu.Lock()
	defer s.mu.Unlock()
	ttl := time.Duration(min(lease.GetTtlSeconds(), maxTTLSeconds)) * time.Second
	f := s.mu.followers[b]
	if f == nil || s.wasPausedLocked() {
		return ttl
	}
	seen, ok := f.firstSeen[lease.GetRenewal()]
	if !ok {
		return ttl
	}
	return ttl - min(time.Since(seen), time.Since(f.lastOutage))
}

// subscribe has changed signalled after each new revision of a keyspace, until cancel is called.
func (s *Service) subscribe(b id.Bucket, changed chan struct{}) (cancel func()) {
	s.mu.Lock()
	defer s.mu.Unlock()
	f := s.followLocked(b)
	f.subscribers[changed] = struct{}{}
	return func() {
		s.mu.Lock()
		defer s.mu.Unlock()
		delete(f.subscribers, changed)
	}
}
