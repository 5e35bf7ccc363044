// Package barrier lets all reads of one client request share their read barriers.
//
// A barrier waits until the local replica of a consensus group has everything that was acknowledged before the barrier
// began. Without a lease that takes a round trip between sites. One barrier per group is enough for a whole request: it
// began after the request did, so whatever the request reads behind it is linearizable. The request also sees its own
// writes, because a proposal returns only when the local replica has applied it.
//
// A frontend calls [Share] once it has received a request. The shared barriers travel in the context, since they pass
// through every service. A context without them is always safe: each read then crosses its own barrier. Code that
// waits for an event, or checks a right a second time on purpose, uses [Unshared]. As a second line of defence, a
// barrier is shared for one second only.
package barrier

import (
	"context"
	"slices"
	"sync"
	"time"

	"grange/internal/lib/id"
	"grange/internal/lib/quorum"
)

// maxShareTime is how long after its end a barrier of Share still counts.
const maxShareTime = time.Second

// Key identifies barriers that can stand in for each other.
type Key struct {
	Group id.Group
	// Replicas tells apart the clusters that one request reads, such as the live one and a backup. It is comparable.
	Replicas any
	// Era holds counters of the caller's choice. A barrier that began when they had other values does not count.
	Era [3]uint64
}

// CrossFunc runs a barrier.
type CrossFunc func(context.Context) error

// Set holds the barriers that a request has begun. The zero value is ready, and shares them for any length of time.
type Set struct {
	maxAge time.Duration // 0: no limit

	mu        sync.Mutex
	crossings []*crossing // at most one per group
}

type crossing struct {
	key  Key
	done chan struct{}
	// passed is when the barrier succeeded; zero while it runs. It is written under Set.mu, before done is closed.
	passed time.Time
}

// Cross returns once a barrier with the key has succeeded. It calls cross only if the set has no such barrier.
func (s *Set) Cross(ctx context.Context, key Key, cross CrossFunc) error {
	c, isNew := s.find(key)
	if isNew {
		return s.run(ctx, c, cross)
	}
	select {
	case <-c.done:
	case <-ctx.Done():
		return ctx.Err()
	}
	if c.passed.IsZero() { // whoever ran it may have had less time
		return cross(ctx)
	}
	return nil
}

// Reserve adds a barrier that the caller must then run by calling the result. It returns nil if the set has one.
func (s *Set) Reserve(key Key, cross CrossFunc) func(context.Context) {
	c, isNew := s.find(key)
	if !isNew {
		return nil
	}
	return func(ctx context.Context) { _ = s.run(ctx, c, cross) } // after a failure, each reader tries by itself
}

// Forget makes the next read of a group cross a new barrier.
func (s *Set) Forget(g id.Group) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.forgetLocked(g)
}

func (s *Set) forgetLocked(g id.Group) {
	s.crossings = slices.DeleteFunc(s.crossings, func(c *crossing) bool { return c.key.Group == g })
}

func (s *Set) find(key Key) (c *crossing, isNew bool) {
	s.mu.Lock()
	defer s.mu.Unlock()
	for _, c := range s.crossings {
		if c.key == key && (s.maxAge == 0 || c.passed.IsZero() || time.Since(c.passed) < s.maxAge) {
			return c, false
		}
	}
	s.forgetLocked(key.Group)
	c = &crossing{key: key, done: make(chan struct{})}
	s.crossings = append(s.crossings, c)
	return c, true
}

func (s *Set) run(ctx context.Context, c *crossing, cross CrossFunc) error {
	passed := false
	defer func() {
		s.mu.Lock()
		defer s.mu.Unlock()
		if passed {
			c.passed = time.Now()
		} else {
			s.crossings = slices.DeleteFunc(s.crossings, func(other *crossing) bool { return other == c })
		}
		close(c.done)
	}()
	err := cross(ctx)
	passed = err == nil && !quorum.IsStale(ctx) // a stale request is let through without a barrier
	return err
}

// scope is what Share puts into a context.
type scope struct {
	Set
	untilWrite bool // see ShareUntilWrite
	started    sync.WaitGroup
	alive      context.Context    //nolint:containedctx // a signal: it ends with the request
	stop       context.CancelFunc // called under Set.mu, so that nothing starts after it
}

type scopeKey struct{}

// Share returns a context whose reads share their barriers. Call it after the request has arrived, and call end when it
// has been answered.
func Share(ctx context.Context) (_ context.Context, end func()) {
	return newScope(ctx, false)
}

// ShareUntilWrite is Share for code that writes to one group and then reads another in order to notice a concurrent
// change there. Each write of the request discards the barriers of all other groups, so such a read is fresh.
func ShareUntilWrite(ctx context.Context) (_ context.Context, end func()) {
	return newScope(ctx, true)
}

// NoteWrite tells the shared barriers of ctx that a write to a group has returned. See ShareUntilWrite.
func NoteWrite(ctx context.Context, g id.Group) {
	s := scopeOf(ctx)
	if s == nil || !s.untilWrite {
		return
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	s.crossings = slices.DeleteFunc(s.crossings, func(c *crossing) bool { return c.key.Group != g })
}

func newScope(ctx context.Context, untilWrite bool) (_ context.Context, end func()) {
	s := &scope{Set: Set{maxAge: maxShareTime}, untilWrite: untilWrite}
	s.alive, s.stop = context.WithCancel(context.WithoutCancel(ctx))
	return context.WithValue(ctx, scopeKey{}, s), s.end
}

func (s *scope) end() {
	s.mu.Lock()
	s.stop()
	s.mu.Unlock()
	s.started.Wait()
}

// Unshared returns a context in which each read crosses a barrier of its own.
func Unshared(ctx context.Context) context.Context {
	if !IsShared(ctx) {
		return ctx
	}
	return context.WithValue(ctx, scopeKey{}, nil)
}

// IsShared reports whether ctx comes from Share, and its request has not ended.
func IsShared(ctx context.Context) bool { return scopeOf(ctx) != nil }

func scopeOf(ctx context.Context) *scope {
	s, ok := ctx.Value(scopeKey{}).(*scope)
	if !ok || s.alive.Err() != nil {
		return nil
	}
	return s
}

// Cross is Set.Cross for the shared barriers of ctx. If there are none, it calls cross.
func Cross(ctx context.Context, key Key, cross CrossFunc) error {
	if s := scopeOf(ctx); s != nil {
		return s.Cross(ctx, key, cross)
	}
	return cross(ctx)
}

// Start begins a shared barrier in the background, so that those of several groups overlap.
func Start(ctx context.Context, key Key, cross CrossFunc) {
	s := scopeOf(ctx)
	if s == nil {
		return
	}
	run := s.Reserve(key, cross)
	if run == nil {
		return
	}
	// A guess must not make the request stale, so it counts as a request of its own.
	guess := quorum.Begin(s.alive, quorum.Write)
	s.mu.Lock()
	alive := s.alive.Err() == nil
	if alive {
		s.started.Go(func() { run(guess) })
	}
	s.mu.Unlock()
	if !alive {
		run(guess) // fails at once, and releases whoever waits for it
	}
}

// Forget is Set.Forget for the shared barriers of ctx.
func Forget(ctx context.Context, g id.Group) {
	if s := scopeOf(ctx); s != nil {
		s.Forget(g)
	}
}
