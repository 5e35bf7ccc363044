package node

import (
	"os"
	"strings"

	"grange/internal/cluster/membership"
	"grange/internal/lib/format"
	"grange/internal/lib/id"
)

// proposedName is what this node wants to be called: as it was configured, else as its machine, else as its zone.
func (n *node) proposedName() string {
	host, _ := os.Hostname() // without one there is the zone
	return nameFrom(n.c.Name, host, n.c.Zone)
}

// nameFrom makes a name of the first text that gives one.
func nameFrom(texts ...string) string {
	for _, text := range texts {
		name, _, _ := strings.Cut(strings.ToLower(text), ".")
		name = strings.ReplaceAll(name, "_", "-")
		name = strings.Trim(name[:min(len(name), id.NodeNameMax)], "-")
		if id.ValidNodeName(name) && name != "localhost" {
			return name
		}
	}
	return "node"
}

// followNames keeps the names of the catalog, and has this node named as soon as there are names.
func (n *node) followNames(s *membership.State) {
	n.observer.Names.Follow(s)
	if own, ok := s.Nodes[n.dir.Node]; ok && own.Name == "" && s.Cluster.Format >= format.Two {
		n.endpoint.MarkChanged()
	}
}
