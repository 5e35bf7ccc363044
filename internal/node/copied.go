package node

import (
	"context"
	"log/slog"
	"maps"
	"slices"
	"strings"
	"time"

	"grange/internal/lib/id"
	"grange/internal/ops/health"
)

const copiedLookEvery = 2 * time.Second

// trustDirectory remembers the directory as it is, so that a later copy of it is noticed. One that is a copy itself is
// trusted only when the others know nothing newer of this node: until then it takes part in no decision
// (raftgroup/core, "Rolled back").
func (n *node) trustDirectory(ctx context.Context) error {
	if n.dir.Copied {
		n.log.LogAttrs(ctx, slog.LevelWarn,
			"the data directory was copied: this node waits until the others confirm that it is up to date",
			slog.String("data_dir", n.dir.Path))
		tick := time.NewTicker(copiedLookEvery)
		defer tick.Stop()
		for len(n.awaited(ctx)) > 0 {
			select {
			case <-ctx.Done():
				return nil
			case <-tick.C:
			}
		}
	}
	if ctx.Err() != nil {
		return nil
	}
	return n.dir.RememberKeyFile()
}

// awaited are the nodes that must answer before this one takes part in the decisions of all its groups.
func (n *node) awaited(ctx context.Context) map[id.Node]bool {
	nodes := map[id.Node]bool{}
	for _, g := range n.groups.Groups() {
		ctx, cancel := context.WithTimeout(ctx, time.Second)
		s, err := n.groups.Status(ctx, g)
		cancel()
		if err != nil {
			continue // set aside, or just gone
		}
		for _, a := range s.Awaits {
			nodes[a] = true
		}
	}
	return nodes
}

// pastFindings tell that this node's disk is an old copy, or may be one.
func (n *node) pastFindings(time.Time) (all []health.Finding) {
	if count := len(n.rolledBack.List()); count > 0 {
		all = append(all, health.Found(health.Degraded, "rolled-back", count))
	}
	if n.quorum.AllReads() {
		all = append(all, health.Found(health.Checking, "stale-reads"))
	}
	var names []string
	for _, w := range slices.SortedFunc(maps.Keys(n.awaited(n.ended)),
		func(a, b id.Node) int { return slices.Compare(a[:], b[:]) }) {
		names = append(names, w.Short())
	}
	if len(names) > 0 && time.Since(n.started) > copiedLookEvery {
		all = append(all, health.Found(health.Degraded, "directory-copied", strings.Join(names, ", ")).
			Advise("do.start", strings.Join(names, ", ")))
	}
	return all
}
