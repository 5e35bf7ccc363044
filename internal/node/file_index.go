package node

import (
	"context"
	"time"

	"grange/internal/files"
	"grange/internal/files/searchindex"
	"grange/internal/lib/id"
	"grange/internal/lib/worker"
)

// fileIndexTask indexes the folders in the groups that this node leads.
func (n *node) fileIndexTask() worker.Spec {
	applied := func(ctx context.Context, g id.Group) uint64 {
		if status, err := n.groups.Status(ctx, g); err == nil && status.Leading {
			return status.Applied
		}
		return 0
	}
	indexer := n.files.NewIndexer(searchindex.IndexerOptions{Thumbnails: n.thumbnails, Applied: applied})
	return worker.Spec{
		Name: "file-index", Description: "Indexes the names, texts and dates of members' files for search and the timeline",
		Interval: 5 * time.Second, Tranquility: 1,
		Step: func(ctx context.Context) (worker.Progress, error) {
			more, err := indexer.Step(ctx)
			return worker.Progress{Idle: !more}, files.WithoutNames(err)
		},
	}
}
