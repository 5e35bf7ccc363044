package node

import (
	"time"

	"grange/internal/calendar"
	"grange/internal/console"
	"grange/internal/lib/worker"
	"grange/internal/mail/mta/outbound"
)

// openCalendars makes what DAV, the console and mail share. It costs nothing until a calendar is used.
func (n *node) openCalendars(internet *outbound.Network) {
	n.calendars = calendar.New(calendar.Options{
		Store: n.store, Catalog: n.catalog, People: n.people, MTA: n.mta, Fetch: internet.Fetch, Language: console.Language,
		ParseMemory: n.budget.calendars,
		Now:         n.clocks.NowOrLocal, Logger: n.log, Changed: func(_, collection string) { n.push.Changed(collection) },
	})
	n.openPush(internet)
}

func (n *node) invitationTask() worker.Spec {
	return worker.Spec{
		Name: "invitations", Description: "Delivers the invitations that could not leave at once",
		Interval: 3 * time.Minute, Tranquility: 1, Step: n.forAllNodes(n.calendars.Resend),
	}
}

func (n *node) calendarTask() worker.Spec {
	return worker.Spec{
		Name: "calendars", Description: "Fetches subscribed calendars, and forgets changes after 90 days",
		Interval: time.Hour, Tranquility: 2, Step: n.forAllNodes(n.calendars.Tend),
	}
}
