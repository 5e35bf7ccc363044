package website

import (
	"fmt"
	"net/http"
	"net/url"
	"strings"
	"testing"
)

func TestRedirectsInNetlifysFormat(t *testing.T) {
	r, err := ParseRedirects([]byte("\ufeff# moved\r\n" + `
/home              /
/blog/my-post.php  /blog/my-post  302   # the old program
/news/:year/:slug  /blog/:year-:slug
/old/*             https://new.example/:splat
/store id=:id kind=book  /books/:id 301
/store id=:id            /things/:id
/shop              /closed.html   404
/fr                /accueil 302 Language=fr,be
http://old.example/*  https://new.example/:splat 301!
/forced            /other 302!
/app/*             /app.html 200
/gone/             /oops.html 410
`))
	if err != nil {
		t.Fatal(err)
	}
	for request, want := range map[string]string{
		"/home":                 "301 /",
		"/home/":                "301 /",
		"/home?x=1":             "301 /?x=1",
		"/blog/my-post.php":     "302 /blog/my-post",
		"/news/2026/a b":        "301 /blog/2026-a%20b",
		"/news/2026/a/b":        "",
		"/old/a/b%3F":           "301 https://new.example/a/b%3F",
		"/old":                  "301 https://new.example/",
		"/older":                "",
		"/store?id=7&kind=book": "301 /books/7",
		"/store?id=7":           "301 /things/7",
		"/store":                "",
		"/shop":                 "404 show /closed.html",
		"/fr":                   "302 /accueil",
		"/fr de":                "",
		"/app/any/thing":        "200 show /app.html",
		"/gone":                 "410 show /oops.html",
		"//old.example/x":       "301 https://new.example/x",
		"/forced":               "302 /other",
		"/not/there":            "",
	} {
		path, german := strings.CutSuffix(request, " de")
		language := "fr-ca"
		if german {
			language = "de"
		}
		u, err := url.Parse(strings.ReplaceAll(path, " ", "%20"))
		if err != nil {
			t.Fatal(err)
		}
		v := &Visit{Host: u.Host, Path: u.Path, Params: u.Query(), Languages: []string{language}}
		got := ""
		if m, ok := r.Match(v, false); ok {
			if got = fmt.Sprint(m.Status, " ", m.Location); m.Path != "" {
				got = fmt.Sprint(m.Status, " show ", m.Path)
			}
		}
		if got != want {
			t.Errorf("%s: got %q, want %q", request, got, want)
		}
	}
	if _, ok := r.Match(&Visit{Path: "/home"}, true); ok {
		t.Error("a rule without '!' goes before a file")
	}
	if _, ok := r.Match(&Visit{Path: "/forced"}, true); !ok {
		t.Error("a rule with '!' does not go before a file")
	}
}

func TestABrokenLineIsNamed(t *testing.T) {
	for text, want := range map[string]string{
		"/a /b\n\nold /new":        `line 3 of _redirects: "old" is no path: a rule is "/old /new 301", and paths begin with '/'`,
		"/a":                       `line 1 of _redirects: it does not say where /a leads to: a rule is "/old /new 301"`,
		"/a /b 999":                "line 1 of _redirects: the status 999 is none that a rule can have",
		"/a https://x.example 200": "line 1 of _redirects: a site cannot show what is at https://x.example",
		"/a /b 301 Country=fr":     `line 1 of _redirects: "Country=fr" is not understood`,
	} {
		if _, err := ParseRedirects([]byte(text)); err == nil || !strings.HasPrefix(err.Error(), want) {
			t.Errorf("%q: got %v, want %s", text, err, want)
		}
	}
	for text, want := range map[string]string{
		"  X-A: 1":        "line 1 of _headers: a header needs the path that it is for",
		"/a\n  X-A 1":     `line 2 of _headers: "X-A 1" is no header: write "Name: value"`,
		"/a\n  X-\x01: 1": "line 2 of _headers",
		"X-Frame: DENY":   `line 1 of _headers: "X-Frame: DENY" is no path`,
		strings.Repeat("/a\n  X: 1\n", LinesMax+1): "line 4002 of _headers: there are more than 2000 headers",
	} {
		if _, err := ParseHeaders([]byte(text)); err == nil || !strings.HasPrefix(err.Error(), want) {
			t.Errorf("%.20q: got %v, want %s", text, err, want)
		}
	}
}

func TestHeadersOfAllRulesThatFit(t *testing.T) {
	h, err := ParseHeaders([]byte(`# for all
/*
  X-Frame-Options: DENY
  Cache-Control: public
  Content-Length: 7
/images/*
	Cache-Control: max-age=60
/*.svg
  X-Drawing: yes
/docs/:version/api
  X-Api: 1
`))
	if err != nil {
		t.Fatal(err)
	}
	for path, want := range map[string]string{
		"/":                  "public DENY",
		"/images/a/logo.svg": "public, max-age=60 DENY yes",
		"/docs/v2/api":       "public DENY 1",
		"/docs/api":          "public DENY",
	} {
		got := http.Header{"Cache-Control": {"private"}}
		h.Apply(path, got)
		line := strings.Join(append(append(got["Cache-Control"], got["X-Frame-Options"]...),
			append(got["X-Drawing"], got["X-Api"]...)...), " ")
		if line != want || got.Get("Content-Length") != "" {
			t.Errorf("%s: got %q, want %q", path, line, want)
		}
	}
}

func FuzzRules(f *testing.F) {
	f.Add("/a/:b/* /c/:b/:splat 301!\n/x y=:z /w/:z", "/a/1/2/3")
	f.Add("/*\n  A: b", "/")
	f.Fuzz(func(t *testing.T, text, path string) {
		if r, err := ParseRedirects([]byte(text)); err == nil {
			m, ok := r.Match(&Visit{Path: path, Params: url.Values{"y": {"1"}}}, false)
			if ok && m.Location == "" && m.Path == "" {
				t.Errorf("%q leads nowhere from %q", text, path)
			}
		}
		if h, err := ParseHeaders([]byte(text)); err == nil {
			h.Apply(path, http.Header{})
		}
	})
}
