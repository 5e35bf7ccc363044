package health

import (
	"strings"
	"testing"
	"time"

	"grange/internal/apps/postgres"
	"grange/internal/ops/alert"
)

func wellPostgres(now time.Time) postgres.ClusterReport {
	return postgres.ClusterReport{
		Name: "main", Phase: postgres.PhaseActive, Primary: "a", SyncStandby: "b", StrictSync: true,
		Members: []postgres.MemberReport{
			{Zone: "a", State: postgres.MemberPrimary, Timeline: 2},
			{Zone: "b", State: postgres.MemberSyncStandby, Timeline: 2, LagBytes: new(int64(0))},
			{Zone: "c", State: postgres.MemberStandby, Timeline: 2, LagBytes: new(int64(16 << 20))},
		},
		LastBackup: &postgres.BaseBackup{Ended: now.Add(-25 * time.Hour)},
	}
}

func TestEachTroubleOfPostgresHasItsFinding(t *testing.T) {
	now := time.Now()
	type report = postgres.ClusterReport
	for want, change := range map[string]func(*report){
		"healthy":                            func(*report) {},
		"off":                                func(r *report) { r.Phase = postgres.PhaseRemoved },
		"degraded postgres-incomplete":       func(r *report) { r.Phase = postgres.PhaseIncomplete },
		"degraded postgres-new":              func(r *report) { r.Phase = postgres.PhaseNew },
		"critical postgres-unknown":          func(r *report) { r.Phase = postgres.PhaseUnknown },
		"critical postgres-no-primary":       func(r *report) { r.Primary = "" },
		"critical postgres-no-sync-standby":  func(r *report) { r.SyncStandby = "" },
		"degraded postgres-not-strict":       func(r *report) { r.StrictSync = false },
		"degraded postgres-paused":           func(r *report) { r.Paused = true },
		"degraded postgres-few-members":      func(r *report) { r.Members = r.Members[:2] },
		"degraded postgres-member-gone":      func(r *report) { r.Members[2].State = postgres.MemberGone },
		"degraded postgres-member-not-ready": func(r *report) { r.Members[2].State = postgres.MemberNotReady },
		"degraded postgres-lag":              func(r *report) { *r.Members[2].LagBytes = 1 << 30 },
		"degraded postgres-lag postgres-lag": func(r *report) { r.Members[0].Timeline = 3 },
		"degraded postgres-backup-unknown":   func(r *report) { r.BackupError = "damaged" },
		"degraded postgres-backup-old":       func(r *report) { r.LastBackup.Ended = now.Add(-49 * time.Hour) },
		"degraded postgres-archive-stuck":    func(r *report) { r.ArchiveStuck = true },
		"critical postgres-stalled":          func(r *report) { r.Stalled = true },
		"degraded postgres-data-set-aside":   func(r *report) { r.Members[1].HasDataSetAside = true },
		"checking postgres-backup-first": func(r *report) {
			r.LastBackup = nil
			r.Members[0].Joined = now
		},
	} {
		r := wellPostgres(now)
		change(&r)
		c := JudgePostgres(r, now)
		got := string(c.State)
		for _, f := range c.Findings {
			got += " " + f.Kind
			if !strings.Contains(f.Text, "PostgreSQL cluster main") || f.Service() != AppService {
				t.Errorf("%s says %q", f.Kind, f.Text)
			}
		}
		if got != want {
			t.Errorf("got %q, want %q", got, want)
		}
	}
}

func TestUnknownPostgresEndsNoAlertAndReplacesThoseOfItsRoutes(t *testing.T) {
	s := Status{Findings: []Finding{
		{Kind: "tcp-route-down", Subject: "pg-main-2-api"}, {Kind: "tcp-route-down", Subject: "pg-mainframe"},
	}}
	s.AddPostgres([]postgres.ClusterReport{{Name: "main", Phase: postgres.PhaseUnknown}}, time.Now())
	if len(s.Findings) != 2 || s.Findings[0].Subject != "pg-mainframe" || s.Findings[1].State != Degraded {
		t.Errorf("got %+v", s.Findings)
	}
	if !s.hides(alert.Finding{Kind: "postgres-member-gone", Subject: "main b"}) {
		t.Error("an alert about a member would end because its state is unknown")
	}
}

func TestPostgresIsHealthyOnTheOnlyMachine(t *testing.T) {
	r := wellPostgres(time.Now())
	r.Members = r.Members[:1]
	r.SyncStandby = ""
	r.StrictSync = false
	r.CommitsAlone = true
	r.SingleZone = true
	if c := JudgePostgres(r, time.Now()); c.State != Healthy {
		t.Errorf("got %+v", c.Findings)
	}
}
