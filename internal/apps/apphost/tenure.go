//go:build linux

package apphost

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"os"
	"strings"
	"sync/atomic"
	"time"

	"grange/internal/apps/application"
	"grange/internal/apps/postgres/pgsite"
	"grange/internal/apps/recipe"
	"grange/internal/apps/runner"
	"grange/internal/apps/volume"
)

const (
	// databaseTimeout is how long a holder waits for the primary. A restore from the backups may take longer, and is then
	// awaited by the next attempt.
	databaseTimeout = 10 * time.Minute
	cleanUpTimeout  = time.Minute
)

// tenure is one run of an application's containers on this machine.
type tenure struct {
	*Supervisor
	grant   runner.Grant
	restart func()

	assignment application.Assignment
	plan       *plan
	step       string              // what is being done, for the report of a failure
	database   *pgsite.AppDatabase // nil: the recipe has none
	directory  *volume.MountedVolume
	forwarder  *forwarder

	isOpen atomic.Bool // the routes' ports accept connections
	// cleanedFor is the state of the record for which snapshots were last deleted. The watcher alone uses it.
	cleanedFor string
}

// attach does a change's work on the data, and then prepares the containers.
func (t *tenure) attach(ctx context.Context) (_ *runner.Attachment, err error) {
	t.isHolder.Store(true)
	t.forwarder = newForwarder(ctx)
	attachment := new(runner.Attachment)
	defer func() {
		if err != nil {
			err = errors.Join(fmt.Errorf("%s: %w", t.step, err), t.detach(ctx, attachment.Detach, ctx.Err() == nil))
		}
	}()
	if err := t.prepareData(ctx); err != nil {
		return nil, err
	}
	r := t.assignment.Record
	t.step = application.StepStart
	if t.plan, err = newPlan(t.assignment); err != nil {
		return nil, err
	}
	if !hasImages(ctx, r.Running()) { // the change has moved on since this machine became a standby
		t.restart()
		return nil, errors.New("this machine lacks an image")
	}
	if err := t.writeFiles(); err != nil {
		return nil, err
	}
	if t.plan.Recipe.Directory != nil {
		t.step = application.StepDirectory
		if t.directory, err = volume.Mount(ctx, t.mountOptions()); err != nil {
			return nil, err
		}
		attachment = t.directory.Attachment()
	}
	t.step = application.StepStart
	if err := removeContainers(ctx, t.Name); err != nil {
		return nil, err
	}
	names, err := createContainers(ctx, r, t.plan)
	if err != nil {
		return nil, err
	}
	unmount := attachment.Detach
	attachment.Env = []string{"GRANGE_APP_CONTAINERS=" + strings.Join(names, " ")}
	attachment.StartTimeout = t.plan.Recipe.StartLimit()
	attachment.Probe = t.probe
	attachment.Detach = func(ctx context.Context, held bool) error { return t.detach(ctx, unmount, held) }
	t.running.Store(t)
	return attachment, nil
}

func (t *tenure) writeFiles() error {
	dir := runDirOf(t.Name)
	if err := dir.write(t.assignment.Record, t.plan); err != nil {
		return fmt.Errorf("write the configuration: %w", err)
	}
	if t.database == nil {
		return nil
	}
	if err := t.forwarder.listen("unix", dir.socket(), t.database.Member.Settings.PrimaryPort); err != nil {
		return err
	}
	return os.Chmod(dir.socket(), 0o666)
}

func (t *tenure) mountOptions() volume.MountOptions {
	owner := t.assignment.Record.HostUser(*t.plan.Recipe.Containers[0].User)
	sync := t.plan.Recipe.Directory.Sync
	return volume.MountOptions{
		Path: runDirOf(t.Name).data(), Bucket: volume.BucketOf(t.grant), UID: owner, GID: owner,
		SyncAll: sync == recipe.SyncAlways, SyncOnClose: sync == recipe.SyncOnClose, Log: t.Logger,
	}
}

// detach stores the directory's last changes first, and then removes what is left on this machine.
func (t *tenure) detach(ctx context.Context, unmount func(context.Context, bool) error, held bool) (err error) {
	defer t.isHolder.Store(false)
	t.running.Store(nil)
	t.forwarder.close()
	if unmount != nil {
		err = unmount(ctx, held)
	}
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), cleanUpTimeout)
	defer cancel()
	if left := errors.Join(removeContainers(ctx, t.Name), os.RemoveAll(runDirOf(t.Name).config())); left != nil {
		t.Logger.LogAttrs(ctx, slog.LevelWarn, "containers were not removed", slog.Any("error", left))
	}
	return err
}

// probe checks the application, and lets its routes in once it has passed for the first time.
func (t *tenure) probe(ctx context.Context) error {
	if err := probe(ctx, t.assignment, t.plan.Recipe); err != nil || t.isOpen.Load() {
		return err
	}
	if err := t.confirmStart(ctx); err != nil {
		return err
	}
	if t.isOpen.Swap(true) { // an earlier probe that had timed out was first
		return nil
	}
	r := t.assignment.Record
	for i := range t.plan.Recipe.TCPPorts() {
		if err := t.forwarder.listen("tcp", loopback(r.RoutePort(i)), r.ContainerPort(i)); err != nil {
			t.Logger.LogAttrs(ctx, slog.LevelError, "a port of the application is taken", slog.Any("error", err))
			t.restart()
			return err
		}
	}
	t.Logger.LogAttrs(ctx, slog.LevelInfo, "application is healthy")
	return nil
}

// isOnTrial reports whether the cluster waits to hear how this start goes.
func (t *tenure) isOnTrial() bool {
	r := t.assignment.Record
	return r != nil && (!r.Installed || r.InPhase(application.PhaseTrial))
}

// confirmStart ends a trial. It fails unless the cluster has made this release the current one, with its routes: a
// request that was served before that could be undone by a revert.
func (t *tenure) confirmStart(ctx context.Context) error {
	if !t.isOnTrial() {
		return nil
	}
	started := t.assignment.Record
	if err := t.Connect.advance(ctx, started, nil); err != nil {
		return err
	}
	now, err := t.Connect.assignment(ctx, t.Name, true)
	if err != nil {
		return err
	}
	r := now.Record
	isSameChange := r.Changes == started.Changes && r.Change == nil && r.Failure == nil
	if !r.Installed || r.Current.ID != started.Running().ID || !isSameChange && !r.InPhase(application.PhaseFetch) {
		t.restart()
		return errors.New("the change has not been confirmed")
	}
	return nil
}

// reportFailure tells the cluster that a start on trial has failed.
func (t *tenure) reportFailure(ctx context.Context, cause error) error {
	if !t.isOnTrial() || t.isOpen.Load() {
		return nil
	}
	text := strings.TrimPrefix(cause.Error(), t.step+": ")
	return t.Connect.advance(ctx, t.assignment.Record,
		&application.Failure{Step: cmp.Or(t.step, application.StepStart), Error: text})
}
