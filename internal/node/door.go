package node

import (
	"net/http"
	"slices"
	"strings"

	"grange/internal/admin"
	"grange/internal/calendar/caldav"
	"grange/internal/netx/route"
	"grange/internal/node/config"
)

// The front door is what the outside world finds at the ports 80 and 443: by the name of the host that is asked for it
// leads to the S3 and K2V APIs, to other programs of the association, or to sites. The admin API is not behind it: its
// token opens everything.

// under tells whether a host is one of the domains, or directly or further below one.
func under(host string, domains []string) bool {
	return slices.ContainsFunc(domains, func(d string) bool { return host == d || strings.HasSuffix(host, "."+d) })
}

// led leads requests for the names of the S3 and K2V APIs there, and leaves the others to next.
func (n *node) led(next http.Handler) http.Handler {
	objects, items := next, next
	if n.c.S3Listen != config.Off && len(n.c.S3RootDomains) > 0 {
		objects = n.objectsAPI()
	}
	if n.c.K2VListen != config.Off && n.c.K2VDomain != "" {
		items = n.itemsAPI(nil)
	}
	pages := next
	if n.console != nil && n.c.ConsoleDomain != "" {
		pages = n.certificates.HSTS(n.console)
	}
	devices := next
	if n.dav != nil && n.c.DAVDomain != "" {
		devices = n.certificates.HSTS(n.dav)
	}
	next = n.tellsMailSettings(next)
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		switch host := route.Names(r.Host)[0]; {
		case caldav.IsSignpost(r.URL.Path) && n.leadsToCalendars(host):
			http.Redirect(w, r, n.davURL()+r.URL.EscapedPath(), http.StatusTemporaryRedirect)
		case n.isConsoleName(host):
			pages.ServeHTTP(w, r)
		case host == n.c.DAVDomain && host != "":
			devices.ServeHTTP(w, r)
		case host == n.c.K2VDomain:
			items.ServeHTTP(w, r)
		case under(host, n.c.S3RootDomains):
			objects.ServeHTTP(w, r)
		default:
			next.ServeHTTP(w, r)
		}
	})
}

// dnsNames are those that follow from the settings of this node.
func (n *node) dnsNames() (names []admin.DNSName) {
	if n.c.WebListen != config.Off || n.c.WebTLSListen != config.Off {
		if n.c.WebDomain != "localhost" {
			names = append(names, admin.DNSName{Name: "*." + n.c.WebDomain, For: "the members' sites"})
		}
	}
	if n.c.ConsoleDomain != "" {
		names = append(names, admin.DNSName{Name: n.c.ConsoleDomain, For: "people, to log in"},
			admin.DNSName{Name: n.contentHost(), For: "people, to download their files"})
	}
	if n.c.DAVDomain != "" {
		names = append(names, admin.DNSName{Name: n.c.DAVDomain, For: "files, calendars and contacts on people's devices"})
	}
	if n.c.MailHost != "localhost" {
		names = append(names, admin.DNSName{Name: n.c.MailHost, For: `mail; see "grange mail check", too`})
	}
	if n.c.K2VDomain != "" {
		names = append(names, admin.DNSName{Name: n.c.K2VDomain, For: "K2V"})
	}
	for _, d := range n.c.S3RootDomains {
		names = append(names, admin.DNSName{Name: d, For: "S3"}, admin.DNSName{Name: "*." + d, For: "S3, buckets by name"})
	}
	return names
}

// siteURL is where visitors find a site by one of its names; empty: this node shows none.
func (n *node) siteURL(host string) string {
	for _, way := range []struct{ service, scheme, port string }{{"web_tls", "https", "443"}, {"web", "http", "80"}} {
		i := slices.IndexFunc(n.frontends, func(f *frontend) bool { return f.name == way.service })
		if i < 0 {
			continue
		}
		url := n.frontends[i].url(nil)
		if port := url[strings.LastIndexByte(url, ':')+1:]; port != way.port {
			host += ":" + port
		}
		return way.scheme + "://" + host + "/"
	}
	return ""
}

// isOwnName tells whether a name is that of an API. Buckets by name have a certificate with a star, or none.
func (n *node) isOwnName(host string) bool {
	return host != "" && (host == n.c.K2VDomain || host == n.c.DAVDomain) || n.isConsoleName(host) ||
		slices.Contains(n.c.S3RootDomains, host) || n.isMailName(host)
}
