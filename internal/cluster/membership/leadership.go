package membership

import (
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"sync/atomic"
	"time"

	"grange/internal/lib/id"
	"grange/internal/raft/raftgroup"
	"grange/internal/raft/transport"
)

// methodLed asks a node how many groups it leads, and whether it can take another one.
const methodLed = "node/led"

const (
	// A node whose synced writes take that long in the mean should lead no further group.
	slowSync = 250 * time.Millisecond
	// A single write counts for no more than this: a disk that slept is not slow.
	longestSync = time.Second
	syncsKept   = 16 // that make up most of the mean
)

// SyncLatency is how long this node's synced writes took lately.
type SyncLatency struct{ mean atomic.Int64 } // nanoseconds

// Observe notes a write. Writes are made one after the other.
func (p *SyncLatency) Observe(d time.Duration) {
	mean := p.mean.Load()
	p.mean.Store(mean + (int64(min(d, longestSync))-mean)/syncsKept)
}

// Slow reports that the disk is too slow to lead further groups.
func (p *SyncLatency) Slow() bool { return time.Duration(p.mean.Load()) > slowSync }

// ErrNoLeadership reports a node that takes no further leadership.
var ErrNoLeadership = errors.New("node: should lead no further group")

// LeadershipHandlers tell other nodes how many groups this one leads, unless mayLead refuses further ones.
func LeadershipHandlers(groups *raftgroup.Host, mayLead func() error) map[string]transport.Handler {
	return map[string]transport.Handler{methodLed: func(ctx context.Context, _ id.Node, _ []byte) ([]byte, error) {
		if err := mayLead(); err != nil {
			return nil, err
		}
		return countLed(ctx, groups)
	}}
}

func countLed(ctx context.Context, groups *raftgroup.Host) ([]byte, error) {
	led := 0
	for _, g := range groups.Groups() {
		s, err := groups.Status(ctx, g)
		switch {
		case err != nil:
		case s.Stalled:
			return nil, fmt.Errorf("%w: its disk hangs", ErrNoLeadership)
		case s.Leading:
			led++
		}
	}
	return binary.BigEndian.AppendUint32(nil, uint32(led)), nil
}

// AskLed asks a node how many groups it leads. It fails if that node takes no further group.
func AskLed(ctx context.Context, caller transport.Caller, who id.Node) (int, error) {
	answer, err := caller.Call(ctx, who, methodLed, nil)
	if err != nil {
		return 0, err
	}
	if len(answer) != 4 {
		return 0, fmt.Errorf("node %s counts its groups in another format", who.Short())
	}
	return int(binary.BigEndian.Uint32(answer)), nil
}
