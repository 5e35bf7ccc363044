package backup

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"strings"
	"time"

	"grange/internal/cluster/catalog"
	"grange/internal/lib/format"
	"grange/internal/lib/id"
	"grange/internal/lib/timestamp"
	"grange/internal/ops/backup/repo"
	"grange/internal/ops/backup/target"
	"grange/internal/store/db"
)

const (
	// scheduleSetting holds the Schedule of the cluster, and doneSetting when the last backup by it began.
	scheduleSetting = "backup/schedule"
	doneSetting     = "backup/scheduled"
	scheduleFormat  = 1
	maxDrillDays    = 366
)

// ErrTime reports a time of the day that is none.
var ErrTime = errors.New("backup: not a time of the day")

// Schedule lets the cluster make a backup each night by itself. It holds the secrets that this takes, as the catalog
// holds those of access keys.
type Schedule struct {
	Format int    `json:"format"`
	At     string `json:"at"` // "03:00", by the clock of the node that does it
	Keep   Keep   `json:"keep"`
	// Node is the one that has the target's disk; empty: any node gets at the target, and the one that leads the
	// catalog's group does it.
	Node       string         `json:"node,omitempty"`
	Target     target.Options `json:"target"`
	Passphrase string         `json:"passphrase"`
	// DrillDays is every how many days a restore drill follows the backup; 0: never. It needs format.Five.
	DrillDays int `json:"drill_days,omitempty"`
}

// SetSchedule sets the schedule; nil ends it.
func SetSchedule(ctx context.Context, c *catalog.Client, s *Schedule) error {
	var value *[]byte
	if s != nil {
		if _, err := time.Parse("15:04", s.At); err != nil {
			return fmt.Errorf("%w: %q: write it as 03:00", ErrTime, s.At)
		}
		if s.DrillDays < 0 || s.DrillDays > maxDrillDays {
			return fmt.Errorf("%w: a restore drill can be every 1 to %d days", catalog.ErrInvalid, maxDrillDays)
		}
		if err := c.Allow(ctx, format.Five); err != nil && s.DrillDays > 0 {
			return fmt.Errorf("schedule restore drills: %w", err)
		}
		s.Format = scheduleFormat
		raw, err := json.Marshal(s)
		if err != nil {
			return err
		}
		value = &raw
	}
	return db.RawSetting(scheduleSetting).Set(ctx, c, "", value)
}

// ScheduleOf is the schedule of the cluster; nil when it has none.
func ScheduleOf(v catalog.View) (*Schedule, error) {
	raw, err := v.Setting(scheduleSetting)
	if errors.Is(err, catalog.ErrNotFound) {
		return nil, nil
	}
	if err != nil {
		return nil, err
	}
	s := new(Schedule)
	if err := json.Unmarshal(raw.Value, s); err != nil {
		return nil, fmt.Errorf("read the setting %s: %w", scheduleSetting, err)
	}
	if s.Format != scheduleFormat {
		return nil, fmt.Errorf("%w: the setting %s has format %d", repo.ErrNewer, scheduleSetting, s.Format)
	}
	return s, nil
}

// IsFor tells whether the node does the scheduled backups.
func (s *Schedule) IsFor(n id.Node, leads bool) bool {
	if s.Node != "" {
		return s.Node == n.String()
	}
	return leads
}

// moment is when the backup was to begin that is the newest now.
func (s *Schedule) moment(now time.Time) time.Time {
	at, err := time.Parse("15:04", s.At)
	if err != nil {
		return time.Time{} // it was checked when it was set
	}
	m := time.Date(now.Year(), now.Month(), now.Day(), at.Hour(), at.Minute(), 0, 0, now.Location())
	if m.After(now) {
		m = m.AddDate(0, 0, -1)
	}
	return m
}

// Due tells whether it is time for a backup. The first one is due at once.
func (s *Schedule) Due(v catalog.View, now time.Time) (bool, error) {
	raw, err := v.Setting(doneSetting)
	if errors.Is(err, catalog.ErrNotFound) {
		return true, nil
	}
	if err != nil {
		return false, err
	}
	which, stamp, _ := strings.Cut(string(raw.Value), " ")
	last, err := time.Parse(time.RFC3339, stamp)
	return which != s.digest() || last.Before(s.moment(now)) || timestamp.InFuture(last, now), err
}

// digest tells schedules for other targets apart.
func (s *Schedule) digest() string { return fmt.Sprintf("%x", s.Target.URL+s.Target.Endpoint) }

// Done notes that the backup that began then is complete.
func (s *Schedule) Done(ctx context.Context, c *catalog.Client, began time.Time) error {
	value := s.digest() + " " + began.Format(time.RFC3339)
	return db.RawSetting(doneSetting).Set(ctx, c, "", new([]byte(value)))
}

// Nightly makes the backup that is due and perhaps a restore drill. Unless that fails, it lets old backups go, and
// clears up once a week.
func (s *Schedule) Nightly(ctx context.Context, j *Job) error {
	began := time.Now()
	made, err := j.Backup(ctx)
	if err != nil {
		return err
	}
	if err := s.Done(ctx, j.o.Catalog, began); err != nil {
		return err
	}
	if passed, err := s.drillIfDue(ctx, j, made.Name); !passed || s.Keep == (Keep{}) {
		return err
	}
	if !j.o.Store.TimeConfirmed() {
		return nil
	}
	if _, err := j.Forget(ctx, s.Keep); err != nil || began.Weekday() != time.Sunday {
		return err
	}
	_, err = j.Clear(ctx)
	if errors.Is(err, repo.ErrBusy) {
		return nil // next week
	}
	return err
}
