package replica

import (
	"context"

	"grange/internal/lib/id"
	"grange/internal/lib/quorum"
	"grange/internal/raft/raftgroup"
)

// Guard applies the policy of package quorum to the barriers and commands of clients' requests.
func Guard(p raftgroup.Proposer, m *quorum.Monitor) raftgroup.Proposer { return guardedProposer{p, m} }

type guardedProposer struct {
	next   raftgroup.Proposer
	quorum *quorum.Monitor
}

// Barrier implements raftgroup.Proposer. It promises nothing to a request that is stale afterwards.
func (p guardedProposer) Barrier(ctx context.Context, g id.Group) error {
	bound, cancel := p.quorum.Bound(ctx, g)
	defer cancel()
	err := bound.Err()
	if !quorum.Refused(bound) {
		err = p.next.Barrier(bound, g)
	}
	switch {
	case err == nil || !quorum.Refused(bound):
		return err
	case p.quorum.ReadStale(ctx, g):
		return nil
	}
	return quorum.ErrNoMajority
}

// Propose implements raftgroup.Proposer. A command that is refused at once has no effect.
func (p guardedProposer) Propose(ctx context.Context, g id.Group, command []byte) ([]byte, error) {
	bound, cancel := p.quorum.Bound(ctx, g)
	defer cancel()
	if quorum.Refused(bound) {
		return nil, quorum.ErrNoMajority
	}
	if err := quorum.StartWrite(ctx); err != nil {
		return nil, err
	}
	result, err := p.next.Propose(bound, g, command)
	if err != nil && quorum.Refused(bound) {
		return nil, quorum.ErrNoMajority
	}
	return result, err
}

// HoldBlockRead is Hold for the read of a block, which needs no majority where a copy can be reached.
func (gs *Groups) HoldBlockRead(ctx context.Context) (context.Context, context.CancelFunc) {
	ctx, release := gs.o.Quorum.BoundLocal(ctx)
	ctx, cancel := gs.Hold(ctx)
	return ctx, func() {
		cancel()
		release()
	}
}

// WhileMajority gives a context that ends when this node has lost the majority, if ctx is that of a client's request.
func (gs *Groups) WhileMajority(ctx context.Context) (context.Context, context.CancelFunc) {
	return gs.o.Quorum.Bound(ctx, id.SystemGroup)
}
