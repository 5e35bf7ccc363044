package node

import (
	"time"

	"grange/internal/api/console"
	"grange/internal/association"
	"grange/internal/worker"
)

// openAffairs costs nothing until the association wants it.
func (n *node) openAffairs() {
	n.affairs = association.New(association.Options{
		Store: n.store, Catalog: n.catalog, People: n.people, MTA: n.mta, Name: n.c.ConsoleName, URL: n.consoleURL(),
		Language: console.Language, Now: n.clocks.agreed, Logger: n.log,
	})
}

func (n *node) reminderTask() worker.Spec {
	return worker.Spec{
		Name: "reminders", Description: "Reminds members and users of their dues", Interval: 3 * time.Hour, Tranquility: 1,
		Step: n.forAllNodes(n.affairs.Remind),
	}
}
