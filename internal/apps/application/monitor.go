package application

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"grange/internal/store"
)

// snapshotLifetime is how long the data from before a change is kept. It doubles a database's size on disk, and holds
// what members have deleted since.
const snapshotLifetime = 14 * 24 * time.Hour

// Monitor makes one pass over the applications, and carries on with what no machine does. One node at a time should
// call it every few seconds. While nothing changes, it reads only the local catalog.
func (s *Service) Monitor(ctx context.Context) error {
	v := s.Catalog.View()
	if _, err := v.Setting(store.RestoreSetting); err == nil {
		return nil
	}
	all, err := records.List(v)
	var kept []string
	for _, r := range all {
		kept = append(kept, r.KeptImages()...)
		if failure := s.monitorOne(ctx, r); failure != nil {
			err = errors.Join(err, fmt.Errorf("application %s: %w", r.Name, failure))
		}
	}
	slices.Sort(kept)
	if err != nil || s.cleanedFor != nil && slices.Equal(kept, *s.cleanedFor) {
		return err
	}
	if err := s.deleteUnusedImages(ctx); err != nil {
		return err
	}
	s.cleanedFor = &kept
	return nil
}

func (s *Service) monitorOne(ctx context.Context, r *Record) error {
	switch {
	case r.Published != r.toPublish():
		return s.publish(ctx, itself, r.Name)
	case r.InPhase(PhaseFetch):
		return s.awaitImages(ctx, r)
	case r.InPhase(PhaseDropDatabase, PhaseErase):
		return s.continueDeletion(ctx, r.Name)
	case r.hasExpiredSnapshot(s.ConfirmedNow()):
		_, err := s.update(ctx, r.Name, func(r *Record) error {
			if r.hasExpiredSnapshot(s.ConfirmedNow()) {
				r.Previous.Snapshot = ""
			}
			return nil
		})
		return err
	}
	return nil
}

func (r *Record) hasExpiredSnapshot(now time.Time) bool {
	return r.Change == nil && r.Previous != nil && r.Previous.Snapshot != "" && now.Sub(r.Previous.Time) > snapshotLifetime
}

// awaitImages ends the phase fetch when each standby has the target's images, or one has failed to get them. A machine
// that is down does not count: it becomes a standby again only once it has them.
func (s *Service) awaitImages(ctx context.Context, r *Record) error {
	sites := s.enabledSites(ctx)
	progress := Progress{ChangeID: r.Change.ID, Phase: PhaseFetch}
	if name := imageWithoutMachine(r.Change.Target, sites); name != "" {
		progress.Failure = &Failure{Step: StepImage, Error: "the machine that has " + name + " does not answer"}
		return s.Advance(ctx, r.Name, progress)
	}
	standbys := slices.DeleteFunc(slices.Clone(sites), func(one site) bool { return !one.readiness(r, r.Current).Ready })
	if len(standbys) > 0 {
		sites = standbys
	}
	allReady := len(sites) > 0
	for _, one := range sites {
		readiness := one.readiness(r, r.Change.Target)
		if readiness.Error != "" {
			progress.Failure = &Failure{Step: readiness.Step, Error: one.Name + ": " + readiness.Error}
			return s.Advance(ctx, r.Name, progress)
		}
		allReady = allReady && readiness.Ready
	}
	if !allReady {
		return nil
	}
	return s.Advance(ctx, r.Name, progress)
}
