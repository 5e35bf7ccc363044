package certificates

import (
	"context"
	"strings"
	"testing"
)

// ownZones publishes challenges at the world's name server for all names below "elsewhere.test", whose addresses are
// not the cluster's, so that only DNS-01 can prove them.
type ownZones struct{ dns *nameserver }

func (ownZones) Controls(domain string) bool { return strings.HasSuffix(domain, "elsewhere.test") }

func (ownZones) ServesWildcard(domain string) bool { return domain == "sites.elsewhere.test" }

func (z ownZones) AddChallenge(_ context.Context, domain, value string) error {
	z.dns.mu.Lock()
	defer z.dns.mu.Unlock()
	z.dns.texts["_acme-challenge."+domain+"."] = []string{value}
	return nil
}

func (ownZones) AwaitChallenge(context.Context, string, string) error { return nil }

func (z ownZones) RemoveChallenge(_ context.Context, domain, _ string) error {
	z.dns.mu.Lock()
	defer z.dns.mu.Unlock()
	delete(z.dns.texts, "_acme-challenge."+domain+".")
	return nil
}

func TestNamesInTheClustersOwnZonesAreProvedByDNS(t *testing.T) {
	w := newWorld(t)
	w.serve(t, w.start(t, 1, func(o *Options) { o.Zones = ownZones{w.dns} }), site)
	for name, want := range map[string]string{
		"www.elsewhere.test": "www.elsewhere.test", "ada.sites.elsewhere.test": "*.sites.elsewhere.test",
		"bob.sites.elsewhere.test": "*.sites.elsewhere.test", "outside.test": "outside.test",
	} {
		if got, err := w.shake(t, name); err != nil || got.DNSNames[0] != want {
			t.Errorf("%s: %v, want a certificate for %s", name, err, want)
		}
	}
	w.dns.mu.Lock()
	defer w.dns.mu.Unlock()
	if len(w.dns.texts) != 0 {
		t.Errorf("challenges are left: %v", w.dns.texts)
	}
}
