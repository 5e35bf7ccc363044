package cli

import (
	"slices"
	"strings"
	"testing"

	"grange/internal/admin"
)

func TestNobodyIsToldToPasteWhatGrangePublishes(t *testing.T) {
	p := publishedZones{
		hosted:     []admin.DNSZone{{Name: "example.org", Delegated: true}, {Name: "example.site"}, {Name: "example.net"}},
		atProvider: []string{"example.net"},
	}
	foreign := "myexample.org.    3600 IN A 192.0.2.1"
	toPaste, advice := p.split([]string{
		"example.org.    3600 IN A 192.0.2.1", "a.example.org. 3600 IN MX 10 example.net.", foreign,
		"*.example.site. 3600 IN A 192.0.2.1", "example.net. 3600 IN A 192.0.2.1",
	})
	want := []string{"dns record list example.org", "dns zone check example.site", "dns provider plan example.net"}
	if !slices.Equal(toPaste, []string{foreign}) || !slices.EqualFunc(advice, want, strings.Contains) {
		t.Errorf("to paste: %q\nadvice: %q", toPaste, advice)
	}
}
