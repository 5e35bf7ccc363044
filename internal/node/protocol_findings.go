package node

import (
	"time"

	"grange/internal/ops/health"
)

// clockFindings report that this machine's clock differs from all others.
func (n *node) clockFindings(time.Time) []health.Finding {
	return health.CheckClock(n.clocks.Skew())
}

// inboundFindings report that no other node can connect to this one.
func (n *node) inboundFindings(time.Time) []health.Finding {
	if !n.meet.Unreachable() {
		return nil
	}
	return []health.Finding{health.Found(health.Healthy, "node-closed", n.meet.Remedy())}
}
