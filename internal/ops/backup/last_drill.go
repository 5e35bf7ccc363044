package backup

import (
	"context"
	"errors"
	"fmt"
	"time"

	"grange/internal/cluster/catalog"
	"grange/internal/lib/format"
	"grange/internal/lib/timestamp"
	"grange/internal/ops/backup/repo"
	"grange/internal/store/db"
)

var drillSetting = db.Setting[LastDrill]{Prefix: "backup/drill"}

// maxFailureBytes bounds LastDrill.Failure.
const maxFailureBytes = 500

// LastDrill is the last restore drill of a cluster's own last backup.
type LastDrill struct {
	Backup string    `json:"backup"`
	Ended  time.Time `json:"ended"`
	// Failure is the first thing that did not open, or why the drill broke off; empty: the drill has passed.
	Failure string `json:"failure,omitempty"`
}

// LastDrillOf returns nil if there never was a drill.
func LastDrillOf(v catalog.View) (*LastDrill, error) {
	last, err := drillSetting.Get(v, "")
	if errors.Is(err, db.ErrNotFound) {
		return nil, nil
	}
	return last, err
}

// rememberDrill lets all nodes tell how a drill has ended, once the cluster has format.Five.
func (j *Job) rememberDrill(ctx context.Context, report *DrillReport, aborted error) error {
	if f, err := j.o.Catalog.View().Format(); err != nil || f < format.Five {
		return err
	}
	last := LastDrill{Backup: string(report.Backup), Ended: time.Now().UTC().Truncate(time.Second)}
	if aborted != nil {
		last.Failure = aborted.Error()
	} else if report.Failed > 0 {
		last.Failure = report.Failures[0]
	}
	last.Failure = last.Failure[:min(len(last.Failure), maxFailureBytes)]
	if err := drillSetting.Set(ctx, j.o.Catalog, "", &last); err != nil {
		return fmt.Errorf("record the restore drill: %w", err)
	}
	return nil
}

// drillIfDue drills a backup when the last drill is old or has failed, and reports whether none has failed.
func (s *Schedule) drillIfDue(ctx context.Context, j *Job, backup repo.Name) (passed bool, err error) {
	const slack = 12 * time.Hour // a drill ends later than its backup began
	last, err := LastDrillOf(j.o.Catalog.View())
	if err != nil || s.DrillDays == 0 {
		return err == nil, err
	}
	interval := time.Duration(s.DrillDays)*24*time.Hour - slack
	if last != nil && last.Failure == "" && timestamp.Pending(last.Ended.Add(interval), time.Now(), interval) {
		return true, nil
	}
	report, err := j.Drill(ctx, string(backup))
	return err == nil && report.Failed == 0, err
}
