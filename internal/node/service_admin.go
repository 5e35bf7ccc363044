package node

import (
	"context"
	"net/http"
	"sync/atomic"

	"grange/internal/admin"
	"grange/internal/admin/adminserver"
	"grange/internal/cluster/catalog"
	"grange/internal/netx/frontend"
	"grange/internal/node/telemetry"
)

// adminAPI is the handler of the admin API: one that tells why the node cannot start yet, and later the whole API.
type adminAPI struct{ now atomic.Pointer[http.Handler] }

// ServeHTTP implements http.Handler.
func (a *adminAPI) ServeHTTP(w http.ResponseWriter, r *http.Request) { (*a.now.Load()).ServeHTTP(w, r) }

// adminService is the admin API, with health and metrics.
func (n *node) adminService() frontend.Service {
	return frontend.Service{
		Name: "admin", Address: n.c.AdminListen, Scheme: "http", Operators: true,
		Connections: n.budget.adminClients, Strangers: n.budget.strangers / 2,
		Start: func(f *frontend.Frontend) frontend.Server {
			n.adminAPI.now.Store(new(adminserver.Starting(func() error { why, _ := n.ready(); return why })))
			return frontend.NewHTTPServer(f, &n.adminAPI)
		},
	}
}

// openAdminAPI lets the whole admin API answer, once all parts are there.
func (n *node) openAdminAPI() {
	n.observer.WatchParts(telemetry.Parts{
		Self: n.dir.Node, Ended: n.ended, Meta: n.meta, Disks: n.blocks, Blocks: n.shared, Repair: n.repair.Load(),
		Groups: n.groups, Members: n.members, Network: n.rpc, Asked: n.asked, Store: n.store, Notifier: n.notifier,
		AccessLog: n.accessLog, Routes: n.routes, Frontends: n.frontends, Workers: n.workers.Workers,
	})
	n.adminAPI.now.Store(new(http.Handler(adminserver.New(adminserver.Options{
		Catalog: n.catalog, Store: n.store, Workers: n.workers, Cluster: n.clusterAdmin, Backups: n.backups, Status: n.status,
		People: n.people, LoginClients: n.people, PeopleURL: n.urls.ConsoleURL, Alerts: n.alerts, Mail: n.mta,
		Sites: n.sites, Objects: n.store, SiteURL: n.urls.SiteURL, DNSNames: n.urls.DNSNames,
		DNSServices:  func(ctx context.Context) ([]admin.DNSService, error) { return n.urls.DNSServices(ctx, n.mta) },
		AddAddresses: n.reach.addAdvice, Reachability: n.reach.describe, Affairs: n.affairs, Zones: n.dns,
		Providers: n.providers, Mailboxes: n.mailboxes, MailSpool: n.spool, Calendars: n.calendars, Files: n.files,
		Ready: n.ready, Names: n.observer.Names.Current, DrainDisk: n.drainDisk,
		AskPrograms: n.askPrograms, ReloadRoutes: n.reloadRoutes, OwnHost: n.urls.OwnHost, Hostnames: n.urls.Hostnames(),
		History: n.gatherHistory, WorkersAt: n.workersAt, Certificates: n.listCertificates,
		BucketSettings: n.bucketSettings(), Placement: func() catalog.Layout { return n.members.State().Layout() },
		Metrics: n.observer.Handler(), MetricsOpen: n.c.MetricsOpen, Token: n.token, Logger: n.log,
		Config: configAPI{n.settings, n},
	}))))
}
