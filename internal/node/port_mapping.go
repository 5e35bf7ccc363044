package node

import (
	"context"
	"net"
	"net/netip"
	"slices"
	"strconv"
	"time"

	"grange/internal/netx/frontend"
	"grange/internal/netx/portmap"
	"grange/internal/node/config"
	"grange/internal/ops/health"
)

// mappedServices may be opened at a router. The others take passwords in plain HTTP, or are for the local network.
var mappedServices = []string{
	"dns", "web", "web_tls", "smtp", "submission", "submission_tls", "imap", "imap_tls", "managesieve", "sftp",
	"s3", "k2v",
}

// startPortMapping comes before the node joins: other sites may have to connect to it for that.
func (n *node) startPortMapping(context.Context) error {
	if n.c.PortMapping == config.Off {
		return nil
	}
	router, _ := netip.ParseAddr(n.c.Router) // empty, or checked with the settings
	n.portMapper = portmap.New(portmap.Options{
		Protocol: portmap.Protocol(n.c.PortMapping), Router: router, Ports: n.portsToMap(), Owner: n.dir.Node[:],
		Logger: n.log,
	})
	n.run("port mapping", restartAfterPanic("port mapping", func(ctx context.Context) error {
		err := n.portMapper.Run(ctx)
		if !n.restarting.Load() { // else clients wait for the next process
			n.portMapper.Release(context.WithoutCancel(ctx))
		}
		return err
	}))
	return nil
}

// portsToMap are the cluster's port and those of the public listeners, as far as they take IPv4 from other machines.
func (n *node) portsToMap() []portmap.Port {
	bound := frontend.BoundAddress(n.endpoint.Listener)
	rpc := portmap.Port{Bound: bound, External: bound.Port()}
	if _, text, err := net.SplitHostPort(n.c.RPCPublicAddr); err == nil {
		if port, err := strconv.ParseUint(text, 10, 16); err == nil {
			rpc.External = uint16(port)
		}
	}
	ports := []portmap.Port{rpc}
	for _, f := range n.frontends {
		if !slices.Contains(mappedServices, f.Name) {
			continue
		}
		p := portmap.Port{Bound: frontend.BoundAddress(f.Listener), External: frontend.BoundAddress(f.Listener).Port()}
		if public, ok := n.c.PublicPort(f.Name); ok {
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

// routerAddress is the outside address that the router tells; the zero value without port mapping.
func (n *node) routerAddress() netip.Addr {
	if n.portMapper == nil {
		return netip.Addr{}
	}
	return n.portMapper.Status().External
}

func (n *node) portMappingFindings(time.Time) []health.Finding {
	if n.portMapper == nil {
		return nil
	}
	return health.CheckPortMapping(n.portMapper.Status())
}
