package proxy

import (
	"errors"
	"net/http"
	"net/http/httputil"
	"net/netip"
	"slices"
	"strings"

	"grange/internal/netx/route"
)

// origin is for whom a request is.
type origin struct {
	sender  netip.Addr // at the other end of the connection
	client  netip.Addr // the sender, or for whom it asks if it is a trusted proxy
	trusted bool
}

// origin finds out for whom a request is.
func (p *Proxy) origin(r *http.Request) origin {
	o := origin{sender: route.AddressIn(r.RemoteAddr)}
	o.client, o.trusted = route.Client(r, p.o.Trusted), p.o.Trusted(o.sender)
	return o
}

// claims are the headers besides "X-Forwarded-…" by which proxies tell programs who asks, and for what. Nobody else may
// tell them. Programs behind CGI and its kin take an underscore for a hyphen.
var claims = map[string]bool{
	"forwarded": true, "x-real-ip": true, "x-client-ip": true, "x-cluster-client-ip": true, "true-client-ip": true,
	"client-ip": true, "cf-connecting-ip": true, "fastly-client-ip": true, "x-original-forwarded-for": true,
	"x-original-host": true, "x-original-url": true, "x-rewrite-url": true, "x-scheme": true, "x-url-scheme": true,
	"proxy": true, // becomes HTTP_PROXY there
	// Who is logged in.
	"remote-user": true, "remote-name": true, "remote-email": true, "remote-groups": true,
}

// claimPrefixes begin more of them. The last three are what programs take for the name of a user unless they are told
// another header: Grafana and Gitea, Apache's modules, and those made for oauth2-proxy.
var claimPrefixes = []string{"x-forwarded", "x-webauth-", "x-remote-", "x-auth-request-"}

func isClaim(header string) bool {
	name := strings.ReplaceAll(strings.ToLower(header), "_", "-")
	return claims[name] || slices.ContainsFunc(claimPrefixes, func(p string) bool { return strings.HasPrefix(name, p) })
}

const (
	// passedHeader counts how often a request was passed on. A route that leads back to the cluster by its public name
	// would go round for ever.
	passedHeader = "Grange-Passed"
	passedMax    = 3
)

var errCircle = errors.New("the route leads back to this cluster")

// rewrite makes the request that the program sees. Headers that concern one connection only are gone already.
func (o *origin) rewrite(pr *httputil.ProxyRequest) {
	in, out := pr.In, pr.Out
	out.URL.RawQuery = in.URL.RawQuery // as it was sent
	for name := range out.Header {
		if isClaim(name) {
			delete(out.Header, name)
		}
	}
	if out.Header["Cookie"] = withoutLogin(out.Header["Cookie"]); len(out.Header["Cookie"]) == 0 {
		delete(out.Header, "Cookie")
	}
	own := "http"
	if in.TLS != nil {
		own = "https"
	}
	chain, forwarded, host, proto := "", "", in.Host, own
	if o.trusted {
		chain = strings.Join(in.Header["X-Forwarded-For"], ", ")
		forwarded = strings.Join(in.Header["Forwarded"], ", ")
		if said := in.Header.Get("X-Forwarded-Host"); said != "" {
			host = said
		}
		if said := in.Header.Get("X-Forwarded-Proto"); said != "" {
			proto = said
		}
	}
	node := o.sender.String()
	if o.sender.Is6() {
		node = `"[` + node + `]"` // RFC 7239, 6
	}
	out.Header.Set("X-Forwarded-For", appended(chain, o.sender.String()))
	out.Header.Set("X-Forwarded-Host", host)
	out.Header.Set("X-Forwarded-Proto", proto)
	out.Header.Set("X-Real-Ip", o.client.String())
	out.Header.Add(passedHeader, "1")
	out.Header.Set("Forwarded", appended(forwarded,
		"for="+node+`;host="`+quoted.Replace(in.Host)+`";proto=`+own))
}

func appended(list, last string) string {
	if list == "" {
		return last
	}
	return list + ", " + last
}

// quoted makes a text that may stand within quotes (RFC 9110, 5.6.4).
var quoted = strings.NewReplacer(`\`, `\\`, `"`, `\"`)
