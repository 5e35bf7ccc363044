package node

import (
	"context"
	"fmt"
	"net"
	"net/netip"
	"slices"

	"grange/internal/admin"
	"grange/internal/cluster/membership"
	"grange/internal/node/config"
	"grange/internal/node/endpoints"
	"grange/internal/node/status"
	"grange/internal/web/proxy"
	"grange/internal/web/upstream"
)

// startRoutes follows the routes of the catalog.
func (n *node) startRoutes(context.Context) error {
	router := upstream.New(upstream.Options{
		Zone:  func() string { return n.members.State().Nodes[n.dir.Node].Zone },
		Nodes: n.members.InZone, Net: n.rpc,
		Listeners: func() []net.Addr {
			all := []net.Addr{n.endpoint.Listener.Addr()}
			for _, f := range n.frontends {
				all = append(all, f.Listener.Addr())
			}
			return all
		},
		OthersMax: n.budget.passed,
		Proxy: proxy.Options{
			Trusted: n.trusted, SignIn: n.hosts.SignIn, Quorum: n.quorum,
			RequestsMax: n.budget.passed, Answered: n.observer.RouteAnswered(), Logger: n.log,
		},
	})
	n.routes = &endpoints.RouteTable{
		Router: router, Directory: n.urls, Catalog: n.catalog, Members: n.members, Logger: n.log,
	}
	n.rpc.Methods.HandleStreams(n.routes.Streams())
	n.rpc.Methods.Handle(n.routes.Handlers())
	n.members.Watch(func(*membership.State) { n.routes.Load() })
	context.AfterFunc(n.stopping, n.routes.Drain)
	n.run("health of other programs", restartAfterPanic("route health check", n.routes.Run))
	return nil
}

// readTrustedProxies finds out whose word counts about who asks.
func (n *node) readTrustedProxies(context.Context) error {
	trusted := make([]netip.Prefix, 0, len(n.c.TrustedProxies))
	for _, text := range n.c.TrustedProxies {
		p, err := config.ParseNetwork(text)
		if err != nil {
			return fmt.Errorf("web.trusted_proxies: %w", err)
		}
		trusted = append(trusted, p)
	}
	n.trusted = func(client netip.Addr) bool {
		return slices.ContainsFunc(trusted, func(p netip.Prefix) bool { return p.Contains(client) })
	}
	return nil
}

// askPrograms is for the admin API, which may have changed a route just now.
func (n *node) askPrograms(ctx context.Context, all []admin.Route) {
	n.routes.Reload(ctx)
	status.AddUpstreamHealth(ctx, n.routes.Router, all)
}
