package mta

import (
	"cmp"
	"context"
	"slices"
	"time"

	"grange/internal/cluster/catalog"
	"grange/internal/mail/mta/dsn"
	"grange/internal/mail/mta/outbound"
	"grange/internal/mail/mta/pace"
)

const (
	refusalsKey = "refusals"
	maxRefusals = 50
	// refusalAvoided is how long mail takes another route after a refusal. Then a message tries the refused one again.
	refusalAvoided = time.Hour
	// refusalShown is how long a refusal is reported if no mail tries its route again.
	refusalShown = 7 * day
	// refusalsCached is how old the answer of [MTA.Refusals] may be.
	refusalsCached = 5 * time.Second
)

// Refusal says that a receiver refuses our mail for a reason that operators have to fix.
type Refusal struct {
	// Receiver is the name of a provider, the domain of another mail server, or the host of a relay.
	Receiver string `json:"receiver"`
	// Route is the site from which we connect, or the URL of the relay.
	Route string `json:"route"`
	// Domain is ours, if the refusal concerns only its mail.
	Domain string    `json:"domain,omitempty"`
	Cause  dsn.Cause `json:"cause"`
	// Reply is the last one, without mail addresses.
	Reply *dsn.Status `json:"reply"`
	Last  time.Time   `json:"last"`
	// Retry: an operator has asked to try the route again.
	Retry bool `json:"retry,omitempty"`
}

func (r *Refusal) concerns(receiver, route, domain string) bool {
	return r.Receiver == receiver && r.Route == route && (r.Domain == "" || r.Domain == domain)
}

// repeats tells that a refusal adds nothing to one of the last minute.
func (r *Refusal) repeats(earlier *Refusal) bool {
	return earlier.concerns(r.Receiver, r.Route, r.Domain) && earlier.Cause == r.Cause && !earlier.Retry &&
		r.Last.Sub(earlier.Last) < time.Minute
}

// refusalList is one row, the oldest first.
type refusalList []*Refusal

// avoidedSince is the time of the refusal for which a route is avoided now; zero: it is not.
func (l refusalList) avoidedSince(receiver, route, domain string, now time.Time) time.Time {
	for _, r := range slices.Backward(l) {
		if r.concerns(receiver, route, domain) && !r.Retry && now.Sub(r.Last).Abs() < refusalAvoided {
			return r.Last
		}
	}
	return time.Time{}
}

func (l refusalList) current(now time.Time) refusalList {
	return slices.DeleteFunc(l, func(r *Refusal) bool { return now.Sub(r.Last).Abs() > refusalShown })
}

// with adds a refusal in place of its forerunner. In a full list the oldest of an unknown receiver gives way, since
// anybody can run such servers.
func (l refusalList) with(added *Refusal) refusalList {
	l = slices.DeleteFunc(l, func(r *Refusal) bool { return r.concerns(added.Receiver, added.Route, added.Domain) })
	if len(l) >= maxRefusals {
		i := max(0, slices.IndexFunc(l, func(r *Refusal) bool { return outbound.ProviderNamed(r.Receiver) == nil }))
		l = slices.Delete(l, i, i+1)
	}
	return append(l, added)
}

type cachedRefusals struct {
	list refusalList
	read time.Time
}

func (m *MTA) readRefusals(ctx context.Context) (refusalList, error) {
	stored, err := readRow[refusalList](ctx, m, routePartition, refusalsKey)
	if err != nil {
		return nil, inStep("read refusals", err)
	}
	return stored.current(m.o.Now()), nil
}

// Refusals lists those of the whole cluster. If the store does not answer at once, they are those that it gave last.
func (m *MTA) Refusals(ctx context.Context) []*Refusal {
	cached := cmp.Or(m.knownRefusals.Load(), &cachedRefusals{})
	if time.Since(cached.read) < refusalsCached || !m.InUse() {
		return cached.list
	}
	ctx, cancel := context.WithTimeout(ctx, time.Second)
	defer cancel()
	list, err := m.readRefusals(ctx)
	if err != nil {
		list = cached.list
	}
	m.knownRefusals.Store(&cachedRefusals{list, time.Now()})
	return list
}

