package clock

import (
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"sync"
	"time"

	"grange/internal/lib/kv"
)

// maxStep is the largest change of the clock that needs no confirmation. To a node that starts, its downtime looks
// like such a change.
const maxStep = 24 * time.Hour

// confirmedKey holds the confirmed time: a version, 1, and 8 bytes of milliseconds since 1970.
var confirmedKey = kv.NodeSpace().Key([]byte{'t'})

// LeapGuard keeps the confirmed time: the last time that this node believed, plus what has passed since on its
// monotonic clock. A clock that differs from it by more than a day has leapt. The confirmed time survives restarts, so
// that a second boot with the same wrong date confirms nothing.
type LeapGuard struct {
	store kv.Store
	mu    struct {
		sync.Mutex
		confirmed reading // zero before the first observation of a new node
		// jobs are cancelled at a leap.
		jobs map[*context.CancelFunc]bool
	}
}

// OpenLeapGuard reads the confirmed time of the last run. A release that stored none last ran at lastWrite, which is
// zero for a new node.
func OpenLeapGuard(store kv.Store, lastWrite time.Time) (*LeapGuard, error) {
	g := &LeapGuard{store: store}
	g.mu.jobs = map[*context.CancelFunc]bool{}
	raw, err := store.Get(confirmedKey)
	if err != nil && !errors.Is(err, kv.ErrNotFound) {
		return nil, fmt.Errorf("read the confirmed time: %w", err)
	}
	if len(raw) == 9 && raw[0] == 1 {
		lastWrite = time.UnixMilli(int64(binary.BigEndian.Uint64(raw[1:])))
	}
	g.accept(lastWrite)
	return g, nil
}

// observe returns how far shown has leapt ahead of the confirmed time, or behind it if negative. Without a leap it
// returns 0, and shown becomes the confirmed time.
func (g *LeapGuard) observe(shown time.Time) time.Duration {
	g.mu.Lock()
	defer g.mu.Unlock()
	leap := shown.Sub(g.mu.confirmed.now())
	if g.mu.confirmed.shown.IsZero() || leap.Abs() <= maxStep {
		g.acceptLocked(shown)
		return 0
	}
	for cancel := range g.mu.jobs {
		(*cancel)()
	}
	return leap
}

// accept makes now the confirmed time.
func (g *LeapGuard) accept(now time.Time) {
	g.mu.Lock()
	defer g.mu.Unlock()
	g.acceptLocked(now)
}

func (g *LeapGuard) acceptLocked(now time.Time) {
	g.mu.confirmed = reading{shown: now.Round(0), at: time.Now()} // a monotonic reading in shown would hide every leap
}

// untilLeap returns a context that is cancelled before any observation returns a leap.
func (g *LeapGuard) untilLeap(ctx context.Context) (context.Context, context.CancelFunc) {
	ctx, cancel := context.WithCancel(ctx)
	g.mu.Lock()
	defer g.mu.Unlock()
	g.mu.jobs[&cancel] = true
	return ctx, func() {
		cancel()
		g.mu.Lock()
		defer g.mu.Unlock()
		delete(g.mu.jobs, &cancel)
	}
}

// save stores the confirmed time durably.
func (g *LeapGuard) save() error {
	g.mu.Lock()
	confirmed := g.mu.confirmed
	g.mu.Unlock()
	if confirmed.shown.IsZero() {
		return nil
	}
	b := g.store.NewWriteBatch()
	value := binary.BigEndian.AppendUint64([]byte{1}, uint64(confirmed.now().UnixMilli()))
	if err := errors.Join(b.Set(confirmedKey, value), b.Commit(true), b.Close()); err != nil {
		return fmt.Errorf("store the confirmed time: %w", err)
	}
	return nil
}
