package node

import (
	"time"

	"grange/internal/admin"
	"grange/internal/ops/health"
)

// clockFindings report that this machine's clock differs from all others.
func (n *node) clockFindings(time.Time) []admin.Finding {
	switch skew := n.clocks.Skew(); {
	case skew < 0:
		return []admin.Finding{health.Found(admin.Degraded, "clock.behind", -skew).Advise("do.set-clock")}
	case skew > 0:
		return []admin.Finding{health.Found(admin.Degraded, "clock.ahead", skew).Advise("do.set-clock")}
	}
	return nil
}

// inboundFindings report that no other node can connect to this one.
func (n *node) inboundFindings(time.Time) []admin.Finding {
	if !n.meet.Unreachable() {
		return nil
	}
	return []admin.Finding{health.Found(admin.Healthy, "node-closed", n.meet.Remedy())}
}
