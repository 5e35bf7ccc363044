package reach

import (
	"net/netip"
	"slices"
)

const (
	smtpPort = 25
	dnsPort  = 53
	// maxControls is how many control probes are sent for one path.
	maxControls = 2
)

// probePath is what a prober's own uplink must be able to do for a probe to mean anything.
type probePath struct {
	ipv6 bool
	// filtered is set for the ports that providers block or redirect: 25 and 53.
	filtered Listener
}

func pathTo(t Target) probePath {
	path := probePath{ipv6: t.IP.Is6()}
	if t.Port == smtpPort || t.Port == dnsPort {
		path.filtered = t.Listener
	}
	return path
}

// controls returns targets on a path that are known to be reached, and share nothing with the prober or the probed
// node. A prober that reaches one of them has shown that its failure elsewhere is not its own fault.
func (s Snapshot) controls(path probePath, prober, probed NodeView) (all []Target) {
	taken := map[netip.Addr]bool{}
	for _, a := range slices.Concat(prober.Addresses, probed.Addresses) {
		taken[a.IP] = true
	}
	for _, n := range s.Nodes {
		if n.State != Serving || n.Zone == prober.Zone || n.Zone == probed.Zone {
			continue
		}
		for _, a := range n.Addresses {
			for _, p := range a.Ports {
				t := Target{p.Listener, a.IP}
				if p.State == Reached && pathTo(t) == path && !taken[a.IP] && len(all) < maxControls {
					taken[a.IP] = true
					all = append(all, t)
				}
			}
		}
	}
	return all
}

// trustedWithoutControl tells whether a failure counts when no control exists. A node that talks to other zones has
// IPv4, but may well lack IPv6 and outgoing port 25.
func (p probePath) trustedWithoutControl() bool { return !p.ipv6 && p.filtered.Port != smtpPort }
