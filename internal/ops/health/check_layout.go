package health

import (
	"grange/internal/cluster/layout"
	"grange/internal/lib/phrase"
)

// Layout is an assignment of the partitions of the block space to nodes. Sizes are in bytes.
type Layout struct {
	Epoch          uint64           `json:"epoch"`  // grows with each change; 0: there is none yet
	Copies         int              `json:"copies"` // of each block, in distinct zones
	Partitions     int              `json:"partitions"`
	PartitionBytes int64            `json:"partition_bytes"` // that each partition can hold
	Usable         int64            `json:"usable"`          // that the cluster can store, each byte counted once
	Nodes          []layout.NodeUse `json:"nodes"`           // by zone and id
}

// CheckLayout tells what of the nodes' capacity a layout cannot use, and why.
func CheckLayout(l Layout) (all []Finding) {
	zones, offered := map[string]int64{}, int64(0)
	for _, n := range l.Nodes {
		if n.Capacity > 0 {
			zones[n.Zone] += n.Capacity
			offered += n.Capacity
		}
	}
	if l.Copies == 0 || l.Partitions == 0 || len(zones) == 0 {
		return nil
	}
	smallest := ""
	for z, c := range zones {
		if smallest == "" || c < zones[smallest] || c == zones[smallest] && z < smallest {
			smallest = z
		}
	}
	inUse := l.Usable * int64(l.Copies)
	why := phrase.New("smallest-zone", smallest, phrase.Bytes(zones[smallest]), l.Copies)
	if l.Copies > 1 && inUse < offered/2 {
		f := Found(Healthy, "capacity-unused", phrase.Bytes(inUse), phrase.Bytes(offered), why)
		if inUse < offered/20 { // nobody means that
			f = f.Advise("do.look-at-capacity")
			f.State = Degraded
		}
		all = append(all, f)
	}
	for _, n := range l.Nodes {
		switch who := phrase.New("node.zone", n.ID.Short(), n.Zone); {
		case n.Capacity == 0 || n.Partitions > 0:
		case n.Capacity < l.PartitionBytes:
			all = append(all, Found(Healthy, "node-unused.small", who, phrase.Bytes(n.Capacity),
				phrase.Bytes(l.PartitionBytes)).About(n.ID.String()))
		default:
			all = append(all, Found(Healthy, "node-unused.zones", who, why).About(n.ID.String()))
		}
	}
	return all
}
