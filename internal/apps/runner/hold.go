package runner

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"sync"
	"syscall"
	"time"

	"grange/internal/apps/lease"
	"grange/internal/lib/panics"
)

// guardGrace is how long after SIGKILL the runner waits for the guard's report.
const guardGrace = 500 * time.Millisecond

// unhealthyDetachTime replaces MaxDetachTime after failed probes, whose cause may be that nothing can be stored here.
const unhealthyDetachTime = 10 * time.Second

// outcome is how one tenure ended.
type outcome struct {
	// failure tells how the program failed. It is empty if the runner stopped it.
	failure string
	// err is what Run returns if it ends now.
	err error
	// restart means that the runner stays a standby in spite of the failure.
	restart bool
}

func failed(err error) outcome { return outcome{failure: err.Error(), err: err} }

// hold runs the command under one grant. When it returns, the command's processes are gone and renewals have ended.
func (r *runner) hold(ctx context.Context, granted *lease.HolderGrant) outcome {
	t := r.beginTenure(ctx, granted.Token)
	defer t.end()
	r.log.LogAttrs(ctx, slog.LevelInfo, "lease acquired", slog.Uint64("token", granted.Token))
	select {
	case <-t.renewed:
	case <-t.wanted.Done():
	}
	if t.wanted.Err() != nil {
		return outcome{}
	}
	grant, err := r.completeGrant(granted)
	if err != nil {
		return failed(err)
	}
	t.answerWaitingRequests(t.wanted, grant) //nolint:contextcheck // derived from ctx
	if t.wanted.Err() != nil {
		return outcome{}
	}
	attachment, err := r.attach(t.wanted, grant) //nolint:contextcheck // derived from ctx
	if err != nil && (t.wanted.Err() != nil || t.overdue()) {
		return outcome{}
	}
	if err != nil {
		return failed(err)
	}
	result := r.runCommand(t, grant, attachment) //nolint:contextcheck // the tenure has its contexts
	// The command may have been the first to get the signal that ends the runner, or to notice that it is fenced.
	if ctx.Err() != nil || t.overdue() {
		result.failure = ""
	}
	if attachment.Detach != nil {
		return t.detach(attachment, result) //nolint:contextcheck // it outlasts ctx
	}
	return result
}

// detach lets the attachment store the command's last changes, and adds a loss of them to the outcome.
func (t *tenure) detach(attachment *Attachment, result outcome) outcome {
	if errors.Is(result.err, errUnkillable) {
		t.giveUp(errUnkillable)
	}
	timeout := MaxDetachTime
	if _, ok := errors.AsType[*unhealthyError](result.err); ok {
		timeout = unhealthyDetachTime
	}
	ctx, cancel := context.WithTimeout(t.held, timeout)
	defer cancel()
	err := attachment.Detach(ctx, t.held.Err() == nil)
	if err == nil {
		return result
	}
	if _, ok := errors.AsType[*ExitError](result.err); ok { // its code would hide the loss
		result.err = errors.New(result.err.Error())
	}
	result.err = errors.Join(result.err, err)
	if t.held.Err() == nil {
		result.failure = cmp.Or(result.failure, err.Error())
		result.restart = false
	}
	return result
}

func (r *runner) completeGrant(g *lease.HolderGrant) (Grant, error) {
	endpoint, err := r.S3Endpoint()
	if err != nil {
		return Grant{}, fmt.Errorf("find the S3 API: %w", err)
	}
	return Grant{
		Name: r.Name, Zone: g.Zone, Bucket: g.Bucket, AccessKeyID: g.AccessKeyID, SecretAccessKey: g.SecretAccessKey,
		Region: g.Region, S3Endpoint: endpoint, Token: g.Token, UID: r.user.uid, GID: r.user.gid,
		DirectoryKeyID: g.DirectoryKeyID, DirectorySecret: g.DirectorySecret,
	}, nil
}

func (r *runner) attach(ctx context.Context, grant Grant) (*Attachment, error) {
	if r.Attach == nil {
		return new(Attachment), nil
	}
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	attachment, err := r.Attach(ctx, grant)
	return cmp.Or(attachment, new(Attachment)), err
}

