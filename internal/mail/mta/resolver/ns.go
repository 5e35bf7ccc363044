package resolver

import (
	"context"
	"strings"

	"github.com/miekg/dns"
)

// LookupNS gives the names of the name servers of a zone. A name that is no zone has none, also if it is an alias of
// one.
func (r Resolver) LookupNS(ctx context.Context, zone string) (hosts []string, _ error) {
	all, _, err := lookup(ctx, r, zone, dns.TypeNS, func(ns *dns.NS) *dns.NS { return ns })
	for _, ns := range all {
		if strings.EqualFold(ns.Hdr.Name, dns.Fqdn(zone)) {
			hosts = append(hosts, plain(ns.Ns))
		}
	}
	return hosts, err
}
