package node

import (
	"context"
	"errors"
	"net"

	"grange/internal/console"
	"grange/internal/lib/id"
	"grange/internal/lib/worker"
	"grange/internal/node/config"
)

// membersWeb is what the console needs for the members' sites.
func (n *node) membersWeb() console.Web {
	url := n.urls.SiteURL
	if n.c.ConsoleDomain != "" && n.c.WebTLSListen == config.Off { // behind the same proxy as the pages
		url = func(host string) string { return "https://" + host + "/" }
	}
	return console.Web{Sites: n.sites, URL: url, Addresses: n.reach.advised(webServices), Resolver: net.DefaultResolver}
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
