package admin

import (
	"bytes"
	"flag"
	"net/http"
	"net/url"
	"os"
	"strings"
	"testing"
)

var rewrite = flag.Bool("rewrite", false, "write the reference page")

func TestReferencePageIsCurrent(t *testing.T) {
	const page = "../../docs/reference/admin-api.md"
	if *rewrite {
		if err := os.WriteFile(page, Reference(), 0o644); err != nil {
			t.Fatal(err)
		}
	}
	got, err := os.ReadFile(page)
	if err != nil || !bytes.Equal(got, Reference()) {
		t.Errorf("%s is not what the operations declare (%v) <- please run make generate", page, err)
	}
}

func TestDeclarationsAreCompleteAndDistinct(t *testing.T) {
	seen := map[string]bool{}
	for _, e := range Endpoints() {
		if e.Name == "" || e.Summary == "" || e.Permission == "" {
			t.Errorf("%s lacks a name, a summary or a permission", e.Pattern())
		}
		if e.Audit != "" && e.Method == http.MethodGet {
			t.Errorf("%s changes nothing, but has an audit action", e.Name)
		}
		for _, key := range []string{e.Name, e.Pattern()} {
			if seen[key] {
				t.Errorf("%s is declared twice", key)
			}
			seen[key] = true
		}
	}
}

func TestRequestURIFollowsTheDeclaration(t *testing.T) {
	cases := map[string]struct {
		query url.Values
		path  []string
		want  string // empty: an error
	}{
		"values are escaped":      {nil, []string{"a/b", "c?"}, "/v1/buckets/a%2Fb/grants/c%3F"},
		"a value is no parameter": {nil, []string{"{key}", "k"}, "/v1/buckets/%7Bkey%7D/grants/k"},
		"a declared query": {
			url.Values{"rights": {"read"}},
			[]string{"b", "k"},
			"/v1/buckets/b/grants/k?rights=read",
		},
		"an undeclared query":      {url.Values{"right": {"read"}}, []string{"b", "k"}, ""},
		"a missing path parameter": {nil, []string{"b"}, ""},
	}
	for name, tc := range cases {
		got, err := OpRevoke.RequestURI(tc.query, tc.path...)
		if got != tc.want || (err == nil) != (tc.want != "") {
			t.Errorf("%s: got %q, %v, want %q", name, got, err, tc.want)
		}
	}
}

func TestEveryExportIsAudited(t *testing.T) {
	for _, e := range Endpoints() {
		exports := strings.Contains(strings.ToLower(e.Name+e.Path), "export") || e.RawResponse && e.Method == "GET"
		impersonal := e == OpMetrics.Endpoint || e == OpProfiles.Endpoint || e == OpExportDNSZone.Endpoint ||
			e == OpGetAppImage.Endpoint
		if exports && !impersonal && e.Discloses == "" && !e.AuditsItself {
			t.Errorf("%s hands out data without an audit entry <- please declare Discloses", e.Name)
		}
	}
}
