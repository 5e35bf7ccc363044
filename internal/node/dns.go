package node

import (
	"cmp"
	"context"
	"log/slog"
	"maps"
	"net/netip"
	"net/url"
	"slices"
	"strconv"
	"strings"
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
		Catalog: n.catalog, People: n.people, Node: n.dir.Node.String(), Profile: n.dnsProfile(),
		Serves: n.c.DNSListen != config.Off, Addresses: n.dnsAddresses, MailRecords: n.mta.DNSRecords,
		Gateway:    n.c.Gateway,
		AtProvider: n.providers.Covers,
		Leads:      func() bool { return n.leads(id.SystemGroup) },
		Network:    dnszone.Network{Resolver: resolver.Resolver{Server: n.c.MailResolver}},
		Now:        n.clocks.NowOrLocal, Logger: n.log,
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

// dnsAddresses are the sites' addresses for each kind of name.
func (n *node) dnsAddresses() dnszone.Addresses {
	sites := n.reach.Snapshot()
	senders := slices.Concat(slices.Collect(maps.Values(sites.ZoneAddresses("")))...)
	slices.SortFunc(senders, netip.Addr.Compare)
	at := dnszone.Addresses{
		Web:     sites.Addresses(webServices...),
		Mail:    sites.Addresses(mailServices...),
		Senders: slices.Compact(senders),
	}
	if sites.Offers("dns") {
		at.Servers = sites.ZoneAddresses("dns")
	}
	return at
}

// dnsProfile is what follows from this node's settings.
func (n *node) dnsProfile() (p dnszone.Profile) {
	for _, name := range n.dnsNames() {
		p.WebHosts = append(p.WebHosts, name.Name)
	}
	if n.c.MailHost != "localhost" && n.c.HasMail() {
		p.MailHost = n.c.MailHost
		p.MailPorts = n.mailPorts()
	}
	if u := n.calendarsURL(); u != nil {
		port, _ := strconv.ParseUint(cmp.Or(u.Port(), "443"), 10, 16) // it is a listener's
		p.DAV = dnszone.DAVEndpoint{Host: u.Hostname(), Port: uint16(port), Path: u.Path}
	}
	p.Issuer = caaIssuer(&n.c)
	return p
}

// caaIssuer is the name by which CAA records know the authority of a node's certificates.
func caaIssuer(c *config.Config) string {
	switch directory, _ := url.Parse(c.ACMEDirectory); {
	case c.TLSCertFile != "":
		return dnszone.OtherIssuer
	case c.WebTLSListen == config.Off || c.ACMEEmail+c.ACMEDirectory == "":
		return ""
	case c.ACMEDirectory == "" || directory != nil && strings.HasSuffix(directory.Hostname(), ".api.letsencrypt.org"):
		return "letsencrypt.org"
	}
	return dnszone.OtherIssuer
}

// dnsZoneFindings tell what to change at the registrar. They are about the whole cluster, so only the leader has them.
func (n *node) dnsZoneFindings(time.Time) []health.Finding {
	if n.state.Load() != nil { // other nodes ask while this one starts
		return nil
	}
	problems := n.dns.Problems()
	if len(problems) == 0 || !n.leads(id.SystemGroup) {
		return nil
	}
	return health.CheckDelegations(problems)
}
