package node

import (
	"context"
	"log/slog"
	"net"
	"net/http"
	"net/netip"
	"sync/atomic"
	"time"

	"golang.org/x/sync/errgroup"

	"grange/internal/admin/backupadmin"
	"grange/internal/admin/clusteradmin"
	"grange/internal/admin/historyadmin"
	"grange/internal/admin/upgradeadmin"
	"grange/internal/admin/workeradmin"
	"grange/internal/apps/application"
	"grange/internal/apps/keyspace"
	"grange/internal/apps/lease"
	"grange/internal/apps/postgres"
	"grange/internal/association"
	"grange/internal/calendar"
	"grange/internal/calendar/push"
	"grange/internal/cluster/block"
	"grange/internal/cluster/block/remote"
	"grange/internal/cluster/block/replicated"
	"grange/internal/cluster/catalog"
	"grange/internal/cluster/clock"
	"grange/internal/cluster/discovery"
	"grange/internal/cluster/diskspace"
	"grange/internal/cluster/localgroups"
	"grange/internal/cluster/membership"
	"grange/internal/cluster/peers"
	"grange/internal/cluster/rebalance"
	"grange/internal/cluster/recovery"
	"grange/internal/cluster/relay"
	"grange/internal/cluster/repair"
	"grange/internal/cluster/replica"
	"grange/internal/console"
	"grange/internal/dns/dnsprovider"
	"grange/internal/dns/dnszone"
	"grange/internal/dns/nameserver"
	"grange/internal/files"
	"grange/internal/files/thumbnail"
	"grange/internal/identity/abuse"
	"grange/internal/identity/applogin"
	signin "grange/internal/identity/auth"
	"grange/internal/identity/ldap"
	"grange/internal/identity/notify"
	"grange/internal/identity/oidc"
	"grange/internal/identity/password"
	"grange/internal/identity/people"
	"grange/internal/lib/bandwidth"
	"grange/internal/lib/quorum"
	"grange/internal/lib/runstate"
	"grange/internal/lib/seal"
	"grange/internal/lib/spool"
	"grange/internal/lib/trace"
	"grange/internal/lib/watch"
	"grange/internal/mail/imap"
	"grange/internal/mail/jmap"
	"grange/internal/mail/lists"
	"grange/internal/mail/mailbox"
	"grange/internal/mail/mailbox/junk"
	"grange/internal/mail/mta"
	"grange/internal/netx/certfile"
	"grange/internal/netx/frontend"
	"grange/internal/netx/portmap"
	"grange/internal/node/clusterconfig"
	"grange/internal/node/config"
	"grange/internal/node/datadir"
	"grange/internal/node/endpoints"
	"grange/internal/node/status"
	"grange/internal/node/storage"
	"grange/internal/node/support"
	"grange/internal/node/telemetry"
	"grange/internal/ops/alert"
	"grange/internal/ops/health"
	"grange/internal/ops/keyrotation"
	"grange/internal/ops/reachability"
	"grange/internal/ops/readiness"
	"grange/internal/raft/raftgroup"
	"grange/internal/s3/k2v"
	"grange/internal/store"
	"grange/internal/store/accesslog"
	"grange/internal/store/placement"
	"grange/internal/web/certificates"
	"grange/internal/web/site"
	"grange/internal/web/upstream"
)

// node is a node on its way up, running, or on its way down. Each step of [node.start] sets some of its parts, which
// are nil before.
type node struct {
	process
	listenerParts
	clusterParts
	storeParts
	serviceParts
	protocolParts
	operationParts
}

// process is the node's settings and life cycle.
type process struct {
	o          Options
	c          config.Config
	configCopy *clusterconfig.Copy
	budget     budget
	uplink     *bandwidth.Uplink
	limit      int64 // of memory
	dir        *datadir.Dir
	started    time.Time
	log        *slog.Logger
	observer   *telemetry.Observer
	support    *support.Collector
	hasStatus  atomic.Bool   // all parts are there that the status reads
	tracer     *trace.Tracer // nil without a collector
	state      *runstate.State

	parts *errgroup.Group // what runs until the services have stopped
	stop  context.CancelFunc
	ended context.Context // over when a part failed
	undo  []func() error  // what gives back what the steps took, in their order

	stopping   context.Context // over when no more requests are taken
	quit       context.CancelFunc
	restart    func()      // stops the node, and has Run return ErrRestart
	restarting atomic.Bool // the process goes on as another one
}

