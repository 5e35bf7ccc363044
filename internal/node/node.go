package node

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"log/slog"
	"os"
	"slices"
	"sync"
	"time"

	"golang.org/x/sync/errgroup"

	"grange/internal/admin/backupadmin"
	"grange/internal/cluster/recovery"
	"grange/internal/lib/handover"
	"grange/internal/lib/id"
	"grange/internal/lib/memlimit"
	"grange/internal/lib/panics"
	"grange/internal/lib/quorum"
	"grange/internal/lib/runstate"
	"grange/internal/lib/watch"
	"grange/internal/netx/certfile"
	"grange/internal/node/clusterconfig"
	"grange/internal/node/config"
	"grange/internal/node/datadir"
	"grange/internal/node/telemetry"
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

// Run starts a node, runs it until ctx ends, and stops it. It returns nil after a clean stop, and the reason when the
// node cannot start, or cannot go on.
func Run(ctx context.Context, o Options) (err error) {
	if o.Logger == nil {
		o.Logger = slog.New(slog.DiscardHandler)
	}
	n := &node{process: process{o: o, c: o.Loaded.Config, state: runstate.New(), started: time.Now()}}
	n.observer = telemetry.New(Version(), o.Logger.Handler())
	n.keepRecentLog()
	n.log = n.observer.Log
	defer panics.Observe(n.observer.ObservePanic)()
	n.objectsAPI, n.itemEvents = sync.OnceValue(n.newObjectsAPI), sync.OnceValue(n.observer.K2VEvents)
	n.budget = newBudget(int64(n.c.Memory), len(n.c.BlockDirs))
	n.uplink = newUplink(&n.c)
	n.changes = watch.New()
	n.quorum = quorum.NewMonitor(quorum.Options{
		MemberReads: n.c.StaleReads, Changed: func(g id.Group, lost bool) { n.quorumWatch.Changed(g, lost) },
	})
	n.limit = memlimit.Set(int64(n.c.Memory))
	n.configCopy = clusterconfig.NewCopy(o.Loaded, n.log)
	ctx, cancel := context.WithCancelCause(ctx)
	defer cancel(nil)
	n.restart = func() { cancel(errOwnRestart) }
	defer n.state.Supervise(ctx, runstate.SupervisorOptions{
		Stuck:     func(ctx context.Context) error { return n.readiness.Stuck(ctx) }, // asked only while the node serves
		StopLimit: n.c.StopTimeout, Logger: n.log,
	})()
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
		n.startConfigCopy, n.openUpgrades, n.takeRole, n.shareBlocks, n.buildStore, n.openKeyRotation,
		n.openMTA, n.openApplications, n.declareKinds, n.openAlerts, n.startRepair,
		n.startReachability, n.readTrustedProxies, n.openDAV, n.openConsole, n.openBackups, n.startWorkers,
		n.startRoutes, n.openPostgres, n.firstStart, n.startMTA,
		n.openDNS, n.startDNSProviders, n.openWeb, n.openLDAP, n.listenDNS, n.startLeases,
		n.startApplications, n.startKeyspaces, n.openReadiness, n.startTCPRoutes, n.serve,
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
	w := n.workers.Load()
	if w != nil {
		errs = append(errs, w.Stop())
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

// serve begins to answer requests.
func (n *node) serve(ctx context.Context) error {
	n.openAdminAPI()
	n.frontends.Serve(false, n.cert)
	r := n.runtime()
	if err := n.dir.WriteRuntime(r); err != nil {
		return err
	}
	n.state.Serve()
	n.run("health", n.readiness.Run)
	n.run("encryption key file", n.rotation.Watch.Run)
	n.run("pace of the garbage collector", memlimit.PaceCollector)
	n.run("growth of the content", func(ctx context.Context) error {
		return n.storage.Growth.Run(ctx, n.storage.StoredBytes)
	})
	n.run("history for the graphs", restartAfterPanic("graphs", n.history.Run))
	n.run("alerts", n.alerts.Run)
	n.run("upgrade turn", restartAfterPanic("upgrade turn", n.upgrades.Run))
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
	n.reach.Withdraw(ctx, errors.Is(context.Cause(ctx), ErrRestart))
	n.state.Stop()
	n.quit()
	atMost := n.c.StopTimeout
	if recovery.Pending(n.storage.Meta) { // what is in flight waits for a majority that is lost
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
	return n.frontends.Stop(ctx, atMost, n.drainTCPRoutes)
}

// restartAfterPanic wraps a loop that runs until ctx ends, so that it starts again a while after a panic.
func restartAfterPanic(task string, loop func(context.Context) error) func(context.Context) error {
	return func(ctx context.Context) error {
		for {
			if err := panics.Do(task, func() error { return loop(ctx) }); !panics.Is(err) {
				return err
			}
			select {
			case <-ctx.Done():
				return nil
			case <-time.After(10 * time.Second):
			}
		}
	}
}
