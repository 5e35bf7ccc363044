package node

import (
	"fmt"

	"grange/internal/cluster/membership"
)

// asked is how often each zone asks the leaders on this node, by group.
func (n *node) asked() membership.Rates {
	if d := n.driver.Load(); d != nil {
		return d.Rates()
	}
	return nil
}

// mayLead tells why this node should lead no further group; nil when it may.
func (n *node) mayLead() error {
	switch {
	case n.state.Err() != nil:
		return fmt.Errorf("%w: it is starting or stopping", membership.ErrNoLeadership)
	case n.room.IsFull():
		return fmt.Errorf("%w: its disk is full", membership.ErrNoLeadership)
	case n.syncs.Slow():
		return fmt.Errorf("%w: its disk is slow", membership.ErrNoLeadership)
	default:
		return nil
	}
}
