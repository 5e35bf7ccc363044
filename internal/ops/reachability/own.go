package reachability

import (
	"context"
	"net"
	"net/netip"
	"slices"

	"grange/internal/cluster/discovery"
	"grange/internal/cluster/membership"
	"grange/internal/cluster/reach"
	"grange/internal/mail/mta/resolver"
)

// Own tells which addresses belong to the cluster's sites.
type Own struct {
	Snapshot  func() reach.Snapshot
	Discovery *discovery.Service
	Members   *membership.Directory
	// RPCAddress is the setting cluster.public_addr.
	RPCAddress string
	// Names are host names of the cluster, which Resolver looks up.
	Names    []string
	Resolver resolver.Resolver
}

// MemberAddresses are all public addresses that belong to members, reached or not, including those of their names.
// They tell what is the cluster's own, and are never advised.
func (o Own) MemberAddresses(ctx context.Context) []netip.Addr {
	all := o.Snapshot().Known()
	known := append(o.Discovery.Book().Own().Addresses, o.RPCAddress)
	for _, other := range o.Members.State().Nodes {
		known = append(known, o.Discovery.Book().Addresses(other.ID)...)
	}
	for _, a := range known {
		host, _, err := net.SplitHostPort(a)
		if err != nil {
			continue
		}
		found, _ := net.DefaultResolver.LookupNetIP(ctx, "ip", host) // a number is its own answer; the others still count
		for _, ip := range found {
			ip = ip.Unmap()
			if ip.IsGlobalUnicast() && !ip.IsPrivate() && !slices.Contains(all, ip) {
				all = append(all, ip)
			}
		}
	}
	return all
}

// sitePrefixBits is the IPv6 prefix that providers give to one home (RIPE-690).
const sitePrefixBits = 56

// Networks are the public addresses and IPv6 prefixes of the cluster's sites. A router answers at its public address
// with its own pages when it is asked from inside, and over IPv6 each device in a home has a public address.
func (o Own) Networks(ctx context.Context) (all []netip.Prefix) {
	addresses := o.MemberAddresses(ctx)
	for _, name := range o.Names { // a single node knows its router from these alone
		if name != "" && name != "localhost" {
			found, _ := o.Resolver.Addresses(ctx, name) // the others still count
			addresses = append(addresses, found...)
		}
	}
	local, _ := net.InterfaceAddrs() // the others still count
	for _, a := range local {
		p, err := netip.ParsePrefix(a.String())
		if err != nil {
			continue
		}
		addresses = append(addresses, p.Addr())
		if p.Addr().Is6() {
			all = append(all, p.Masked())
		}
	}
	for _, a := range addresses {
		all = append(all, siteNetwork(a))
	}
	return all
}

// siteNetwork is what belongs to the same site as an address.
func siteNetwork(a netip.Addr) netip.Prefix {
	a = a.Unmap().WithZone("")
	return netip.PrefixFrom(a, min(a.BitLen(), sitePrefixBits)).Masked()
}
