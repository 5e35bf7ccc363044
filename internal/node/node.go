package node

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"log/slog"
	"net"
	"net/http"
	"net/netip"
	"os"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"golang.org/x/sync/errgroup"

	"grange/internal/admin/backupadmin"
	"grange/internal/admin/clusteradmin"
	"grange/internal/association"
	"grange/internal/calendar"
	"grange/internal/calendar/push"
	"grange/internal/cluster/block"
	"grange/internal/cluster/block/disk"
	"grange/internal/cluster/block/remote"
	"grange/internal/cluster/block/replicated"
	"grange/internal/cluster/catalog"
	"grange/internal/cluster/clock"
	"grange/internal/cluster/discovery"
	"grange/internal/cluster/diskspace"
	"grange/internal/cluster/membership"
	"grange/internal/cluster/rebalance"
	"grange/internal/cluster/recovery"
	"grange/internal/cluster/relay"
	"grange/internal/cluster/repair"
	"grange/internal/cluster/replica"
	"grange/internal/console"
	"grange/internal/dns/dnsprovider"
	"grange/internal/dns/dnszone"
	"grange/internal/files"
	signin "grange/internal/identity/auth"
	"grange/internal/identity/ldap"
	"grange/internal/identity/oidc"
	"grange/internal/identity/password"
	"grange/internal/identity/people"
	"grange/internal/lib/handover"
	"grange/internal/lib/kv"
	"grange/internal/lib/memlimit"
	"grange/internal/lib/panics"
	"grange/internal/lib/quorum"
	"grange/internal/lib/runstate"
	"grange/internal/lib/seal"
	"grange/internal/lib/spool"
	"grange/internal/lib/trace"
	"grange/internal/lib/watch"
	"grange/internal/mail/imap"
	"grange/internal/mail/jmap"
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
	"grange/internal/node/telemetry"
	"grange/internal/ops/alert"
	"grange/internal/ops/health"
	"grange/internal/ops/keyrotation"
	"grange/internal/raft/raftgroup"
	"grange/internal/s3/k2v"
	"grange/internal/store"
	"grange/internal/store/accesslog"
	"grange/internal/web/certificates"
	"grange/internal/web/site"
	"grange/internal/web/upstream"
)

// Options say what to run.
type Options struct {
	Loaded *config.Loaded
	Logger *slog.Logger
	// Sockets are handed from process to process; nil: the node opens and closes its own.
	Sockets *handover.Sockets
	// AskToken, if it is set, asks a person for the token of an invitation.
	AskToken func() (string, error)
	// Ready, if it is set, is called when requests are served.
	Ready func(datadir.Runtime)
}

// ErrRestart is the cause with which the context of [Run] ends when the process goes on as another one afterwards, and
// what Run returns when the node itself wants that.
var ErrRestart = errors.New("the node is restarting")

// errOwnRestart is the cause of a restart by the admin API, of which the caller of Run knows nothing.
var errOwnRestart = fmt.Errorf("%w by request", ErrRestart)

