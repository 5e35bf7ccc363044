package health

import (
	"time"

	"grange/internal/lib/redact"
	"grange/internal/lib/timestamp"
	"grange/internal/ops/backup"
)

const (
	// nightlyOld and backupOld are from what age on a backup is called old, with a schedule and without.
	nightlyOld = 48 * time.Hour
	backupOld  = 8 * 24 * time.Hour
)

// checkBackupAge tells when the last backup is old, or lacks something; nil: there never was one.
func checkBackupAge(last *backup.Last, scheduled bool, now time.Time) (all []Finding) {
	limit, remedy := backupOld, "do.backup"
	if scheduled {
		limit, remedy = nightlyOld, "do.look-at-backup"
	}
	switch {
	case last == nil && scheduled:
		return append(all, Found(Checking, "backup-first"))
	case last == nil:
		return nil
	}
	if now.Sub(last.Ended) > limit {
		all = append(all, Found(Degraded, "backup-old", now.Sub(last.Ended)).Advise(remedy))
	}
	if timestamp.InFuture(last.Ended, now) {
		all = append(all, Found(Degraded, "backup-misdated").Advise(remedy))
	}
	if last.Unread > 0 {
		all = append(all, Found(Degraded, "backup-incomplete", last.Unread).Advise("do.backup-again"))
	}
	return all
}

// AddBackups records the last backup, the schedule and the last restore drill, and checks them. Each may be nil.
func (s *Status) AddBackups(last *backup.Last, schedule *backup.Schedule, drill *backup.LastDrill, now time.Time) {
	s.Backup, s.Drill = last, drill
	if schedule != nil {
		s.BackupTarget = redact.URL(schedule.Target.URL)
	}
	if drill != nil && drill.Failure != "" {
		s.Findings = append(s.Findings,
			Found(Degraded, "drill-failed", drill.Backup, drill.Failure).Advise("do.drill-again"))
	}
	s.Findings = append(s.Findings, checkBackupAge(last, schedule != nil, now)...)
	if last == nil && schedule == nil {
		s.Warnings = append(s.Warnings, Found(Degraded, "backup-none").Advise("do.first-backup"))
	}
}
