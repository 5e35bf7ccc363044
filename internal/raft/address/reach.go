package address

import (
	"net"
	"net/netip"
	"strconv"
	"strings"
)

// Reach says from where an address can be reached.
type Reach uint8

// The reaches, the widest first.
const (
	Named    Reach = iota // a name: it may follow a changing address
	Public                // a number that the whole internet reaches, unless a router keeps it out
	Carrier               // of a provider that puts many homes behind one address (RFC 6598): nobody outside reaches it
	Private               // of a home's own network (RFC 1918, RFC 4193)
	Link                  // of one cable or one WLAN only
	Loopback              // of the machine itself
)

// bytesMax bounds an address, whose length is one byte wherever it is sent.
const bytesMax = 255

var carrier = netip.MustParsePrefix("100.64.0.0/10")

// Valid tells whether text is a host and a port that can be dialled.
func Valid(text string) bool {
	host, port, err := net.SplitHostPort(text)
	unfit := func(r rune) bool { return r <= ' ' || r >= 0x7f }
	if err != nil || host == "" || len(text) > bytesMax || strings.ContainsFunc(text, unfit) {
		return false
	}
	if n, err := strconv.ParseUint(port, 10, 16); err != nil || n == 0 {
		return false
	}
	ip, err := netip.ParseAddr(host)
	return err != nil || !ip.IsUnspecified() && !ip.IsMulticast() && ip != netip.AddrFrom4([4]byte{255, 255, 255, 255})
}

// Of tells from where an address, host:port, can be reached.
func Of(text string) Reach {
	host, _, err := net.SplitHostPort(text)
	if err != nil {
		host = text
	}
	ip, err := netip.ParseAddr(host)
	if err != nil {
		if host == "localhost" || strings.HasSuffix(host, ".localhost") {
			return Loopback
		}
		if strings.HasSuffix(host, ".local") || !strings.Contains(host, ".") {
			return Private // names of a home's own network
		}
		return Named
	}
	return OfIP(ip)
}

// OfIP tells from where a number can be reached.
func OfIP(ip netip.Addr) Reach {
	ip = ip.Unmap()
	switch {
	case ip.IsLoopback():
		return Loopback
	case ip.IsLinkLocalUnicast():
		return Link
	case ip.IsPrivate():
		return Private
	case carrier.Contains(ip):
		return Carrier
	}
	return Public
}

// OtherHomes tells whether somebody in another home may reach the address; if not, why.
func OtherHomes(text string) (why string, ok bool) {
	switch Of(text) {
	case Loopback:
		return "only this machine itself reaches it", false
	case Link:
		return "it holds on one cable or WLAN only", false
	case Private:
		return "it is of your home's own network", false
	case Carrier:
		return "your provider puts many homes behind one address, and lets nothing in", false
	default:
		return "", true
	}
}
