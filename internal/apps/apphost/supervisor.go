//go:build linux

package apphost

import (
	"context"
	"errors"
	"log/slog"
	"os"
	"reflect"
	"sync"
	"sync/atomic"

	"grange/internal/apps/application"
	"grange/internal/apps/lease"
	"grange/internal/apps/runner"
	"grange/internal/apps/volume"
	"grange/internal/lib/panics"
)

// Supervisor runs one application while this machine holds its lease.
type Supervisor struct {
	// Program is the path of this program.
	Program    string
	Name       string
	Connect    Connect
	Leases     runner.Leases
	S3Endpoint func() (string, error)
	Logger     *slog.Logger

	// isReady means that this machine has the images that a holder would start now.
	isReady atomic.Bool
	// running is what the containers were created from; nil: there are none.
	running atomic.Pointer[tenure]
	// isHolder is set from the start of a tenure's preparation until its containers are gone.
	isHolder atomic.Bool
}

// Run returns when ctx ends, or when an upgrade has replaced the program and this machine is not the holder.
func (s *Supervisor) Run(ctx context.Context) error {
	if err := removeContainers(ctx, s.Name); err != nil {
		return err
	}
	for ctx.Err() == nil && !isReplaced(s.Program) {
		if err := s.runOnce(ctx); err != nil && ctx.Err() == nil {
			s.Logger.LogAttrs(ctx, slog.LevelError, "application failed", slog.Any("error", err))
			sleep(ctx, pollInterval)
		}
	}
	return nil
}

// runOnce is a standby, and perhaps the holder, until the application fails or has to be started in another way.
func (s *Supervisor) runOnce(ctx context.Context) error {
	first, err := s.Connect.assignment(ctx, s.Name, false)
	if err != nil {
		return err
	}
	parsed, err := first.Record.Current.Parse()
	if err != nil {
		return err
	}
	var watcher sync.WaitGroup
	defer watcher.Wait()
	wanted, restart := context.WithCancel(ctx)
	defer restart()
	watcher.Go(func() {
		defer panics.Recover("watch the application", nil)
		defer restart()
		s.watch(wanted)
	})
	var last *tenure
	o := runner.Options{
		Leases: readyLeases{s.Leases, &s.isReady}, Name: s.Name, Command: []string{"bash", "-c", startScript},
		Environ: []string{"PATH=" + os.Getenv("PATH"), "HOME=/root"}, S3Endpoint: s.S3Endpoint, Logger: s.Logger,
		Attach: func(ctx context.Context, grant runner.Grant) (*runner.Attachment, error) {
			last = &tenure{Supervisor: s, grant: grant, restart: restart}
			return last.attach(ctx)
		},
	}
	if parsed.Directory != nil { // which no change alters
		o.Directory = volume.Unmounted(s.Logger)
	}
	err = runner.Run(wanted, o)
	if wanted.Err() != nil {
		return ignoreExit(err)
	}
	if last == nil { // the lease was refused
		last = &tenure{Supervisor: s, assignment: first}
	}
	if err == nil {
		err = errors.New("the command ended: exit status 0")
	}
	return errors.Join(err, last.reportFailure(ctx, err))
}

// ignoreExit drops the exit code of a program that was told to stop.
func ignoreExit(err error) error {
	if _, ok := errors.AsType[*runner.ExitError](err); ok {
		return nil
	}
	return err
}

// watch follows the record, and returns when the runner should start again.
func (s *Supervisor) watch(ctx context.Context) {
	checked := "" // the release whose images are here
	for {
		running := s.running.Load() // before the record, which is then at least as new as the tenure's
		a, err := s.Connect.assignment(ctx, s.Name, false)
		if err == nil {
			release := a.Record.Running()
			if checked != release.ID && !s.isHolder.Load() && hasImages(ctx, release) {
				checked = release.ID
			}
			isSetUp := a.Record.Installed || a.Record.Published == release.ID // it has its OIDC client
			s.isReady.Store(checked == release.ID && isSetUp && !a.Record.Removed)
			if running != nil && running.isOutdated(a) {
				return
			}
			if running != nil {
				running.deleteObsoleteSnapshots(ctx, a.Record)
			}
		}
		if !s.isHolder.Load() && isReplaced(s.Program) || !sleep(ctx, pollInterval) {
			return
		}
	}
}

// isOutdated reports whether the containers must stop for a change, or differ from what the record asks for now.
func (t *tenure) isOutdated(a application.Assignment) bool {
	if a.Record.Removed || hasDataWork(a.Record) {
		return true
	}
	next, err := newPlan(a)
	return err == nil && (!reflect.DeepEqual(next, t.plan) || a.Record.Running().ID != t.assignment.Record.Running().ID)
}

// readyLeases keeps a machine from being a standby while it lacks an image.
type readyLeases struct {
	runner.Leases
	isReady *atomic.Bool
}

// Acquire implements runner.Leases.
func (l readyLeases) Acquire(ctx context.Context, name string, r lease.AcquireRequest) (lease.AcquireResult, error) {
	if !l.isReady.Load() {
		return lease.AcquireResult{Waiting: "this machine does not have the images yet"}, nil
	}
	return l.Leases.Acquire(ctx, name, r)
}
