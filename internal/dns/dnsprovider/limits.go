package dnsprovider

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/libdns/libdns"
)

// maxFailoverTTL is the highest TTL with which taking a site out of DNS still deserves the name failover.
const maxFailoverTTL = 5 * time.Minute

// publishable returns the wanted records that the provider can hold, with TTLs that it accepts, and warns of the rest.
func (p *planner) publishable() (records []libdns.RR) {
	delegations := filter(slices.Concat(p.live, p.wanted), func(r libdns.RR) bool {
		return r.Type == "NS" && r.Name != "@" && (contains(p.wanted, r) || !p.ledger.owns(idOf(r), p.now))
	})
	for _, r := range p.wanted {
		if r.Name == "@" && (r.Type == "SOA" || r.Type == "NS") {
			continue
		}
		if p.limits.Types != nil && !slices.Contains(p.limits.Types, r.Type) {
			p.warn("Records of type %s are left out, because they cannot be written to this provider.", r.Type)
			continue
		}
		if cut, ok := p.hiddenBy(delegations, r); ok {
			p.warn("Records at and below %s are left out, because that name is delegated to other name servers.",
				libdns.AbsoluteName(cut, p.zone))
			continue
		}
		if isAddress(r) && r.TTL < p.limits.MinTTL {
			p.warnOfTTL()
		}
		r.TTL = min(max(r.TTL, p.limits.MinTTL), p.limits.MaxTTL)
		records = append(records, r)
	}
	return records
}

// hiddenBy returns the delegated name that hides a record from resolvers. The delegation and its glue are not hidden.
func (p *planner) hiddenBy(delegations []libdns.RR, r libdns.RR) (string, bool) {
	host := libdns.AbsoluteName(r.Name, p.zone) + "."
	if isAddress(r) && slices.ContainsFunc(delegations, func(ns libdns.RR) bool { return ns.Data == host }) {
		return "", false
	}
	for _, ns := range delegations {
		if r.Name == ns.Name && r.Type != "NS" && r.Type != "DS" || strings.HasSuffix(r.Name, "."+ns.Name) {
			return ns.Name, true
		}
	}
	return "", false
}

func (p *planner) warnOfTTL() {
	ttl := int(p.limits.MinTTL / time.Second)
	if p.limits.MinTTL > maxFailoverTTL {
		p.warn("There is no failover with this provider: its minimum TTL is %d s, and visitors are sent to a failed site "+
			"or an old address for that long. Delegate the zone to the cluster, or ask the provider for a lower minimum.",
			ttl)
		return
	}
	p.warn("The provider's minimum TTL is %d s: visitors are sent to a failed site for that long after it is taken out.",
		ttl)
}

func (p *planner) warn(format string, args ...any) {
	warning := fmt.Sprintf(format, args...)
	if !slices.Contains(p.Warnings, warning) {
		p.Warnings = append(p.Warnings, warning)
	}
}
