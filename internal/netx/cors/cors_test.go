package cors

import (
	"encoding/xml"
	"errors"
	"fmt"
	"strings"
	"testing"
)

func parse(t testing.TB, text string) *Config {
	t.Helper()
	c := new(Config)
	if err := xml.Unmarshal([]byte("<CORSConfiguration>"+text+"</CORSConfiguration>"), c); err != nil {
		t.Fatal(err)
	}
	return c
}

func rule(parts ...string) string {
	var b strings.Builder
	for _, p := range parts {
		name, value, _ := strings.Cut(p, "=")
		fmt.Fprintf(&b, "<%s>%s</%s>", name, value, name)
	}
	return "<CORSRule>" + b.String() + "</CORSRule>"
}

const anyGet = "<CORSRule><AllowedOrigin>*</AllowedOrigin><AllowedMethod>GET</AllowedMethod></CORSRule>"

func TestConfigurationsThatAreRefused(t *testing.T) {
	cases := map[string]struct {
		text, message string // no message: malformed
	}{
		"no rule":                {"", ""},
		"a rule for nobody":      {rule("AllowedMethod=GET"), ""},
		"a rule for nothing":     {rule("AllowedOrigin=*"), ""},
		"a negative age":         {rule("AllowedOrigin=*", "AllowedMethod=GET", "MaxAgeSeconds=-1"), ""},
		"another method":         {rule("AllowedOrigin=*", "AllowedMethod=PATCH"), "Unsupported method is PATCH"},
		"a method in lower case": {rule("AllowedOrigin=*", "AllowedMethod=get"), "Unsupported method is get"},
		"two wildcards in an origin": {
			rule("AllowedOrigin=http://*.*.org", "AllowedMethod=GET"),
			"can not have more than one wildcard",
		},
		"two wildcards in a header": {
			rule("AllowedOrigin=*", "AllowedMethod=GET", "AllowedHeader=x-*-*"),
			`AllowedHeader "x-*-*"`,
		},
		"a wildcard to expose": {
			rule("AllowedOrigin=*", "AllowedMethod=GET", "ExposeHeader=x-*"),
			"do not support wildcard for ExposeHeader",
		},
		"101 rules": {strings.Repeat(anyGet, 101), "limit of 100 rules"},
		"one id twice": {
			rule("ID=a", "AllowedOrigin=*", "AllowedMethod=GET") + rule("ID=a", "AllowedOrigin=*", "AllowedMethod=PUT"),
			"must be unique",
		},
	}
	for name, c := range cases {
		t.Run(name, func(t *testing.T) {
			err := parse(t, c.text).Check()
			if invalid, ok := errors.AsType[*InvalidError](err); c.message == "" && !errors.Is(err, ErrMalformed) ||
				c.message != "" && (!ok || !strings.Contains(invalid.Message, c.message)) {
				t.Errorf("got %v", err)
			}
		})
	}
	if err := parse(t, strings.Repeat(anyGet, 100)).Check(); err != nil {
		t.Errorf("100 rules: got %v", err)
	}
}

func TestWhatPagesMaySend(t *testing.T) {
	c := parse(t, rule("AllowedOrigin=https://app.example.org", "AllowedMethod=PUT", "AllowedMethod=GET",
		"AllowedHeader=x-amz-*", "AllowedHeader=Content-Type", "ExposeHeader=ETag", "MaxAgeSeconds=60")+
		rule("AllowedOrigin=http://*.example.net", "AllowedMethod=GET", "AllowedHeader=*")+
		rule("AllowedOrigin=*", "AllowedMethod=HEAD"))
	cases := map[string]struct {
		q    Request
		want string // headers, without Vary; empty: refused
	}{
		"what the first rule says": {
			Request{"https://app.example.org", "PUT", []string{"X-Amz-Date", "content-type"}},
			"Allow-Origin: https://app.example.org; Allow-Methods: PUT, GET; Allow-Headers: x-amz-date, content-type; " +
				"Expose-Headers: ETag; Max-Age: 60; Allow-Credentials: true",
		},
		"without further headers": {
			Request{"https://app.example.org", "GET", nil},
			"Allow-Origin: https://app.example.org; Allow-Methods: PUT, GET; Expose-Headers: ETag; Max-Age: 60; " +
				"Allow-Credentials: true",
		},
		"a header that no rule allows": {Request{"https://app.example.org", "PUT", []string{"Authorization"}}, ""},
		"a method that no rule allows": {Request{"https://app.example.org", "DELETE", nil}, ""},
		"an origin under a wildcard": {
			Request{"http://a.b.example.net", "GET", []string{"anything"}},
			"Allow-Origin: http://a.b.example.net; Allow-Methods: GET; Allow-Headers: anything; Allow-Credentials: true",
		},
		"the wildcard does not reach past the end": {Request{"http://a.example.net.evil.org", "GET", nil}, ""},
		"another scheme": {Request{"https://a.example.net", "GET", nil}, ""},
		"an origin that is shorter than its pattern": {Request{"http://example.net", "GET", nil}, ""},
		"everybody, without credentials":             {Request{"null", "HEAD", nil}, "Allow-Origin: *; Allow-Methods: HEAD"},
		"everybody, but no other header":             {Request{"null", "HEAD", []string{"Range"}}, ""},
		"origins are compared as they are":           {Request{"https://APP.example.org", "PUT", nil}, ""},
	}
	for name, tc := range cases {
		t.Run(name, func(t *testing.T) {
			headers, ok := c.Match(tc.q)
			var words []string
			for _, h := range headers {
				if short, found := strings.CutPrefix(h.Name, "Access-Control-"); found {
					words = append(words, short+": "+h.Value)
				}
			}
			if got := strings.Join(words, "; "); got != tc.want || ok != (tc.want != "") {
				t.Errorf("got  %s\nwant %s", got, tc.want)
			}
		})
	}
}

func FuzzMatchAgreesWithAllWaysToCutTheText(f *testing.F) {
	f.Add("http://*.example.org", "http://a.example.org")
	f.Add("ab*ba", "aba")
	f.Fuzz(func(t *testing.T, pattern, text string) {
		if strings.Count(pattern, "*") > 1 {
			return
		}
		want := pattern == text
		if before, after, wild := strings.Cut(pattern, "*"); wild {
			want = false
			for i := 0; i <= len(text); i++ {
				for j := i; j <= len(text); j++ {
					want = want || text[:i] == before && text[j:] == after
				}
			}
		}
		if got := match(pattern, text); got != want {
			t.Errorf("match(%q, %q): got %v", pattern, text, got)
		}
	})
}
