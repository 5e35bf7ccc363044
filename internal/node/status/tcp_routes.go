package status

import (
	"cmp"
	"context"
	"slices"

	"grange/internal/admin/adminserver"
	"grange/internal/apps/lease"
	"grange/internal/cluster/catalog"
	"grange/internal/cluster/membership"
	"grange/internal/lib/id"
	"grange/internal/netx/route"
	"grange/internal/ops/health"
	"grange/internal/web/upstream"
)

// TCPRouteFindings are the health checks of the TCP routes, on all nodes that answer.
func TCPRouteFindings(
	ctx context.Context, v catalog.View, router *upstream.Router, members *membership.State,
) []health.Finding {
	all, err := adminserver.ReadTCPRoutes(v)
	if err != nil {
		return []health.Finding{health.Found(health.Degraded, "routes-unreadable", err)}
	}
	all = slices.DeleteFunc(all, func(r *route.TCP) bool { return lease.IsStopped(v, r.Lease) })
	return health.CheckTCPRoutes(DescribeTCPRoutes(ctx, router, members, all))
}

// DescribeTCPRoutes asks all nodes about the listeners and upstreams of routes.
func DescribeTCPRoutes(
	ctx context.Context, router *upstream.Router, members *membership.State, routes []*route.TCP,
) []health.TCPRoute {
	all := []health.TCPRoute{}
	if len(routes) == 0 {
		return all
	}
	zones := map[id.Node]string{}
	for n, member := range members.Nodes {
		zones[n] = member.Zone
	}
	report := router.AskTCP(ctx, zones)
	for _, r := range routes {
		described := adminserver.ToTCPRoute(r)
		described.ListenErrors = map[string]string{}
		for n, reason := range report.ListenErrors(r.Name) {
			described.ListenErrors[health.Called(members.Nodes[n].Name, n.String())] = reason
		}
		for i, config := range r.Upstreams {
			status, known := report.Upstream(r, config)
			if !known {
				continue
			}
			u := &described.Upstreams[i]
			u.Since = status.Since
			u.Error = cmp.Or(status.Error, status.ClaimError)
			u.Primary = status.IsPrimary
			u.State = health.ProgramAnswers
			if status.Error != "" {
				u.State = health.ProgramFails
			}
		}
		all = append(all, described)
	}
	return all
}
