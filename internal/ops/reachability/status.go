package reachability

import (
	"context"
	"fmt"
	"log/slog"
	"maps"
	"net/netip"
	"slices"
	"strings"
	"time"

	"grange/internal/cluster/reach"
	"grange/internal/dns/dnszone"
	"grange/internal/mail/mta"
	"grange/internal/ops/health"
)

// The services that a kind of name needs. The mail host needs HTTPS too: MTA-STS and the autoconfiguration of mail
// clients are aliases of it.
var (
	WebServices  = []string{"web", "web_tls"}
	MailServices = []string{"smtp", "submission", "submission_tls", "imap", "imap_tls", "web_tls"}
)

// Advised returns a function that gives the addresses to publish for a name that needs the services.
func (r *Service) Advised(services []string) func(context.Context) []netip.Addr {
	return func(context.Context) []netip.Addr { return r.Snapshot().Addresses(services...) }
}

// SMTPVerdict says what other zones find at port 25 of an address.
func (r *Service) SMTPVerdict(ip netip.Addr) mta.PortVerdict {
	switch r.Snapshot().PortState("smtp", ip) {
	case reach.Reached:
		return mta.PortReached
	case reach.Unreached:
		return mta.PortUnreached
	case reach.Unverified:
		return mta.PortUnverified
	default:
		return mta.PortUnknown
	}
}

// Describe is for the admin API. With probe it has all ports probed first.
func (r *Service) Describe(ctx context.Context, probe bool) health.Reachability {
	if probe {
		r.monitor.Load().Recheck(ctx)
	}
	s, members := r.Snapshot(), r.o.Members.State().Nodes
	published := PublishedAddresses(s)
	out := health.Reachability{Nodes: []health.PublicNode{}}
	for _, n := range s.Nodes {
		node := health.PublicNode{
			Node: n.ID.String(), Name: members[n.ID].Name, Zone: n.Zone, State: string(n.State),
			Addresses: []health.PublicAddress{},
		}
		for _, a := range n.Addresses {
			address := health.PublicAddress{
				Address: a.IP.String(), Source: string(a.Source), Published: slices.Contains(published, a.IP),
				Ports: []health.PublicPort{},
			}
			for _, p := range a.Ports {
				address.Ports = append(address.Ports, describePort(p))
			}
			node.Addresses = append(node.Addresses, address)
		}
		out.Nodes = append(out.Nodes, node)
	}
	return out
}

// PublishedAddresses are those that DNS gives for the names of the web or of mail.
func PublishedAddresses(s reach.Snapshot) (all []netip.Addr) {
	for _, services := range [][]string{WebServices, MailServices} {
		if slices.ContainsFunc(services, s.Offers) {
			all = append(all, s.Addresses(services...)...)
		}
	}
	if len(all) == 0 {
		return s.Addresses()
	}
	return all
}

func describePort(p reach.PortReport) health.PublicPort {
	out := health.PublicPort{
		Service: p.Service, Port: p.Port, Protocol: "tcp", State: string(p.State), Cause: string(p.Cause),
	}
	if p.UDP {
		out.Protocol = "udp"
	}
	return out
}

// Findings tell of this node's ports that are not reached.
func (r *Service) Findings(time.Time) (all []health.Finding) {
	s := r.Snapshot()
	for _, a := range s.Node(r.o.Self).Addresses {
		all = append(all, health.CheckClosedPorts(a, r.o.Listeners.closedPorts(a))...)
	}
	servesDNS := slices.ContainsFunc(r.o.Listeners.offers(), func(o reach.Offer) bool { return o.Service == "dns" })
	if servesDNS && s.Node(r.o.Self).State == reach.Serving && len(s.Known()) == 0 {
		all = append(all, health.Found(health.Healthy, "no-public-address").Advise("do.set-public-address"))
	}
	return all
}

// logChanges logs when the published addresses or this node's closed ports change.
func (r *Service) logChanges(before, after reach.Snapshot) {
	ctx := context.Background()
	published := func(s reach.Snapshot) []string {
		return AddressTexts(slices.Compact(slices.SortedFunc(slices.Values(PublishedAddresses(s)), netip.Addr.Compare)))
	}
	if !slices.Equal(published(before), published(after)) {
		r.o.Logger.LogAttrs(ctx, slog.LevelInfo, "the addresses to publish have changed",
			slog.Any("addresses", published(after)))
	}
	closed := func(s reach.Snapshot) (all []string) {
		for _, a := range s.Node(r.o.Self).Addresses {
			if ports := r.o.Listeners.closedPorts(a); len(ports) > 0 {
				all = append(all, fmt.Sprintf("%s: %s", a.IP, strings.Join(ports, " ")))
			}
		}
		return all
	}
	if len(closed(after)) > 0 && !slices.Equal(closed(before), closed(after)) {
		r.o.Logger.LogAttrs(ctx, slog.LevelWarn, "other zones do not reach these ports",
			slog.String("ports", strings.Join(closed(after), "; ")))
	}
}

// AddressTexts formats addresses for JSON: the result is never nil.
func AddressTexts(all []netip.Addr) []string {
	texts := []string{}
	for _, ip := range all {
		texts = append(texts, ip.String())
	}
	return texts
}

// DNSAddresses are the sites' addresses for each kind of name.
func (r *Service) DNSAddresses() dnszone.Addresses {
	sites := r.Snapshot()
	senders := slices.Concat(slices.Collect(maps.Values(sites.ZoneAddresses("")))...)
	slices.SortFunc(senders, netip.Addr.Compare)
	at := dnszone.Addresses{
		Web:     sites.Addresses(WebServices...),
		Mail:    sites.Addresses(MailServices...),
		Senders: slices.Compact(senders),
	}
	if sites.Offers("dns") {
		at.Servers = sites.ZoneAddresses("dns")
	}
	return at
}
