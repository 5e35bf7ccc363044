package dnszone

import (
	"errors"
	"fmt"
	"net/netip"
	"strings"
	"testing"
	"time"

	"github.com/miekg/dns"

	"grange/internal/dns/dnszone/zonefile"
)

func TestTheParentIsComparedWithTheDelegation(t *testing.T) {
	w := newWorld(t)
	w.Must(w.ChangeZone(t.Context(), operator, "example.org", ZoneChange{DNSSEC: new(true)}))
	p, z, err := w.readZone(t.Context(), "example.org")
	w.Must(err)
	const (
		servers = "@ NS NS-north-1.example.org.\n@ NS ns-south.example.org.\nns-north-1 A 192.0.2.1\n"
		glue    = "ns-south A 192.0.2.2\n"
	)
	ds := z.signer.DS().String() + "\n"
	for name, c := range map[string]struct{ parent, want string }{
		"right":          {servers + glue + ds, "delegated +[] -[]"},
		"another digest": {servers + glue + z.signer.DNSKEY().ToDS(dns.SHA384).String(), "delegated +[] -[]"},
		"nothing":        {"", "+[NS NS A A DS] -[]"},
		"old provider":   {servers + glue + ds + "@ NS ns.example.net.", "+[] -[NS]"},
		"a site left":    {servers + glue + ds + "@ NS ns-west.example.org.", "delegated +[] -[NS]"},
		"stale glue":     {servers + ds + "ns-south A 192.0.2.99", "delegated +[A] -[A]"},
		"an old key":     {servers + glue + "@ DS 1 13 2 " + strings.Repeat("0", 64), "delegated bogus +[DS] -[DS]"},
	} {
		var found []dns.RR
		parser := dns.NewZoneParser(strings.NewReader("$TTL 60\n"+c.parent+"\n"), "example.org.", "")
		for rr, ok := parser.Next(); ok; rr, ok = parser.Next() {
			found = append(found, rr)
		}
		w.Must(parser.Err())
		check := z.compareDelegation(p.addresses, found)
		got := fmt.Sprintf("+%v -%v", types(check.Missing), types(check.Extra))
		if check.Bogus {
			got = "bogus " + got
		}
		if check.Delegated {
			got = "delegated " + got
		}
		if got != c.want {
			t.Errorf("%s: got %s, want %s", name, got, c.want)
		}
	}
}

func types(records []dns.RR) (all []dns.Type) {
	for _, rr := range records {
		all = append(all, dns.Type(rr.Header().Rrtype))
	}
	return all
}

func TestNamesAreProvedInDNSOnlyOnceTheZoneIsDelegated(t *testing.T) {
	w := newWorld(t)
	w.Must(w.checkDue(t.Context()))
	if w.Controls("blog.example.site") || w.ServesWildcard("example.site") || len(w.Problems()) != 2 {
		t.Fatalf("before the delegation: %d problems", len(w.Problems()))
	}
	w.delegate("example.site")
	w.add("_acme-challenge.alias.example.site CNAME example.net", "away.example.site NS ns.example.net")
	for domain, want := range map[string]bool{
		"blog.example.site": true, "alias.example.site": false, "x.away.example.site": false, "example.org": false,
	} {
		if w.Controls(domain) != want {
			t.Errorf("%s: want %t", domain, want)
		}
	}
	if !w.ServesWildcard("example.site") || w.ServesWildcard("blog.example.site") || len(w.Problems()) != 1 {
		t.Errorf("after the delegation: %d problems", len(w.Problems()))
	}

	w.internet.Break("site")
	_, err := w.CheckDelegation(t.Context(), "example.site")
	w.Must(w.Refresh())
	if !errors.Is(err, ErrNoAnswer) || !w.Controls("blog.example.site") {
		t.Errorf("a parent that gives no answer has ended the delegation: %v", err)
	}
}

func TestAChallengeWaitsForTheNameServersThatAnswer(t *testing.T) {
	w := newWorld(t)
	const name = "_acme-challenge.example.site"
	server := netip.MustParseAddrPort(w.internet.Server).Addr()
	w.changeSites(func(a *Addresses) { // nobody listens at the second
		a.Servers = map[string][]netip.Addr{"behind": {server}, "down": {netip.MustParseAddr("127.25.0.1")}}
	})
	w.delegate("example.site")
	w.Must(w.AddChallenge(t.Context(), "example.site", "one"))
	w.Must(w.AddChallenge(t.Context(), "example.site", "two"))
	w.want(name+" TXT", `"one"`, `"two"`)

	asked, done := w.internet.Asked(), make(chan error, 1)
	go func() { done <- w.AwaitChallenge(t.Context(), "example.site", "one") }()
	for w.internet.Asked() < asked+2 {
		select {
		case err := <-done:
			t.Fatalf("the wait ended before the name server had the record: %v", err)
		case <-time.After(time.Millisecond):
		}
	}
	rr, err := zonefile.ParseLine(name + ". 1 TXT one")
	w.Must(err)
	w.internet.Set(rr.String())
	w.Must(<-done)

	w.Must(w.RemoveChallenge(t.Context(), "example.site", "one"))
	w.want(name+" TXT", `"two"`)
	w.Pass(challengeLife + time.Minute) // its node has died
	w.Must(w.maintain(t.Context()))
	w.want(name + " TXT")
}
