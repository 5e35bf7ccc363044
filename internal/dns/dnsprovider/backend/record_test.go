package backend

import (
	"testing"

	"github.com/libdns/libdns"
)

func TestSpellingsOfOneRecordAreEqual(t *testing.T) {
	cases := []struct{ recordType, listed, want string }{
		{"AAAA", "2001:DB8:0::1", "2001:db8::1"},
		{"MX", "10  Mail", "10 mail.example.org."},
		{"CNAME", "@", "example.org."},
		{"CAA", `0 issue "Ca.test"`, `0 issue "Ca.test"`},
		{"TXT", `"v=spf1 " "-all"`, "v=spf1 -all"},
		{"TXT", `v=DMARC1; p=none`, "v=DMARC1; p=none"},
		{"TXT", `"\"\\\065\9"`, `"\A9`},
		{"ALIAS", "Host.example.net.", "Host.example.net."},
		{"A", "\n$INCLUDE zone", "\n$INCLUDE zone"},
	}
	for _, c := range cases {
		if got := fromText("example.org", "", c.recordType, c.listed, 60); got.Data != c.want || got.Name != "@" {
			t.Errorf("%s %s: got %+v, want %q", c.recordType, c.listed, got, c.want)
		}
	}
}

func FuzzTextRecord(f *testing.F) {
	for _, seed := range []string{"", `"a" "b`, `\`, `"\25`, "é\x00;", string(make([]byte, 600))} {
		f.Add(seed)
	}
	f.Fuzz(func(t *testing.T, text string) {
		fromText("example.org", "a", "TXT", text, 60)
		fromText("example.org", "a", "SRV", text, 60)
		r := libdns.RR{Name: "a", Type: "TXT", Data: text}
		if got := unquoteText(zoneFileData(r)); got != text {
			t.Fatalf("got %q back", got)
		}
		if rr, err := toDNS(r, "example.org"); err != nil || FromDNS(rr, "example.org") != r {
			t.Fatalf("got %v, %v", rr, err)
		}
	})
}
