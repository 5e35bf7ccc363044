package quorum

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"sync"
	"sync/atomic"
	"time"

	"grange/internal/lib/id"
)

// The policy: see the package comment.
const (
	// SampleInterval is the time between two calls of Monitor.Observe. Time is counted in samples, so that a process
	// that was paused or starved does not blame the others for it.
	SampleInterval = 500 * time.Millisecond
	// UnreachableFor is how long too few voters must have been reachable, without a break.
	UnreachableFor = 5 * time.Second
	// LeaderSilentFor is how long no leader must have been heard.
	LeaderSilentFor = 2 * time.Second
	// ElectionLimit is how long voters that can be reached may take to elect a leader.
	ElectionLimit = 30 * time.Second
	// BlockReadGrace is how long one read from a disk or a reachable node may still take without a majority.
	BlockReadGrace = 5 * time.Second
)

var (
	// ErrUnavailable reports that the cluster could not answer in time; the client may repeat its request.
	ErrUnavailable = errors.New("unavailable")
	// ErrNoMajority is the ErrUnavailable of a node that knows why. A write may still take effect: see MayHaveWritten.
	ErrNoMajority = fmt.Errorf("%w: this node cannot reach a majority of the cluster", ErrUnavailable)
)

// ErrNoMajority, as people are told.
const (
	Explanation       = "This server is cut off from the other sites. Please try again later."
	ExplanationFrench = "Ce serveur est coupé des autres sites. Réessayez plus tard."
)

// Sample is how one group looks from this node.
type Sample struct {
	// Voters is how many the group has, and Reachable how many of these are up, this node included.
	Voters, Reachable int
	// Silence is how long no leader has been heard.
	Silence time.Duration
}

// Options are the settings of a Monitor.
type Options struct {
	// MemberReads lets requests with MemberRead read stale state in every outage.
	MemberReads bool
	// Changed is called by Observe when a group has lost its majority, or has it again. It may be nil.
	Changed func(g id.Group, lost bool)
}

// Monitor knows which groups have no majority. A nil Monitor is that of a node that always has one. All methods but
// Observe may be called concurrently.
type Monitor struct {
	o        Options
	allReads atomic.Bool
	outage   atomic.Uint64 // the number of the present outage, or of the next; never 0

	mu     sync.RWMutex
	groups map[id.Group]*groupState
}

// groupState is replaced when the majority returns.
type groupState struct {
	lost    context.Context //nolint:containedctx // a signal: it ends when the majority is lost
	declare context.CancelFunc
	// For how long the samples have shown too few voters, and enough voters without a leader. Observe owns both.
	unreachable, electing time.Duration
}

// NewMonitor makes a monitor for which all groups have a majority.
func NewMonitor(o Options) *Monitor {
	m := &Monitor{o: o, groups: map[id.Group]*groupState{}}
	m.outage.Store(1)
	return m
}

func (m *Monitor) state(g id.Group) *groupState {
	m.mu.RLock()
	s := m.groups[g]
	m.mu.RUnlock()
	if s != nil {
		return s
	}
	m.mu.Lock()
	defer m.mu.Unlock()
	if m.groups[g] == nil {
		s = new(groupState)
		s.lost, s.declare = context.WithCancel(context.Background())
		m.groups[g] = s
	}
	return m.groups[g]
}

// Observe takes a sample of each group that has a replica on this node. Other groups share the fate of the system
// group, without which no request can be authorized.
func (m *Monitor) Observe(samples map[id.Group]Sample) {
	for g, sample := range samples {
		m.observe(g, sample)
	}
	m.mu.RLock()
	known := maps.Clone(m.groups)
	m.mu.RUnlock()
	for g := range known {
		if _, ok := samples[g]; !ok {
			m.observe(g, Sample{}) // its replica has left
		}
	}
}

