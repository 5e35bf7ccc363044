package certificates

import (
	"context"
	"crypto/rand"
	"errors"
	"time"

	"grange/internal/cluster/catalog"
	"grange/internal/lib/lru"
	"grange/internal/lib/panics"
)

const (
	lockPrefix = "acme/lock/"
	// lockFor is how long a lock stays that its owner does not renew.
	lockFor = time.Minute
	// lockRetry is how often somebody who waits for a lock tries to take it.
	lockRetry = 500 * time.Millisecond
	// sightingsMax bounds the memory for locks of others.
	sightingsMax = 1000
)

// errLocked reports a lock that somebody else has, and errLost one that somebody else may have by now.
var (
	errLocked = errors.New("certificates: locked by another order")
	errLost   = errors.New("certificates: the catalog could not be reached in time to keep the lock")
)

// locks are held by one owner in the cluster at a time. A lock is a setting that its owner writes again and again.
// Whoever wants it and sees no such write for lockFor, by his own monotonic clock, takes it over. The owner gives up
// before that when his writes do not get through. No two clocks are compared.
type locks struct {
	catalog Catalog
	keep    time.Duration // lockFor; less in tests
	// seen holds the locks of others by name. One that is evicted is seen anew, which only delays its takeover.
	seen lru.Cache[string, sighting]
}

// sighting is when a lock of somebody else was first seen as it is.
type sighting struct {
	revision uint64
	at       time.Time
}

// lock is one that this process has.
type lock struct {
	of       *locks
	name     string
	owner    string // nobody else's, and no other lock's
	revision uint64
	cancel   context.CancelCauseFunc
	expiry   *time.Timer
	done     chan struct{} // closed when it is not renewed any more
}

func newLocks(c Catalog) *locks {
	l := &locks{catalog: c, keep: lockFor}
	l.seen.MaxCost = sightingsMax
	return l
}

// try takes a lock, or is errLocked. What is done under it takes the context that comes back, which ends when the lock
// may be lost.
func (l *locks) try(ctx context.Context, name string) (context.Context, *lock, error) {
	v, err := l.catalog.Read(ctx)
	if err != nil {
		return nil, nil, err
	}
	s, err := v.Setting(settingName(lockPrefix, name))
	if err != nil && !errors.Is(err, catalog.ErrNotFound) {
		return nil, nil, err
	}
	if s.Revision != 0 && !l.expired(name, s.Revision) {
		return nil, nil, errLocked
	}
	k := &lock{of: l, name: name, owner: rand.Text(), revision: s.Revision, done: make(chan struct{})}
	began := time.Now()
	if err := k.write(ctx); errors.Is(err, catalog.ErrConflict) {
		return nil, nil, errLocked
	} else if err != nil {
		return nil, nil, err
	}
	ctx, k.cancel = context.WithCancelCause(ctx)
	k.expiry = time.AfterFunc(time.Until(began.Add(l.keep*3/4)), func() { k.cancel(errLost) })
	go k.renew(ctx)
	return ctx, k, nil
}

// take waits for a lock.
func (l *locks) take(ctx context.Context, name string) (context.Context, *lock, error) {
	for {
		held, k, err := l.try(ctx, name)
		if !errors.Is(err, errLocked) {
			return held, k, err
		}
		select {
		case <-ctx.Done():
			return nil, nil, context.Cause(ctx)
		case <-time.After(min(lockRetry, l.keep/4)):
		}
	}
}

// expired tells that the owner of a lock has been silent for too long.
func (l *locks) expired(name string, revision uint64) bool {
	if s, ok := l.seen.Get(name); ok && s.revision == revision {
		return time.Since(s.at) > l.keep
	}
	l.seen.Put(name, sighting{revision, time.Now()})
	return false
}

func (k *lock) write(ctx context.Context) error {
	revision, err := lockSettings.Swap(ctx, k.of.catalog, settingKey(lockPrefix, k.name), new([]byte(k.owner)), k.revision)
	if err == nil {
		k.revision = revision
	}
	return err
}

// renew shows that the owner lives, until ctx ends.
func (k *lock) renew(ctx context.Context) {
	defer close(k.done)
	defer panics.Recover("certificate lock", nil) // the lock then expires
	for {
		select {
		case <-ctx.Done():
			return
		case <-time.After(k.of.keep / 4):
		}
		began := time.Now()
		err := k.write(ctx)
		if errors.Is(err, catalog.ErrConflict) && !k.mine(ctx) {
			k.cancel(errLost)
			return
		}
		if err == nil {
			k.expiry.Reset(time.Until(began.Add(k.of.keep * 3 / 4)))
		}
	}
}

// mine tells that the lock is still this one: an earlier write was carried out, although its answer was lost.
func (k *lock) mine(ctx context.Context) bool {
	v, err := k.of.catalog.Read(ctx)
	if err != nil {
		return true // not known: it expires by itself
	}
	s, err := v.Setting(settingName(lockPrefix, k.name))
	if err != nil || string(s.Value) != k.owner {
		return false
	}
	k.revision = s.Revision
	return true
}

// release gives the lock back. Where that fails it expires.
func (k *lock) release(ctx context.Context) error {
	k.cancel(context.Canceled)
	k.expiry.Stop()
	<-k.done
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), k.of.keep/4)
	defer cancel()
	_, err := lockSettings.Swap(ctx, k.of.catalog, settingKey(lockPrefix, k.name), nil, k.revision)
	if errors.Is(err, catalog.ErrConflict) {
		return nil // somebody else's by now
	}
	return err
}
