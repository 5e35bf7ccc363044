package node

import (
	"context"

	"grange/internal/admin/clusteradmin"
	"grange/internal/lib/id"
	"grange/internal/ops/health"
)

// newClusterAdmin builds the admin API's operations on the cluster.
func (n *node) newClusterAdmin() *clusteradmin.Service {
	return clusteradmin.New(clusteradmin.Options{
		Self: n.dir.Node, Started: n.started, Catalog: n.catalog, Members: n.members, Groups: n.groups, Network: n.rpc,
		Discovery: n.meet, Recovery: n.recovery, Quorum: n.quorum, StoredBytes: n.storedHere, Facts: n.clusterFacts,
		Report: func(ctx context.Context, who id.Node) health.NodeReport {
			if who == n.dir.Node {
				return n.ownStatus(ctx)
			}
			return n.askNode(ctx, who, false).Report
		},
	})
}

// storedHere is how many bytes of blocks this node keeps: a measure for how full partitions are.
func (n *node) storedHere() (total int64) {
	for _, d := range n.blocks.Stats() {
		total += d.Live
	}
	return total
}
