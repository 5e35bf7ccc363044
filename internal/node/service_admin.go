package node

import (
	"net/http"
	"sync/atomic"

	"grange/internal/admin/adminserver"
	"grange/internal/cluster/catalog"
)

// adminAPI is the handler of the admin API: one that tells why the node cannot start yet, and later the whole API.
type adminAPI struct{ now atomic.Pointer[http.Handler] }

// ServeHTTP implements http.Handler.
func (a *adminAPI) ServeHTTP(w http.ResponseWriter, r *http.Request) { (*a.now.Load()).ServeHTTP(w, r) }

// adminService is the admin API, with health and metrics.
func (n *node) adminService() service {
	return service{
		name: "admin", address: n.c.AdminListen, scheme: "http", operators: true,
		connections: n.budget.adminClients, strangers: n.budget.strangers / 2,
		start: func(f *frontend) server {
			n.adminAPI.now.Store(new(adminserver.Starting(func() error { why, _ := n.ready(); return why })))
			return newHTTPServer(f, &n.adminAPI)
		},
	}
}

// openAdminAPI lets the whole admin API answer, once all parts are there.
func (n *node) openAdminAPI() {
	n.metrics.registry.MustRegister(collector{n})
	n.adminAPI.now.Store(new(http.Handler(adminserver.New(adminserver.Options{
		Catalog: n.catalog, Store: n.store, Workers: n.workers, Cluster: n.clusterAdmin, Backups: n.backups, Status: n.status,
		People: n.people, LoginClients: n.people, PeopleURL: n.consoleURL, Alerts: n.alerts, Mail: n.mta,
		Sites: n.sites, Objects: n.store, SiteURL: n.siteURL, DNSNames: n.dnsNames, DNSServices: n.dnsServices,
		AddAddresses: n.reach.addAdvice, Reachability: n.reach.describe, Affairs: n.affairs, Zones: n.dns,
		Providers: n.providers,
		Ready:     n.ready, Names: n.names.current, DrainDisk: n.drainDisk,
		AskPrograms: n.askPrograms, ReloadRoutes: n.reloadRoutes, OwnHost: n.ownHost, Hostnames: n.hostnames(),
		History: n.gatherHistory, WorkersAt: n.workersAt, Certificates: n.listCertificates,
		BucketSettings: n.bucketSettings(), Placement: func() catalog.Layout { return n.members.State().Layout() },
		Metrics: n.metrics.handler(), MetricsOpen: n.c.MetricsOpen, Token: n.token, Logger: n.log,
		Config: configAPI{n.settings, n},
	}))))
}
