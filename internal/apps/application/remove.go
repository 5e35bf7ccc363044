package application

import (
	"context"
	"errors"
	"fmt"

	"grange/internal/apps/postgres"
	"grange/internal/identity/people"
	"grange/internal/lib/phrase"
	"grange/internal/store/db"
)

// Remove stops an application, and deletes its routes. Its data, secrets and OIDC client stay for another installation,
// unless deleteData is set: that deletion goes on in the background. requested is called once the removal is stored.
func (s *Service) Remove(ctx context.Context, by people.Actor, name string, deleteData bool, requested func()) error {
	_, err := s.update(ctx, name, func(r *Record) error {
		switch {
		case r.Change != nil && r.Change.Kind == Delete:
		case deleteData:
			r.beginChange(Change{Kind: Delete, Phase: PhaseDropDatabase})
		case r.Change != nil && r.Change.Phase != PhaseFetch: // the data may be half changed
			return refuse(phrase.InUse, "the %s of %s is still under way: wait for its end", r.Change.Kind, name)
		default:
			r.Change = nil
		}
		if !r.Removed {
			routes, err := readRoutes(s.Catalog.View(), r) // as new as the record
			if err != nil {
				return err
			}
			r.SavedRoutes = routes.following(r.Name)
		}
		r.Removed = true
		r.Failure = nil
		return nil
	})
	if err != nil {
		return err
	}
	requested()
	if err := s.publish(ctx, by, name); err != nil {
		return err
	}
	if err := s.Leases.Stop(ctx, name, func() {}); err != nil && !isNotFound(err) {
		return inStep("stop", err)
	}
	return nil
}

// continueDeletion does the nodes' part of a deletion. A member of the PostgreSQL cluster drops the database.
func (s *Service) continueDeletion(ctx context.Context, name string) error {
	_, r, err := s.find(ctx, name) // this node's catalog may be behind another installation
	if err != nil || !r.InPhase(PhaseDropDatabase, PhaseErase) {
		return err
	}
	if r.Change.Phase == PhaseDropDatabase {
		if needsMember, err := s.mayHaveDatabase(ctx, r); needsMember || err != nil {
			return err
		}
		return s.Advance(ctx, r.Name, Progress{ChangeID: r.Change.ID, Phase: PhaseDropDatabase})
	}
	if err := s.Leases.Remove(ctx, r.Name); err != nil && !isNotFound(err) { // it is refused while a runner is left
		return fmt.Errorf("remove the lease: %w", err)
	}
	if err := s.Leases.DeleteData(ctx, r.Name); err != nil {
		return fmt.Errorf("delete the directory: %w", err)
	}
	err = s.People.DeleteClient(ctx, itself, r.Credentials.ClientID)
	if err != nil && !errors.Is(err, people.ErrNotFound) {
		return fmt.Errorf("delete the OIDC client: %w", err)
	}
	v, err := s.read(ctx)
	if err != nil {
		return err
	}
	row, err := records.GetRow(v, r.Name)
	if err != nil || row.Value.Change == nil || row.Value.Change.ID != r.Change.ID {
		return err
	}
	return db.WriteSetting(ctx, s.Catalog, records.Change(r.Name, nil, row.Revision))
}

func (s *Service) mayHaveDatabase(ctx context.Context, r *Record) (bool, error) {
	if r.Database == "" {
		return false, nil
	}
	report, err := s.Postgres.Report(ctx, r.Postgres)
	if isNotFound(err) {
		return false, nil
	}
	return report.Phase != postgres.PhaseRemoved && (report.Phase != postgres.PhaseNew || r.HasData), err
}
