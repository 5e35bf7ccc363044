package node

import (
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"sync/atomic"
	"time"

	"grange/internal/cluster/membership"
	"grange/internal/lib/id"
)

// asked is how often each zone asks the leaders on this node, by group.
func (n *node) asked() membership.Rates {
	if d := n.driver.Load(); d != nil {
		return d.Rates()
	}
	return nil
}

// methodLed asks a node how many groups it leads, and whether it can take another one.
const methodLed = "node/led"

const (
	// A node whose synced writes take that long in the mean should lead no further group.
	slowSync = 250 * time.Millisecond
	// A single write counts for no more than this: a disk that slept is not slow.
	longestSync = time.Second
	syncsKept   = 16 // that make up most of the mean
)

// syncPace is how long this node's synced writes took lately.
type syncPace struct{ mean atomic.Int64 } // nanoseconds

// took notes a write. Writes are made one after the other.
func (p *syncPace) took(d time.Duration) {
	mean := p.mean.Load()
	p.mean.Store(mean + (int64(min(d, longestSync))-mean)/syncsKept)
}

func (p *syncPace) slow() bool { return time.Duration(p.mean.Load()) > slowSync }

// errNoLeader reports a node that takes no further leadership.
var errNoLeader = errors.New("node: should lead no further group")

// mayLead tells why this node should lead no further group; nil when it may.
func (n *node) mayLead() error {
	switch {
	case n.state.Load() != nil:
		return fmt.Errorf("%w: it is starting or stopping", errNoLeader)
	case n.room.IsFull():
		return fmt.Errorf("%w: its disk is full", errNoLeader)
	case n.syncs.slow():
		return fmt.Errorf("%w: its disk is slow", errNoLeader)
	default:
		return nil
	}
}

func (n *node) serveLed(ctx context.Context, _ id.Node, _ []byte) ([]byte, error) {
	if err := n.mayLead(); err != nil {
		return nil, err
	}
	led := 0
	for _, g := range n.groups.Groups() {
		s, err := n.groups.Status(ctx, g)
		switch {
		case err != nil:
		case s.Stalled:
			return nil, fmt.Errorf("%w: its disk hangs", errNoLeader)
		case s.Leading:
			led++
		}
	}
	return binary.BigEndian.AppendUint32(nil, uint32(led)), nil
}

func (n *node) askLed(ctx context.Context, who id.Node) (int, error) {
	answer, err := n.rpc.Call(ctx, who, methodLed, nil)
	if err != nil {
		return 0, err
	}
	if len(answer) != 4 {
		return 0, fmt.Errorf("node %s counts its groups in another format", who.Short())
	}
	return int(binary.BigEndian.Uint32(answer)), nil
}
