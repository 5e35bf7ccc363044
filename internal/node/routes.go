package node

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"net"
	"net/http"
	"net/netip"
	"slices"

	"grange/internal/admin"
	"grange/internal/admin/adminserver"
	"grange/internal/cluster/catalog"
	"grange/internal/cluster/membership"
	"grange/internal/netx/route"
	"grange/internal/node/config"
	"grange/internal/node/status"
	"grange/internal/web/proxy"
	"grange/internal/web/upstream"
)

// startRoutes follows the routes of the catalog.
func (n *node) startRoutes(context.Context) error {
	n.routes = upstream.New(upstream.Options{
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
	n.rpc.Methods.HandleStreams(n.routes.Streams())
	n.rpc.Methods.Handle(n.routes.Handlers())
	n.members.Watch(func(*membership.State) { n.readRoutes() })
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

// readRoutes takes over what the catalog says. What a newer program wrote is left out, and the others go on.
func (n *node) readRoutes() {
	var all []*route.Route
	err := n.catalog.View().EachSetting(route.Settings, func(s catalog.Setting) error {
		r, err := route.Decode(s.Name, s.Value)
		if err != nil {
			n.log.LogAttrs(n.ended, slog.LevelWarn, "a route cannot be read", slog.Any("error", err))
			return nil
		}
		all = append(all, r)
		return nil
	})
	if err != nil {
		n.log.LogAttrs(n.ended, slog.LevelWarn, "routes cannot be read", slog.Any("error", err))
		return
	}
	n.routes.Set(all)
}

// routed passes requests on where their host or path has a route, and leaves the others to the sites.
func (n *node) routed(sites http.Handler) http.Handler {
	return n.routes.ServePaths(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		program, ok := n.routes.Handler(r.Host)
		if !ok || n.routeOf(r.Host) == nil {
			program = sites
		}
		program.ServeHTTP(w, r)
	}))
}

// routeOf is the route by which the requests for a host go to another program; nil: they do not.
func (n *node) routeOf(host string) *route.Route {
	names := route.Names(host)
	if r := n.routes.Route(names[0]); r != nil {
		return r
	}
	r := n.routes.Route(names[1])
	if r == nil {
		return nil
	}
	if _, err := n.catalog.View().Setting(adminserver.SiteDomains + names[0]); !errors.Is(err, catalog.ErrNotFound) {
		return nil // a site has the name
	}
	return r
}

// loginRoute is the route for a whole host name and a path that somebody claims to come from.
func (n *node) loginRoute(host, escapedPath string) *route.Route {
	if n.urls.OwnHost(host) { // which the front door looks at first, whatever a wildcard says
		return nil
	}
	if r := n.routes.PathRoute(host, escapedPath); r != nil {
		return r
	}
	return n.routeOf(host)
}

// askPrograms is for the admin API, which may have changed a route just now.
func (n *node) askPrograms(ctx context.Context, all []admin.Route) {
	n.reloadRoutes(ctx)
	status.AddUpstreamHealth(ctx, n.routes, all)
}

// reloadRoutes takes up the routes that the local replica of the catalog has now.
func (n *node) reloadRoutes(ctx context.Context) {
	if err := n.members.Refresh(); err != nil {
		n.log.LogAttrs(ctx, slog.LevelWarn, "the catalog could not be read again", slog.Any("error", err))
	}
}
