package health

import (
	"maps"
	"slices"
	"strconv"

	"grange/internal/cluster/membership"
)

// MemberSettings are the shared settings of every member that is not blocked, by node id. The value is nil for a node
// that did not answer or runs an older program.
type MemberSettings map[string]*membership.SharedSettings

// Answered lists the ids of the nodes whose settings are known, sorted.
func (m MemberSettings) Answered() []string {
	return slices.DeleteFunc(slices.Sorted(maps.Keys(m)), func(node string) bool { return m[node] == nil })
}

// CheckKeys names each node that cannot decrypt what another one writes.
func (m MemberSettings) CheckKeys() (all []Finding) {
	nodes := m.Answered()
	for _, node := range nodes {
		if i := slices.IndexFunc(nodes, func(other string) bool { return !m[node].CanRead(m[other]) }); i >= 0 {
			f := Found(Degraded, "key-missing", m[nodes[i]].WriteKey(), ShortID(nodes[i]))
			f.Node = node
			all = append(all, f.Advise("do.same-key"))
		}
	}
	return all
}

// CheckDifferences names each setting on which two nodes disagree, once.
func (m MemberSettings) CheckDifferences() (all []Finding) {
	nodes, seen := m.Answered(), map[string]bool{}
	for i, node := range nodes {
		for _, other := range nodes[i+1:] {
			for _, name := range m[node].Differences(m[other]) {
				if !seen[name] {
					all = append(all, Found(Healthy, "setting-differs", name,
						strconv.Quote(m[node].Values[name]), ShortID(node),
						strconv.Quote(m[other].Values[name]), ShortID(other)).About(name).Advise("do.same-setting"))
				}
				seen[name] = true
			}
		}
	}
	return all
}
