package endpoints

import (
	"cmp"
	"fmt"
	"net"
	"net/url"
	"slices"
	"strconv"
	"strings"

	"grange/internal/calendar/caldav"
	"grange/internal/console"
	"grange/internal/mail/mta"
	"grange/internal/netx/frontend"
	"grange/internal/node/config"
)

// publicPort is the port at which clients on the internet find a service; 0 if it is off or not offered to them.
func (e *Directory) publicPort(service string) uint16 {
	i := slices.IndexFunc(e.frontends, func(f *frontend.Frontend) bool { return f.Name == service })
	if i < 0 {
		return 0
	}
	port, named := e.c.PublicPort(service)
	if named {
		return port
	}
	return frontend.BoundAddress(e.frontends[i].Listener).Port()
}

// ClientPort is the port to tell members: the public one, or the listener's for a service of the local network. It is
// "" if the service is off.
func (e *Directory) ClientPort(service string) string {
	for _, f := range e.frontends {
		if f.Name == service {
			return strconv.Itoa(int(cmp.Or(e.publicPort(service), frontend.BoundAddress(f.Listener).Port())))
		}
	}
	return ""
}

// SiteURL is where visitors find a site by one of its names; empty: this node shows none.
func (e *Directory) SiteURL(host string) string {
	for _, way := range []struct{ service, scheme, port string }{{"web_tls", "https", "443"}, {"web", "http", "80"}} {
		port := e.ClientPort(way.service)
		if port == "" {
			continue
		}
		if port != way.port {
			host += ":" + port
		}
		return way.scheme + "://" + host + "/"
	}
	return ""
}

// ConsoleURL is where people find the pages; "": this node shows none, and does not know who does.
func (e *Directory) ConsoleURL() string {
	if e.c.ConsoleDomain != "" {
		port, _ := e.c.PublicPort("web_tls")
		if port != 0 && port != 443 {
			return fmt.Sprintf("https://%s:%d", e.c.ConsoleDomain, port)
		}
		return "https://" + e.c.ConsoleDomain
	}
	for _, f := range e.frontends {
		if f.Name != "console" {
			continue
		}
		host, port, err := net.SplitHostPort(f.Listener.Addr().String())
		if err != nil {
			return ""
		}
		if ip := net.ParseIP(host); ip == nil || ip.IsLoopback() || ip.IsUnspecified() {
			host = "localhost" // passkeys take names only
		}
		return "http://" + net.JoinHostPort(host, port)
	}
	return ""
}

// ConsoleAliasURLs are the other origins at which the console answers.
func (e *Directory) ConsoleAliasURLs() (all []string) {
	for _, alias := range e.c.Aliases(e.c.ConsoleDomain) {
		all = append(all, strings.Replace(e.ConsoleURL(), "//"+e.c.ConsoleDomain, "//"+alias, 1))
	}
	return all
}

// DAVURL is where people's devices find DAV, without a slash at its end; "": it is off.
func (e *Directory) DAVURL() string {
	switch {
	case e.c.DAVDomain != "" && e.c.WebTLSListen != config.Off:
		return strings.TrimSuffix(e.SiteURL(e.c.DAVDomain), "/")
	case e.c.DAVDomain != "": // behind a proxy
		return "https://" + e.c.DAVDomain
	}
	for _, f := range e.frontends {
		if f.Name == "dav" {
			return f.URL(nil)
		}
	}
	return ""
}

// CalendarsURL is what devices are told about calendars and contacts; nil: they have no public name.
func (e *Directory) CalendarsURL() *url.URL {
	if e.c.DAVDomain == "" {
		return nil
	}
	u, _ := url.Parse(e.DAVURL() + caldav.Root) // the settings were checked
	return u
}

// MailPorts are the public ports that mail clients use.
func (e *Directory) MailPorts() mta.Ports {
	return mta.Ports{
		IMAP: e.publicPort("imap"), IMAPTLS: e.publicPort("imap_tls"), Submission: e.publicPort("submission"),
		SubmissionTLS: e.publicPort("submission_tls"), HTTPS: e.publicPort("web_tls"),
	}
}

// MembersS3 is where the members' programs find S3: under its name if it has one, else at this node's port.
func (e *Directory) MembersS3() console.S3 {
	s := console.S3{Region: e.c.Region}
	i := slices.IndexFunc(e.frontends, func(f *frontend.Frontend) bool { return f.Name == "s3" })
	switch {
	case len(e.c.S3RootDomains) > 0 && e.c.WebTLSListen != config.Off:
		s.URL = strings.TrimSuffix(e.SiteURL(e.c.S3RootDomains[0]), "/")
	case len(e.c.S3RootDomains) > 0 && e.c.ConsoleDomain != "": // behind the same proxy as the pages
		s.URL = "https://" + e.c.S3RootDomains[0]
	case i >= 0:
		s.URL = e.frontends[i].URL(e.cert)
		if at, ok := e.frontends[i].Listener.Addr().(*net.TCPAddr); ok && at.IP.IsUnspecified() && e.c.ConsoleDomain != "" {
			scheme, _, _ := strings.Cut(s.URL, ":")
			s.URL = fmt.Sprintf("%s://%s:%s", scheme, e.c.ConsoleDomain, e.ClientPort("s3"))
		}
	}
	return s
}

// ServesOnAllAddresses reports whether a service listens on every address of this machine, at its public port.
func (e *Directory) ServesOnAllAddresses(service string) bool {
	return slices.ContainsFunc(e.frontends, func(f *frontend.Frontend) bool {
		bound := frontend.BoundAddress(f.Listener)
		return f.Name == service && bound.Addr().IsUnspecified() && bound.Port() == e.publicPort(service)
	})
}
