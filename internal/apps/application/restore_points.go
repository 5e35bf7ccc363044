package application

import (
	"context"
	"slices"
	"time"

	"grange/internal/apps/recipe"
	"grange/internal/lib/phrase"
)

// restorePointAt refuses a time that cannot be restored, so that the application is not stopped in vain.
func (s *Service) restorePointAt(
	ctx context.Context, r *Record, parsed *recipe.Recipe, at time.Time,
) (RestorePoint, error) {
	switch {
	case parsed.Directory == nil && parsed.Database == nil:
		return RestorePoint{}, refuse(phrase.Invalid, "%s keeps no data", r.Name)
	case at.IsZero() || at.After(s.Now()):
		return RestorePoint{}, refuse(phrase.Invalid, "give a time in the past")
	}
	earliest := s.earliestDatabaseTime(ctx, r)
	if at.Before(earliest) {
		return RestorePoint{}, refuse(phrase.Invalid, "the backups of the database reach back only to %s",
			earliest.In(at.Location()).Format(time.RFC3339))
	}
	if parsed.Directory == nil {
		return RestorePoint{Time: at}, nil
	}
	points, err := s.restorePoints(ctx, r.Name, earliest)
	if err != nil {
		return RestorePoint{}, err
	}
	for _, point := range slices.Backward(points) {
		if !point.Time.Truncate(time.Second).After(at) {
			return point, nil
		}
	}
	return RestorePoint{}, refuse(phrase.Invalid,
		`%s has no snapshot that is so old and can be restored: see "grange app status %[1]s"`, r.Name)
}

// earliestDatabaseTime is how far the backups of an application's database reach back. It is the zero time without a
// database, and if that is not known: the restore itself then finds out.
func (s *Service) earliestDatabaseTime(ctx context.Context, r *Record) time.Time {
	if r.Database == "" {
		return time.Time{}
	}
	report, err := s.Postgres.Report(ctx, r.Postgres)
	if err != nil || report.RestorableFrom == nil {
		return time.Time{}
	}
	return *report.RestorableFrom
}

// restorePoints lists the snapshots of an application's directory from a time on, the oldest first.
func (s *Service) restorePoints(ctx context.Context, name string, from time.Time) (points []RestorePoint, _ error) {
	snapshots, err := s.Leases.Snapshots(ctx, name)
	if isNotFound(err) {
		return nil, nil
	}
	for _, snapshot := range snapshots {
		if !snapshot.Time.Before(from) {
			points = append(points, RestorePoint{Snapshot: snapshot.Name, Time: snapshot.Time})
		}
	}
	slices.SortStableFunc(points, func(a, b RestorePoint) int { return a.Time.Compare(b.Time) })
	return points, err
}

// hasRollbackData reports whether the snapshot from before the last change is still there. An operator can delete that
// of the directory.
func (s *Service) hasRollbackData(ctx context.Context, r *Record) (bool, error) {
	if r.Previous == nil || r.Previous.Snapshot == "" {
		return false, nil
	}
	parsed, err := r.Current.Parse()
	if err != nil || parsed.Directory == nil {
		return err == nil, err
	}
	points, err := s.restorePoints(ctx, r.Name, time.Time{})
	return slices.ContainsFunc(points, func(p RestorePoint) bool { return p.Snapshot == r.Previous.Snapshot }), err
}
