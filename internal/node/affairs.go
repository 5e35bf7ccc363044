package node

import (
	"context"
	"errors"
	"time"

	"grange/internal/association"
	"grange/internal/console"
	"grange/internal/lib/worker"
	"grange/internal/ops/backup"
)

// openAffairs costs nothing until the association wants it.
func (n *node) openAffairs() {
	n.affairs = association.New(association.Options{
		Store: n.store, Catalog: n.catalog, People: n.people, MTA: n.mta, Name: n.c.ConsoleName, URL: n.urls.ConsoleURL(),
		Language: console.Language, Now: n.clocks.NowOrLocal, Logger: n.log,
	})
}

func (n *node) reminderTask() worker.Spec {
	return worker.Spec{
		Name: "reminders", Description: "Reminds members and users of their dues", Interval: 3 * time.Hour, Tranquility: 1,
		Step: n.forAllNodes(func(ctx context.Context) error {
			return errors.Join(n.affairs.Remind(ctx), n.affairs.Tidy(ctx))
		}),
	}
}

// operations counts the troubles of which alerts have told. Without a target for alerts nobody records any.
func (n *node) operations(ctx context.Context) (o console.Operations, _ error) {
	last, err := backup.LastOf(n.catalog.View())
	if last != nil {
		o.LastBackup = last.Ended
	}
	targets, failure := n.alerts.Targets(ctx)
	if len(targets) > 0 {
		o.Incidents = new(len(n.alerts.Troubles()))
	}
	return o, errors.Join(err, failure)
}
