package membership

import (
	"cmp"
	"maps"
	"slices"
	"strings"

	"grange/internal/cluster/catalog"
)

// NodesByZone lists the nodes by zone, then by id.
func NodesByZone(s *State) []catalog.Node {
	return slices.SortedFunc(maps.Values(s.Nodes), func(a, b catalog.Node) int {
		return cmp.Or(strings.Compare(a.Zone, b.Zone), slices.Compare(a.ID[:], b.ID[:]))
	})
}

// SortedGroups lists the groups by id.
func SortedGroups(s *State) []catalog.Group {
	return slices.SortedFunc(maps.Values(s.Groups), func(a, b catalog.Group) int { return cmp.Compare(a.ID, b.ID) })
}
