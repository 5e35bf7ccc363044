package operator

import (
	"strings"
	"testing"

	"grange/internal/admin"
)

func TestOperatorsSeeWhichAddressesAreReached(t *testing.T) {
	ports := []admin.PublicPort{
		{Port: 53, Protocol: "udp", State: "reached"}, {Port: 443, Protocol: "tcp", State: "not-reached"},
	}
	public := &admin.Reachability{Nodes: []admin.PublicNode{
		{Name: "lyon", State: "serving", Addresses: []admin.PublicAddress{{Address: "192.0.2.1", Ports: ports}}},
		{Name: "metz", State: "silent", Addresses: []admin.PublicAddress{{Address: "192.0.2.2", Ports: ports}}},
	}}
	for code, parts := range map[string][]string{
		"en": {"192.0.2.1", "not in DNS", "Ports reached: 53/udp", "Ports not reached: 443", "does not answer"},
		"fr": {"192.0.2.2", "hors du DNS", "53/udp", "Ports injoignables", "ne répond pas"},
	} {
		var page strings.Builder
		language := testLanguages().Find(code)
		if err := language.Render(&page, "ops-reachability", public); err != nil {
			t.Fatal(err)
		}
		for _, part := range parts {
			if !strings.Contains(page.String(), part) {
				t.Errorf("%q is not in:\n%s", part, &page)
			}
		}
	}
}
