package node

import (
	"context"
	"fmt"
	"log/slog"
	"net/netip"
	"slices"
	"strings"
	"time"

	"grange/internal/admin"
	"grange/internal/cluster/reach"
	"grange/internal/mail/mta"
	"grange/internal/node/config"
	"grange/internal/ops/health"
)

// The services that a kind of name needs. The mail host needs HTTPS too: MTA-STS and the autoconfiguration of mail
// clients are aliases of it.
var (
	webServices  = []string{"web", "web_tls"}
	mailServices = []string{"smtp", "submission", "submission_tls", "imap", "imap_tls", "web_tls"}
)

// advised returns a function that gives the addresses to publish for a name that needs the services.
func (r *reachability) advised(services []string) func(context.Context) []netip.Addr {
	return func(context.Context) []netip.Addr { return r.Snapshot().Addresses(services...) }
}

// addAdvice fills in where each name should lead, and which other addresses belong to members.
func (r *reachability) addAdvice(d *admin.DNS) {
	s := r.Snapshot()
	d.Addresses = addressTexts(s.Addresses(webServices...))
	for i, name := range d.Names {
		d.Names[i].Expected = d.Addresses
		if name.Name == r.n.c.MailHost {
			d.Names[i].Expected = addressTexts(s.Addresses(mailServices...))
		}
	}
	for _, n := range s.Nodes {
		for _, a := range n.Addresses {
			if n.State == reach.Unknown {
				d.Unmeasured = append(d.Unmeasured, a.IP.String())
			} else {
				d.Measured = append(d.Measured, a.IP.String())
			}
		}
	}
}

func addressTexts(all []netip.Addr) []string {
	texts := []string{}
	for _, ip := range all {
		texts = append(texts, ip.String())
	}
	return texts
}

// smtpVerdict says what other zones find at port 25 of an address.
func (r *reachability) smtpVerdict(ip netip.Addr) mta.PortVerdict {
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

// describe is for the admin API. With probe it has all ports probed first.
func (r *reachability) describe(ctx context.Context, probe bool) admin.Reachability {
	if probe {
		r.monitor.Load().Recheck(ctx)
	}
	s, members := r.Snapshot(), r.n.members.State().Nodes
	published := publishedAddresses(s)
	out := admin.Reachability{Nodes: []admin.PublicNode{}}
	for _, n := range s.Nodes {
		node := admin.PublicNode{
			Node: n.ID.String(), Name: members[n.ID].Name, Zone: n.Zone, State: string(n.State),
			Addresses: []admin.PublicAddress{},
		}
		for _, a := range n.Addresses {
			address := admin.PublicAddress{
				Address: a.IP.String(), Source: string(a.Source), Published: slices.Contains(published, a.IP),
				Ports: []admin.PublicPort{},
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

// publishedAddresses are those that DNS gives for the names of the web or of mail.
func publishedAddresses(s reach.Snapshot) (all []netip.Addr) {
	for _, services := range [][]string{webServices, mailServices} {
		if slices.ContainsFunc(services, s.Offers) {
			all = append(all, s.Addresses(services...)...)
		}
	}
	if len(all) == 0 {
		return s.Addresses()
	}
	return all
}

func describePort(p reach.PortReport) admin.PublicPort {
	out := admin.PublicPort{
		Service: p.Service, Port: p.Port, Protocol: "tcp", State: string(p.State), Cause: string(p.Cause),
	}
	if p.UDP {
		out.Protocol = "udp"
	}
	return out
}

// closedPorts returns the ports of an address that the internet is meant to reach and does not. A service on a port
// of the operator's choice may be for the local network, or stand behind a reverse proxy.
func (r *reachability) closedPorts(a reach.AddressReport) (ports []string) {
	for _, p := range a.Ports {
		_, named := r.n.c.PublicPort(p.Service)
		if p.State == reach.Unreached && p.Cause != "" && (named || p.Port == config.StandardPorts[p.Service]) {
			ports = append(ports, describePort(p).Label())
		}
	}
	return ports
}

// findings tell of this node's ports that are not reached.
func (r *reachability) findings(time.Time) (all []health.Finding) {
	s := r.Snapshot()
	for _, a := range s.Node(r.n.dir.Node).Addresses {
		all = append(all, health.CheckClosedPorts(a, r.closedPorts(a))...)
	}
	servesDNS := slices.ContainsFunc(r.offers(), func(o reach.Offer) bool { return o.Service == "dns" })
	if servesDNS && s.Node(r.n.dir.Node).State == reach.Serving && len(s.Known()) == 0 {
		all = append(all, health.Found(health.Healthy, "no-public-address").Advise("do.set-public-address"))
	}
	return all
}

// logChanges logs when the published addresses or this node's closed ports change.
func (r *reachability) logChanges(before, after reach.Snapshot) {
	ctx := context.Background()
	published := func(s reach.Snapshot) []string {
		return addressTexts(slices.Compact(slices.SortedFunc(slices.Values(publishedAddresses(s)), netip.Addr.Compare)))
	}
	if !slices.Equal(published(before), published(after)) {
		r.n.log.LogAttrs(ctx, slog.LevelInfo, "the addresses to publish have changed",
			slog.Any("addresses", published(after)))
	}
	closed := func(s reach.Snapshot) (all []string) {
		for _, a := range s.Node(r.n.dir.Node).Addresses {
			if ports := r.closedPorts(a); len(ports) > 0 {
				all = append(all, fmt.Sprintf("%s: %s", a.IP, strings.Join(ports, " ")))
			}
		}
		return all
	}
	if len(closed(after)) > 0 && !slices.Equal(closed(before), closed(after)) {
		r.n.log.LogAttrs(ctx, slog.LevelWarn, "other zones do not reach these ports",
			slog.String("ports", strings.Join(closed(after), "; ")))
	}
}
