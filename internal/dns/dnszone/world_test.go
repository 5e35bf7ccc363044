package dnszone

import (
	"errors"
	"log/slog"
	"net/netip"
	"slices"
	"strings"
	"sync"
	"testing"

	"github.com/google/go-cmp/cmp"
	"github.com/miekg/dns"

	"grange/internal/dns/dnszone/zonefile"
	"grange/internal/lib/phrase"
	"grange/internal/mail/mailbox/mailboxtest"
	"grange/internal/mail/mta"
	"grange/internal/mail/mta/mtatest"
)

var operator = mailboxtest.Operator

func addresses(texts ...string) (all []netip.Addr) {
	for _, text := range texts {
		all = append(all, netip.MustParseAddr(text))
	}
	return all
}

// world is the leader of a cluster with two sites, mail for example.org, and the zones example.org and example.site.
// Nothing connects to the sites' addresses.
type world struct {
	*mtatest.World
	*Service
	t *testing.T
	// internet is the resolver, and the name server of the parent zones.
	internet *mtatest.DNS
	mu       sync.Mutex
	sites    Addresses
}

func newWorld(t *testing.T) *world {
	t.Parallel()
	w := &world{World: mtatest.New(t), t: t}
	w.internet = w.Internet.DNS
	server := netip.MustParseAddrPort(w.internet.Server)
	w.internet.Set("org. NS ns.org.", "site. NS ns.org.", "ns.org. A "+server.Addr().String())
	both := addresses("192.0.2.1", "192.0.2.2")
	w.sites = Addresses{
		Web: both, Mail: both[:1], Senders: both, Servers: map[string][]netip.Addr{"North_1": both[:1], "south": both[1:]},
	}
	w.Service = New(Options{
		Catalog: w.Catalog, People: w.People, Node: "one", Serves: true, MailRecords: w.MTA.DNSRecords, Now: w.Now,
		Profile: Profile{
			WebHosts: []string{"example.org", "*.example.site", "mail.example.org"}, Issuer: "letsencrypt.org",
			MailHost: "mail.example.org", MailPorts: mta.Ports{IMAPTLS: 993, HTTPS: 443},
			DAV: DAVEndpoint{"dav.example.org", 443, "/dav/"},
		},
		Addresses: func() Addresses {
			w.mu.Lock()
			defer w.mu.Unlock()
			return w.sites
		},
		AtProvider: func(string) bool { return false }, Leads: func() bool { return true },
		Network: Network{Resolver: w.internet.Resolver, Port: server.Port()},
		Logger:  slog.New(slog.NewTextHandler(t.Output(), nil)),
	})
	w.addZone("example.org")
	w.addZone("example.site")
	return w
}

func (w *world) addZone(name string) {
	w.t.Helper()
	_, err := w.AddZone(w.t.Context(), operator, name, ZoneOptions{})
	w.Must(err)
}

func (w *world) changeSites(change func(*Addresses)) {
	w.mu.Lock()
	defer w.mu.Unlock()
	change(&w.sites)
}

// typed reads "NAME TYPE VALUE".
func typed(line string) RecordText {
	fields := append(strings.SplitN(line, " ", 3), "")
	return RecordText{Name: fields[0], Type: fields[1], Value: fields[2]}
}

func (w *world) add(lines ...string) {
	w.t.Helper()
	for _, line := range lines {
		_, _, err := w.AddRecord(w.t.Context(), operator, typed(line))
		w.Must(err)
	}
}

// lookup gives the sorted values that the name server answers to "NAME TYPE".
func (w *world) lookup(question string) (values []string) {
	w.t.Helper()
	w.Must(w.Refresh())
	name, qtype, _ := strings.Cut(question, " ")
	a := w.Current().Answer(name, dns.StringToType[qtype], false)
	for _, rr := range a.Answer {
		values = append(values, zonefile.Value(rr))
	}
	slices.Sort(values)
	return values
}

func (w *world) want(question string, values ...string) {
	w.t.Helper()
	if diff := cmp.Diff(values, w.lookup(question)); diff != "" {
		w.t.Errorf("%s (-want +got):\n%s", question, diff)
	}
}

func (w *world) wantRefusal(err error, text string) {
	w.t.Helper()
	_, refused := phrase.AsRefusal(err)
	if !refused && !errors.Is(err, ErrNotFound) || !strings.Contains(err.Error(), text) {
		w.t.Errorf("got %v, want a refusal with %q", err, text)
	}
}

// delegate has the parent zone say what it should.
func (w *world) delegate(zone string) {
	w.t.Helper()
	z, err := w.Zone(w.t.Context(), zone)
	w.Must(err)
	var lines []string
	for _, rr := range z.Delegation {
		lines = append(lines, rr.String())
	}
	w.internet.Set(lines...)
	_, err = w.CheckDelegation(w.t.Context(), zone)
	w.Must(err)
}
