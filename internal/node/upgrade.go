package node

import (
	"context"
	"log/slog"

	"grange/internal/cluster/membership"
)

// keepFormat notes the cluster's format in the data directory, so that a program which is too old for it does not start
// there, and brings node-key into the form that goes with it.
func (n *node) keepFormat(s *membership.State) {
	err := n.dir.RaiseFormat(s.Cluster.Format)
	if err == nil && s.Cluster.Format > 0 {
		err = n.dir.SettleKey()
	}
	if err != nil {
		n.log.LogAttrs(context.Background(), slog.LevelWarn,
			"the data directory could not be marked with the cluster's format",
			slog.Any("error", err))
	}
}
