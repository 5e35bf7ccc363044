package route_test

import (
	"errors"
	"path"
	"strings"
	"testing"

	"grange/internal/netx/route"
)

func TestNamesHaveAHostAndMayHaveAPath(t *testing.T) {
	for text, want := range map[string]string{
		"Example.org/": "example.org", "example.org/*": "example.org", "example.org/_matrix/*": "example.org/_matrix",
		"example.org/.well-known/matrix/": "example.org/.well-known/matrix", "example.org/SOGo": "example.org/SOGo",
		"example.org/a//b": "", "example.org/a/../b": "", "example.org/a%2Fb": "", "example.org/a?b": "",
		"*.example.org/a": "", "example.org/.well-known": "", "example.org/.well-known/grange/x": "",
		"https://example.org/a": "", "example.org/" + strings.Repeat("a", 120): "",
	} {
		host, prefix, err := route.ParseName(text)
		if want == "" && !errors.Is(err, route.ErrInvalid) || want != "" && (err != nil || host+prefix != want) {
			t.Errorf("%q: got %q %q, %v; want %q", text, host, prefix, err, want)
		}
	}
}

func TestAPathRouteIsStoredInAFormatOfItsOwn(t *testing.T) {
	stored := (&route.Route{Host: "example.org", Path: "/a/b"}).Encode()
	got, err := route.Decode(route.Setting("example.org/a/b"), stored)
	if err != nil || got.Host != "example.org" || got.Path != "/a/b" || !strings.Contains(string(stored), `"format":3`) {
		t.Errorf("%s: got %+v, %v", stored, got, err)
	}
}

var pathRoutes = []*route.Route{{Path: "/_matrix/client/login"}, {Path: "/_matrix"}, {Path: "/admin"}}

func TestTheLongestPrefixWinsAndAmbiguousPathsMatchNothing(t *testing.T) {
	for want, paths := range map[string][]string{
		"":                      {"", "/", "/_matrixx", "/a/_matrix", "/a//b", "/a%2Fb", "/.../x", "/%zz"},
		"/_matrix":              {"/_matrix", "/_matrix/", "/%5Fmatrix/client", "/_matrix/event/$a%2Fb//", "/_matrix/a;b"},
		"/_matrix/client/login": {"/_matrix/client/login/sso"},
		"ambiguous": {
			"/_matrix/../_synapse/admin", "/_matrix/%2e%2E/x", "/_matrix/..%2Fx", "/_matrix/..;/x", `/_matrix/..\x`,
			"/x/../admin", "/./admin", "//admin", "/admin%2Fx", "/%2Fadmin", "/ADMIN", "/admin;x", "/;x%2Fy/admin",
			"/admin%5Cx", "/admin%2F..%2Fx", "/_matrix/client//login", "/_matrix/client%2Flogin",
		},
	} {
		for _, escaped := range paths {
			got := ""
			match, isAmbiguous := route.MatchPath(pathRoutes, escaped)
			if match != nil {
				got = match.Path
			}
			if isAmbiguous {
				got += "ambiguous"
			}
			if got != want {
				t.Errorf("%q: got %q, want %q", escaped, got, want)
			}
		}
	}
}

// An upstream that cleans a path must find it under the same route.
func FuzzMatchPath(f *testing.F) {
	f.Add("_matrix//client/login")
	f.Add("a/../admin")
	f.Fuzz(func(t *testing.T, escaped string) {
		match, isAmbiguous := route.MatchPath(pathRoutes, "/"+escaped)
		if cleaned, _ := route.MatchPath(pathRoutes, path.Clean("/"+escaped)); !isAmbiguous && cleaned != match {
			t.Errorf("%q: %v, but %v when cleaned", escaped, match, cleaned)
		}
	})
}
