package cli

import (
	"strings"
	"testing"

	"grange/internal/admin"
	"grange/internal/netx/dnscheck"
)

func TestNameThatLeadsToASiteThatIsNotReachedIsWrong(t *testing.T) {
	const reached, webOnly, older = "192.0.2.1", "192.0.2.2", "192.0.2.3"
	server := nameServer(t, map[string][]string{
		"www.example.org": {reached, webOnly, older}, "mail.example.org": {reached, webOnly},
	})
	d := checkNames(t.Context(), resolverAt(server), admin.DNS{
		Names: []admin.DNSName{
			{Name: "www.example.org", Expected: []string{reached, webOnly}},
			{Name: "mail.example.org", Expected: []string{reached}},
		},
		Addresses: []string{reached, webOnly}, Measured: []string{reached, webOnly}, Unmeasured: []string{older},
	})
	if d.Names[0].Problem != "" || d.Names[1].Problem != string(dnscheck.NotReached) {
		t.Errorf("got %+v", d.Names)
	}
	if len(d.Records) != 1 || !strings.HasPrefix(d.Records[0], "mail.") || !strings.HasSuffix(d.Records[0], reached) {
		t.Errorf("the records are %q", d.Records)
	}
}