// changeRefusals only logs a failure: the next refusal or delivery makes up for it.
func (m *MTA) changeRefusals(ctx context.Context, change func(refusalList) (_ refusalList, changed bool)) {
	ctx, cancel := context.WithTimeout(ctx, patience)
	defer cancel()
	var after refusalList
	err := upsertRow(ctx, m, routePartition, refusalsKey, func(stored *refusalList) (changed bool) {
		after, changed = change(stored.current(m.o.Now()))
		*stored = after
		return changed
	})
	m.warn(ctx, "refusals", err)
	if err == nil {
		m.knownRefusals.Store(&cachedRefusals{after, time.Now()})
	}
}

func (m *MTA) forgetRefusals(ctx context.Context, match func(*Refusal) bool) {
	m.changeRefusals(ctx, func(l refusalList) (refusalList, bool) {
		before := len(l)
		l = slices.DeleteFunc(l, match)
		return l, len(l) < before
	})
}

// reviewRefusals learns from the replies to an attempt whether its route is refused. If it is and there is another,
// the refused recipients' statuses become temporary, so that they are tried by that route.
func (m *MTA) reviewRefusals(ctx context.Context, v catalog.View, c *claim, route outboundRoute, all []*dsn.Status) {
	receiverOf := func(s *dsn.Status) string { return route.receiver(outbound.ProviderOfHost(s.Host)) }
	if i := slices.IndexFunc(all, (*dsn.Status).OK); i >= 0 {
		if route.anyRefusal {
			m.forgetRefusals(ctx, func(r *Refusal) bool { return r.concerns(receiverOf(all[i]), route.name(), c.Exit) })
		}
		return
	}
	aboutRoute := func(s *dsn.Status) bool { return refusesRoute(s, route, &c.Job) }
	i := slices.IndexFunc(all, aboutRoute)
	if i < 0 {
		return
	}
	refusal := &Refusal{
		Receiver: receiverOf(all[i]), Route: route.name(), Cause: all[i].Cause(), Last: m.o.Now(),
		Reply: all[i].Original().Redacted(),
	}
	if refusal.Cause == dsn.Unauthenticated || refusal.Cause == dsn.SenderRefused {
		refusal.Domain = c.Exit
	}
	m.changeRefusals(ctx, func(l refusalList) (refusalList, bool) {
		if slices.ContainsFunc(l, refusal.repeats) { // a list would have the row written for each subscriber
			return l, false
		}
		return l.with(refusal), true
	})
	next, err := m.chooseRoute(ctx, v, c.Exit, c.Destination)
	if err != nil || !m.leavesToOtherSite(c, next) && (next.refused || next.name() == route.name()) {
		return
	}
	for i, s := range all {
		if aboutRoute(s) {
			all[i] = s.RetryIn(0)
		}
	}
}

// refusesRoute tells that a reply is about the way by which we send, and not about this message.
func refusesRoute(s *dsn.Status, route outboundRoute, j *job) bool {
	if s.Host == "" {
		return false
	}
	switch cause := s.Cause(); cause.Class() {
	case dsn.ClassReputation:
		return true
	case dsn.ClassRate:
		return s.RetryAfter > pace.MaxPause*3/4 // all shorter pauses were of no use
	case dsn.ClassAuthentication:
		if cause == dsn.LoginRefused {
			return route.Relay != nil
		}
		// Forwarded mail and bounces fail such checks even if our domain is set up well.
		return j.Recipients[0].Via == "" && j.Marked == "" && j.MailFrom != ""
	default:
		return false
	}
}

// leavesToOtherSite has a time limit, since the other site may be unable to send at all.
func (m *MTA) leavesToOtherSite(c *claim, route outboundRoute) bool {
	return route.otherSite && m.o.Now().Sub(c.Created) < warnAfter
}
