package node

import (
	"errors"
	"fmt"
	"strings"

	"grange/internal/cluster/block/remote"
	"grange/internal/cluster/catalog"
	"grange/internal/cluster/diskspace"
	"grange/internal/cluster/index"
	"grange/internal/cluster/reach"
	"grange/internal/cluster/recovery"
	"grange/internal/lib/id"
	"grange/internal/node/clusterconfig"
)

// deciders are the calls that only nodes may make which store blocks or vote; see cluster.State.Decides and
// docs/operate/security-model.md. A gateway needs none of them to serve its clients.
var deciders = map[string]bool{
	remote.MethodDelete:         true, // its group's leader decides that
	recovery.MethodSurvey:       true,
	recovery.MethodPrepare:      true,
	recovery.MethodGo:           true,
	methodWorkers:               true,
	methodAlerts:                true,
	clusterconfig.MethodRestart: true,
	diskspace.MethodShortage:    true,

	reach.MethodRelayedHeartbeat: true, // a gateway could report for others
}

// errOnlyServes reports a call that a gateway may not make.
var errOnlyServes = errors.New("node: only nodes that store blocks or vote may do this")

// may is the answer to a node that calls a method here.
func (n *node) may(from id.Node, method string) error {
	if deciders[method] && !n.members.State().Decides(from) {
		return fmt.Errorf("%w: node %s calls %s", errOnlyServes, from.Short(), method)
	}
	return nil
}

// admits is the answer to a node that wants to have a command in the log of a group. A gateway keeps no records of the
// cluster itself: with them it could log in as anybody.
func (n *node) admits(from id.Node, g id.Group, command []byte) error {
	switch {
	case n.members.State().Decides(from):
		return nil
	case command == nil:
		return fmt.Errorf("%w: node %s changes who votes", errOnlyServes, from.Short())
	case g == id.SystemGroup:
		return catalog.OnlyServes(from, command)
	}
	reserved, err := index.Names(command, func(b id.Bucket) bool {
		found, err := n.catalog.View().Bucket(b)
		return err == nil && strings.HasPrefix(found.Name, catalog.SystemBucket)
	})
	if reserved {
		err = fmt.Errorf("%w: node %s writes records of the cluster", errOnlyServes, from.Short())
	}
	return err
}
