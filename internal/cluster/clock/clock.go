// Package clock tells the time by a majority of the voters' clocks, so that one wrong clock decides nothing.
//
// When that time leaps by more than a day, as on a single node with a flat clock battery, it is unconfirmed until the
// clock is corrected, another voter vouches for it, or an operator confirms it. Meanwhile no retention ends.
package clock

import (
	"context"
	"encoding/binary"
	"errors"
	"log/slog"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"grange/internal/cluster/membership"
	"grange/internal/lib/format"
	"grange/internal/lib/id"
	"grange/internal/raft/raftgroup/core"
	"grange/internal/raft/transport"
)

const (
	methodClock  = "node/clock"
	clockEvery   = 30 * time.Second // between two looks at the others' clocks
	clockRetry   = time.Second      // while too few have answered
	clockTimeout = 2 * time.Second
	clockValid   = 10 * time.Minute // of a reading
	clockNodes   = 9                // that are asked
)

// Majority is what the machines' clocks say together: the time by which retentions end. One wrong clock among three, on
// this machine or another one, releases nothing early.
type Majority struct {
	o        Options
	heldBack atomic.Pointer[func() time.Time] // from Options.HoldBack
	leapt    atomic.Bool                      // heldBack may have started from a wrong time
	mu       struct {
		sync.Mutex
		readings map[id.Node]reading
	}
}

// reading is another node's clock at a moment.
type reading struct {
	shown time.Time
	at    time.Time // by this machine's monotonic clock
}

// now is what the clock shows by now.
func (r reading) now() time.Time { return r.shown.Add(time.Since(r.at)) }

// Options connect a Majority to its node.
type Options struct {
	Self    id.Node
	Members interface{ State() *membership.State }
	Caller  transport.Caller
	Guard   *LeapGuard
	Logger  *slog.Logger
	// Wall is this machine's clock.
	Wall func() time.Time
	// HoldBack makes a clock that follows no jump forward, however small.
	HoldBack func(wall func() time.Time) func() time.Time
}

// New returns a Majority that knows no other node's clock until it runs.
func New(o Options) *Majority {
	c := &Majority{o: o}
	c.mu.readings = map[id.Node]reading{}
	c.resetHoldBack()
	return c
}

// Handlers tell other nodes what this machine's clock shows.
func (c *Majority) Handlers() map[string]transport.Handler {
	return map[string]transport.Handler{
		methodClock: func(context.Context, id.Node, []byte) ([]byte, error) {
			return binary.BigEndian.AppendUint64(nil, uint64(c.o.Wall().UnixMilli())), nil
		},
		methodConfirmed: c.tellConfirmed,
	}
}

// voters are the nodes whose clocks count: those that vote in the system group, this one included.
func (c *Majority) voters() []id.Node {
	var voters []id.Node
	for _, m := range c.o.Members.State().Groups[id.SystemGroup].Members {
		if !m.Learner && len(voters) < clockNodes {
			voters = append(voters, m.Node)
		}
	}
	return voters
}

// Now is the time by a majority of the voters' clocks, or the zero time, by which no retention has ended, while too few
// are known or a leap is unconfirmed.
func (c *Majority) Now() time.Time {
	now, leap := c.tell()
	if leap != 0 {
		return time.Time{}
	}
	return now
}

// Unconfirmed is the time by a majority of the clocks even after a leap, or the zero time while too few are known.
func (c *Majority) Unconfirmed() time.Time { return c.withLocal(c.o.Wall()) }

// tell returns the time, zero while too few clocks are known, and its leap. After a leap it is the later of the clock
// and the confirmed time: whichever turns out right, nothing that has ended is valid again, and nothing that is
// written now looks older than it is.
func (c *Majority) tell() (now time.Time, leap time.Duration) {
	shown, leap := c.observe()
	if leap != 0 || shown.IsZero() {
		return shown.Add(max(0, -leap)), leap
	}
	now = c.withLocal((*c.heldBack.Load())())
	if now.After(shown) { // only shown was checked
		return shown, 0
	}
	return now, 0
}

