package zonefile_test

import (
	"errors"
	"strings"
	"testing"
	"unicode/utf16"

	"github.com/google/go-cmp/cmp"
	"github.com/miekg/dns"

	"grange/internal/dns/dnszone/zonefile"
)

const origin = "example.org."

const sample = `$TTL 1h
; exported for the café
@	IN SOA ns1.example.net. root.example.net. (
		2026010101 ; serial
		3600 600 86400 300 )
@	IN NS ns1.example.net.
	IN MX 10 Mail
www	300	CNAME	@
café	A	192.0.2.1
@	TXT	"v=spf1 mx " "-all"
old	A	192.0.2.2 ; computed by Grange`

func parse(t *testing.T, file []byte) (lines []string) {
	t.Helper()
	entries, err := zonefile.Parse(origin, file)
	if err != nil {
		t.Fatal(err)
	}
	for _, e := range entries {
		if e.Skipped == "" {
			lines = append(lines, strings.Join(strings.Fields(e.Record.String()), " "))
		}
	}
	return lines
}

func TestFilesAreReadHoweverTheyWereSaved(t *testing.T) {
	want := []string{
		"example.org. 3600 IN MX 10 mail.example.org.", "www.example.org. 300 IN CNAME example.org.",
		"xn--caf-dma.example.org. 3600 IN A 192.0.2.1", `example.org. 3600 IN TXT "v=spf1 mx " "-all"`,
	}
	wide := []byte{0xff, 0xfe}
	for _, unit := range utf16.Encode([]rune(sample)) {
		wide = append(wide, byte(unit), byte(unit>>8))
	}
	for name, file := range map[string]string{
		"plain": sample, "CRLF": strings.ReplaceAll(sample, "\n", "\r\n"), "CR": strings.ReplaceAll(sample, "\n", "\r"),
		"byte order mark": "\ufeff" + sample, "UTF-16": string(wide),
		"SOA without the final dot": strings.Replace(sample, "@\tIN SOA", "example.org IN SOA", 1),
	} {
		if diff := cmp.Diff(want, parse(t, []byte(file))); diff != "" {
			t.Errorf("%s: %s", name, diff)
		}
	}
}

func TestABrokenFileNamesItsLine(t *testing.T) {
	for line, want := range map[string]string{
		"www A 192.0.2.300":                       "bad A",
		"www A":                                   "",
		"www MX 10":                               "",
		"www ALIAS example.net.":                  "ALIAS",
		"example.net. A 192.0.2.1":                "not in the zone",
		"@ MX 10 mail.example.org":                "has the zone twice",
		"www.example.org A 192.0.2.1":             "has the zone twice",
		"@ CNAME example.net.":                    "cannot have a CNAME",
		"www CH TXT x":                            "class IN",
		"www DNAME example.net.":                  "not served",
		"* NS ns.example.net.":                    "wildcard",
		"www 4294967295 A 192.0.2.1":              "TTL",
		"$INCLUDE /etc/hostname":                  "$INCLUDE",
		"$GENERATE 1-60000 h$ A 192.0.2.1":        "at most 5000 records",
		"www TXT “v=spf1 -all”":                   "typographic quotes",
		"www TXT \"caf\xe9\"":                     "not UTF-8",
		"caf\xe9 A 192.0.2.1":                     "not a domain name",
		"www SSHFP 1 1 xyz":                       "not valid",
		"example.net. SOA a. b. 1 2 3 4 5":        "zone file of example.net",
		"www TXT " + strings.Repeat("long", 2000): "at most 4096 bytes",
		"www TXT \"open":                          "",
		"www":                                     "",
		"www MX ( 10":                             "",
	} {
		for _, after := range []string{"", "\n\nlast A 192.0.2.1\n"} {
			_, err := zonefile.Parse(origin, []byte("; first\nok A 192.0.2.1\n"+line+after))
			at, ok := errors.AsType[*zonefile.LineError](err)
			if !ok || at.Line != 3 || !strings.Contains(at.Reason, want) || strings.Contains(at.Reason, "\n") {
				t.Errorf("%.40q before %q: got %.200v, want line 3: %s", line, after, err, want)
			}
		}
	}
	if _, err := zonefile.Parse(origin, make([]byte, zonefile.MaxBytes+1)); err == nil {
		t.Error("a file past the limit was read")
	}
}

func TestSingleRecords(t *testing.T) {
	long := strings.Repeat("k", 255)
	for typed, want := range map[string]string{
		"TXT v=DMARC1; p=none":        `"v=DMARC1; p=none"`,
		`TXT say "hi" \ there`:        `"say \"hi\" \\ there"`,
		`TXT "one" "two"`:             `"one" "two"`,
		"TXT " + long + "x":           `"` + long + `" "x"`,
		"MX 10 Mail.Example.NET":      "10 mail.example.net.",
		"MX 0 .":                      "0 .",
		"CNAME bücher.example":        "xn--bcher-kva.example.",
		"CNAME www":                   "error: write the full name of the target, such as www.example.org",
		"MX mail.example.net":         "error: \"mail.example.net\" is not the value of a record of type MX",
		"A 2001:db8::1":               "error: \"2001:db8::1\" is not the value",
		"A 192.0.2.1; 192.0.2.2":      "error: the value has a semicolon",
		"A 192.0.2.1\nx A 192.0.2.2":  "error: the value has more than one line",
		"TXT ":                        "error: ",
		"SOA a.example. b. 1 2 3 4 5": "error: Grange writes the SOA",
	} {
		kind, value, _ := strings.Cut(typed, " ")
		rr, err := zonefile.Record(origin, "x.example.org.", dns.StringToType[kind], value, 60)
		var got string
		if err != nil {
			got = "error: " + err.Error()
		} else {
			got = zonefile.Value(rr)
		}
		if got != want && (err == nil || !strings.HasPrefix(got, want)) {
			t.Errorf("%.40q: got %s, want %s", typed, got, want)
		}
	}
}

func FuzzParse(f *testing.F) {
	f.Add([]byte(sample))
	f.Add([]byte("$ORIGIN sub\n$GENERATE 1-3 h$ A 192.0.2.$\n* HTTPS 1 . alpn=h2\nx TYPE999 \\# 1 ab\n@ CAA 0 issue \";\""))
	f.Fuzz(func(t *testing.T, file []byte) {
		entries, err := zonefile.Parse(origin, file)
		if err != nil && strings.Contains(err.Error(), "\n") {
			t.Fatalf("an error of several lines: %q", err)
		}
		for _, e := range entries {
			if e.Skipped != "" {
				continue
			}
			again, err := zonefile.Parse(origin, []byte(zonefile.Line(e.Record, false)))
			if err != nil || len(again) != 1 || again[0].Record.String() != e.Record.String() {
				t.Fatalf("%q reads back as %v, %v", e.Record, again, err)
			}
		}
	})
}
