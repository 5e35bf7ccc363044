package replica

import (
	"context"
	"crypto/rand"
	"encoding/binary"
	"errors"
	"fmt"
	"sync/atomic"
	"time"

	"grange/internal/cluster/block/inuse"
	"grange/internal/cluster/catalog"
	"grange/internal/cluster/index"
	"grange/internal/cluster/index/engine"
	"grange/internal/lib/barrier"
	"grange/internal/lib/id"
	"grange/internal/lib/kv"
	"grange/internal/lib/quorum"
	"grange/internal/lib/watch"
	"grange/internal/raft/raftgroup"
	"grange/internal/raft/transport"
)

var (
	// ErrUnavailable reports that a group could not answer in time, or that it is not known whether a command was carried
	// out; the client may repeat its request.
	ErrUnavailable = quorum.ErrUnavailable
	// ErrNoSpace reports that the disks keep their last room for deletions.
	ErrNoSpace = errors.New("replica: no space left")
)

// State is where the replicated state of this node's groups can be read.
type State interface {
	// Snapshot holds one consistent state until it is closed.
	Snapshot() kv.Snapshot
}

// Options are the parts of Groups. On a node without others, Proposer, State and Catalog are enough.
type Options struct {
	Proposer raftgroup.Proposer
	State    State
	Catalog  *catalog.Client
	// Self is this node, Caller calls the others, and Router knows who has a replica of which group.
	Self   id.Node
	Caller transport.Caller
	Router raftgroup.Router
	// RTT is the round trip to a node, from memory; 0 if it is not known. Default: none is.
	RTT func(id.Node) time.Duration
	// Holds tells whether this node has a replica of the group. Default: always.
	Holds func(id.Group) bool
	// Quorum ends the waits of clients' requests when there is no majority; Proposer is guarded by the same, see Guard.
	// Default: there always is one.
	Quorum *quorum.Monitor
	// Patience is how long a request is held while a group has no leader, before it is ErrUnavailable. Default 30 s.
	Patience time.Duration
	// ContentAlong is how many bytes of content come along with a version that another node looked up. Default 256 KiB:
	// enough for all but large objects in parts.
	ContentAlong int
	// Changes tells when this node's replicas changed, for Watch. Default: one that hears of nothing.
	Changes *watch.Hub
	// ReaderWait is how long a node that cannot be reached keeps others from deleting what it may be reading. Default 10
	// min.
	ReaderWait time.Duration
	// SlowBarrier is how long barriers must take for requests to speculate: to ask an index while the catalog's barrier
	// is under way, or to go by this node's copy of the catalog (Request.Speculate). Default 100 µs.
	SlowBarrier time.Duration
}

// Groups are the consensus groups of a cluster, as one node reads and changes them. Make it with New.
type Groups struct {
	o         Options
	boot      uint64 // of this process
	readers   inuse.Table
	sessions  sessions       // of other nodes' reads here
	closed    closedSessions // of our reads there
	epochs    epochs
	paces     paces
	lonely    lonely
	followers followers
	aheads    atomic.Int64 // questions that are answered ahead
	// barrierTook is how long the last barrier of the catalog took, in nanoseconds.
	barrierTook atomic.Int64
	// anyBarrierTook is the same for the last barrier of any group.
	anyBarrierTook atomic.Int64
	// bypasses counts the questions that other nodes answered although there is a replica here.
	bypasses atomic.Uint64
}

// New puts Groups together. It starts nothing: see Run.
func New(o Options) *Groups {
	if o.Holds == nil {
		o.Holds = func(id.Group) bool { return true }
	}
	if o.RTT == nil {
		o.RTT = func(id.Node) time.Duration { return 0 }
	}
	if o.Patience == 0 {
		o.Patience = 30 * time.Second
	}
	if o.ContentAlong == 0 {
		o.ContentAlong = 256 << 10
	}
	if o.Changes == nil {
		o.Changes = watch.New()
	}
	if o.ReaderWait == 0 {
		o.ReaderWait = 10 * time.Minute
	}
	if o.SlowBarrier == 0 {
		o.SlowBarrier = 100 * time.Microsecond
	}
	return &Groups{
		o: o, boot: randomNumber(), paces: paces{rtt: o.RTT}, followers: followers{running: make(chan struct{})},
	}
}

