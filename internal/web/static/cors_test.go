package static_test

import (
	"fmt"
	"net/http"
	"testing"

	"grange/internal/netx/cors"
)

func TestASiteAnswersCORSByItsBucketsRules(t *testing.T) {
	w := newWorld(t)
	w.create("data", map[string]string{"index.html": "open", "_headers": "/locked\n  Basic-Auth: ada:sesame\n"})
	w.create("plain", map[string]string{"index.html": "open"})
	b, err := w.parts.Store.Bucket(t.Context(), "data")
	if err == nil {
		err = w.parts.Store.SetDocument(t.Context(), b, cors.Document, []byte(`<CORSConfiguration><CORSRule>`+
			`<AllowedOrigin>https://app.example.net</AllowedOrigin><AllowedMethod>GET</AllowedMethod>`+
			`<AllowedHeader>x-*</AllowedHeader></CORSRule></CORSConfiguration>`))
	}
	if err != nil {
		t.Fatal(err)
	}
	const app = "https://app.example.net"
	for _, c := range []struct{ site, origin, method, want string }{
		{"data", app, "GET", "200 " + app + " x-token"},
		{"data", app, "PUT", "403  "},
		{"data", "https://other.example.net", "GET", "403  "},
		{"data", app, "", "405  "},
		{"plain", app, "GET", "403  "},
	} {
		r, _ := http.NewRequestWithContext(t.Context(), http.MethodOptions, w.server.URL+"/locked", nil)
		r.Host = c.site + ".localhost"
		r.Header = http.Header{
			"Origin": {c.origin}, "Access-Control-Request-Method": {c.method}, "Access-Control-Request-Headers": {"X-Token"},
		}
		answer, err := w.client.Do(r)
		if err != nil {
			t.Fatal(err)
		}
		answer.Body.Close()
		got := fmt.Sprintf("%d %s %s", answer.StatusCode, answer.Header.Get("Access-Control-Allow-Origin"),
			answer.Header.Get("Access-Control-Allow-Headers"))
		if got != c.want {
			t.Errorf("%+v: got %q", c, got)
		}
	}
	for origin, want := range map[string]string{app: "[" + app + "]", "https://other.example.net": "[]"} {
		h := w.get("data.localhost/", "Origin: "+origin).Header
		if got := fmt.Sprint(h["Access-Control-Allow-Origin"], h["Vary"]); got != want+" [Accept-Encoding Origin]" {
			t.Errorf("GET from %s: got %s", origin, got)
		}
	}
}
