package reachability

import (
	"net"
	"net/netip"
	"slices"
	"strconv"

	"grange/internal/cluster/reach"
	"grange/internal/netx/frontend"
	"grange/internal/netx/portmap"
)

// Listeners are a node's open listeners, and the settings that say how the internet sees them.
type Listeners struct {
	Frontends frontend.Set
	RPC       net.Listener
	// RPCAddress is the setting cluster.public_addr.
	RPCAddress string
	// PublicPort is the port that public.ports gives a service; 0 for one that is not offered to the internet.
	PublicPort func(service string) (port uint16, ok bool)
	// StandardPorts are those of the services that are probed.
	StandardPorts map[string]uint16
}

// offers are the listeners that the internet may reach. One on loopback counts only with an entry in public.ports,
// which says that a tunnel or a TCP proxy leads there.
func (l Listeners) offers() (all []reach.Offer) {
	for _, f := range l.Frontends {
		bound := frontend.BoundAddress(f.Listener)
		port, named := l.PublicPort(f.Name)
		_, probed := l.StandardPorts[f.Name]
		if !probed || named && port == 0 || !named && bound.Addr().IsLoopback() {
			continue
		}
		offer := reach.Offer{Listener: reach.Listener{Service: f.Name, Port: port}, Bound: bound.Addr()}
		if !named {
			offer.Port = bound.Port()
		}
		if bound.Addr().IsLoopback() {
			offer.Bound = netip.IPv6Unspecified()
		}
		all = append(all, offer)
		if f.Name == "dns" {
			offer.UDP = true
			all = append(all, offer)
		}
	}
	slices.SortStableFunc(all, func(a, b reach.Offer) int { return int(a.Port) - int(b.Port) })
	return all
}

// listensAt tells whether any listener of this node takes connections at an address of the machine.
func (l Listeners) listensAt(ip netip.Addr) bool {
	takes := func(bound netip.Addr) bool { return bound.IsUnspecified() || bound == ip }
	return takes(frontend.BoundAddress(l.RPC).Addr()) ||
		slices.ContainsFunc(l.offers(), func(o reach.Offer) bool { return takes(o.Bound) })
}

// closedPorts returns the ports of an address that the internet is meant to reach and does not. A service on a port
// of the operator's choice may be for the local network, or stand behind a reverse proxy.
func (l Listeners) closedPorts(a reach.AddressReport) (ports []string) {
	for _, p := range a.Ports {
		_, named := l.PublicPort(p.Service)
		if p.State == reach.Unreached && p.Cause != "" && (named || p.Port == l.StandardPorts[p.Service]) {
			ports = append(ports, describePort(p).Label())
		}
	}
	return ports
}

// mappedServices may be opened at a router. The others take passwords in plain HTTP, or are for the local network.
var mappedServices = []string{
	"dns", "web", "web_tls", "smtp", "submission", "submission_tls", "imap", "imap_tls", "managesieve", "sftp",
	"s3", "k2v",
}

// PortsToMap are the cluster's port and those of the public listeners, as far as they take IPv4 from other machines.
func (l Listeners) PortsToMap() []portmap.Port {
	bound := frontend.BoundAddress(l.RPC)
	rpc := portmap.Port{Bound: bound, External: bound.Port()}
	if _, text, err := net.SplitHostPort(l.RPCAddress); err == nil {
		if port, err := strconv.ParseUint(text, 10, 16); err == nil {
			rpc.External = uint16(port)
		}
	}
	ports := []portmap.Port{rpc}
	for _, f := range l.Frontends {
		if !slices.Contains(mappedServices, f.Name) {
			continue
		}
		p := portmap.Port{Bound: frontend.BoundAddress(f.Listener), External: frontend.BoundAddress(f.Listener).Port()}
		if public, ok := l.PublicPort(f.Name); ok {
			p.External = public
		}
		ports = append(ports, p)
		if f.Name == "dns" {
			p.UDP = true
			ports = append(ports, p)
		}
	}
	return slices.DeleteFunc(ports, func(p portmap.Port) bool {
		ip := p.Bound.Addr()
		return ip.IsLoopback() || ip.Is6() && !ip.IsUnspecified()
	})
}
