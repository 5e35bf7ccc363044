package node

import (
	"context"
	"errors"
	"log/slog"
	"maps"
	"sync"
	"time"

	"grange/internal/cluster/catalog"
	"grange/internal/cluster/membership"
	"grange/internal/lib/id"
)

const (
	rolledBackEvery   = time.Second
	rolledBackTimeout = 10 * time.Second
)

// rolledBack are the replicas of this node that have no part in their groups any more, because the disk went back in
// time. The cluster gives the node new ones, which get their state from the others.
type rolledBack struct {
	n  *node
	mu struct {
		sync.Mutex
		replicas map[id.Group]id.Replica
	}
}

func newRolledBack(n *node) *rolledBack {
	r := &rolledBack{n: n}
	r.mu.replicas = map[id.Group]id.Replica{}
	return r
}

func (r *rolledBack) add(g id.Group, replica id.Replica) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.mu.replicas[g] = replica
}

// gone says that the replica of a group was let go.
func (r *rolledBack) gone(g id.Group) {
	r.mu.Lock()
	defer r.mu.Unlock()
	delete(r.mu.replicas, g)
}

// list are the replicas that still wait to be replaced.
func (r *rolledBack) list() map[id.Group]id.Replica {
	r.mu.Lock()
	defer r.mu.Unlock()
	return maps.Clone(r.mu.replicas)
}

// run asks for new replicas until there are none to replace. Each step may be repeated.
func (r *rolledBack) run(ctx context.Context) error {
	tick := time.NewTicker(rolledBackEvery)
	defer tick.Stop()
	var told seldom
	for {
		select {
		case <-ctx.Done():
			return nil
		case <-tick.C:
		}
		for g, replica := range r.list() {
			if err := r.replace(ctx, g, replica); err != nil && ctx.Err() == nil && told.due() {
				r.n.log.LogAttrs(ctx, slog.LevelWarn,
					"this node has lost its copy of a group and cannot get a new one yet: it tries again",
					slog.Uint64("group", uint64(g)), slog.Any("error", err))
			}
		}
	}
}

func (r *rolledBack) replace(ctx context.Context, g id.Group, replica id.Replica) error {
	ctx, cancel := context.WithTimeout(ctx, rolledBackTimeout)
	defer cancel()
	if g != id.SystemGroup { // the planner brings a new one to where a voter is missing
		err := r.n.catalog.RemoveMember(ctx, g, replica)
		if errors.Is(err, catalog.ErrNotFound) {
			return nil
		}
		return err
	}
	if r.n.dir.systemReplica() != replica && r.n.dir.systemReplica() != 0 {
		return nil // it was given already, and waits until the old one is let go
	}
	w, err := membership.Rejoin(ctx, r.n.rpc, r.n.members, r.n.dir.node, replica)
	if err != nil {
		return err
	}
	defer r.n.members.Again() // the old one may be gone already
	return r.n.dir.joined(w)
}
