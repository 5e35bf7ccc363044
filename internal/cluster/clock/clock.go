// Package clock tells the time by a majority of the voters' clocks, so that one wrong clock decides nothing.
package clock

import (
	"context"
	"encoding/binary"
	"errors"
	"slices"
	"sync"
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
	o  Options
	mu struct {
		sync.Mutex
		readings map[id.Node]reading
	}
}

// reading is another node's clock at a moment.
type reading struct {
	shown time.Time
	at    time.Time // by this machine's monotonic clock
}

// Options connect a Majority to its node.
type Options struct {
	Self    id.Node
	Members *membership.Directory
	Caller  transport.Caller
	// Local is this machine's clock, held back after a jump forward.
	Local func() time.Time
}

// New returns a Majority that knows no other node's clock until it runs.
func New(o Options) *Majority {
	c := &Majority{o: o}
	c.mu.readings = map[id.Node]reading{}
	return c
}

// Handlers tell other nodes what this machine's clock shows.
func (c *Majority) Handlers() map[string]transport.Handler {
	return map[string]transport.Handler{
		methodClock: func(context.Context, id.Node, []byte) ([]byte, error) {
			return binary.BigEndian.AppendUint64(nil, uint64(time.Now().UnixMilli())), nil
		},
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
// are known.
func (c *Majority) Now() time.Time {
	voters := c.voters()
	if len(voters) == 1 && voters[0] == c.o.Self {
		return c.o.Local()
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	var shown []time.Time
	for _, v := range voters {
		if v == c.o.Self {
			shown = append(shown, c.o.Local())
		} else if r, ok := c.mu.readings[v]; ok && time.Since(r.at) < clockValid {
			shown = append(shown, r.shown.Add(time.Since(r.at)))
		}
	}
	return majorityTime(shown, len(voters))
}

// NowOrLocal is the time by which people are logged in: that of the majority, or this machine's while too few are
// known. A clock that is off lets nobody in who is out, and refuses no code of a phone that is right.
func (c *Majority) NowOrLocal() time.Time {
	if now := c.Now(); !now.IsZero() {
		return now
	}
	return time.Now()
}

// CommandTime is what this node writes beside commands as a leader.
func (c *Majority) CommandTime() core.Clock {
	if c.o.Members.State().Cluster.Format < format.Two {
		return 0
	}
	now := c.Now()
	if now.IsZero() {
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
	for {
		if time.Since(complete) >= clockEvery || c.Now().IsZero() {
			complete = time.Time{}
			if c.readAll(ctx) {
				complete = time.Now()
			}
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
	ctx, cancel := context.WithTimeout(ctx, clockTimeout)
	defer cancel()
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
	answer, err := c.o.Caller.Call(ctx, n, methodClock, nil)
	if err != nil {
		return err
	}
	if len(answer) != 8 {
		return errors.New("node: a clock of another format")
	}
	r := reading{time.UnixMilli(int64(binary.BigEndian.Uint64(answer))), time.Now()}
	c.mu.Lock()
	defer c.mu.Unlock()
	c.mu.readings[n] = r
	return nil
}
