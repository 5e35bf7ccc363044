package status

import (
	"context"
	"slices"
	"strings"
	"time"

	"grange/internal/admin"
	"grange/internal/admin/adminserver"
	"grange/internal/apps/application"
	"grange/internal/apps/lease"
	"grange/internal/cluster/catalog"
	"grange/internal/lib/id"
	"grange/internal/mail/mta"
	"grange/internal/netx/certfile"
	"grange/internal/netx/route"
	"grange/internal/ops/health"
	"grange/internal/store/kms"
	"grange/internal/web/certificates"
	"grange/internal/web/upstream"
)

// RouteFindings tell which routes lead to nobody, in whichever zone.
func RouteFindings(ctx context.Context, v catalog.View, router *upstream.Router) []health.Finding {
	all, err := adminserver.ReadRoutes(v)
	if err != nil {
		return []health.Finding{health.Found(health.Degraded, "routes-unreadable", err)}
	}
	all = slices.DeleteFunc(all, func(r health.Route) bool { return lease.IsStopped(v, r.Lease) })
	AddUpstreamHealth(ctx, router, all)
	findings := health.CheckRoutes(all)
	for i, finding := range findings {
		name := all[slices.IndexFunc(all, func(r health.Route) bool { return r.Name() == finding.Subject })].Lease
		if application.Exists(v, name) {
			findings[i] = finding.Advise("do.app-status", name)
		}
	}
	return findings
}

// AddUpstreamHealth fills in the state of each route's upstreams.
func AddUpstreamHealth(ctx context.Context, router *upstream.Router, all []health.Route) {
	var zones []string
	for _, r := range all {
		for _, b := range r.Backends {
			zones = append(zones, b.Zone)
		}
	}
	report := router.Ask(ctx, zones)
	for _, r := range all {
		for i := range r.Backends {
			b := &r.Backends[i]
			status, known := report.Status(r.Name(), route.Backend{URL: b.URL, Zone: b.Zone})
			if !known {
				continue
			}
			b.Since, b.Error = status.Since, status.Error
			b.State = health.ProgramAnswers
			if status.Error != "" {
				b.State = health.ProgramFails
			}
		}
	}
}

// Certificates lists the operator's own certificate, and those by ACME.
func Certificates(
	ctx context.Context, file *certfile.Pair, acme *certificates.Manager,
) (all []admin.Certificate, err error) {
	if own := file.Present(); own != nil && own.Leaf != nil {
		all = append(all, admin.Certificate{Name: strings.Join(own.Leaf.DNSNames, ", "), Own: true, Ends: own.Leaf.NotAfter})
	}
	ordered, err := acme.List(ctx)
	for _, c := range ordered {
		all = append(all, adminserver.DescribeCertificate(c))
	}
	return all, err
}

// KeyFindings tell of keys by name that open nothing, since whoever reads gets an error. One node tells it: the leader
// of the catalog.
func (r *Reporter) KeyFindings(now time.Time) []health.Finding {
	if s, err := r.Groups.Status(r.Ended, id.SystemGroup); err != nil || !s.Leading {
		return nil
	}
	keys, err := kms.List(r.Catalog.View())
	if err != nil {
		return []health.Finding{health.Found(health.Degraded, "keys-unreadable", err).Advise("do.same-key")}
	}
	return health.CheckKMSKeys(keys, now)
}

// MailFindings are the health checks of the cluster's mail that this node has to report.
func (r *Reporter) MailFindings(m *mta.MTA, now time.Time) []health.Finding {
	facts := health.MailFacts{Leads: r.Groups.Leads(id.SystemGroup), SetAside: m.CountSetAside()}
	if facts.Leads {
		facts.Refusals = m.Refusals(r.Ended)
		facts.Undelivered = m.Undelivered()
		limits, _ := mta.AllLimits(r.Catalog.View()) // a catalog that cannot be read has its own finding
		for _, l := range limits {
			if l.Stopped {
				facts.Stopped = append(facts.Stopped, m.Called(mta.Owner{Person: l.Person}))
			}
		}
	}
	facts.Problems, facts.OnDuty = m.Problems()
	facts.Queued, facts.Oldest = m.Backlog()
	return health.CheckMail(facts, now)
}
