package node

import (
	"context"
	"fmt"
	"net"
	"net/netip"

	"grange/internal/dns/nameserver"
	"grange/internal/netx/frontend"
)

// dnsService is the authoritative name server. The frontend has its TCP listener; listenDNS adds the UDP socket.
func (n *node) dnsService() frontend.Service {
	return frontend.Service{
		Name: "dns", Address: n.c.DNSListen, Scheme: "dns",
		Connections: n.budget.connections / 8, Strangers: n.budget.strangers / 8,
		Start: func(*frontend.Frontend) frontend.Server {
			return nameserver.New(n.dnsSocket, nameserver.Options{
				Zones: n.dns, Answered: n.observer.DNSQueries(),
				Intercept: func(packet []byte, client netip.Addr) []byte { return n.reach.Responder.Answer("dns", packet, client) },
			})
		},
	}
}

// listenDNS opens the UDP socket at the port of the TCP listener. It is opened last: until then resolvers get "port
// unreachable" and ask another site at once, instead of waiting for an answer.
func (n *node) listenDNS(ctx context.Context) error {
	for _, f := range n.frontends {
		if f.Name != "dns" {
			continue
		}
		host, _, _ := net.SplitHostPort(n.c.DNSListen) // the settings were checked
		_, port, _ := net.SplitHostPort(f.Listener.Addr().String())
		socket, err := nameserver.ListenUDP(ctx, net.JoinHostPort(host, port))
		if err != nil {
			return fmt.Errorf("open dns on %s: %w; choose another address with --dns-listen", n.c.DNSListen, err)
		}
		n.dnsSocket = socket
		n.later(func() error {
			_ = socket.Close() // the server has closed it, if it ran
			return nil
		})
	}
	return nil
}