func (r *runner) runCommand(t *tenure, grant Grant, attachment *Attachment) outcome {
	if t.wanted.Err() != nil {
		return outcome{}
	}
	for len(r.Signals) > 0 { // sent while there was no command
		<-r.Signals
	}
	guard, err := startGuard(commandSpec{
		Path: r.path, Args: r.Command, Env: r.environment(grant, attachment.Env), User: r.user.credential,
		StopTimeout: r.StopTimeout, Deadlines: t.deadlines(),
	}, attachment.Interrupt)
	if err != nil {
		return failed(err)
	}
	w := commandWatch{tenure: t, guard: guard, stop: t.wanted.Done(), broken: attachment.Failed}
	endHelpers := w.startHelpers(attachment)
	defer endHelpers()
	report := w.await()
	if err := guard.close(); err != nil {
		return failed(err)
	}
	r.log.LogAttrs(t.held, slog.LevelInfo, "command ended", slog.String("result", report.Reason))
	if w.failure != nil {
		return failed(w.failure)
	}
	if w.unhealthy != nil {
		return outcome{failure: w.unhealthy.Error(), err: w.unhealthy, restart: w.unhealthy.wasHealthy}
	}
	var result outcome
	if !report.Stopped {
		result.failure = report.Reason
	}
	if report.Code != 0 && (!report.Stopped || report.Code != 128+int(syscall.SIGTERM)) {
		result.err = &ExitError{report.Code, report.Reason}
	}
	return result
}

// commandWatch passes deadlines and signals to the guard of a running command.
type commandWatch struct {
	*tenure
	guard   *guardProcess
	stop    <-chan struct{} // nil once the stop has been ordered
	broken  <-chan error
	failure error         // of the attachment
	killAt  time.Duration // when the stop timeout ends; 0 until the stop has been ordered

	verdict   chan *unhealthyError // of the health monitor
	unhealthy *unhealthyError      // set if that was the reason to stop
}

// startHelpers starts what runs beside the command until it is to stop, and returns a function that ends it.
func (w *commandWatch) startHelpers(a *Attachment) (end func()) {
	ctx, cancel := context.WithCancel(w.wanted)
	var helpers sync.WaitGroup
	start := func(helper func()) {
		helpers.Go(func() {
			if err := panics.Do("runner", func() error { helper(); return nil }); err != nil {
				w.windDown(err)
			}
		})
	}
	monitor := healthMonitor{
		probe: a.Probe, startTimeout: w.r.startTimeout(a), healthy: a.Healthy,
		suspended: w.guard.isCommandSuspended,
	}
	if a.Probe == nil && w.r.ProbeRoutes {
		routes := &routeProbe{current: func() []lease.HealthCheck { return w.latest.Load().HealthChecks }}
		monitor.probe = routes.probe
	}
	w.verdict = make(chan *unhealthyError, 1)
	if monitor.probe != nil {
		start(func() { w.verdict <- monitor.run(ctx) })
	}
	if a.Snapshot != nil {
		start(func() { w.serveSnapshotRequests(ctx, a.Snapshot) })
	}
	if a.Sync != nil {
		w.drainsFirst.Store(true)
		start(func() { w.serveHandovers(ctx, a.Sync) })
	}
	return func() {
		cancel()
		helpers.Wait()
	}
}

// await returns the guard's last report, or makes one up if the guard has died or is late.
func (w *commandWatch) await() guardReport {
	killed := guardReport{Code: 128 + int(syscall.SIGKILL), Reason: "signal: killed"}
	lost := w.held.Done()
	tick := time.NewTicker(checkInterval)
	defer tick.Stop()
	for {
		var order guardOrder
		select {
		case report, ok := <-w.guard.reports:
			if !ok {
				killed.Reason = "killed because its guard process died"
				return killed
			}
			if report.Ended {
				return report
			}
			w.r.log.LogAttrs(w.held, slog.LevelInfo, "command started")
			w.reportStarted()
		case <-tick.C:
			if w.killAt == 0 || bootTime() < w.killAt {
				continue
			}
			w.guard.kill(w.guard.commandProcesses())
			if bootTime() >= w.killAt+guardGrace {
				killed.Stopped = true
				return killed
			}
			continue
		case err := <-w.broken:
			w.broken = nil
			w.failure = cmp.Or(err, errors.New("what was attached to the command has ended"))
			w.orderStop(0)
			w.guard.kill(w.guard.commandProcesses())
		case w.unhealthy = <-w.verdict:
			if w.unhealthy != nil {
				w.orderStop(min(w.r.StopTimeout, unhealthyStopTimeout))
				w.windDown(w.unhealthy)
			}
		case <-w.stop:
			w.stop = nil
			w.orderStop(w.r.StopTimeout)
			w.r.log.LogAttrs(w.held, slog.LevelInfo, "stopping the command", slog.Any("reason", context.Cause(w.wanted)))
		case <-lost:
			lost = nil
			w.orderStop(0)
		case signal := <-w.r.Signals:
			order.Signal, _ = signal.(syscall.Signal)
		case <-w.renewed:
		}
		if w.failure == nil { // else the deadlines have passed
			order.Deadlines = w.deadlines()
		}
		order.Stop = w.killAt != 0
		_ = w.guard.send(order, checkInterval) // a guard that does not read is dead or late, which the cases above notice
	}
}

func (w *commandWatch) orderStop(timeout time.Duration) {
	if at := bootTime() + timeout; w.killAt == 0 || at < w.killAt {
		w.killAt = at
	}
}
