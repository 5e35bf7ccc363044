package telemetry

import (
	"github.com/prometheus/client_golang/prometheus"

	"grange/internal/cluster/catalog"
	"grange/internal/ops/backup"
)

var (
	descBackupScheduled = gauge("backup_scheduled", "1 if a nightly backup is scheduled.")
	descBackupLast      = gauge("backup_last_success_timestamp_seconds", "When the last backup ended; 0 without one.")
	descBackupUnread    = gauge("backup_last_unread", "Unreadable content that the last backup lacks.")
	descDrillInterval   = gauge("backup_drill_interval_seconds", "Time between scheduled restore drills; 0 without any.")
	descDrillLast       = gauge("backup_drill_last_timestamp_seconds", "When the last restore drill ended; 0 without one.")
	descDrillFailed     = gauge("backup_drill_failed", "1 if the last restore drill failed.")
)

// backupCollector reads this node's copy of the catalog for each scrape.
type backupCollector func() catalog.View

// WatchBackups registers the gauges of backups and restore drills.
func (o *Observer) WatchBackups(view func() catalog.View) {
	o.Registry.MustRegister(backupCollector(view))
}

// Describe implements prometheus.Collector. It describes nothing, so the collector is unchecked.
func (backupCollector) Describe(chan<- *prometheus.Desc) {}

// Collect implements prometheus.Collector. A record that cannot be read counts as missing.
func (view backupCollector) Collect(out chan<- prometheus.Metric) {
	values := map[*prometheus.Desc]float64{
		descBackupScheduled: 0, descBackupLast: 0, descBackupUnread: 0,
		descDrillInterval: 0, descDrillLast: 0, descDrillFailed: 0,
	}
	v := view()
	if schedule, _ := backup.ScheduleOf(v); schedule != nil {
		values[descBackupScheduled] = 1
		values[descDrillInterval] = float64(schedule.DrillDays) * 24 * 3600
	}
	if last, _ := backup.LastOf(v); last != nil {
		values[descBackupLast] = float64(last.Ended.Unix())
		values[descBackupUnread] = float64(last.Unread)
	}
	if drill, _ := backup.LastDrillOf(v); drill != nil {
		values[descDrillLast] = float64(drill.Ended.Unix())
		values[descDrillFailed] = boolean(drill.Failure != "")
	}
	for desc, value := range values {
		out <- prometheus.MustNewConstMetric(desc, prometheus.GaugeValue, value)
	}
}
