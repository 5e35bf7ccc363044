package node

import (
	"context"
	"fmt"
	"net"
	"net/http"
	"net/netip"
	"slices"
	"strings"
	"time"

	"grange/internal/admin"
	"grange/internal/apps/postgres"
	"grange/internal/cluster/catalog"
	"grange/internal/lib/id"
	"grange/internal/netx/frontend"
	"grange/internal/netx/route"
	"grange/internal/node/status"
	"grange/internal/ops/health"
)

func (n *node) openPostgres(context.Context) error {
	n.postgres = &postgres.Service{
		Store: n.store, Catalog: n.catalog, LocalSite: n.postgresSite, ReloadRoutes: n.routes.Reload,
		NodeZones: nodeZones, Logger: n.log,
		FailingUpstreams: func(ctx context.Context, routes []*route.TCP) []postgres.RouteUpstream {
			return status.FailingUpstreams(status.DescribeTCPRoutes(ctx, n.routes.Router, n.members.State(), routes))
		},
	}
	n.run("PostgreSQL's replication modes", restartAfterPanic("PostgreSQL replication", func(ctx context.Context) error {
		return n.postgres.RunReplicationModes(ctx, func() bool { return n.leads(id.SystemGroup) })
	}))
	n.run("PostgreSQL watchdog", restartAfterPanic("PostgreSQL watchdog", func(ctx context.Context) error {
		return n.postgres.RunWatchdog(ctx, n.dir.Node.String())
	}))
	return nil
}

func nodeZones(v catalog.View) (map[string]string, error) {
	nodes, err := v.Nodes()
	zones := map[string]string{}
	for _, member := range nodes {
		zones[member.ID.String()] = member.Zone
	}
	return zones, err
}

// watchPostgres registers the metrics of the PostgreSQL clusters.
func (n *node) watchPostgres() {
	n.observer.WatchPostgres(func() []postgres.ClusterReport {
		reports, _ := n.postgres.Reports(n.ended) // the status has a finding for the error
		return reports
	})
}

// postgresSite tells Patroni and pgBackRest on this machine how to reach the node.
func (n *node) postgresSite(ctx context.Context) (postgres.LocalSite, error) {
	i := slices.IndexFunc(n.frontends, func(f *frontend.Frontend) bool { return f.Name == "etcd" })
	if i < 0 {
		return postgres.LocalSite{}, &admin.Error{Code: admin.InUse, Message: "Patroni needs this node's etcd API: run " +
			"\"grange config set etcd.listen=127.0.0.1:2379\", and \"grange config apply\""}
	}
	address, err := netip.ParseAddrPort(n.frontends[i].Listener.Addr().String())
	if err != nil {
		return postgres.LocalSite{}, fmt.Errorf("read the address of the etcd API: %w", err)
	}
	if address.Addr().IsUnspecified() {
		address = netip.AddrPortFrom(netip.AddrFrom4([4]byte{127, 0, 0, 1}), address.Port())
	}
	authority, err := n.clusterCA(ctx)
	if err != nil {
		return postgres.LocalSite{}, fmt.Errorf("read the cluster's CA: %w", err)
	}
	return postgres.LocalSite{
		Node: n.dir.Node.String(), Zone: n.members.State().Nodes[n.dir.Node].Zone, StoreAddress: address.String(),
		StoreCA: authority, Region: n.c.Region,
	}, nil
}

// addPostgresStatus adds the PostgreSQL clusters to a status that has the findings about TCP routes already.
func (n *node) addPostgresStatus(ctx context.Context, s *admin.Status) {
	reports, err := n.postgres.Reports(ctx)
	if err != nil {
		s.Findings = append(s.Findings, health.Found(health.Degraded, "postgres-unreadable", err))
		return
	}
	s.AddPostgres(reports, time.Now())
}

// withLocalS3 passes signed requests from this machine to the S3 API, and all others to next. pgBackRest speaks only
// TLS, which the etcd listener always offers, and the S3 listener only with a certificate of the operator's.
func (n *node) withLocalS3(next http.Handler) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if r.ProtoMajor == 1 && strings.HasPrefix(r.Header.Get("Authorization"), "AWS4-HMAC-SHA256 ") && isLocalRequest(r) {
			n.objectsAPI().ServeHTTP(w, r)
			return
		}
		next.ServeHTTP(w, r)
	})
}

// isLocalRequest reports whether a request comes from loopback, or from the very address that it went to.
func isLocalRequest(r *http.Request) bool {
	client, err := netip.ParseAddrPort(r.RemoteAddr)
	server, ok := r.Context().Value(http.LocalAddrContextKey).(*net.TCPAddr)
	return err == nil && (client.Addr().IsLoopback() || ok && server.AddrPort().Addr().Unmap() == client.Addr().Unmap())
}

// hasLeases reports whether "grange run" is in use, as far as this node's catalog tells.
func (n *node) hasLeases() bool {
	var found bool
	err := n.catalog.View().EachSetting(catalog.LeaseSettings, func(catalog.Setting) error {
		found = true
		return nil
	})
	return found && err == nil
}