// node is a node on its way up, running, or on its way down.
type node struct {
	o        Options
	c        config.Config
	log      *slog.Logger
	budget   budget
	observer *telemetry.Observer
	tracer   *trace.Tracer // nil without a collector
	started  time.Time
	limit    int64 // of memory

	dir          *datadir.Dir
	token        string
	cert         *certfile.Pair // nil: none
	frontends    frontend.Set   // of the services, in their order
	urls         *endpoints.Directory
	adminAPI     adminAPI
	meta         *kv.DB
	room         *diskspace.Monitor
	shortages    *diskspace.Cluster
	syncs        membership.SyncLatency
	rpc          *relay.Network
	endpoint     *discovery.Endpoint
	recovery     *recovery.Coordinator
	meet         *discovery.Service // nil until the cluster is known
	reach        reachability
	refusals     refusals
	health       readinessCheck
	membership   expulsionWatch
	rotation     *keyrotation.Service
	settings     *clusterconfig.Service
	growth       *diskspace.Growth
	alerts       *alert.Alerts
	unopened     unopened
	clocks       *clock.Majority
	members      *membership.Directory
	groups       *raftgroup.Host
	quorum       *quorum.Monitor
	peerUp       chan struct{} // wakes watchQuorum
	catalog      *catalog.Client
	cluster      catalog.Cluster
	clusterAdmin *clusteradmin.Service      // nil until the cluster is known
	blocks       *disk.Store                // of this node
	opened       atomic.Pointer[disk.Store] // the same, for those that may come before it
	ring         *seal.Ring                 // nil: none
	shared       *replicated.Store          // of the whole cluster
	remote       *remote.Client
	driver       atomic.Pointer[membership.Driver] // nil until this node is in the cluster
	repair       atomic.Pointer[repair.Repair]
	suspects     *repair.Reporter
	changes      *watch.Hub
	replicas     *replica.Groups
	store        *store.Store
	sites        *site.Sites
	files        *files.Files
	mailboxes    *mailbox.Service
	calendars    *calendar.Service
	affairs      *association.Service
	push         *push.Service
	junk         *junk.Classifier
	webmail      *console.Mail
	spool        *spool.Spool
	passwords    *password.Hasher
	people       *people.People
	logins       *oidc.Server                 // of members to other programs; nil: the node shows no pages for people
	console      http.Handler                 // nil: the node shows no pages for people
	trusted      func(client netip.Addr) bool // tells which clients are proxies whose word counts
	objectsAPI   func() http.Handler          // the S3 API, made when it is first asked for
	itemEvents   func() k2v.Events            // of all K2V APIs
	imap         *imap.Server                 // nil: it is off
	dav          http.Handler                 // nil: it is off
	jmap         *jmap.Server                 // nil: it is off
	ldap         *ldap.Server                 // nil: it is off
	notifier     *store.Notifier
	routes       *upstream.Router
	hosts        *signin.Hosts // logs people in where a program has no login of its own
	workers      *workers
	running      atomic.Pointer[workers] // the same, for those that may come before it

	configCopy       *clusterconfig.Copy
	listenerFailures []listenerFailure
	restart          func() // stops the node, and has Run return ErrRestart

	keeper *rebalance.Keeper // of blocks: what others rely on stays

	mta     *mta.MTA
	stopMTA func() // nil: it does not run

	dns       *dnszone.Service
	dnsSocket *net.UDPConn // nil: the name server is off
	providers *dnsprovider.Service

	portMapper *portmap.Mapper // nil: port mapping is off
	restarting atomic.Bool     // the process goes on as another one

	accessLog *accesslog.Log
	backups   *backupadmin.Service

	web          http.Handler // the sites; nil: they are off
	certificates *certificates.Manager

	rolledBack *recovery.Rollbacks
	upToDate   *recovery.Freshness
	pace       func(ctx context.Context, bytes int) error // of what mends copies

	parts *errgroup.Group // what runs until the services have stopped
	stop  context.CancelFunc
	ended context.Context // over when a part failed
	// linked is over when the groups have ended: until then they hand their leaderships over, which takes connections to
	// other nodes.
	linked context.Context
	undo   []func() error // what gives back what the steps took, in their order

	stopping context.Context // over when no more requests are taken
	quit     context.CancelFunc

	state *runstate.State
}

