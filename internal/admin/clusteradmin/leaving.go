package clusteradmin

import (
	"context"
	"fmt"
	"slices"
	"time"

	"grange/internal/admin"
	"grange/internal/cluster/catalog"
	"grange/internal/cluster/membership"
	"grange/internal/lib/format"
	"grange/internal/lib/id"
	"grange/internal/ops/health"
)

// Leaving are the nodes that hold nothing any more and may still have the only copy of a block, with those whose proof
// is missing.
func Leaving(s *membership.State) []admin.Leaving {
	var out []admin.Leaving
	l := s.Layout()
	for _, f := range l.Former {
		if s.Nodes[f.Node].Capacity > 0 {
			continue // it only gave some partitions away
		}
		left := admin.Leaving{Node: f.Node.String(), Awaits: []string{}, Upgrading: s.Cluster.Format < format.Two}
		for _, n := range unprovenFor(&l, f) {
			left.Awaits = append(left.Awaits, n.String())
		}
		out = append(out, left)
	}
	return out
}

// unprovenFor are the holders of what a node held before that have not proven to have everything.
func unprovenFor(l *catalog.Layout, f catalog.Former) (holders []id.Node) {
	for p, placed := range l.Partitions {
		if !f.Partitions.Has(p) {
			continue
		}
		for _, n := range placed {
			if !l.HasProven(n) && !slices.Contains(holders, n) {
				holders = append(holders, n)
			}
		}
	}
	return holders
}

// mayGo refuses to forget a node as long as others still work on having its copies. The catalog would let it go when
// two zones of three have them; that is for holders that are gone for good.
func (c *Service) mayGo(ctx context.Context, s *membership.State, n id.Node) error {
	l := s.Layout()
	for _, f := range l.Former {
		if f.Node != n || l.Holds(n) {
			continue
		}
		working := slices.ContainsFunc(unprovenFor(&l, f), func(h id.Node) bool { return h == c.o.Self || c.o.Network.Up(h) })
		if !working && len(l.Awaited(n)) == 0 {
			return nil
		}
		var status health.Status
		status.AddCluster(c.Facts(ctx))
		i := slices.IndexFunc(status.Whole.Leaving, func(l admin.Leaving) bool { return l.Node == n.String() })
		if i < 0 {
			return nil // they have just proven it
		}
		return &admin.Error{
			Code: admin.InUse,
			Message: fmt.Sprintf("node %s may have the only copy of a block. Before it can be forgotten: %s. "+
				"Try again then; \"grange status\" tells how far they are", n.Short(), status.Whole.Awaited(status.Whole.Leaving[i],
				time.Now())),
		}
	}
	return nil
}
