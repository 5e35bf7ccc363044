package node

import (
	"context"
	"fmt"
	"net"
	"net/netip"

	"github.com/prometheus/client_golang/prometheus"

	"grange/internal/dns/nameserver"
)

// dnsService is the authoritative name server. The frontend has its TCP listener; listenDNS adds the UDP socket.
func (n *node) dnsService() service {
	return service{
		name: "dns", address: n.c.DNSListen, scheme: "dns",
		connections: n.budget.connections / 8, strangers: n.budget.strangers / 8,
		start: func(*frontend) server {
			queries := prometheus.NewCounterVec(prometheus.CounterOpts{
				Name: "grange_dns_queries_total", Help: "DNS queries, by transport and by response code, TRANSFER or LIMITED.",
			}, []string{"transport", "outcome"})
			n.metrics.registry.MustRegister(queries)
			return nameserver.New(n.dnsSocket, nameserver.Options{
				Zones: n.dns, Answered: func(transport, outcome string) { queries.WithLabelValues(transport, outcome).Inc() },
				Intercept: func(packet []byte, client netip.Addr) []byte { return n.reach.responder.Answer("dns", packet, client) },
			})
		},
	}
}

// listenDNS opens the UDP socket at the port of the TCP listener. It is opened last: until then resolvers get "port
// unreachable" and ask another site at once, instead of waiting for an answer.
func (n *node) listenDNS(ctx context.Context) error {
	for _, f := range n.frontends {
		if f.name != "dns" {
			continue
		}
		host, _, _ := net.SplitHostPort(n.c.DNSListen) // the settings were checked
		_, port, _ := net.SplitHostPort(f.listener.Addr().String())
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
