package node

import (
	"context"
	"errors"
	"fmt"
	"net"
	"slices"
	"strings"

	"grange/internal/console"
	"grange/internal/lib/id"
	"grange/internal/lib/worker"
	"grange/internal/node/config"
)

// contentHost is the name from which browsers get the members' files. No site can have it: its name would be too short.
func (n *node) contentHost() string {
	switch {
	case n.c.ConsoleContentDomain != "":
		return n.c.ConsoleContentDomain
	case n.c.ConsoleDomain == "":
		return "dl.localhost"
	case n.c.WebDomain == "localhost":
		return "dl." + n.c.ConsoleDomain
	default:
		return "dl." + n.c.WebDomain
	}
}

// isConsoleName tells whether the front door leads a host to the console.
func (n *node) isConsoleName(host string) bool {
	return n.c.ConsoleDomain != "" && (host == n.c.ConsoleDomain || host == n.contentHost())
}

// membersWeb is what the console needs for the members' sites.
func (n *node) membersWeb() console.Web {
	url := n.siteURL
	if n.c.ConsoleDomain != "" && n.c.WebTLSListen == config.Off { // behind the same proxy as the pages
		url = func(host string) string { return "https://" + host + "/" }
	}
	return console.Web{Sites: n.sites, URL: url, Addresses: n.reach.advised(webServices), Resolver: net.DefaultResolver}
}

// membersS3 is where the members' programs find S3: under its name if it has one, else at this node's port.
func (n *node) membersS3() console.S3 {
	s := console.S3{Region: n.c.Region}
	i := slices.IndexFunc(n.frontends, func(f *frontend) bool { return f.name == "s3" })
	switch {
	case len(n.c.S3RootDomains) > 0 && n.c.WebTLSListen != config.Off:
		s.URL = strings.TrimSuffix(n.siteURL(n.c.S3RootDomains[0]), "/")
	case len(n.c.S3RootDomains) > 0 && n.c.ConsoleDomain != "": // behind the same proxy as the pages
		s.URL = "https://" + n.c.S3RootDomains[0]
	case i >= 0:
		s.URL = n.frontends[i].url(n.cert)
		if at, ok := n.frontends[i].listener.Addr().(*net.TCPAddr); ok && at.IP.IsUnspecified() && n.c.ConsoleDomain != "" {
			scheme, _, _ := strings.Cut(s.URL, ":")
			s.URL = fmt.Sprintf("%s://%s:%d", scheme, n.c.ConsoleDomain, at.Port)
		}
	}
	return s
}

// tidyThings ends what members have deleted or shared for a time. The leader of the catalog does it, and only while a
// majority of the clocks is known.
func (n *node) tidyThings(ctx context.Context) (worker.Progress, error) {
	now := n.clocks.Now()
	if !n.leads(id.SystemGroup) || now.IsZero() {
		return worker.Progress{Idle: true}, nil
	}
	return worker.Progress{Idle: true}, errors.Join(n.sites.Tidy(ctx, now), n.files.Tidy(ctx))
}
