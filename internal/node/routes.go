package node

import (
	"context"
	"fmt"
	"net"
	"net/netip"
	"slices"

	"grange/internal/admin"
	"grange/internal/cluster/membership"
	"grange/internal/lib/id"
	"grange/internal/netx/route"
	"grange/internal/node/config"
	"grange/internal/node/endpoints"
	"grange/internal/node/status"
	"grange/internal/web/proxy"
	"grange/internal/web/upstream"
)

// startRoutes follows the routes of the catalog.
func (n *node) startRoutes(context.Context) error {
	n.routes = &endpoints.RouteTable{Directory: n.urls, Catalog: n.catalog, Members: n.members, Logger: n.log}
	n.routes.Router = upstream.New(upstream.Options{
		Self: n.dir.Node, Links: &n.routeLinks, Catalog: n.routes, MaxTCPConnections: n.budget.passed,
		Zone:  func() string { return n.members.State().Nodes[n.dir.Node].Zone },
		Nodes: n.reachableInZone, Via: n.rpc.Via, Net: n.rpc,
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
	n.members.Watch(func(*membership.State) { n.routes.Load() })
	context.AfterFunc(n.stopping, n.routes.Drain)
	n.run("health of other programs", restartAfterPanic("route health check", n.routes.Run))
	n.run("guard of lease holders and primaries", restartAfterPanic("route guard", n.routes.RunGuard))
	return nil
}

// reachableInZone lists the other nodes of a zone: those with a direct link, and then those that a third node reaches.
func (n *node) reachableInZone(zone string) []id.Node {
	nodes := n.members.InZone(zone)
	for other, member := range n.members.State().Nodes {
		if member.Zone != zone || slices.Contains(nodes, other) {
			continue
		}
		if _, ok := n.rpc.Via(other); ok {
			nodes = append(nodes, other)
		}
	}
	return nodes
}

// startTCPRoutes comes after the node's own listeners are open, so that no route takes a port from them.
func (n *node) startTCPRoutes(context.Context) error {
	n.run("TCP routes", restartAfterPanic("TCP routes", n.routes.RunTCP))
	return nil
}

func (n *node) drainTCPRoutes(ctx context.Context) {
	if n.routes != nil {
		n.routes.DrainTCP(ctx)
	}
}

// describeTCPRoutes is for the admin API, which may have changed a route just now.
func (n *node) describeTCPRoutes(ctx context.Context, all []*route.TCP) []admin.TCPRoute {
	n.routes.Reload(ctx)
	return status.DescribeTCPRoutes(ctx, n.routes.Router, n.members.State(), all)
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
