package node

import (
	"context"
	"encoding/binary"
	"errors"
	"slices"
	"sync"
	"time"

	"grange/internal/admin"
	"grange/internal/lib/format"
	"grange/internal/lib/id"
	"grange/internal/raft/raftgroup/core"
	"grange/internal/raft/transport"
	"grange/internal/store"
)

const (
	methodClock  = "node/clock"
	clockEvery   = 30 * time.Second // between two looks at the others' clocks
	clockRetry   = time.Second      // while too few have answered
	clockTimeout = 2 * time.Second
	clockValid   = 10 * time.Minute // of a reading
	clockNodes   = 9                // that are asked
)

// clocks is what the machines' clocks say together: the time by which retentions end. One wrong clock among three, on
// this machine or another one, releases nothing early.
type clocks struct {
	n   *node
	own store.Clock // held back
	mu  struct {
		sync.Mutex
		readings map[id.Node]reading
	}
}

// reading is another node's clock at a moment.
type reading struct {
	shown time.Time
	at    time.Time // by this machine's monotonic clock
}

func newClocks(n *node) *clocks {
	c := &clocks{n: n, own: store.HeldBack(time.Now, time.Now)}
	c.mu.readings = map[id.Node]reading{}
	return c
}

// handlers tell other nodes what this machine's clock shows.
func (c *clocks) handlers() map[string]transport.Handler {
	return map[string]transport.Handler{
		methodClock: func(context.Context, id.Node, []byte) ([]byte, error) {
			return binary.BigEndian.AppendUint64(nil, uint64(time.Now().UnixMilli())), nil
		},
	}
}

// voters are the nodes whose clocks count: those that vote in the system group, this one included.
func (c *clocks) voters() []id.Node {
	var voters []id.Node
	for _, m := range c.n.members.State().Groups[id.SystemGroup].Members {
		if !m.Learner && len(voters) < clockNodes {
			voters = append(voters, m.Node)
		}
	}
	return voters
}

// now is the time by a majority of the voters' clocks, or the zero time, by which no retention has ended, while too few
// are known.
func (c *clocks) now() time.Time {
	voters := c.voters()
	if len(voters) == 1 && voters[0] == c.n.dir.node {
		return c.own()
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	var shown []time.Time
	for _, v := range voters {
		if v == c.n.dir.node {
			shown = append(shown, c.own())
		} else if r, ok := c.mu.readings[v]; ok && time.Since(r.at) < clockValid {
			shown = append(shown, r.shown.Add(time.Since(r.at)))
		}
	}
	return majorityTime(shown, len(voters))
}

// agreed is the time by which people are logged in: that of the majority, or this machine's while too few are known. A
// clock that is off lets nobody in who is out, and refuses no code of a phone that is right.
func (c *clocks) agreed() time.Time {
	if now := c.now(); !now.IsZero() {
		return now
	}
	return time.Now()
}

// written is what this node writes beside commands as a leader.
func (c *clocks) written() core.Clock {
	if c.n.members.State().Cluster.Format < format.Two {
		return 0
	}
	now := c.now()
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

// clockApart is how much a clock may differ from the others'. S3 clients are refused from a quarter of an hour on, and
// retentions wait.
const clockApart = 30 * time.Second

// findings tell that this machine's clock differs from those of the others: from most of them, or from the only other
// one.
func (c *clocks) findings(time.Time) []admin.Finding {
	c.mu.Lock()
	var ahead []time.Duration
	for n, r := range c.mu.readings {
		if passed := time.Since(r.at); n != c.n.dir.node && passed < clockValid {
			ahead = append(ahead, time.Until(r.shown.Add(passed)))
		}
	}
	c.mu.Unlock()
	if len(ahead) == 0 {
		return nil
	}
	slices.Sort(ahead)
	least, most := ahead[0], ahead[len(ahead)-1]
	switch {
	case least > clockApart:
		return []admin.Finding{admin.Found(admin.Degraded, "clock.behind", least).Advise("do.set-clock")}
	case most < -clockApart:
		return []admin.Finding{admin.Found(admin.Degraded, "clock.ahead", -most).Advise("do.set-clock")}
	}
	return nil
}

// run reads the others' clocks until ctx ends. It looks every second whether too few are known: the cluster may just
// have got more voters.
func (c *clocks) run(ctx context.Context) error {
	var complete time.Time // when all had answered; zero: one did not
	for {
		if time.Since(complete) >= clockEvery || c.now().IsZero() {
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
func (c *clocks) readAll(ctx context.Context) bool {
	ctx, cancel := context.WithTimeout(ctx, clockTimeout)
	defer cancel()
	var wait sync.WaitGroup
	voters := c.voters()
	errs := make([]error, len(voters))
	for i, v := range voters {
		if v != c.n.dir.node {
			wait.Go(func() { errs[i] = c.read(ctx, v) })
		}
	}
	wait.Wait()
	return len(voters) > 0 && errors.Join(errs...) == nil
}

// read notes one clock. The time of the journey makes a reading late, never early.
func (c *clocks) read(ctx context.Context, n id.Node) error {
	answer, err := c.n.rpc.Call(ctx, n, methodClock, nil)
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
