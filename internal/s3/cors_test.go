package s3_test

import (
	"strings"
	"testing"
	"time"
)

const corsRules = `<CORSConfiguration><CORSRule><ID>app</ID><AllowedOrigin>https://app.example.org</AllowedOrigin><AllowedMethod>GET</AllowedMethod>` +
	`<AllowedMethod>PUT</AllowedMethod><AllowedHeader>*</AllowedHeader><ExposeHeader>ETag</ExposeHeader><MaxAgeSeconds>30</MaxAgeSeconds></CORSRule></CORSConfiguration>`

func TestCORSFromPutToDelete(t *testing.T) {
	w := newWorld(t)
	w.newBucket("box")
	expect{status: 404, code: "NoSuchCORSConfiguration"}.check(t, w.getObject("/box?cors"))
	for name, c := range map[string]struct{ body, code string }{
		"no document":       {"", "MissingRequestBodyError"},
		"no rule":           {"<CORSConfiguration/>", "MalformedXML"},
		"a rule for no one": {"<CORSConfiguration><CORSRule><AllowedMethod>GET</AllowedMethod></CORSRule></CORSConfiguration>", "MalformedXML"},
		"a strange method":  {strings.Replace(corsRules, "PUT", "PATCH", 1), "InvalidRequest"},
	} {
		t.Run(name, func(t *testing.T) {
			expect{status: 400, code: c.code}.check(t, w.do(query{method: "PUT", path: "/box?cors", body: c.body}))
		})
	}
	w.must(query{method: "PUT", path: "/box?cors", body: corsRules})
	got := w.getObject("/box?cors").body
	for _, part := range []string{
		"<ID>app</ID>", "<AllowedHeader>*</AllowedHeader>", "<ExposeHeader>ETag</ExposeHeader>",
		"<MaxAgeSeconds>30</MaxAgeSeconds>",
	} {
		if !strings.Contains(got, part) {
			t.Errorf("%s is missing in %s", part, got)
		}
	}
	expect{status: 204}.check(t, w.do(query{method: "DELETE", path: "/box?cors"}))
	expect{status: 404, code: "NoSuchCORSConfiguration"}.check(t, w.getObject("/box?cors"))
}

func TestABrowserAsksBeforeItSendsAPagesRequest(t *testing.T) {
	w := newWorld(t)
	w.newBucket("box")
	w.newBucket("shut")
	w.must(query{method: "PUT", path: "/box?cors", body: corsRules})
	ask := func(path, origin, method, headers string) reply {
		h := map[string]string{"Access-Control-Request-Method": method, "Access-Control-Request-Headers": headers}
		if origin != "" {
			h["Origin"] = origin
		}
		return w.do(query{method: "OPTIONS", path: path, header: h, key: "-"})
	}
	const app = "https://app.example.org"
	cases := map[string]struct {
		path, origin, method, headers string
		want                          expect
	}{
		"what a rule allows": {
			"/box/some/key", app, "PUT", "content-type, x-amz-date",
			expect{status: 200, header: map[string]string{
				"Access-Control-Allow-Origin": app, "Access-Control-Allow-Methods": "GET, PUT", "Access-Control-Max-Age": "30",
				"Access-Control-Allow-Headers": "content-type, x-amz-date", "Access-Control-Allow-Credentials": "true",
				"Access-Control-Expose-Headers": "ETag",
			}},
		},
		"the URL of a presigned request": {
			"/box/key?X-Amz-Algorithm=AWS4-HMAC-SHA256&X-Amz-Credential=a%2F20260101%2Fr%2Fs3%2Faws4_request&X-Amz-Date=20260101T000000Z&X-Amz-Expires=60&X-Amz-SignedHeaders=host&X-Amz-Signature=00",
			app, "PUT", "",
			expect{status: 200},
		},
		"another origin": {
			"/box/key", "https://evil.example.org", "GET", "",
			expect{status: 403, code: "AccessForbidden"},
		},
		"another method":               {"/box/key", app, "DELETE", "", expect{status: 403, code: "AccessForbidden"}},
		"a bucket without rules":       {"/shut/key", app, "GET", "", expect{status: 403, code: "AccessForbidden"}},
		"a bucket that does not exist": {"/nothing/key", app, "GET", "", expect{status: 403, code: "AccessForbidden"}},
		"no origin":                    {"/box/key", "", "GET", "", expect{status: 400, code: "BadRequest"}},
		"no method":                    {"/box/key", app, "", "", expect{status: 400, code: "BadRequest"}},
		"a method that there is not":   {"/box/key", app, "FETCH", "", expect{status: 400, code: "BadRequest"}},
		"the list of buckets":          {"/", app, "GET", "", expect{status: 403, code: "AccessForbidden"}},
	}
	for name, c := range cases {
		t.Run(name, func(t *testing.T) {
			r := ask(c.path, c.origin, c.method, c.headers)
			c.want.check(t, r)
			if r.status != 200 && r.header.Get("Access-Control-Allow-Origin") != "" {
				t.Error("a refusal allows an origin")
			}
		})
	}
}

