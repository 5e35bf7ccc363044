package reach

import (
	"net/netip"
	"slices"
)

// globalUnicast6 is the only IPv6 range that is assigned for the internet (RFC 4291, 2.4; RFC 3587).
var globalUnicast6 = netip.MustParsePrefix("2000::/3")

// unroutable are special ranges (RFC 6890) that the methods of netip.Addr take for public. The ranges for
// documentation are not listed: tests and examples use them.
var unroutable = []netip.Prefix{
	netip.MustParsePrefix("0.0.0.0/8"),
	netip.MustParsePrefix("100.64.0.0/10"), // carrier-grade NAT (RFC 6598), and VPNs such as Tailscale
	netip.MustParsePrefix("192.0.0.0/24"),  // DS-Lite and 464XLAT
	netip.MustParsePrefix("198.18.0.0/15"),
	netip.MustParsePrefix("240.0.0.0/4"),
	netip.MustParsePrefix("2001::/32"), // Teredo
	netip.MustParsePrefix("2002::/16"), // 6to4
}

// Public tells whether an address may be probed and published. IPv4 addresses must be unmapped.
func Public(ip netip.Addr) bool {
	if !ip.IsGlobalUnicast() || ip.IsPrivate() || ip.Is6() && !globalUnicast6.Contains(ip) {
		return false
	}
	return !slices.ContainsFunc(unroutable, func(p netip.Prefix) bool { return p.Contains(ip) })
}