// listenerParts are how clients reach the node.
type listenerParts struct {
	cert             *certfile.Pair // nil: none
	frontends        frontend.Set   // of the services, in their order
	listenerFailures []health.ListenerFailure
	dnsSocket        *net.UDPConn // nil: the name server is off, or has dnsAddresses
	dnsAddresses     *nameserver.AddressListener
	urls             *endpoints.Directory
	trusted          func(client netip.Addr) bool // tells which clients are proxies whose word counts
	reach            reachability.Service
	portMapper       *portmap.Mapper // nil: port mapping is off
}

// clusterParts are consensus, membership, and the connections to other nodes.
type clusterParts struct {
	cluster   catalog.Cluster
	catalog   *catalog.Client
	members   *membership.Directory
	driver    atomic.Pointer[membership.Driver] // nil until this node is in the cluster
	syncs     membership.SyncLatency
	slowDisk  *membership.DiskMonitor
	leapGuard *clock.LeapGuard
	clocks    *clock.Majority
	shortages *diskspace.Cluster

	groups      *raftgroup.Host
	proposer    raftgroup.Proposer // groups, with the policies for client requests
	localGroups *localgroups.Set
	changes     *watch.Hub
	quorum      *quorum.Monitor
	quorumWatch *localgroups.QuorumWatch
	recovery    *recovery.Coordinator
	rolledBack  *recovery.Rollbacks
	upToDate    *recovery.Freshness

	rpc       *relay.Network
	endpoint  *discovery.Endpoint
	meet      *discovery.Service // nil until the cluster is known
	rights    peers.Rights
	refusals  peers.Refusals
	expulsion *peers.Expulsion
	// linked is over when the groups have ended: until then they hand their leaderships over, which takes connections to
	// other nodes.
	linked context.Context
}

// storeParts keep objects, items and blocks.
type storeParts struct {
	storage   *storage.Local    // of this node
	keeper    *rebalance.Keeper // of blocks: what others rely on stays
	shared    *replicated.Store // of the whole cluster
	remote    *remote.Client
	layouts   *placement.Layouts
	repair    atomic.Pointer[repair.Repair]
	suspects  *repair.Reporter
	arrivals  block.Arrivals
	seeds     []*storage.Seed
	pace      func(ctx context.Context, bytes int) error // of what repairs copies
	ring      *seal.Ring                                 // nil: none
	replicas  *replica.Groups
	store     *store.Store
	notifier  *store.Notifier
	accessLog *accesslog.Log
}

// serviceParts decide what members and visitors may do, whatever the protocol.
type serviceParts struct {
	passwords  *password.Hasher
	people     *people.People
	hosts      *signin.Hosts // logs people in where a program has no login of its own
	files      *files.Files
	thumbnails *thumbnail.Service
	calendars  *calendar.Service
	push       *push.Service
	affairs    *association.Service
	lists      *lists.Service
	keyspaces  *keyspace.Service // nil: the etcd API is off
	leases     *lease.Service
	postgres   *postgres.Service
	apps       *application.Service

	abuseBlocks  *abuse.Blocks
	sites        *site.Sites
	routes       *endpoints.RouteTable
	routeLinks   upstream.Links
	certificates *certificates.Manager
	dns          *dnszone.Service
	providers    *dnsprovider.Service

	spool     *spool.Spool
	mailboxes *mailbox.Service
	junk      *junk.Classifier
	webmail   *console.Mail
	mta       *mta.MTA
	stopMTA   func() // nil: it does not run
}

// protocolParts are the servers that several listeners or parts share.
type protocolParts struct {
	adminAPI      adminAPI
	objectsAPI    func() http.Handler // the S3 API, made when it is first asked for
	itemEvents    func() k2v.Events   // of all K2V APIs
	web           http.Handler        // the sites; nil: they are off
	console       http.Handler        // nil: the node shows no pages for people
	logins        *oidc.Server        // of members to other programs; nil: the node shows no pages for people
	dav           http.Handler        // nil: it is off
	appLogins     *applogin.Service   // nil without DAV
	imap          *imap.Server        // nil: it is off
	notifications *notify.Service
	mailPush      *jmap.Pusher
	jmap          *jmap.Server // nil: it is off
	ldap          *ldap.Server // nil: it is off
}

// operationParts are what operators see and steer.
type operationParts struct {
	token        string                // of the admin API
	clusterAdmin *clusteradmin.Service // nil until the cluster is known
	settings     *clusterconfig.Service
	workers      atomic.Pointer[workeradmin.Service] // nil until they run
	readiness    *readiness.Check
	reporter     *status.Reporter
	history      *historyadmin.Service
	alerts       *alert.Alerts
	backups      *backupadmin.Service
	rotation     *keyrotation.Service
	upgrades     *upgradeadmin.Service
}
