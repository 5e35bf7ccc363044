package health

import (
	"slices"
	"strings"
	"time"

	"grange/internal/apps/postgres"
	"grange/internal/lib/phrase"
)

const (
	// maxPostgresLag is eight WAL segments. One segment is no lag: members publish their positions at different moments,
	// and a switch of segments moves the position by up to 16 MiB.
	maxPostgresLag = 128 << 20
	// firstBackupTime is how long after the last member has joined the first base backup may take.
	firstBackupTime = 2 * time.Hour
	// failoverMembers is how many members it takes to commit after one is lost.
	failoverMembers = 3
)

// PostgresCluster is the report of a PostgreSQL cluster with what follows from it.
type PostgresCluster struct {
	postgres.ClusterReport
	// State is critical while the cluster commits nothing, or nobody can tell. It is "off" after removal.
	State    State     `json:"state"`
	Findings []Finding `json:"findings"`
}

// JudgePostgres checks the report of a PostgreSQL cluster.
func JudgePostgres(r postgres.ClusterReport, now time.Time) PostgresCluster {
	c := PostgresCluster{ClusterReport: r, State: Healthy, Findings: []Finding{}}
	unit := postgres.UnitName(r.Name)
	switch r.Phase {
	case postgres.PhaseRemoved:
		c.State = Off
	case postgres.PhaseIncomplete:
		c.add(Found(Degraded, "postgres-incomplete", r.Name).Advise("do.postgres-create", r.Name))
	case postgres.PhaseUnknown:
		c.add(Found(Critical, "postgres-unknown", r.Name, r.Error).Advise("do.postgres-majority"))
	case postgres.PhaseNew:
		c.add(Found(Degraded, "postgres-new", r.Name).Advise("do.postgres-configure", r.Name, unit))
	case postgres.PhaseActive:
		c.checkRoles()
		c.checkMembers()
		c.checkBackups(now)
	}
	slices.SortStableFunc(c.Findings, worstFirst)
	if len(c.Findings) > 0 {
		c.State = c.Findings[0].State
	}
	return c
}

// add records a finding, about the cluster as a whole unless it has a subject.
func (c *PostgresCluster) add(f Finding) {
	if f.Subject == "" {
		f.Subject = c.Name
	}
	c.Findings = append(c.Findings, f)
}

func (c *PostgresCluster) checkRoles() {
	unit := postgres.UnitName(c.Name)
	switch {
	case len(c.Members) == 0:
		c.add(Found(Critical, "postgres-no-primary.no-member", c.Name).Advise("do.postgres-configure", c.Name, unit))
		return
	case c.Stalled:
		c.add(Found(Critical, "postgres-stalled", c.Name).Advise("do.postgres-check-disk", unit))
	case c.Primary == "":
		c.add(Found(Critical, "postgres-no-primary", c.Name).Advise("do.postgres-promote", unit))
	case c.CommitsAlone && len(c.Members) > 1:
		c.add(Found(Degraded, "postgres-not-strict.joining", c.Name).Advise("do.postgres-start-standby", unit))
	case c.CommitsAlone:
	case !c.StrictSync:
		c.add(Found(Degraded, "postgres-not-strict", c.Name).Advise("do.postgres-strict", c.Name))
	case c.SyncStandby == "":
		c.add(Found(Critical, "postgres-no-sync-standby", c.Name).Advise("do.postgres-start-standby", unit))
	}
	if c.Paused {
		c.add(Found(Degraded, "postgres-paused", c.Name).Advise("do.postgres-resume", c.Name))
	}
	if len(c.Members) < failoverMembers && !c.SingleZone {
		c.add(Found(Degraded, "postgres-few-members", c.Name, len(c.Members)).Advise("do.postgres-configure", c.Name, unit))
	}
}

func (c *PostgresCluster) checkMembers() {
	var timeline int64
	for _, m := range c.Members {
		if m.State == postgres.MemberPrimary {
			timeline = m.Timeline
		}
	}
	for _, m := range c.Members {
		if m.HasDataSetAside {
			c.add(Found(Degraded, "postgres-data-set-aside", c.Name, m.Zone).About(c.Name+" "+m.Zone).
				Advise("do.postgres-data-set-aside", c.Name))
		}
		var f Finding
		switch {
		case m.State == postgres.MemberGone:
			f = Found(Degraded, "postgres-member-gone", c.Name, m.Zone)
		case m.State == postgres.MemberNotReady:
			f = Found(Degraded, "postgres-member-not-ready", c.Name, m.Zone)
		case m.LagBytes != nil && *m.LagBytes > maxPostgresLag:
			f = Found(Degraded, "postgres-lag", c.Name, m.Zone, phrase.Bytes(*m.LagBytes))
		case m.LagBytes != nil && m.Timeline != timeline:
			f = Found(Degraded, "postgres-lag.timeline", c.Name, m.Zone)
		default:
			continue
		}
		c.add(f.About(c.Name+" "+m.Zone).Advise("do.postgres-read-log", postgres.UnitName(c.Name), m.Zone))
	}
}

func (c *PostgresCluster) checkBackups(now time.Time) {
	backupUnit := postgres.UnitName(c.Name) + "-backup"
	isYoung := slices.ContainsFunc(c.Members,
		func(m postgres.MemberReport) bool { return now.Sub(m.Joined) < firstBackupTime })
	switch {
	case c.BackupError != "":
		c.add(Found(Degraded, "postgres-backup-unknown", c.Name, c.BackupError))
	case c.LastBackup == nil && isYoung:
		c.add(Found(Checking, "postgres-backup-first", c.Name))
		return // WAL is archived from the first backup on
	case c.LastBackup == nil:
		c.add(Found(Degraded, "postgres-backup-old.none", c.Name).Advise("do.postgres-read-primary-log", backupUnit))
	case now.Sub(c.LastBackup.Ended).Abs() > nightlyOld:
		c.add(Found(Degraded, "postgres-backup-old", c.Name, now.Sub(c.LastBackup.Ended)).
			Advise("do.postgres-read-primary-log", backupUnit))
	}
	if c.ArchiveStuck {
		c.add(Found(Degraded, "postgres-archive-stuck", c.Name, c.PendingWAL).
			Advise("do.postgres-read-primary-log", postgres.UnitName(c.Name)))
	}
}

// AddPostgres records the PostgreSQL clusters and their findings, which replace the vaguer ones about their routes.
// They make the cluster as a whole degraded at worst, since its storage works.
func (s *Status) AddPostgres(reports []postgres.ClusterReport, now time.Time) {
	for _, r := range reports {
		c := JudgePostgres(r, now)
		s.Postgres = append(s.Postgres, c)
		if c.State == Degraded || c.State == Critical {
			s.Findings = slices.DeleteFunc(s.Findings, func(f Finding) bool {
				return f.Kind == "tcp-route-down" && postgres.OwnsRoute(r.Name, f.Subject)
			})
		}
		for _, f := range c.Findings {
			if f.State == Critical {
				f.State = Degraded
			}
			s.Findings = append(s.Findings, f)
		}
	}
}

// hidesPostgres reports whether a finding about a PostgreSQL cluster may be missing only because its state is unknown.
func (s *Status) hidesPostgres(kind, subject string) bool {
	name, _, _ := strings.Cut(subject, " ")
	return strings.HasPrefix(kind, "postgres-") && slices.ContainsFunc(s.Postgres,
		func(c PostgresCluster) bool { return c.Name == name && c.Phase == postgres.PhaseUnknown })
}
