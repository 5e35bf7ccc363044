//go:build linux

package internet

import (
	"context"
	"fmt"
	"net/netip"
	"slices"
	"strings"
	"time"

	"github.com/miekg/dns"
)

// topLevelDomains are the zones that the root delegates to the registry's name server.
var topLevelDomains = []string{"org.", "net.", "com.", "site.", "fr.", "io.", "cloud."}

const (
	// zoneHead gives delegations and glue a TTL of one day, as registries do. That a name is missing is remembered for
	// one second only, so that tests need not wait for it.
	zoneHead = "$TTL 86400\n@ SOA ns.registry.net. hostmaster.registry.net. 1 3600 600 86400 1\n"

	queryTimeout = 2 * time.Second
)

func (w *World) startDNS() {
	root := w.AddServer("root")
	w.registry = w.AddServer("registry")
	glue := []string{"a.root-servers.net. A " + root.Address.String(), "ns.registry.net. A " + w.registry.Address.String()}
	records := append([]string{". NS a.root-servers.net."}, glue...)
	for _, domain := range topLevelDomains {
		records = append(records, domain+" NS ns.registry.net.")
	}
	w.startNSD(root, map[string]string{".": zoneHead + lines(records...)})
	w.write("resolver/root.hints", lines(". 86400 NS a.root-servers.net.", glue[0]))
	w.Publish(glue...)
	w.RestartResolver()
}

// Publish adds records, written as in a zone file with absolute names, to the zones of the top-level domains:
// delegations and their glue, or the addresses of servers. A DS record also becomes a trust anchor of the resolver at
// its next start, since the root is not signed.
func (w *World) Publish(records ...string) {
	w.t.Helper()
	w.records = append(w.records, records...)
	zones := map[string]string{}
	for _, domain := range topLevelDomains {
		zones[domain] = zoneHead + "@ NS ns.registry.net.\n"
	}
	w.anchors = nil
	for _, text := range w.records {
		rr, err := dns.NewRR(text)
		w.must(err)
		labels := dns.SplitDomainName(rr.Header().Name)
		domain := labels[len(labels)-1] + "."
		if zones[domain] == "" {
			w.t.Fatalf("publish %q: this internet has only %v", text, topLevelDomains)
		}
		zones[domain] += lines(text)
		if rr.Header().Rrtype == dns.TypeDS {
			w.anchors = append(w.anchors, strings.Join(strings.Fields(rr.String()), " "))
		}
	}
	if w.nsd != nil {
		w.nsd.Kill()
	}
	w.nsd = w.startNSD(w.registry, zones)
}

// Withdraw removes records, written as they were given to Publish.
func (w *World) Withdraw(records ...string) {
	w.t.Helper()
	w.records = slices.DeleteFunc(w.records, func(r string) bool { return slices.Contains(records, r) })
	w.Publish()
}

func (w *World) startNSD(h *Host, zones map[string]string) *Process {
	w.t.Helper()
	config := []string{
		"server:", "ip-address: " + h.Address.String(), `username: ""`, `chroot: ""`, `pidfile: ""`,
		`database: ""`, `zonelistfile: "zone.list"`, `xfrdfile: ""`, `xfrdir: "."`, fmt.Sprintf("zonesdir: %q", h.Dir),
		"rrl-ratelimit: 0", "remote-control:", "control-enable: no",
	}
	var origin string
	for name, text := range zones {
		origin = name
		config = append(config, "zone:", fmt.Sprintf("name: %q", name),
			fmt.Sprintf("zonefile: %q", w.write(h.Name+"/"+name+"zone", text)))
	}
	return w.startNameServer(h, "nsd", lines(config...), origin)
}

// RestartResolver starts Unbound anew, with an empty cache. What is not set here is Unbound's default.
func (w *World) RestartResolver() {
	w.t.Helper()
	if w.unbound != nil {
		w.unbound.Kill()
	}
	h := w.Resolver
	config := []string{
		"server:", "interface: " + h.Address.String(), "access-control: 0.0.0.0/0 allow", `username: ""`,
		`chroot: ""`, `pidfile: ""`, fmt.Sprintf("directory: %q", h.Dir), `root-hints: "root.hints"`, "use-syslog: no",
		"val-log-level: 2", "so-reuseport: no",
	}
	for _, anchor := range w.anchors {
		config = append(config, fmt.Sprintf("trust-anchor: %q", anchor))
	}
	w.unbound = w.startNameServer(h, "unbound", lines(config...), ".")
}

// startNameServer runs NSD or Unbound, and waits until it answers for a zone.
func (w *World) startNameServer(h *Host, name, config, zone string) *Process {
	w.t.Helper()
	w.Await("port 53 of "+h.Name+" is free", func() error { return h.checkPortFree(53) })
	program, libraries := w.tool(name)
	cmd := h.Shell(w.t.Context(), `"$1" -d -c "$2"`, program, w.write(h.Name+"/"+name+".conf", config))
	cmd.Env = append(cmd.Env, libraries)
	p := h.Start(name, cmd)
	w.Await(name+" answers", func() error {
		if !p.Running() {
			w.t.Fatalf("%s has ended: %v", name, p.Wait())
		}
		_, err := h.Ask(h.Address, zone, dns.TypeSOA)
		return err
	})
	return p
}

// Ask sends one query from the host to a name server over UDP. It asks for recursion and for the result of DNSSEC
// validation, which authoritative servers ignore.
func (h *Host) Ask(server netip.Addr, name string, kind uint16) (*dns.Msg, error) {
	ctx, cancel := context.WithTimeout(h.w.t.Context(), queryTimeout)
	defer cancel()
	c, err := h.Dial(ctx, "udp", netip.AddrPortFrom(server, 53).String())
	if err != nil {
		return nil, err
	}
	defer func() { _ = c.Close() }()
	query := new(dns.Msg).SetQuestion(dns.Fqdn(name), kind).SetEdns0(1232, false)
	query.AuthenticatedData = true
	answer, _, err := new(dns.Client).ExchangeWithConnContext(ctx, query, &dns.Conn{Conn: c})
	if err != nil {
		return nil, fmt.Errorf("ask %s for %s: %w", server, name, err)
	}
	return answer, nil
}

// Addresses returns, sorted, the A and AAAA records that a name server gives the host for a name.
func (h *Host) Addresses(server netip.Addr, name string) (all []netip.Addr, err error) {
	for _, kind := range []uint16{dns.TypeA, dns.TypeAAAA} {
		answer, err := h.Ask(server, name, kind)
		if err != nil {
			return nil, err
		}
		if answer.Rcode != dns.RcodeSuccess {
			return nil, fmt.Errorf("ask %s for %s: %s", server, name, dns.RcodeToString[answer.Rcode])
		}
		for _, rr := range answer.Answer {
			if rr.Header().Rrtype == kind {
				all = append(all, netip.MustParseAddr(dns.Field(rr, 1)))
			}
		}
	}
	slices.SortFunc(all, netip.Addr.Compare)
	return all, nil
}