// Run starts a node, runs it until ctx ends, and stops it. It returns nil after a clean stop, and the reason when the
// node cannot start, or cannot go on.
func Run(ctx context.Context, o Options) (err error) {
	if o.Logger == nil {
		o.Logger = slog.New(slog.DiscardHandler)
	}
	n := &node{o: o, c: o.Loaded.Config, state: runstate.New(), started: time.Now()}
	n.observer = telemetry.New(Version(), o.Logger.Handler())
	n.log = n.observer.Log
	defer panics.Observe(n.observer.ObservePanic)()
	n.objectsAPI, n.itemEvents = sync.OnceValue(n.newObjectsAPI), sync.OnceValue(n.observer.K2VEvents)
	n.health.n, n.membership.n = n, n
	n.reach.n = n
	n.budget = newBudget(int64(n.c.Memory), len(n.c.BlockDirs))
	n.changes = watch.New()
	n.quorum = n.newQuorumMonitor()
	n.peerUp = make(chan struct{}, 1)
	n.limit = memlimit.Set(int64(n.c.Memory))
	n.configCopy = clusterconfig.NewCopy(o.Loaded, n.log)
	ctx, cancel := context.WithCancelCause(ctx)
	defer cancel(nil)
	n.restart = func() { cancel(errOwnRestart) }
	defer n.state.Supervise(ctx, runstate.SupervisorOptions{Stuck: n.stuck, StopLimit: n.c.StopTimeout, Logger: n.log})()
	defer func() {
		err = errors.Join(err, n.close())
		if errors.Is(context.Cause(ctx), errOwnRestart) {
			err = errors.Join(err, ErrRestart)
		}
	}()
	if err := n.start(ctx); err != nil {
		if ctx.Err() != nil || errors.Is(err, context.Canceled) && n.ended.Err() != nil {
			return nil // asked to stop while it started; or a part failed, which close tells
		}
		return err
	}
	select {
	case <-ctx.Done():
	case <-n.ended.Done():
	}
	return n.stopServing(ctx)
}

// start takes the steps in their order.
func (n *node) start(ctx context.Context) error {
	n.startParts(ctx)
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	defer context.AfterFunc(n.ended, cancel)()
	for _, step := range []func(context.Context) error{
		n.openRing, n.openDataDir, n.startTraces, n.openListeners, n.startPortMapping,
		n.openMeta, n.applyRecovery, n.joinCluster, n.startGroups,
		n.enterCluster, n.openBlocks,
		n.startConfigCopy, n.takeRole, n.shareBlocks, n.buildStore, n.openKeyRotation,
		n.openMTA, n.openAlerts, n.startRepair,
		n.reach.start, n.readTrustedProxies, n.openDAV, n.openConsole, n.openBackups, n.startWorkers,
		n.startRoutes, n.firstStart, n.startMTA,
		n.openDNS, n.startDNSProviders, n.openWeb, n.openLDAP, n.listenDNS, n.serve,
	} {
		if err := step(ctx); err != nil {
			return err
		}
	}
	return nil
}

// startParts prepares for what runs beside the services. It outlives ctx, so that requests in flight can finish.
func (n *node) startParts(ctx context.Context) {
	ctx, n.stop = context.WithCancel(context.WithoutCancel(ctx))
	n.parts, n.ended = errgroup.WithContext(ctx)
	n.stopping, n.quit = context.WithCancel(n.ended)
}

// run adds a part that runs until the node stops. Its error stops the node.
func (n *node) run(what string, f func(context.Context) error) {
	n.parts.Go(func() error {
		if err := f(n.ended); err != nil {
			return fmt.Errorf("%s: %w", what, err)
		}
		return nil
	})
}

// later adds what gives back what a step took.
func (n *node) later(f func() error) { n.undo = append(n.undo, f) }

// close gives back what the steps took, the last first.
func (n *node) close() error {
	var errs []error
	if n.stopMTA != nil { // while it can still write what has left
		n.stopMTA()
	}
	if n.workers != nil {
		errs = append(errs, n.workers.stop())
		n.notifier.Wait()
		n.writeLastAccessLogs()
	}
	n.stop()
	errs = append(errs, n.parts.Wait())
	for _, undo := range slices.Backward(n.undo) {
		errs = append(errs, undo())
	}
	return errors.Join(errs...)
}

func (n *node) openDataDir(context.Context) (err error) {
	if n.dir, err = datadir.Open(n.c.DataDir, n.ring); err != nil {
		return err
	}
	n.later(n.dir.Close)
	if err := backupadmin.RemoveScratch(n.dir.File(datadir.BackupsName)); err != nil {
		return fmt.Errorf("remove the scratch store of an interrupted restore: %w", err)
	}
	n.token, err = n.dir.EnsureToken(n.o.Loaded)
	return err
}