// withLocal is the time of the majority if this machine's clock shows local.
func (c *Majority) withLocal(local time.Time) time.Time {
	voters := c.voters()
	if len(voters) == 1 && voters[0] == c.o.Self {
		return local
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	var shown []time.Time
	for _, v := range voters {
		if v == c.o.Self {
			shown = append(shown, local)
		} else if r, ok := c.mu.readings[v]; ok && time.Since(r.at) < clockValid {
			shown = append(shown, r.now())
		}
	}
	return majorityTime(shown, len(voters))
}

// NowOrLocal is the time by which people are logged in: that of the majority, or this machine's while too few are
// known. A clock that is off lets nobody in who is out, and refuses no code of a phone that is right.
func (c *Majority) NowOrLocal() time.Time {
	if now, _ := c.tell(); !now.IsZero() {
		return now
	}
	return c.o.Wall()
}

// CommandTime is what this node writes beside commands as a leader.
func (c *Majority) CommandTime() core.Clock {
	if c.o.Members.State().Cluster.Format < format.Two {
		return 0
	}
	now, leap := c.tell()
	if now.IsZero() || leap > 0 {
		return core.NoTime
	}
	return core.ClockAt(now.UnixMilli())
}

// majorityTime is the latest time that a majority of the clocks has reached; the zero time when too few are known.
func majorityTime(shown []time.Time, clocks int) time.Time {
	need := clocks/2 + 1
	if len(shown) < need {
		return time.Time{}
	}
	slices.SortFunc(shown, time.Time.Compare)
	return shown[len(shown)-need]
}

// maxSkew is how much a clock may differ from the others'. S3 clients are refused from a quarter of an hour on, and
// retentions wait.
const maxSkew = 30 * time.Second

// Skew is by how much this machine's clock is at least ahead of all others, or behind them if negative. It is 0 while
// any of them is within maxSkew.
func (c *Majority) Skew() time.Duration {
	c.mu.Lock()
	defer c.mu.Unlock()
	var leads []time.Duration
	for n, r := range c.mu.readings {
		passed := time.Since(r.at)
		if n != c.o.Self && passed < clockValid {
			leads = append(leads, time.Since(r.shown.Add(passed)))
		}
	}
	switch {
	case len(leads) == 0:
		return 0
	case slices.Min(leads) > maxSkew:
		return slices.Min(leads)
	case slices.Max(leads) < -maxSkew:
		return slices.Max(leads)
	}
	return 0
}

// Run reads the others' clocks until ctx ends. It looks every second whether too few are known: the cluster may just
// have got more voters.
func (c *Majority) Run(ctx context.Context) error {
	var complete time.Time // when all had answered; zero: one did not
	var saved time.Time
	defer c.saveConfirmed(ctx)
	for {
		if time.Since(complete) >= clockEvery || c.Now().IsZero() {
			complete = time.Time{}
			if c.readAll(ctx) {
				complete = time.Now()
			}
		}
		if c.askWitnesses(ctx) || time.Since(saved) >= saveEvery {
			c.saveConfirmed(ctx)
			saved = time.Now()
		}
		select {
		case <-ctx.Done():
			return nil
		case <-time.After(clockRetry):
		}
	}
}

// readAll reads the clocks of all voters and tells whether all have answered.
func (c *Majority) readAll(ctx context.Context) bool {
	var wait sync.WaitGroup
	voters := c.voters()
	errs := make([]error, len(voters))
	for i, v := range voters {
		if v != c.o.Self {
			wait.Go(func() { errs[i] = c.read(ctx, v) })
		}
	}
	wait.Wait()
	return len(voters) > 0 && errors.Join(errs...) == nil
}

// read notes one clock. The time of the journey makes a reading late, never early.
func (c *Majority) read(ctx context.Context, n id.Node) error {
	shown, err := c.ask(ctx, n, methodClock)
	if err != nil {
		return err
	}
	r := reading{shown, time.Now()}
	c.mu.Lock()
	defer c.mu.Unlock()
	c.mu.readings[n] = r
	return nil
}

// ask calls a method of another node that answers with a time.
func (c *Majority) ask(ctx context.Context, n id.Node, method string) (time.Time, error) {
	ctx, cancel := context.WithTimeout(ctx, clockTimeout)
	defer cancel()
	answer, err := c.o.Caller.Call(ctx, n, method, nil)
	if err != nil {
		return time.Time{}, err
	}
	if len(answer) != 8 {
		return time.Time{}, errors.New("clock: the answer is not a time")
	}
	return time.UnixMilli(int64(binary.BigEndian.Uint64(answer))), nil
}
