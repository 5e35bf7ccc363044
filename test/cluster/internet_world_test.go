//go:build cluster

package cluster

import (
	"fmt"
	"net/http"
	"strings"
	"testing"

	"grange/test/internet"
)

// The tests that use the small internet prove nothing unless its routers and cuts really stop packets.
func TestSmallInternetStopsWhatItShould(t *testing.T) {
	sideBySide(t, lightLoad)
	w := internet.New(t)
	open := w.AddSite("open", internet.SiteOptions{IPv6: true})
	shared := w.AddSite("shared", internet.SiteOptions{CGNAT: true, IPv6: true})
	echo := http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) { fmt.Fprint(w, "from ", r.RemoteAddr) })
	server := w.AddServer("echo")
	server.ServeHTTPS("echo.example.net", echo)
	server.ServeHTTP(80, echo)
	for _, s := range []*internet.Site{open, shared} {
		s.Machine.ServeHTTP(80, echo)
		s.Machine.ServeHTTP(81, echo)
		s.Forward(s.Machine, 80)
	}
	get := func(from *internet.Host, url, seconds string) string {
		out, _ := from.Command(t.Context(), "curl", "-sS", "--max-time", seconds, url).CombinedOutput()
		return string(out)
	}
	answers := func(from *internet.Host, url, want string) {
		t.Helper()
		if got := get(from, url, "60"); !strings.Contains(got, want) {
			t.Errorf("%s gets %q from %s, want %q", from.Name, got, url, want)
		}
	}
	silent := func(url string) {
		t.Helper()
		if got := get(w.Visitor, url, "1"); !strings.Contains(got, "(28)") {
			t.Errorf("the visitor gets %q from %s, want a timeout", got, url)
		}
	}
	answers(shared.Machine, "https://echo.example.net", "from "+shared.Address.String())
	answers(shared.Machine, "https://acme-v02.api.letsencrypt.org/directory", "letsencrypt.org/order-plz")
	answers(shared.Machine, fmt.Sprintf("http://[%s]", server.Address6), "from [2001:db8:2:0:") // a temporary address
	answers(w.Visitor, fmt.Sprintf("http://%s", open.Address), "from "+w.Visitor.Address.String())
	answers(w.Visitor, fmt.Sprintf("http://[%s]", open.Machine.Address6), "from ")
	silent(fmt.Sprintf("http://%s:81", open.Address))
	silent(fmt.Sprintf("http://[%s]:81", open.Machine.Address6))
	silent(fmt.Sprintf("http://%s", shared.Address))

	open.Cut()
	silent(fmt.Sprintf("http://%s", open.Address))
	open.Restore()
	old := open.Address
	open.ChangeAddress()
	silent(fmt.Sprintf("http://%s", old))
	answers(w.Visitor, fmt.Sprintf("http://%s", open.Address), "from ")
	answers(open.Machine, "https://echo.example.net", "from "+open.Address.String())
}
