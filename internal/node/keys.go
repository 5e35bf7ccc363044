package node

import (
	"time"

	"grange/internal/lib/id"
	"grange/internal/ops/health"
	"grange/internal/store/kms"
)

// keyFindings tell of keys by name that open nothing, since whoever reads gets an error. One node tells it: the leader
// of the catalog.
func (n *node) keyFindings(now time.Time) []health.Finding {
	if s, err := n.groups.Status(n.ended, id.SystemGroup); err != nil || !s.Leading {
		return nil
	}
	keys, err := kms.List(n.catalog.View())
	if err != nil {
		return []health.Finding{health.Found(health.Degraded, "keys-unreadable", err).Advise("do.same-key")}
	}
	return health.CheckKMSKeys(keys, now)
}