func (n *node) openListeners(ctx context.Context) (err error) {
	if n.cert, err = certfile.Open(n.c.TLSCertFile, n.c.TLSKeyFile, n.log); err != nil {
		return err
	}
	if err := n.openServices(ctx); err != nil {
		return err
	}
	if err := n.o.Sockets.Store(); err != nil {
		n.log.LogAttrs(ctx, slog.LevelWarn, "systemd does not keep the sockets: clients are refused while the node restarts",
			slog.Any("error", err))
	}
	if err := n.listenRPC(ctx); err != nil {
		return err
	}
	// On a full disk the file of an earlier start has to do.
	if err := n.dir.WriteRuntime(n.runtime()); err != nil {
		n.log.LogAttrs(ctx, slog.LevelDebug, "runtime.json could not be written yet", slog.Any("error", err))
	}
	n.later(func() error {
		if err := os.Remove(n.dir.File(datadir.RuntimeName)); !errors.Is(err, fs.ErrNotExist) {
			return err
		}
		return nil
	})
	return nil
}

func (n *node) openBlocks(ctx context.Context) (err error) {
	expected, err := n.dir.ExpectedDisks()
	if err != nil {
		return err
	}
	o := disk.Options{
		FS: n.room.FS(n.ended.Done()), Node: n.dir.Node, Cluster: n.cluster.ID, Expected: expected,
		ReserveBytes: int64(n.c.ReserveSpace), QueueBytes: n.budget.blockQueue,
		Compression: disk.Compression(n.c.Compression),
		Logger:      n.log, Events: n.observer.DiskEvents(func(a block.Address) { n.suspect(n.dir.Node, a) }),
	}
	for _, d := range n.c.BlockDirs {
		o.Dirs = append(o.Dirs, disk.DirOptions{Path: d.Path, CapacityBytes: int64(d.Capacity)})
	}
	if len(o.Dirs) == 0 {
		o.Dirs = []disk.DirOptions{{Path: n.dir.File(datadir.BlocksName), CapacityBytes: n.roomInTrust()}}
	}
	for i, d := range o.Dirs {
		if err := datadir.MakePrivate(d.Path); err != nil && !errors.Is(err, fs.ErrNotExist) {
			return err
		}
		if err := n.awaitRoom(ctx, d.Path, func() int64 { return blocksToOpen }); err != nil {
			return err
		}
		if diskspace.FileSystemOf(d.Path) == diskspace.FileSystemOf(n.dir.Path) {
			o.Dirs[i].OthersBytes = n.room.DatabaseReserve()
		}
	}
	if n.blocks, err = disk.Open(o); err != nil {
		return err
	}
	n.opened.Store(n.blocks)
	n.later(n.blocks.Close)
	if err := n.goOnDraining(); err != nil {
		return err
	}
	n.run("block directories", n.blocks.Run)
	return nil
}

// isShort tells that a disk keeps its last room.
func (n *node) isShort() bool {
	if n.room.IsFull() {
		return true
	}
	for _, d := range n.blocks.Stats() {
		if d.State == disk.StateFull {
			return true
		}
	}
	return false
}

// firstStart makes the key and the bucket of the environment, once, and then lets the data directory be complete.
func (n *node) firstStart(ctx context.Context) error {
	f := n.o.Loaded.FirstStart
	made := !n.dir.Identity.Ready && len(n.members.State().Nodes) <= 1
	if !n.dir.Identity.Ready && f.AccessKey != "" {
		first := catalog.FirstStart{KeyID: f.AccessKey, Secret: f.SecretKey, Bucket: f.Bucket}
		before, err := n.catalog.EnsureKeyAndBucket(ctx, first)
		if err == nil && f.Bucket != "" && (made || !before) { // else its account may have closed it since
			err = n.openFirstBucket(ctx, f.Bucket)
		}
		if err != nil {
			return fmt.Errorf("make the key and the bucket of GRANGE_ACCESS_KEY and GRANGE_BUCKET: %w", err)
		}
		n.log.LogAttrs(ctx, slog.LevelInfo, "first start: made the key and the bucket of the environment",
			slog.String("access_key", f.AccessKey), slog.String("bucket", f.Bucket))
	}
	if !n.dir.Identity.Ready && f.AdminPerson != "" {
		made, err := n.people.EnsureAdministrator(ctx, f.AdminPerson, f.AdminPassword)
		if err != nil {
			return fmt.Errorf("make the person of GRANGE_ADMIN_PERSON: %w", err)
		}
		if made {
			n.log.LogAttrs(ctx, slog.LevelInfo, "first start: made the first administrator",
				slog.String("person", f.AdminPerson))
		}
	}
	if doubt := health.CapacityDoubt(int64(n.c.Capacity), n.diskCapacity()); doubt != "" && !n.dir.Identity.Ready {
		n.log.LogAttrs(ctx, slog.LevelWarn, "the capacity may be wrong: check --capacity", slog.String("doubt", doubt))
	}
	if err := n.dir.Remember(n.blocks.Disks()); err != nil {
		return err
	}
	if made { // a start that was refused says only why
		n.log.LogAttrs(ctx, slog.LevelInfo,
			"first start: made a new, empty store, since nothing was in the data directory; is its disk mounted?",
			slog.String("data_dir", n.dir.Path))
	}
	return nil
}

