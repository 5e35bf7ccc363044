package node

import (
	"cmp"

	"grange/internal/calendar/push"
	"grange/internal/mail/mta/outbound"
)

// openPush is for every node: a change may come by the console or by mail.
func (n *node) openPush(internet *outbound.Network) {
	n.push = push.New(push.Options{
		Store: n.store, Catalog: n.catalog, People: n.people, MayRead: n.calendars.MayRead, Web: internet.Web(),
		Contact: "https://" + cmp.Or(n.c.ConsoleDomain, n.c.DAVDomain, n.c.MailHost), Now: n.clocks.NowOrLocal, Logger: n.log,
	})
}
