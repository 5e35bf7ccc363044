//go:build linux

package internet

import (
	"fmt"
	"net/netip"
	"strings"
)

// SiteOptions say what a site's provider gives it.
type SiteOptions struct {
	// CGNAT puts the router behind the provider's NAT, which forwards nothing.
	CGNAT bool
	// IPv6 gives the site a prefix. Machines get a stable address and prefer a temporary one (RFC 8981).
	IPv6 bool
}

// Site is a home network behind a router. The router lets in only what is forwarded, and does not let machines reach
// their own public address (no hairpin NAT).
type Site struct {
	Name string
	// Address is the public IPv4 address from which the site's connections come.
	Address netip.Addr
	// Router has the interfaces "wan" and "lan", and the nftables table "inet router".
	Router *Host
	// Machine is the site's first machine, at 192.168.1.10.
	Machine *Host

	w        *World
	o        SiteOptions
	number   int
	machines int
	edge     *Host  // the host that has the public address: the router, or the provider's NAT
	port     string // the core router's end of the uplink
}

const routerRules = `table inet router {
	chain prerouting { type nat hook prerouting priority dstnat; }
	chain postrouting { type nat hook postrouting priority srcnat; oifname "wan" meta nfproto ipv4 masquerade; }
	chain open { }
	chain input {
		type filter hook input priority filter
		iifname "wan" ct state new meta l4proto { tcp, udp } jump open
		iifname "wan" ct state new meta l4proto { tcp, udp } drop
	}
	chain forward {
		type filter hook forward priority filter
		ct status dnat accept
		iifname "wan" ct state new jump open
		iifname "wan" ct state new drop
	}
}`

// AddSite adds a site with one machine.
func (w *World) AddSite(name string, o SiteOptions) *Site {
	w.t.Helper()
	w.sites++
	s := &Site{Name: name, Address: w.lease(), Router: w.newRouter(name + "-router"), w: w, o: o, number: w.sites}
	s.edge = s.Router
	if o.CGNAT {
		s.edge = w.newRouter(name + "-carrier")
		s.edge.ip("link add lan type veth peer name wan netns "+s.Router.Namespace(),
			"addr add 100.64.0.1/24 dev lan", "addr add fe80::1/64 dev lan", "link set lan up")
		s.Router.ip("addr add 100.64.0.2/24 dev wan", "addr add fe80::2/64 dev wan", "link set wan up",
			"route add default via 100.64.0.1", "route add ::/0 via fe80::1 dev wan")
	}
	s.port = w.connect(s.edge, s.Address)
	s.Router.Address = netip.MustParseAddr("192.168.1.1")
	s.Router.ip("link add lan type bridge", "addr add 192.168.1.1/24 dev lan", "addr add fe80::1/64 dev lan",
		"link set lan up")
	if o.IPv6 {
		prefix := s.address6(0).String() + "/64"
		w.core.ip("route add " + prefix + " via fe80::2 dev " + s.port)
		s.Router.ip("route add " + prefix + " dev lan")
		if o.CGNAT {
			s.edge.ip("route add " + prefix + " via fe80::2 dev lan")
			s.edge.Firewall("add rule inet router open meta nfproto ipv6 accept")
		}
	}
	s.Machine = s.AddMachine()
	return s
}

func (w *World) newRouter(name string) *Host {
	h := w.newHost(name)
	h.enableForwarding()
	h.Firewall(routerRules)
	return h
}

// lease returns a public IPv4 address that no site has had.
func (w *World) lease() netip.Addr {
	w.leases++
	return netip.AddrFrom4([4]byte{203, 0, 113, byte(10 * w.leases)})
}

func (s *Site) address6(host int) netip.Addr {
	return netip.MustParseAddr(fmt.Sprintf("2001:db8:%d::%d", s.number, host))
}

// AddMachine adds a machine to the site's network. Its interface is eth0.
func (s *Site) AddMachine() *Host {
	s.w.t.Helper()
	number := 10 + s.machines
	s.machines++
	h := s.w.newHost(fmt.Sprintf("%s-%d", s.Name, s.machines))
	h.Address = netip.AddrFrom4([4]byte{192, 168, 1, byte(number)})
	s.Router.ip(fmt.Sprintf("link add lan%d type veth peer name eth0 netns %s", number, h.Namespace()),
		fmt.Sprintf("link set lan%d master lan up", number))
	h.ip(fmt.Sprintf("addr add %s/24 dev eth0", h.Address), "link set eth0 up", "route add default via 192.168.1.1")
	if s.o.IPv6 {
		h.Address6 = s.address6(number)
		h.sysctl("ipv6/conf/eth0/use_tempaddr", "2")
		h.ip(fmt.Sprintf("addr add %s/64 dev eth0 mngtmpaddr", h.Address6), "route add ::/0 via fe80::1 dev eth0")
	}
	return h
}

// Forward leads TCP and UDP ports of the router to a machine, and opens them for its IPv6 address.
func (s *Site) Forward(to *Host, ports ...int) {
	s.w.t.Helper()
	var rules []string
	for _, port := range ports {
		match := fmt.Sprintf("meta l4proto { tcp, udp } th dport %d", port)
		rules = append(rules,
			fmt.Sprintf(`add rule inet router prerouting iifname "wan" meta nfproto ipv4 %s dnat ip to %s`, match, to.Address))
		if to.Address6.IsValid() {
			rules = append(rules, fmt.Sprintf("add rule inet router open ip6 daddr %s %s accept", to.Address6, match))
		}
	}
	s.Router.Firewall(rules...)
}

// Drop makes the site's provider discard the packets that match nftables expressions, in place of those that it
// discarded before. In an expression, "in" stands for packets to the site and "out" for those from it:
//
//	site.Drop("out tcp dport 25", "in meta nfproto ipv6")
func (s *Site) Drop(matches ...string) {
	s.w.t.Helper()
	table := "inet " + s.port
	rules := []string{
		"add table " + table, "add chain " + table + " forward { type filter hook forward priority filter; }",
		"flush chain " + table + " forward",
	}
	for _, match := range matches {
		direction, rest, _ := strings.Cut(match, " ")
		selector := map[string]string{"in": "oifname", "out": "iifname"}[direction]
		rules = append(rules, fmt.Sprintf("add rule %s forward %s %q %s drop", table, selector, s.port, rest))
	}
	s.w.core.Firewall(rules...)
}

// Cut silently drops all packets to and from the site.
func (s *Site) Cut() { s.Drop("in", "out") }

// Restore ends Cut and Drop.
func (s *Site) Restore() { s.Drop() }

// ChangeAddress gives the site another public IPv4 address. Packets to the old one vanish.
func (s *Site) ChangeAddress() {
	s.w.t.Helper()
	old := s.Address
	s.Address = s.w.lease()
	s.w.core.ip(fmt.Sprintf("route del %s/32", old), fmt.Sprintf("route add %s/32 dev %s", s.Address, s.port))
	s.edge.ip(fmt.Sprintf("addr add %s/32 dev wan", s.Address), fmt.Sprintf("addr del %s/32 dev wan", old))
}
