package reach

import (
	"maps"
	"net/netip"
	"slices"
	"time"

	"grange/internal/lib/id"
)

const (
	// maxObserved allows for a site with two uplinks.
	maxObserved = 2
	// observationLifetime is how much older than the newest an observation may be.
	observationLifetime = 5 * time.Minute
)

type observation struct {
	ip netip.Addr
	at time.Time
}

// observedAddresses are the public IPv4 addresses from which other zones see this node's connections come. IPv6
// sources are ignored: they are usually temporary addresses, and the stable ones are on the interfaces.
type observedAddresses map[id.Node]observation

// note takes what a node sees. While nobody sees anything, the last observations stay.
func (o observedAddresses) note(by id.Node, ip netip.Addr, now time.Time) {
	if !ip.Is4() || !Public(ip) {
		return
	}
	before := o[by].ip
	maps.DeleteFunc(o, func(_ id.Node, seen observation) bool {
		return seen.ip == before && before != ip || now.Sub(seen.at) > observationLifetime
	})
	o[by] = observation{ip, now}
}

func (o observedAddresses) candidates() (all []Candidate) {
	for _, seen := range o {
		all = append(all, Candidate{seen.ip, FromPeers})
	}
	slices.SortFunc(all, func(a, b Candidate) int { return a.IP.Compare(b.IP) })
	all = slices.Compact(all)
	return all[:min(len(all), maxObserved)]
}
