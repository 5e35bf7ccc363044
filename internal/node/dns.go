package node

import (
	"context"
	"log/slog"
	"time"

	"github.com/miekg/dns"

	"grange/internal/cluster/membership"
	"grange/internal/dns/dnszone"
	"grange/internal/lib/id"
	"grange/internal/mail/mta/resolver"
	"grange/internal/node/config"
	"grange/internal/ops/health"
)

// openDNS starts to compute the zones. Every node does, since any may lead the cluster or order a certificate.
func (n *node) openDNS(ctx context.Context) error {
	n.providers = n.newDNSProviders()
	n.dns = dnszone.New(dnszone.Options{
		Catalog: n.catalog, People: n.people, Node: n.dir.Node.String(), Profile: n.urls.DNSProfile(),
		Serves: n.c.DNSListen != config.Off, Addresses: n.reach.DNSAddresses, MailRecords: n.mta.DNSRecords,
		Gateway: n.c.Gateway, AtProvider: n.providers.Covers,
		Leads:   func() bool { return n.leads(id.SystemGroup) },
		Network: dnszone.Network{Resolver: resolver.Resolver{Server: n.c.MailResolver}}, Now: n.clocks.NowOrLocal,
		Logger: n.log,
	})
	if err := n.dns.Refresh(); err != nil { // the other services work without it
		n.log.LogAttrs(ctx, slog.LevelError, "the DNS zones cannot be read", slog.Any("error", err))
	}
	n.members.Watch(func(*membership.State) { n.dns.Wake() })
	n.run("DNS zones", n.dns.Run)
	return nil
}

// dnsRecords lists what should be published at and below a domain, without its SOA and NS records.
func (n *node) dnsRecords(_ context.Context, origin string) ([]dns.RR, error) {
	return n.dns.RecordsBelow(origin)
}

// dnsZoneFindings tell what to change at the registrar. They are about the whole cluster, so only the leader has them.
func (n *node) dnsZoneFindings(time.Time) []health.Finding {
	if n.state.Err() != nil { // other nodes ask while this one starts
		return nil
	}
	problems := n.dns.Problems()
	if len(problems) == 0 || !n.leads(id.SystemGroup) {
		return nil
	}
	return health.CheckDelegations(problems)
}
