// Package peers is a node's view of the other members: who may connect ([Roster]), what a gateway may not ask
// ([Rights]), whom this node has turned away ([Refusals]), and whether the others have expelled it ([Expulsion]).
package peers

import (
	"errors"
	"fmt"
	"strings"

	"grange/internal/cluster/catalog"
	"grange/internal/cluster/index"
	"grange/internal/cluster/membership"
	"grange/internal/lib/id"
)

// Rights decides what other members may ask of this node.
type Rights struct {
	Members *membership.Directory
	View    func() catalog.View
	// Restricted are the methods that a gateway may not call.
	Restricted map[string]bool
}

// errOnlyServes reports a call that a gateway may not make.
var errOnlyServes = errors.New("node: only nodes that store blocks or vote may do this")

// May is the answer to a node that calls a method here.
func (r Rights) May(from id.Node, method string) error {
	if r.Restricted[method] && !r.Members.State().Decides(from) {
		return fmt.Errorf("%w: node %s calls %s", errOnlyServes, from.Short(), method)
	}
	return nil
}

// Admits is the answer to a node that wants to have a command in the log of a group. A gateway keeps no records of the
// cluster itself: with them it could log in as anybody.
func (r Rights) Admits(from id.Node, g id.Group, command []byte) error {
	switch {
	case r.Members.State().Decides(from):
		return nil
	case command == nil:
		return fmt.Errorf("%w: node %s changes who votes", errOnlyServes, from.Short())
	case g == id.SystemGroup:
		return catalog.OnlyServes(from, command)
	}
	reserved, err := index.Names(command, func(b id.Bucket) bool {
		found, err := r.View().Bucket(b)
		return err == nil && strings.HasPrefix(found.Name, catalog.SystemBucket)
	})
	if reserved {
		err = fmt.Errorf("%w: node %s writes records of the cluster", errOnlyServes, from.Short())
	}
	return err
}