func TestAnswersTellTheBrowserThatAPageMaySeeThem(t *testing.T) {
	w := newWorld(t)
	w.newBucket("box")
	w.putObject("/box/key", "content")
	w.must(query{method: "PUT", path: "/box?cors", body: corsRules})
	cases := map[string]struct {
		method, path, origin string
		allowed              string
	}{
		"an object":                     {"GET", "/box/key", "https://app.example.org", "https://app.example.org"},
		"an error":                      {"GET", "/box/none", "https://app.example.org", "https://app.example.org"},
		"a write":                       {"PUT", "/box/new", "https://app.example.org", "https://app.example.org"},
		"a method that is not allowed":  {"DELETE", "/box/new", "https://app.example.org", ""},
		"an origin that is not allowed": {"GET", "/box/key", "https://evil.example.org", ""},
		"no browser":                    {"GET", "/box/key", "", ""},
	}
	for name, c := range cases {
		t.Run(name, func(t *testing.T) {
			q := query{method: c.method, path: c.path}
			if c.origin != "" {
				q.header = map[string]string{"Origin": c.origin}
			}
			if got := w.do(q).header.Get("Access-Control-Allow-Origin"); got != c.allowed {
				t.Errorf("got %q, want %q", got, c.allowed)
			}
		})
	}
}

// An uploader in a browser asks for a new URL when it reads that the old one has expired (transloadit/uppy#1724).
// Without the header it sees a broken network.
func TestPageMayReadWhyItsRequestWasRefused(t *testing.T) {
	w := newWorld(t)
	w.newBucket("box")
	w.must(query{method: "PUT", path: "/box?cors", body: corsRules})
	u, err := w.minio(ownerKey, ownerSecret).PresignedPutObject(t.Context(), "box", "key", time.Minute)
	if err != nil {
		t.Fatal(err)
	}
	w.now.Store(new(time.Now().Add(2 * time.Minute)))
	page := map[string]string{"Origin": "https://app.example.org"}
	allowed := map[string]string{"Access-Control-Allow-Origin": "https://app.example.org"}
	expired := expect{
		status: 403, code: "AccessDenied", fields: map[string]string{"Message": "Request has expired"},
		header: allowed,
	}
	expired.check(t, w.do(query{method: "PUT", path: u.RequestURI(), body: "x", header: page, key: "-"}))
	wrong := expect{status: 403, code: "SignatureDoesNotMatch", header: allowed}
	w.now.Store(nil)
	wrong.check(t, w.do(query{
		method: "PUT", path: strings.Replace(u.RequestURI(), "/key", "/kez", 1), body: "x",
		header: page, key: "-",
	}))
	wrong.header = map[string]string{"Access-Control-Allow-Origin": ""}
	page["Origin"] = "https://evil.example.org"
	wrong.check(t, w.do(query{
		method: "PUT", path: strings.Replace(u.RequestURI(), "/key", "/kez", 1), body: "x",
		header: page, key: "-",
	}))
}
