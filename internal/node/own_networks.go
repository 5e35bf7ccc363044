package node

import (
	"context"
	"net"
	"net/netip"

	"grange/internal/mail/mta/resolver"
)

// sitePrefixBits is the IPv6 prefix that providers give to one home (RIPE-690).
const sitePrefixBits = 56

// ownNetworks are the public addresses and IPv6 prefixes of the cluster's sites. A router answers at its public address
// with its own pages when it is asked from inside, and over IPv6 each device in a home has a public address.
func (n *node) ownNetworks(ctx context.Context) (all []netip.Prefix) {
	addresses := n.memberAddresses(ctx)
	for _, name := range []string{n.c.ConsoleDomain, n.c.MailHost} { // a single node knows its router from these alone
		if name != "" && name != "localhost" {
			found, _ := resolver.Resolver{Server: n.c.MailResolver}.Addresses(ctx, name) // the others still count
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
