//go:build linux

package apphost

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"time"

	"grange/internal/apps/application"
	"grange/internal/apps/lease"
	"grange/internal/apps/postgres/pgsite"
	"grange/internal/apps/recipe"
	"grange/internal/apps/volume"
)

// hasDataWork reports whether the holder must work on the data while the application is stopped.
func hasDataWork(r *application.Record) bool {
	return r.InPhase(application.PhaseSnapshot, application.PhaseRestore, application.PhaseRevert)
}

// prepareData goes through the phases of a change until there is a release to start.
func (t *tenure) prepareData(ctx context.Context) error {
	for {
		t.step = application.StepStart
		a, err := t.Connect.assignment(ctx, t.Name, true)
		if err != nil {
			return err
		}
		r := a.Record
		if r.Removed {
			return errors.New("the application was removed")
		}
		parsed, err := r.Current.Parse()
		if err != nil {
			return err
		}
		t.assignment = a
		t.step = application.StepDatabase
		if err := t.awaitDatabase(ctx, r); err != nil {
			return err
		}
		if !hasDataWork(r) {
			return t.provideDatabase(ctx, r, parsed)
		}
		t.step = string(r.Change.Phase)
		t.Logger.LogAttrs(ctx, slog.LevelInfo, "changing the data", slog.String("change", r.Change.ID),
			slog.String("phase", t.step))
		workErr := t.doPhase(ctx, r.Change, parsed)
		if ctx.Err() != nil { // the next holder repeats the phase
			return ctx.Err()
		}
		var failure *application.Failure
		if workErr != nil {
			failure = &application.Failure{Step: t.step, Error: workErr.Error()}
		}
		if err := t.Connect.advance(ctx, r, failure); err != nil {
			return errors.Join(workErr, err)
		}
		if workErr != nil && r.InPhase(application.PhaseRevert) {
			return workErr
		}
	}
}

func (t *tenure) awaitDatabase(ctx context.Context, r *application.Record) error {
	if r.Database == "" {
		return nil
	}
	member, err := openMember(r.Postgres)
	if err != nil {
		return err
	}
	t.database = &pgsite.AppDatabase{Member: member, Name: r.Database}
	for began := time.Now(); ; {
		attempt, cancel := context.WithTimeout(ctx, callTimeout/4)
		err := t.database.Reachable(attempt)
		cancel()
		if err == nil || time.Since(began) > databaseTimeout || !sleep(ctx, pollInterval/4) {
			return err
		}
	}
}

// provideDatabase creates a database only for an application that has never run, so none starts without its data.
func (t *tenure) provideDatabase(ctx context.Context, r *application.Record, parsed *recipe.Recipe) error {
	if t.database == nil {
		return nil
	}
	ctx, cancel := context.WithTimeout(ctx, databaseTimeout)
	defer cancel()
	return t.database.Provide(ctx, pgsite.AppDatabaseOptions{
		Password: r.Credentials.DatabasePassword, Locale: parsed.Database.Locale, MayCreate: !r.HasData,
		MayAdopt: r.Adopted,
	})
}

func (t *tenure) doPhase(ctx context.Context, c *application.Change, parsed *recipe.Recipe) error {
	if c.Phase == application.PhaseSnapshot {
		return t.snapshot(ctx, c, parsed)
	}
	to := application.RestorePoint{Snapshot: c.ID}
	if c.Phase == application.PhaseRestore {
		to = *c.Data
	}
	if parsed.Directory != nil {
		request := lease.SnapshotRequest{Action: lease.RevertToSnapshot, Name: to.Snapshot, Present: c.ID}
		if err := volume.Unmounted(t.Logger)(ctx, t.grant, request); err != nil {
			return fmt.Errorf("directory: %w", err)
		}
	}
	operation := c.ID + "-" + string(c.Phase)
	switch {
	case t.database == nil:
		return nil
	case to.Time.IsZero():
		return t.database.RevertTo(ctx, operation, to.Snapshot)
	}
	return t.database.RestoreTo(ctx, operation, parsed.Database.Locale, to.Time)
}

// snapshot leaves the directory to the phase restore if there is one: that goes on even if the directory is too damaged
// for a snapshot.
func (t *tenure) snapshot(ctx context.Context, c *application.Change, parsed *recipe.Recipe) error {
	if parsed.Directory != nil && c.Data == nil {
		request := lease.SnapshotRequest{Action: lease.TakeSnapshot, Name: c.ID}
		if err := volume.Unmounted(t.Logger)(ctx, t.grant, request); err != nil {
			return fmt.Errorf("directory: %w", err)
		}
	}
	if t.database == nil {
		return nil
	}
	return t.database.Snapshot(ctx, c.ID)
}

// deleteObsoleteSnapshots runs once for each state of the record. What fails is left to the next state or start.
func (t *tenure) deleteObsoleteSnapshots(ctx context.Context, r *application.Record) {
	state := fmt.Sprint(r.Changes, r.Previous != nil && r.Previous.Snapshot != "")
	if r.Change != nil || r.Changes == 0 || !t.isOpen.Load() || state == t.cleanedFor {
		return
	}
	t.cleanedFor = state
	ctx, cancel := context.WithTimeout(ctx, cleanUpTimeout)
	defer cancel()
	var err error
	if t.directory != nil {
		for _, snapshot := range t.directory.Snapshots() {
			if r.IsObsoleteSnapshot(snapshot.Name) {
				err = errors.Join(err, t.directory.DeleteSnapshot(ctx, snapshot.Name))
			}
		}
	}
	if t.database != nil {
		names, listErr := t.database.Snapshots(ctx)
		err = errors.Join(err, listErr)
		for _, name := range names {
			if r.IsObsoleteSnapshot(name) {
				err = errors.Join(err, t.database.DeleteSnapshot(ctx, name))
			}
		}
	}
	if err != nil {
		t.Logger.LogAttrs(ctx, slog.LevelWarn, "old snapshots were not deleted", slog.Any("error", err))
	}
}
