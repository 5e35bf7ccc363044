package node

import (
	"cmp"
	"context"
	"net/url"
	"strconv"

	"grange/internal/admin"
	"grange/internal/calendar/caldav"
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

// calendarsURL is what devices are told about calendars and contacts; nil: they have no public name.
func (n *node) calendarsURL() *url.URL {
	if n.c.DAVDomain == "" {
		return nil
	}
	u, _ := url.Parse(n.davURL() + caldav.Root) // the settings were checked
	return u
}

// leadsToCalendars tells whether devices may look for them at a name: that of the console, or one of mail.
func (n *node) leadsToCalendars(host string) bool {
	if n.dav == nil || n.c.DAVDomain == "" || host == n.c.DAVDomain {
		return false
	}
	_, hasMail := n.mta.Policy(host)
	return hasMail || host == n.c.ConsoleDomain || host == n.c.MailHost
}

// dnsServices are the records of RFC 6764 for each domain of mail.
func (n *node) dnsServices(ctx context.Context) (all []admin.DNSService, err error) {
	u := n.calendarsURL()
	if u == nil || n.dav == nil {
		return nil, nil
	}
	port, badPort := strconv.ParseUint(cmp.Or(u.Port(), "443"), 10, 16)
	domains, err := n.mta.Domains(ctx)
	for _, d := range domains {
		for _, service := range []string{"_caldavs._tcp.", "_carddavs._tcp."} {
			all = append(all, admin.DNSService{Name: service + d.Name, Host: u.Hostname(), Port: uint16(port), Path: u.Path})
		}
	}
	return all, cmp.Or(err, badPort)
}
