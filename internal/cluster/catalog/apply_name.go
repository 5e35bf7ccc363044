package catalog

import (
	"fmt"

	"grange/internal/cluster/catalog/catalogpb"
	"grange/internal/lib/id"
)

// nameNode gives a node a name that no other one has. One that was forgotten gives its name free.
func (t *tx) nameNode(c *catalogpb.NameNode) (*catalogpb.Result, error) {
	var who id.Node
	if fixed("node id", who[:], c.GetId()) != nil {
		return nil, refuse(ErrInvalid, "node id of %d bytes", len(c.GetId()))
	}
	n, err := t.node(who)
	if err != nil {
		return nil, err
	}
	if n.Name != "" && (c.GetFirst() || n.Name == c.GetName()) {
		return &catalogpb.Result{Existed: true, Name: n.Name}, nil
	}
	if !id.ValidNodeName(c.GetName()) {
		return nil, refuse(ErrInvalid,
			"name of node %q: write 1 to %d lower-case letters, digits, dots and hyphens that "+
				"do not look like an id", shorten(c.GetName()), id.NodeNameMax)
	}
	nodes, err := t.nodes()
	if err != nil {
		return nil, err
	}
	taken := make(map[string]id.Node, len(nodes))
	for _, other := range nodes {
		taken[other.Name] = other.ID
	}
	if other, ok := taken[c.GetName()]; ok && !c.GetFirst() {
		return nil, refuse(ErrExists, "%s: node %s has it", c.GetName(), other.Short())
	}
	n.Name = c.GetName()
	for i := 2; taken[n.Name] != (id.Node{}); i++ { // ends: there are fewer nodes than numbers
		number := fmt.Sprintf("-%d", i)
		n.Name = c.GetName()[:min(len(c.GetName()), id.NodeNameMax-len(number))] + number
	}
	t.set(t.nodeKey(n.ID), toNode(n))
	return &catalogpb.Result{Name: n.Name}, nil
}