func (m *Monitor) observe(g id.Group, sample Sample) {
	s := m.state(g)
	silent := sample.Silence >= LeaderSilentFor
	switch {
	case sample.Reachable <= sample.Voters/2:
		s.unreachable += SampleInterval
		s.electing = 0
	case silent:
		s.unreachable = 0
		s.electing += SampleInterval
	default:
		s.unreachable = 0
		s.electing = 0
	}
	lost := silent && (s.unreachable >= UnreachableFor || s.electing >= ElectionLimit)
	switch wasLost := s.lost.Err() != nil; {
	case lost == wasLost:
		return
	case lost:
		s.declare()
	default:
		m.regain(g)
	}
	if m.o.Changed != nil {
		m.o.Changed(g, lost)
	}
}

// regain lets requests wait for a group again. The outage ends with the last group that had no majority.
func (m *Monitor) regain(g id.Group) {
	m.mu.Lock()
	defer m.mu.Unlock()
	delete(m.groups, g)
	for _, s := range m.groups {
		if s.lost.Err() != nil {
			return
		}
	}
	m.outage.Add(1)
	m.allReads.Store(false)
}

// Lost tells whether requests cannot count on a group.
func (m *Monitor) Lost(g id.Group) bool {
	return m != nil && (m.state(g).lost.Err() != nil || m.state(id.SystemGroup).lost.Err() != nil)
}

// CutOff tells whether requests cannot count on any group.
func (m *Monitor) CutOff() bool { return m.Lost(id.SystemGroup) }

// SetAllReads lets all requests that read get stale state, until the present or the next outage ends.
func (m *Monitor) SetAllReads(on bool) { m.allReads.Store(on) }

// AllReads tells whether SetAllReads is in effect.
func (m *Monitor) AllReads() bool { return m != nil && m.allReads.Load() }

// Allows tells whether requests with that access read stale state when there is no majority.
func (m *Monitor) Allows(a Access) bool {
	return m != nil && (a != Write && m.allReads.Load() || a == MemberRead && m.o.MemberReads)
}

// ReadStale tells whether a request is to read a group without a barrier, and makes the request stale if so.
func (m *Monitor) ReadStale(ctx context.Context, g id.Group) bool {
	s, ok := scopeOf(ctx)
	if !ok || !m.Allows(s.access) {
		return false
	}
	outage := m.outage.Load() // first, since it may end meanwhile
	if !m.Lost(g) {
		return false
	}
	s.outage.Store(outage)
	return true
}

// Bound gives the context for one wait of a client's request for a group. It ends when the majority is lost, and
// Refused tells that then. The context of background work is returned as it is.
func (m *Monitor) Bound(ctx context.Context, g id.Group) (context.Context, context.CancelFunc) {
	if _, ok := scopeOf(ctx); !ok || m == nil {
		return ctx, func() {}
	}
	ctx, cancel := context.WithCancelCause(ctx)
	refuse := func() { cancel(ErrNoMajority) }
	stopOwn := context.AfterFunc(m.state(g).lost, refuse)
	stopSystem := stopOwn
	if g != id.SystemGroup {
		stopSystem = context.AfterFunc(m.state(id.SystemGroup).lost, refuse)
	}
	if m.Lost(g) {
		refuse()
	}
	return ctx, func() {
		stopOwn()
		stopSystem()
		cancel(nil)
	}
}

// BoundLocal is Bound for a wait that needs no majority if the data is near, such as the read of a block: it lasts at
// least BlockReadGrace, so that downloads go on.
func (m *Monitor) BoundLocal(ctx context.Context) (context.Context, context.CancelFunc) {
	if _, ok := scopeOf(ctx); !ok || m == nil {
		return ctx, func() {}
	}
	ctx, cancel := context.WithCancelCause(ctx)
	grace := time.AfterFunc(BlockReadGrace, func() {
		bound, release := m.Bound(ctx, id.SystemGroup)
		defer release()
		<-bound.Done()
		cancel(context.Cause(bound))
	})
	return ctx, func() {
		grace.Stop()
		cancel(nil)
	}
}

// Refused tells whether a context of Bound has ended because the majority was lost.
func Refused(bound context.Context) bool { return errors.Is(context.Cause(bound), ErrNoMajority) }
