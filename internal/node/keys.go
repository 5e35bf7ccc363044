package node

import (
	"time"

	"grange/internal/admin"
	"grange/internal/lib/id"
	"grange/internal/ops/health"
	"grange/internal/store/kms"
)

// destroyedFor is how long the status tells of a key by name that was destroyed; the list of keys does for ever.
const destroyedFor = 30 * 24 * time.Hour

// keyFindings tell of keys by name that open nothing, since whoever reads gets an error. One node tells it: the leader
// of the catalog.
func (n *node) keyFindings(now time.Time) (all []admin.Finding) {
	if s, err := n.groups.Status(n.ended, id.SystemGroup); err != nil || !s.Leading {
		return nil
	}
	keys, err := kms.List(n.catalog.View())
	if err != nil {
		return []admin.Finding{health.Found(admin.Degraded, "keys-unreadable", err).Advise("do.same-key")}
	}
	for _, k := range keys {
		switch {
		case !k.Destroyed.IsZero() && now.Sub(k.Destroyed) < destroyedFor:
			all = append(all, health.Found(admin.Healthy, "key-destroyed", k.Name, k.Destroyed).About(k.Name))
		case k.Destroyed.IsZero() && k.Disabled:
			all = append(all, health.Found(admin.Healthy, "key-disabled", k.Name).About(k.Name))
		}
	}
	return all
}
