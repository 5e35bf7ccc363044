package outbound_test

import (
	"context"
	"errors"
	"fmt"
	"net"
	"net/netip"
	"strings"
	"testing"

	"grange/internal/mail/mta/mtatest"
	"grange/internal/mail/mta/outbound"
)

// No packet is sent: Dial only notes that it was called.
func TestURLsLeadNeitherIntoTheSitesNorWhereOnlyMailMayGo(t *testing.T) {
	networks := func(texts ...string) (all []netip.Prefix) {
		for _, text := range texts {
			all = append(all, netip.MustParsePrefix(text))
		}
		return all
	}
	errDialled := errors.New("dialled")
	names := mtatest.NewDNS(t, "127.0.0.1:0")
	mail := &outbound.Network{
		DNS:     names.Resolver,
		Private: networks("127.0.0.3/32"),
		Own:     func(context.Context) []netip.Prefix { return networks("192.0.2.7/32", "2001:db8:0:100::/56") },
		Dial:    func(context.Context, netip.Addr, netip.AddrPort) (net.Conn, error) { return nil, errDialled },
	}
	urls := mail.ForURLs(networks("127.0.0.4/32"))
	for host, want := range map[string][2]bool{ // for mail, and for URLs
		"192.0.2.8": {true, true}, "192.0.2.7": {true, false}, "::ffff:192.0.2.7": {true, false},
		"2001:db8:0:1ff::1": {true, false}, "2001:db8:0:200::1": {true, true},
		"127.0.0.3": {true, false}, "127.0.0.4": {false, true},
	} {
		kind := "A"
		if strings.Contains(host, ":") {
			kind = "AAAA"
		}
		name := fmt.Sprintf("h%x.test", host)
		names.Set(name + ". " + kind + " " + host)
		for i, n := range []*outbound.Network{mail, urls} {
			if _, err := n.DialHost(t.Context(), name, 443); errors.Is(err, errDialled) != want[i] {
				t.Errorf("%s, way %d: %v, want dialled %v", host, i, err, want[i])
			}
		}
	}
}
