package website

import (
	"encoding/xml"
	"errors"
	"strings"
	"testing"
)

func parse(t testing.TB, text string) *Config {
	t.Helper()
	c := new(Config)
	if err := xml.Unmarshal([]byte("<WebsiteConfiguration>"+text+"</WebsiteConfiguration>"), c); err != nil {
		t.Fatal(err)
	}
	return c
}

const index = "<IndexDocument><Suffix>index.html</Suffix></IndexDocument>"

func rules(list ...string) string {
	return "<RoutingRules><RoutingRule>" + strings.Join(list, "</RoutingRule><RoutingRule>") +
		"</RoutingRule></RoutingRules>"
}

func TestConfigurationsThatAreRefused(t *testing.T) {
	cases := map[string]struct{ text, message string }{ // no message: malformed
		"nothing":                  {"", "A value for IndexDocument Suffix must be provided"},
		"an index without a name":  {"<IndexDocument/>", "not well formed"},
		"an index in a directory":  {"<IndexDocument><Suffix>a/b</Suffix></IndexDocument>", "not well formed"},
		"an error without a page":  {index + "<ErrorDocument/>", ""},
		"a redirection and more":   {index + "<RedirectAllRequestsTo><HostName>h</HostName></RedirectAllRequestsTo>", ""},
		"a redirection to nowhere": {"<RedirectAllRequestsTo/>", ""},
		"a redirection by gopher":  {"<RedirectAllRequestsTo><HostName>h</HostName><Protocol>gopher</Protocol></RedirectAllRequestsTo>", "Invalid protocol"},
		"a rule without redirect":  {index + rules(""), ""},
		"an empty redirect":        {index + rules("<Redirect/>"), ""},
		"an empty condition": {
			index + rules("<Condition/><Redirect><HostName>h</HostName></Redirect>"),
			"Condition cannot be empty",
		},
		"an error that is none": {index +
			rules("<Condition><HttpErrorCodeReturnedEquals>200</HttpErrorCodeReturnedEquals></Condition><Redirect><HostName>h</HostName></Redirect>"), "(200) is not valid"},
		"two ways to name the key": {
			index +
				rules("<Redirect><ReplaceKeyWith>a</ReplaceKeyWith><ReplaceKeyPrefixWith>b</ReplaceKeyPrefixWith></Redirect>"),
			"but not both",
		},
		"a status that leads nowhere": {
			index + rules("<Redirect><HttpRedirectCode>300</HttpRedirectCode></Redirect>"),
			"(300) is not valid",
		},
		"51 rules": {index +
			rules(strings.Split(strings.Repeat("<Redirect><HostName>h</HostName></Redirect>|", 50)+
				"<Redirect><HostName>h</HostName></Redirect>", "|")...), "limited to 50"},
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
}

func TestWhatASiteAnswers(t *testing.T) {
	site := parse(t, index+"<ErrorDocument><Key>oops.html</Key></ErrorDocument>"+rules(
		"<Condition><KeyPrefixEquals>docs/</KeyPrefixEquals></Condition><Redirect><ReplaceKeyPrefixWith>documents/</ReplaceKeyPrefixWith></Redirect>",
		"<Condition><KeyPrefixEquals>shop</KeyPrefixEquals></Condition><Redirect><HostName>shop.example.org</HostName><Protocol>https</Protocol><HttpRedirectCode>307</HttpRedirectCode></Redirect>",
		"<Condition><HttpErrorCodeReturnedEquals>404</HttpErrorCodeReturnedEquals><KeyPrefixEquals>img/</KeyPrefixEquals></Condition><Redirect><ReplaceKeyWith>img/missing.png</ReplaceKeyWith></Redirect>",
	))
	if err := site.Check(); err != nil {
		t.Fatal(err)
	}
	lookups := map[string]Answer{
		"":              {Key: "index.html"},
		"a/":            {Key: "a/index.html"},
		"a/b.css":       {Key: "a/b.css"},
		"docs/x y":      {Status: 301, Location: "http://box.example.org/documents/x%20y"},
		"shopping?cart": {Status: 307, Location: "https://shop.example.org/shopping%3Fcart"},
		"img/there.png": {Key: "img/there.png"},
	}
	for path, want := range lookups {
		if got := site.Lookup(Request{path, "http", "box.example.org"}); got != want {
			t.Errorf("/%s: got %+v, want %+v", path, got, want)
		}
	}
	failures := []struct {
		path   string
		status int
		want   Answer
	}{
		{"img/gone.png", 404, Answer{Status: 301, Location: "http://box.example.org/img/missing.png"}},
		{"img/gone.png", 403, Answer{Key: "oops.html"}},
		{"gone", 404, Answer{Key: "oops.html"}},
	}
	for _, f := range failures {
		if got, ok := site.Failed(Request{f.path, "http", "box.example.org"}, f.status); !ok || got != f.want {
			t.Errorf("/%s with %d: got %+v, want %+v", f.path, f.status, got, f.want)
		}
	}
	if _, ok := parse(t, index).Failed(Request{"gone", "http", "h"}, 404); ok {
		t.Error("a site without an error page has one")
	}
	all := parse(t, "<RedirectAllRequestsTo><HostName>new.example.org</HostName></RedirectAllRequestsTo>")
	if got, want := all.Lookup(Request{"a/b", "https", "old.example.org"}),
		(Answer{Status: 301, Location: "https://new.example.org/a/b"}); got != want {
		t.Errorf("got %+v, want %+v", got, want)
	}
	if got, want := Directory(Request{Path: "a b"}), (Answer{Status: 302, Location: "/a%20b/"}); got != want {
		t.Errorf("got %+v, want %+v", got, want)
	}
}
