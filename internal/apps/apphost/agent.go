package apphost

import (
	"context"
	"errors"
	"log/slog"
	"maps"
	"slices"
	"strconv"
	"sync"

	"grange/internal/apps/application"
	"grange/internal/lib/panics"
)

// maxLogBytes bounds the log that is sent for one request.
const maxLogBytes = 64 << 10

// Agent keeps this machine ready to run all applications.
type Agent struct {
	Machine
	Connect Connect
	Logger  *slog.Logger

	// The worker alone uses these.
	attempts  map[string]*attempt // by application.Record.Attempt
	units     map[string]string   // what each started unit was written for, by application
	postgres  map[string]bool     // the clusters that have been configured
	prunedFor *[]string           // the digests that were kept; nil: nothing was pruned yet
	node      string              // whose orders these are

	mu struct {
		sync.Mutex
		orders    *application.AgentOrders // nil until the node has answered
		readiness map[string]application.Readiness
	}
}

// Run returns when ctx ends, or when an upgrade has replaced the program and systemd should start the new one.
func (a *Agent) Run(ctx context.Context) error {
	a.attempts = map[string]*attempt{}
	a.units = map[string]string{}
	a.postgres = map[string]bool{}
	a.mu.readiness = map[string]application.Readiness{}
	var reporter sync.WaitGroup
	defer reporter.Wait()
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	reporter.Go(func() {
		defer panics.Recover("reports of the agent", nil)
		defer cancel()
		a.report(ctx)
	})
	for sleep(ctx, pollInterval/4) && !isReplaced(a.Program) {
		a.mu.Lock()
		orders := a.mu.orders
		a.mu.orders = nil
		a.mu.Unlock()
		if orders != nil {
			a.reconcile(ctx, orders)
		}
	}
	return nil
}

// report talks to the node, also while the worker fetches an image.
func (a *Agent) report(ctx context.Context) {
	var logs map[string]string
	logged := ""
	for ctx.Err() == nil {
		a.mu.Lock()
		report := application.AgentReport{Releases: maps.Clone(a.mu.readiness), Logs: logs}
		a.mu.Unlock()
		var orders application.AgentOrders
		err := a.Connect.call(ctx, func(ctx context.Context, node Node) (err error) {
			orders, err = node.SyncAppAgent(ctx, report)
			return err
		})
		logs = map[string]string{}
		if err != nil && ctx.Err() == nil && err.Error() != logged {
			a.Logger.LogAttrs(ctx, slog.LevelWarn, "the node does not answer", slog.Any("error", err))
			logged = err.Error()
		}
		if err == nil {
			logged = ""
			a.mu.Lock()
			a.mu.orders = &orders
			a.mu.Unlock()
		}
		for _, request := range orders.Logs {
			logs[request.ID] = readJournal(ctx, request)
		}
		if len(logs) == 0 {
			sleep(ctx, pollInterval)
		}
	}
}

func readJournal(ctx context.Context, request application.LogRequest) string {
	ctx, cancel := context.WithTimeout(ctx, callTimeout/4)
	defer cancel()
	text, err := output(ctx, "journalctl", "--unit="+appUnit(request.Application), "--lines="+strconv.Itoa(request.Lines),
		"--no-pager", "--quiet", "--no-hostname", "--output=short-iso")
	if err != nil {
		return err.Error()
	}
	return text[max(0, len(text)-maxLogBytes):]
}

// reconcile makes one pass over the applications.
func (a *Agent) reconcile(ctx context.Context, orders *application.AgentOrders) {
	if a.node != orders.Node { // after a restore, PostgreSQL has to be joined again
		a.node = orders.Node
		clear(a.attempts)
		clear(a.postgres)
	}
	var needed, kept, installed []string
	for _, r := range orders.Applications {
		kept = append(kept, r.KeptImages()...)
		for _, release := range r.Needed() {
			needed = append(needed, r.Attempt(release))
			installed = append(installed, r.Name)
		}
	}
	var err error
	for _, name := range applicationsWithUnit() {
		if !slices.Contains(installed, name) {
			delete(a.units, name)
			err = errors.Join(err, removeAppUnit(ctx, name))
		}
	}
	a.forgetAllBut(needed)
	for _, r := range orders.Applications {
		for _, release := range r.Needed() {
			a.prepare(ctx, orders.Node, r, release)
		}
		if r.InPhase(application.PhaseDropDatabase) && r.Database != "" {
			err = errors.Join(err, a.dropDatabase(ctx, r))
		}
	}
	slices.Sort(kept)
	isPruned := a.prunedFor != nil && slices.Equal(kept, *a.prunedFor)
	if !isPruned && !slices.Contains(kept, "") { // an image that waits for its digest has a tag already
		a.prunedFor = &kept
		err = errors.Join(err, pruneImages(ctx, kept))
	}
	if err != nil && ctx.Err() == nil {
		a.Logger.LogAttrs(ctx, slog.LevelWarn, "clean-up failed", slog.Any("error", err))
		sleep(ctx, firstRetry)
	}
}

func (a *Agent) forgetAllBut(needed []string) {
	isOld := func(key string) bool { return !slices.Contains(needed, key) }
	maps.DeleteFunc(a.attempts, func(key string, _ *attempt) bool { return isOld(key) })
	a.mu.Lock()
	defer a.mu.Unlock()
	maps.DeleteFunc(a.mu.readiness, func(key string, _ application.Readiness) bool { return isOld(key) })
}

func (a *Agent) setReadiness(key string, readiness application.Readiness) {
	a.mu.Lock()
	defer a.mu.Unlock()
	a.mu.readiness[key] = readiness
}