// Patience is how long a request is held while a group has no leader.
func (gs *Groups) Patience() time.Duration { return gs.o.Patience }

// Hold bounds how long a request is held inside.
func (gs *Groups) Hold(ctx context.Context) (context.Context, context.CancelFunc) {
	return context.WithTimeout(ctx, gs.o.Patience)
}

// Unavailable tells what could not be done in time, or not here, from the end of the request. A command whose outcome
// is not known is among it: it is neither a success nor a refusal, and the client decides what to do about it.
func Unavailable(ctx context.Context, err error) error {
	switch {
	case err == nil, errors.Is(err, ErrUnavailable):
		return err
	case quorum.Refused(ctx):
		return quorum.ErrNoMajority
	case errors.Is(err, raftgroup.ErrFull) && !errors.Is(err, raftgroup.ErrOutcomeUnknown):
		return fmt.Errorf("%w: %w", ErrNoSpace, err)
	case errors.Is(ctx.Err(), context.DeadlineExceeded):
		return fmt.Errorf("%w: %w", ErrUnavailable, err)
	case errors.Is(err, context.Canceled):
		return err
	case moved(err), errors.Is(err, raftgroup.ErrOutcomeUnknown):
		return fmt.Errorf("%w: %w", ErrUnavailable, err)
	default:
		return err
	}
}

// moved tells errors of a node that cannot answer now, where another one may.
func moved(err error) bool {
	for _, kind := range []error{
		raftgroup.ErrStopped, raftgroup.ErrUnknownGroup, raftgroup.ErrQuarantined, transport.ErrUnreachable,
		transport.ErrUnknownMethod,
	} {
		if errors.Is(err, kind) {
			return true
		}
	}
	return false
}

// Propose carries out one command and returns its result, which may be a refusal. from is what events tell of it.
func (r *Request) Propose(
	ctx context.Context, g id.Group, from engine.Origin, c index.Command,
) (result index.Result, err error) {
	ctx, end := tracedPropose(ctx, g, c)
	defer func() { end(result.Code, err) }()
	ctx, cancel := r.Hold(ctx)
	defer cancel()
	defer r.changed(g)
	defer barrier.NoteWrite(ctx, g)
	basis := r.basisNow()
	if keyID := r.RequiredKey(); keyID != "" && basis == 0 {
		return r.proposeForKey(ctx, g, from, c, keyID)
	}
	if result, err = r.send(ctx, g, from, basis, c); err != nil {
		return result, err
	}
	return result, r.judge(basis, result.Code)
}

// send proposes a command with a basis, once.
func (r *Request) send(
	ctx context.Context, g id.Group, from engine.Origin, basis uint64, c index.Command,
) (result index.Result, err error) {
	raw, needed := index.EncodeFrom(from, basis, c)
	if err := r.o.Catalog.Allow(ctx, needed); err != nil {
		return index.Result{}, Unavailable(ctx, err)
	}
	if raw, err = r.o.Proposer.Propose(ctx, g, raw); err != nil {
		r.done(basis)
		barrier.Forget(ctx, g) // the replica here may not have the command yet
		return index.Result{}, Unavailable(ctx, err)
	}
	if result, err = index.DecodeResult(raw); err != nil {
		r.done(basis)
	}
	return result, err
}

// randomNumber is one that nobody guesses or meets twice, and not 0.
func randomNumber() uint64 {
	var r [8]byte
	_, _ = rand.Read(r[:]) // never fails
	return binary.BigEndian.Uint64(r[:]) | 1
}
