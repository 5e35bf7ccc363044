package node

import (
	"context"
	"io"
	"net"
	"net/http"
	"net/http/cookiejar"
	"net/http/httptest"
	"net/url"
	"regexp"
	"strings"
	"testing"

	"grange/internal/admin"
)

// visitor is a browser for which all names lead to nodes, as behind a proxy that speaks TLS for them.
type visitor struct {
	*testing.T
	http.Client
}

// newVisitor needs the address of the front door for each host.
func newVisitor(t *testing.T, doors map[string]string) *visitor {
	jar, err := cookiejar.New(nil)
	must(t, err)
	return &visitor{t, http.Client{Jar: jar, Transport: &http.Transport{
		DisableKeepAlives: true,
		DialTLSContext: func(ctx context.Context, _, address string) (net.Conn, error) {
			door := doors[strings.TrimSuffix(address, ":443")]
			return new(net.Dialer).DialContext(ctx, "tcp", strings.TrimPrefix(door, "http://"))
		},
	}}}
}

// ask gives where a request ends, and what is there.
func (v *visitor) ask(r *http.Request, err error) (at, text string) {
	v.Helper()
	must(v.T, err)
	answer, err := v.Do(r)
	must(v.T, err)
	defer answer.Body.Close()
	raw, err := io.ReadAll(answer.Body)
	must(v.T, err)
	return answer.Request.URL.String(), string(raw)
}

func (v *visitor) get(address string) (at, text string) {
	v.Helper()
	return v.ask(http.NewRequestWithContext(v.Context(), http.MethodGet, address, nil))
}

func (v *visitor) post(address string, form url.Values) (at, text string) {
	v.Helper()
	r, err := http.NewRequestWithContext(v.Context(), http.MethodPost, address, strings.NewReader(form.Encode()))
	must(v.T, err)
	r.Header.Set("Content-Type", "application/x-www-form-urlencoded")
	return v.ask(r, nil)
}

// The wiki runs in the home of a, where people log in too. Its visitors come to a gateway, which finds out who they
// are.
func TestAGatewayLogsPeopleInAtAProgramOfAnotherHome(t *testing.T) {
	const page = "https://wiki.example.org/page?x=1"
	dir := t.TempDir()
	common := []string{"GRANGE_WEB_LISTEN=127.0.0.1:0", "GRANGE_CONSOLE_DOMAIN=example.org"}
	a := startMember(t, dir, "a", append(common,
		"GRANGE_CONSOLE_LISTEN=127.0.0.1:0", "GRANGE_ADMIN_PERSON=ada", "GRANGE_ADMIN_PASSWORD=analytical engine")...)
	gateway := start(t, settings(t, dir+"/b", append(common, "GRANGE_ZONE=b", "GRANGE_GATEWAY=true", a.invite(t))...))
	wiki := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		io.WriteString(w, r.URL.String()+" for "+r.Header.Get("Remote-User"))
	}))
	t.Cleanup(wiki.Close)
	_, err := a.api.AddRoute(t.Context(), admin.NewRoute{Host: "wiki.example.org", RouteChange: admin.RouteChange{
		Backends: []admin.NewProgram{{URL: wiki.URL, Zone: "a"}}, Login: &[]string{"admins"},
	}})
	must(t, err)

	v := newVisitor(t, map[string]string{
		"example.org": a.Services["web"], "wiki.example.org": gateway.Services["web"],
	})
	v.Transport = pageWanted{v.Transport}
	eventually(t, "the gateway hears of the route", func() string {
		if at, _ := v.get(page); !strings.HasPrefix(at, "https://example.org/login?next=") {
			return at
		}
		return ""
	})
	at, _ := v.get(page)
	login, err := url.Parse(at)
	must(t, err)
	_, text := v.post("https://example.org/login", url.Values{
		"name": {"ada"}, "password": {"analytical engine"}, "next": {login.Query().Get("next")},
	})
	on := regexp.MustCompile(`href="(/pass[^"]*)"`).FindStringSubmatch(text)
	if on == nil {
		t.Fatalf("the login does not lead on:\n%s", text)
	}
	at, text = v.get("https://example.org" + strings.ReplaceAll(on[1], "&amp;", "&"))
	if at != page || text != "/page?x=1 for ada" {
		gateway.stop()
		t.Fatalf("got %s: %s\n%s", at, text, gateway.log)
	}
	v.post("https://example.org/logout", nil)
	if at, _ := v.get(page); !strings.HasPrefix(at, "https://example.org/login?next=") {
		t.Errorf("after the logout: got %s", at)
	}
}

// pageWanted sends what browsers do when somebody opens a page.
type pageWanted struct{ http.RoundTripper }

// RoundTrip implements http.RoundTripper.
func (p pageWanted) RoundTrip(r *http.Request) (*http.Response, error) {
	r = r.Clone(r.Context())
	r.Header.Set("Sec-Fetch-Mode", "navigate")
	return p.RoundTripper.RoundTrip(r)
}
