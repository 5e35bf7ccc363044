package node

import (
	"context"
	"errors"
	"net/http"
	"sync/atomic"

	"grange/internal/admin"
	"grange/internal/admin/adminserver"
	"grange/internal/admin/garageapi"
	"grange/internal/cluster/catalog"
	"grange/internal/cluster/clock"
	"grange/internal/netx/frontend"
	"grange/internal/node/bootstrap"
	"grange/internal/node/status"
	"grange/internal/node/telemetry"
	"grange/internal/ops/secrets"
	"grange/internal/s3"
	"grange/internal/store"
	"grange/internal/web/certificates"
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
			n.adminAPI.now.Store(new(adminserver.Starting(n.unready)))
			return frontend.NewHTTPServer(f, &n.adminAPI)
		},
	}
}

// openAdminAPI lets the whole admin API answer, once all parts are there.
func (n *node) openAdminAPI() {
	n.observer.WatchParts(telemetry.Parts{
		Self: n.dir.Node, Ended: n.ended, Meta: n.storage.Meta, Disks: n.storage.Blocks, Blocks: n.shared,
		Repair: n.repair.Load(), BucketMetrics: n.c.BucketMetrics,
		Groups: n.groups, Members: n.members, Network: n.rpc, Asked: n.asked, Store: n.store, Notifier: n.notifier,
		AccessLog: n.accessLog, Routes: n.routes.Router, Frontends: n.frontends, Workers: n.workers.Load().Workers,
	})
	n.watchPostgres()
	n.observer.WatchBackups(n.catalog.View)
	n.hasStatus.Store(true)
	n.adminAPI.now.Store(new(http.Handler(adminserver.New(adminserver.Options{
		Catalog: n.catalog, Store: n.store, Workers: n.workers.Load(), Cluster: n.clusterAdmin, Backups: n.backups,
		Status: n.status, People: n.people, LoginClients: n.people, PeopleURL: n.urls.ConsoleURL, Alerts: n.alerts,
		Lists: n.lists, Leases: n.leases, Postgres: n.postgres, ClusterCA: n.clusterCA, ConfirmTime: n.confirmTime,
		Mail: n.mta, Sites: n.sites, Objects: n.store, SiteURL: n.urls.SiteURL, DNSNames: n.urls.DNSNames,
		RaiseGeneration: func(ctx context.Context) error { return store.RaiseGeneration(ctx, n.catalog) },
		DNSServices:     func(ctx context.Context) ([]admin.DNSService, error) { return n.urls.DNSServices(ctx, n.mta) },
		AddAddresses:    func(d *admin.DNS) { n.urls.AddAdvice(d, n.reach.Snapshot()) },
		Reachability:    n.reach.Describe, Affairs: n.affairs, Zones: n.dns, Providers: n.providers, Ready: n.ready,
		Names: n.observer.Names.Current, DrainDisk: n.drainDisk, AskPrograms: n.askPrograms, ReloadRoutes: n.routes.Reload,
		Secrets: &secrets.Service{
			Catalog: n.catalog, People: n.people, Secrets: n.kinds().Secrets(), Now: n.clocks.NowOrLocal,
		},
		SpreadCatalog:     n.clusterAdmin.SpreadCatalog,
		DescribeTCPRoutes: n.describeTCPRoutes,
		Takedown:          n.newTakedown(),
		SupportBundle:     n.support.Collect,
		Applications:      n.apps,
		Upgrades:          n.upgrades,
		IsGateway:         func() bool { return !n.members.State().Decides(n.dir.Node) },
		OwnHost:           n.urls.OwnHost, Hostnames: n.urls.Hostnames(), History: n.history.Gather,
		WorkersAt: n.remoteWorkers().WorkersAt, Mailboxes: n.mailboxes, MailSpool: n.spool, Calendars: n.calendars,
		Contents: n.store, Files: n.files, Association: n.c.ConsoleName, LDAPBase: n.c.LDAPBase,
		Certificates: func(ctx context.Context) ([]admin.Certificate, error) {
			return status.Certificates(ctx, n.cert, n.certificates)
		},
		ReplaceCertificate: func(ctx context.Context, q certificates.Replacement) (certificates.Listed, error) {
			return n.certificates.Replace(ctx, q)
		},
		BucketSettings: n.bucketSettings(), Placement: func() catalog.Layout { return n.members.State().Layout() },
		Metrics: n.observer.Handler(), MetricsOpen: n.c.MetricsOpen, Token: n.token, Logger: n.log,
		Config: bootstrap.Replacer{
			Service: n.settings, Dir: n.dir, ClusterID: n.cluster.ID, HasBlockDirs: len(n.c.BlockDirs) > 0,
			Catalog: n.catalog, Cluster: n.clusterAdmin, People: n.people, RestartSelf: n.restart, Logger: n.log,
		},
		Garage: &garageapi.Options{
			Catalog: n.catalog, Store: n.store, People: n.people, Sites: n.sites, SetSetting: n.bucketSettings().SetSetting,
			Status: n.status, Ready: n.ready, ServesName: n.certificateNames().Serves,
			S3RootDomains: n.urls.S3Domains(), Region: n.c.Region,
		},
	}))))
}

// bucketSettings have a small S3 server of their own, so that operators get through while clients fill the other one.
func (n *node) bucketSettings() adminserver.BucketSettings {
	return s3.Settings{
		Server:  s3.New(s3.Options{Begin: s3.On(n.store), Region: n.c.Region, Logger: n.log, DocumentMemory: 8 << 20}),
		Refused: func(reason string) error { return &admin.Error{Code: admin.Invalid, Message: reason} },
	}
}

func (n *node) confirmTime() (admin.ConfirmedTime, error) {
	now, err := n.clocks.Confirm()
	if errors.Is(err, clock.ErrUnknownTime) || errors.Is(err, clock.ErrNotVoter) {
		err = &admin.Error{Code: admin.Invalid, Message: err.Error()}
	}
	return admin.ConfirmedTime{Time: now.UTC()}, err
}
