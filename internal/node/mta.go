package node

import (
	"context"
	"sync"
	"time"

	"grange/internal/console"
	"grange/internal/lib/id"
	"grange/internal/mail/message"
	"grange/internal/mail/mta"
	"grange/internal/mail/mta/outbound"
	"grange/internal/mail/mta/resolver"
	"grange/internal/mail/mta/scan"
	"grange/internal/node/config"
	"grange/internal/ops/health"
)

// openMTA makes what knows the mail addresses and moves mail. It costs nothing until it is started.
func (n *node) openMTA(context.Context) error {
	o := mta.Options{
		Store: n.store, Catalog: n.catalog, People: n.people, Mailboxes: n.mailboxes, Spool: n.spool,
		Now:    n.clocks.NowOrLocal,
		Logger: n.log, Node: n.dir.Node.String(), Host: n.c.MailHost, MessageBytes: int64(n.c.MailMessageSize),
		Network: outbound.Network{
			DNS: resolver.Resolver{Server: n.c.MailResolver}, Private: config.Networks(n.c.MailPrivateTargets),
			Own: n.ownNetworks,
		},
		BlockLists: n.c.MailBlockLists, Ports: n.urls.MailPorts(), Language: console.Language,
		Addresses: n.reach.advised(mailServices), InboundPort: n.reach.smtpVerdict,
		Traced: n.observer.MailEvents(), IsJunk: n.junk.IsJunk,
		Arrived: func(ctx context.Context, personID string, c message.Content, vouched bool) error {
			return n.calendars.Arrived(ctx, personID, c, vouched)
		},
	}
	for _, address := range n.c.MailMilters {
		o.Scanners = append(o.Scanners, scan.Milter(address))
	}
	if n.c.MailRspamd != "" {
		o.Scanners = append(o.Scanners, scan.Rspamd(n.c.MailRspamd))
	}
	n.mta = mta.New(o)
	n.openAffairs()
	forMembers := o.Network.ForURLs(config.Networks(n.c.FetchPrivateTargets))
	n.openWebmail(forMembers)
	n.openCalendars(forMembers)
	return nil
}

// startMTA sends mail from each node at which it can be written, and push messages to phones.
func (n *node) startMTA(context.Context) error {
	if !n.c.HasMail() && !n.showsConsole() && !n.c.HasDAV() {
		return nil
	}
	n.observer.WatchMailQueue(n.mta)
	ctx, cancel := context.WithCancel(n.ended)
	var running sync.WaitGroup
	running.Go(func() { n.mta.Run(ctx) })
	running.Go(func() { n.push.Run(ctx) })
	n.stopMTA = func() {
		cancel()
		running.Wait()
	}
	return nil
}

// A few late messages are the trouble of their recipients; so many, for so long, are probably ours.
const (
	backlogEntries = 10
	backlogAge     = 4 * time.Hour
)

// mailFindings are about the whole cluster, so each is told by one node only.
func (n *node) mailFindings(now time.Time) (all []health.Finding) {
	if n.leads(id.SystemGroup) {
		limits, _ := mta.AllLimits(n.catalog.View()) // a catalog that cannot be read has its own finding
		for _, l := range limits {
			if name := n.mta.Called(mta.Owner{Person: l.Person}); l.Stopped {
				all = append(all, health.Found(health.Healthy, "mail-stopped", name).About(name).Advise("do.mail-resume", name))
			}
		}
	}
	problems, onDuty := n.mta.Problems()
	// Right after a start no node is on duty yet, so the leader reports this too.
	if entries := n.mta.CountSetAside(); entries > 0 && (onDuty || n.leads(id.SystemGroup)) {
		all = append(all, health.Found(health.Healthy, "mail-set-aside", entries).Advise("do.mail-retry"))
	}
	told := map[string]bool{}
	for _, c := range problems {
		if told[c.Subject] {
			continue
		}
		told[c.Subject] = true
		found := health.Found(health.Healthy, "mail-setup", c.Subject, c.What, c.Text).About(c.Subject)
		if c.Owner.Person == "" { // only she can mend her own domain
			found = found.Advise("do.mail-check")
		}
		all = append(all, found)
	}
	if entries, oldest := n.mta.Backlog(); onDuty && entries >= backlogEntries && now.Sub(oldest) > backlogAge {
		all = append(all, health.Found(health.Healthy, "mail-backlog", entries, now.Sub(oldest)).Advise("do.mail-queue"))
	}
	return all
}
