package node

import (
	"context"
	"errors"
	"time"

	"grange/internal/admin"
	"grange/internal/admin/backupadmin"
	"grange/internal/node/clusterconfig"
	"grange/internal/node/datadir"
	"grange/internal/ops/backup"
	"grange/internal/ops/health"
	"grange/internal/ops/keyrotation"
)

// addBackupStatus tells in a status how the backups are.
func (n *node) addBackupStatus(s *admin.Status, now time.Time) {
	v := n.catalog.View()
	last, err := backup.LastOf(v)
	schedule, scheduleErr := backup.ScheduleOf(v)
	drill, drillErr := backup.LastDrillOf(v)
	if err = errors.Join(err, scheduleErr, drillErr); err != nil {
		s.Findings = append(s.Findings, health.Found(health.Checking, "backup-unknown", err))
		return
	}
	s.AddBackups(last, schedule, drill, now)
}

func (n *node) openBackups(context.Context) error {
	n.backups = backupadmin.New(backupadmin.Options{
		Self: n.dir.Node, Program: Version(), Dir: n.dir.File(datadir.BackupsName), Store: n.store, Catalog: n.catalog,
		Mailboxes: n.mailboxes, Calendars: n.calendars, DiskTight: n.room.IsTight, Leads: n.leads, RunWorker: n.runWorker,
		Go: n.run, Stopping: n.stopping, Logger: n.log,
	})
	return nil
}

func (n *node) openKeyRotation(context.Context) error {
	n.rotation = keyrotation.New(keyrotation.Options{
		Self: n.dir.Node, Started: n.started, Ring: n.ring, KeyFile: n.c.EncryptionKeyFile, Catalog: n.catalog,
		Members: n.members, Store: n.store, Audit: n.people.AuditLog(), Leads: n.leads, OwnSettings: n.sharedSettings,
		MemberSettings: n.askSettings, Logger: n.log,
	})
	return nil
}

// startConfigCopy follows the cluster-wide settings, and lets other nodes ask about them.
func (n *node) startConfigCopy(context.Context) error {
	n.settings = clusterconfig.New(clusterconfig.Options{
		Self: n.dir.Node, Started: n.started, Copy: n.configCopy, Catalog: n.catalog, Members: n.members, Caller: n.rpc,
		Cluster: n.clusterAdmin, Restart: n.restart, Logger: n.log,
		Serving: func() bool {
			why, _ := n.ready()
			return why == nil
		},
	})
	n.rpc.Methods.Handle(n.settings.Handlers())
	n.run("cluster-wide settings", func(ctx context.Context) error { return n.configCopy.Run(ctx, n.catalog) })
	return nil
}
