package recovery

import (
	"context"
	"errors"
	"time"

	"grange/internal/lib/id"
	"grange/internal/lib/quorum"
	"grange/internal/raft/raftgroup"
)

const (
	// maxHold is for how long after a rollback requests wait for the catalog. A replacement that takes longer lacks a
	// majority, and clients are told to try later.
	maxHold = 20 * time.Second
	// holdInterval is the pause between the barriers of a request that waits.
	holdInterval = 50 * time.Millisecond
)

// IsReplacingCatalog reports whether this node's replica of the catalog was rolled back a moment ago.
func (r *Rollbacks) IsReplacingCatalog() bool {
	r.mu.Lock()
	defer r.mu.Unlock()
	return time.Now().Before(r.mu.holdUntil)
}

// HoldRequests makes clients' requests wait while the replica of the catalog is replaced, as they wait for an election.
// Other groups can be read on other nodes, but the catalog cannot, and a node may learn of the rollback when it already
// serves. Background work does not wait, since the replacement is part of it.
func HoldRequests(p raftgroup.Proposer, isReplacing func() bool) raftgroup.Proposer {
	return holdingProposer{p, isReplacing}
}

type holdingProposer struct {
	raftgroup.Proposer
	isReplacing func() bool
}

// Barrier implements raftgroup.Proposer.
func (p holdingProposer) Barrier(ctx context.Context, g id.Group) error {
	for {
		err := p.Proposer.Barrier(ctx, g)
		if g != id.SystemGroup || !errors.Is(err, raftgroup.ErrUnknownGroup) || !quorum.IsRequest(ctx) || !p.isReplacing() {
			return err
		}
		select {
		case <-ctx.Done():
			return err
		case <-time.After(holdInterval):
		}
	}
}