// serve begins to answer requests.
func (n *node) serve(ctx context.Context) error {
	n.openAdminAPI()
	n.frontends.Serve(false, n.cert)
	r := n.runtime()
	if err := n.dir.WriteRuntime(r); err != nil {
		return err
	}
	n.state.Serve()
	n.run("health", n.health.run)
	n.run("encryption key file", n.rotation.Watch.Run)
	n.run("pace of the garbage collector", memlimit.PaceCollector)
	n.run("growth of the content", func(ctx context.Context) error {
		return n.growth.Run(ctx, n.storedHere)
	})
	n.run("history for the graphs", restartAfterPanic("graphs", n.keepHistory))
	n.run("alerts", n.alerts.Run)
	n.announce(ctx, r)
	return nil
}

// runtime is where this node can be reached.
func (n *node) runtime() datadir.Runtime {
	urls := map[string]string{}
	for _, f := range n.frontends {
		urls[f.Name] = f.URL(n.cert)
	}
	return datadir.Runtime{
		Admin: urls["admin"], S3: urls["s3"], Services: urls, PID: os.Getpid(), Started: n.started.UTC(),
	}
}

// announce tells everyone who waits that requests are served.
func (n *node) announce(ctx context.Context, r datadir.Runtime) {
	attrs := []slog.Attr{
		slog.String("version", Version()), slog.String("node", n.dir.Node.String()), slog.String("data_dir", n.dir.Path),
	}
	for _, f := range n.frontends {
		attrs = append(attrs, slog.String(f.Name, r.Services[f.Name]))
	}
	n.log.LogAttrs(ctx, slog.LevelInfo, "node is ready", append(attrs, slog.Duration("took", time.Since(n.started)))...)
	if err := handover.Notify("READY=1"); err != nil {
		n.log.LogAttrs(ctx, slog.LevelWarn, "systemd could not be told that the node is ready", slog.Any("error", err))
	}
	if n.o.Ready != nil {
		n.o.Ready(r)
	}
}

// stopServing lets requests in flight finish and closes the listeners.
func (n *node) stopServing(ctx context.Context) error {
	state := "STOPPING=1"
	if errors.Is(context.Cause(ctx), ErrRestart) || errors.Is(context.Cause(n.ended), ErrRestart) {
		state = handover.Reloading()
		n.restarting.Store(true)
	}
	n.reach.withdraw(ctx, errors.Is(context.Cause(ctx), ErrRestart))
	n.state.Stop()
	n.quit()
	atMost := n.c.StopTimeout
	if recovery.Pending(n.meta) { // what is in flight waits for a majority that is lost
		atMost = min(atMost, recovery.StopTimeout)
	}
	n.log.LogAttrs(ctx, slog.LevelInfo, "node is stopping", slog.Duration("at_most", atMost))
	if err := handover.Notify(state); err != nil {
		n.log.LogAttrs(ctx, slog.LevelWarn, "systemd could not be told that the node is stopping", slog.Any("error", err))
	}
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), atMost)
	defer cancel()
	if n.jmap != nil {
		n.jmap.EndPush()
	}
	return n.frontends.Stop(ctx, atMost)
}
