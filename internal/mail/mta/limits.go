package mta

import (
	"bytes"
	"cmp"
	"context"
	"fmt"
	"io"
	"regexp"
	"slices"
	"strings"
	"time"

	"grange/internal/cluster/catalog"
	"grange/internal/identity/audit"
	"grange/internal/identity/people"
	"grange/internal/mail/message"
	"grange/internal/mail/mta/dsn"
	"grange/internal/store/db"
)

// Limits say to how many recipients at other servers somebody may write, through all nodes together. One stolen
// password must not cost everybody their good name.
type Limits struct {
	Person  string `json:"person,omitempty"`   // id; empty: these hold for everybody
	PerHour int    `json:"per_hour,omitempty"` // 0: as for everybody
	PerDay  int    `json:"per_day,omitempty"`
	// Stopped: nothing of hers leaves, and what she has queued waits.
	Stopped bool `json:"stopped,omitempty"`
}

const (
	defaultPerHour = 200
	defaultPerDay  = 1000
	// A storm is so many recipients in a day who do not exist or refuse the message as spam, if they are at least one in
	// stormShare.
	stormFailures = 20
	stormShare    = 5

	usagePartition = "usage"
	recentMax      = 200
)

// itself is who changes what nobody has asked for.
var itself = people.Actor{Name: "the mail server"}

// limitsOf gives those that hold for somebody.
func limitsOf(v catalog.View, personID string) (Limits, error) {
	l := Limits{Person: personID, PerHour: defaultPerHour, PerDay: defaultPerDay}
	for _, whose := range []string{"", personID} {
		set, _, err := findSetting(v, limitsSettings, whose)
		if err != nil {
			return l, err
		}
		if set != nil {
			l.PerHour, l.PerDay, l.Stopped = cmp.Or(set.PerHour, l.PerHour), cmp.Or(set.PerDay, l.PerDay), set.Stopped
		}
	}
	return l, nil
}

// AllLimits lists those for everybody, and then those of each person who has others or is stopped.
func AllLimits(v catalog.View) ([]Limits, error) {
	set, err := limitsSettings.List(v)
	if err != nil {
		return nil, err
	}
	common, err := limitsOf(v, "")
	all := []Limits{common}
	for _, l := range set {
		if l.Person != "" && *l != (Limits{Person: l.Person}) {
			l.PerHour, l.PerDay = cmp.Or(l.PerHour, common.PerHour), cmp.Or(l.PerDay, common.PerDay)
			all = append(all, *l)
		}
	}
	return all, err
}

// LimitsChange changes what is not nil.
type LimitsChange struct {
	PerHour *int  `json:"per_hour,omitempty"`
	PerDay  *int  `json:"per_day,omitempty"`
	Stopped *bool `json:"stopped,omitempty"`
}

// ChangeLimits changes those of a person, or of everybody if the id is empty. It is for administrators. Who may send
// again starts with a clean record.
func (m *MTA) ChangeLimits(ctx context.Context, by people.Actor, personID string, c LimitsChange) error {
	o := Owner{Person: personID}
	err := m.o.People.Amend(ctx, by, func(e *people.Amendment) error {
		name, errName := o.name(e.View)
		old, revision, err := findSetting(e.View, limitsSettings, personID)
		old = cmp.Or(old, &Limits{})
		l := Limits{
			Person: personID, PerHour: *cmp.Or(c.PerHour, &old.PerHour), PerDay: *cmp.Or(c.PerDay, &old.PerDay),
			Stopped: *cmp.Or(c.Stopped, &old.Stopped),
		}
		switch {
		case !actsFor(e.View, by, Owner{}):
			return errNotAllowed
		case l.PerHour < 0 || l.PerDay < 0 || l.Stopped && personID == "":
			return people.TextInvalid.Errorf("a limit is a positive number, and only a person can be stopped")
		case l.Stopped && !old.Stopped:
			e.Note(o.entry(audit.SendingStopped, name, ""))
		case old.Stopped && !l.Stopped:
			e.Note(o.entry(audit.SendingResumed, name, ""))
		}
		if l.PerHour != old.PerHour || l.PerDay != old.PerDay {
			e.Note(o.entry(audit.MailLimitsSet, cmp.Or(name, "*"), fmt.Sprint(l.PerHour, " / ", l.PerDay)))
		}
		e.Set(limitsSettings.Prefix+personID, db.Encode(&l), revision)
		return cmp.Or(errName, err)
	})
	if err != nil || c.Stopped == nil || *c.Stopped || personID == "" {
		return err
	}
	err = upsertRow(ctx, m, usagePartition, personID, func(u *usage) bool {
		*u = usage{}
		return true
	})
	if err == nil {
		_, err = m.Retry(ctx, Selection{Person: personID})
	}
	return err
}

// usage is what somebody has sent in the last day.
type usage struct {
	Periods []period `json:"periods"`
	// Recent are her latest messages, with how many of their recipients at each domain can still bounce.
	Recent []recent `json:"recent,omitempty"`
}

// period is ten minutes.
type period struct {
	Start  time.Time `json:"start"`
	Sent   int       `json:"sent"`
	Failed int       `json:"failed,omitempty"`
}

type recent struct {
	ID         string `json:"id"`
	Domain     string `json:"domain"`
	Recipients int    `json:"recipients"`
}

// add counts, forgets what is older than a day, and gives the sums of the last hour and the last day.
func (u *usage) add(now time.Time, sent, failed int) (hourly, daily period) {
	u.Periods = slices.DeleteFunc(u.Periods, func(p period) bool { return now.Sub(p.Start).Abs() > day })
	if n := len(u.Periods); n == 0 || now.Sub(u.Periods[n-1].Start) > 10*time.Minute {
		u.Periods = append(u.Periods, period{Start: now.UTC().Truncate(time.Second)})
	}
	last := &u.Periods[len(u.Periods)-1]
	last.Sent, last.Failed = last.Sent+sent, last.Failed+failed
	for _, p := range u.Periods {
		if daily.Sent, daily.Failed = daily.Sent+p.Sent, daily.Failed+p.Failed; now.Sub(p.Start) < time.Hour {
			hourly.Sent += p.Sent
		}
	}
	return hourly, daily
}

func countLeaving(all []recipient) (n int) {
	for _, to := range all {
		if leaves(to) {
			n++
		}
	}
	return n
}

// chargeMember counts the recipients of a member's message against her limits, or refuses it.
func (m *MTA) chargeMember(ctx context.Context, r *router, id string) error {
	byDomain := map[string]int{}
	for _, to := range r.recipients {
		if leaves(to) {
			byDomain[domainOf(to.Address)]++
		}
	}
	var sent []recent
	for domain, n := range byDomain {
		sent = append(sent, recent{id, domain, n})
	}
	return m.charge(ctx, r.view, r.member.ID, r.member.ID, countLeaving(r.recipients), sent...)
}

// charge adds to the usage under a key, within the limits of a sender.
func (m *MTA) charge(ctx context.Context, v catalog.View, sender, key string, recipients int, sent ...recent) error {
	if recipients == 0 {
		return nil
	}
	l, err := limitsOf(v, sender)
	switch most := min(l.PerHour, l.PerDay); {
	case err != nil:
		return err
	case l.Stopped:
		return ErrStopped
	case recipients > most:
		return dsn.New(550, fmt.Sprintf("5.5.3 you may write to at most %d people at other servers at once", most))
	}
	ctx, cancel := context.WithTimeout(ctx, patience)
	defer cancel()
	within := false
	err = upsertRow(ctx, m, usagePartition, key, func(u *usage) bool {
		u.Recent = append(u.Recent, sent...)
		u.Recent = u.Recent[max(0, len(u.Recent)-recentMax):]
		hourly, daily := u.add(m.o.Now(), recipients, 0)
		within = hourly.Sent <= l.PerHour && daily.Sent <= l.PerDay
		return within
	})
	if err == nil && !within {
		return ErrLimit
	}
	return err
}

// chargeAutomatic counts apart: else strangers could use up what she may write herself.
func (m *MTA) chargeAutomatic(ctx context.Context, v catalog.View, sender string, recipients int) error {
	return m.charge(ctx, v, sender, sender+"/automatic", recipients)
}

var errForwardLimit = dsn.New(451, "4.7.1 this address cannot forward more mail now: try again later")

// chargeForwards counts what our addresses pass on of a stranger's message against the limits of their owners.
func (m *MTA) chargeForwards(ctx context.Context, r *router) error {
	forwarded := map[string]int{}
	for _, to := range r.recipients {
		if leaves(to) {
			forwarded[to.Via]++
		}
	}
	for via, n := range forwarded {
		p, _ := parsePath(via)
		a, _, err := loadAddress(r.view, p)
		if err != nil {
			return err
		}
		if m.chargeAutomatic(ctx, r.view, cmp.Or(cmp.Or(a, &Address{}).Owner.id(), addressKey(via)), n) != nil {
			return errForwardLimit
		}
	}
	return nil
}

// countFailures adds what failed finds to a person's record, and stops her at a storm.
func (m *MTA) countFailures(ctx context.Context, personID string, failed func(*usage) int) error {
	ctx, cancel := context.WithTimeout(ctx, patience)
	defer cancel()
	storm := false
	err := upsertRow(ctx, m, usagePartition, personID, func(u *usage) bool {
		n := failed(u)
		_, daily := u.add(m.o.Now(), 0, n)
		storm = n > 0 && daily.Failed >= stormFailures && daily.Failed*stormShare >= daily.Sent
		return n > 0
	})
	if err != nil || !storm {
		return err
	}
	return m.ChangeLimits(ctx, itself, personID, LimitsChange{Stopped: new(true)})
}

var (
	failedAction = regexp.MustCompile(`(?im)^Action: *failed`)
	reportStatus = regexp.MustCompile(`(?im)^Status:(.*)`)
	reportReply  = regexp.MustCompile(`(?im)^Diagnostic-Code:(.*(?:\n[ \t].*)*)`)
)

// countAbusive counts the failed recipients of a bounce message (RFC 3464, 2.3), but for those whose status shows that
// the sender is not to blame.
func countAbusive(report []byte) (n int) {
	for fields := range strings.SplitSeq(strings.ReplaceAll(string(report), "\r", ""), "\n\n") {
		value := func(field *regexp.Regexp) string {
			if found := field.FindStringSubmatch(fields); found != nil {
				return strings.Join(strings.Fields(found[1]), " ")
			}
			return ""
		}
		failed := len(failedAction.FindAllStringIndex(fields, RecipientsMax))
		if failed > 0 && dsn.FromReport(value(reportStatus), value(reportReply)).SuggestsAbuse() {
			n += failed
		}
	}
	return min(n, RecipientsMax)
}

// related tells whether two domains are the same, or one is below the other.
func related(a, b string) bool {
	return a != "" && b != "" && (strings.HasSuffix("."+a, "."+b) || strings.HasSuffix("."+b, "."+a))
}

// countBounce counts a notice from another server: behind a relay all failures come so. Not even a recipient can have
// her stopped by forging one. It has to quote the id of a message of hers, and come from the mail system of the relay,
// or else counts only for her recipients at the domain that vouches for it.
func (m *MTA) countBounce(ctx context.Context, v catalog.View, t *transitMessage, to recipient) error {
	author, _ := authorOf(t.content.Header)
	if to.Mailbox.Person == "" || author.user() != "mailer-daemon" && author.user() != "postmaster" {
		return nil
	}
	exit, err := exitOf(v, domainOf(to.Address))
	if err != nil {
		return err
	}
	text, err := io.ReadAll(io.LimitReader(message.Reader(t.content), 128<<10))
	if err != nil {
		return err
	}
	by := t.Verdict.Authenticated
	relays, err := relaySettings.List(v)
	if err != nil {
		return err
	}
	if exit.Relay != nil {
		relays = append(relays, &DestinationRelay{Relay: *exit.Relay, SPFInclude: exit.SPFInclude})
	}
	byRelay := slices.ContainsFunc(relays, func(r *DestinationRelay) bool {
		return related(by, r.Relay.Host) || related(by, r.SPFInclude)
	})
	claimed := countAbusive(text)
	return m.countFailures(ctx, to.Mailbox.Person, func(u *usage) (failed int) {
		for i, r := range u.Recent {
			if (byRelay || related(by, r.Domain)) && bytes.Contains(text, []byte(r.ID)) {
				n := min(claimed-failed, r.Recipients)
				u.Recent[i].Recipients, failed = r.Recipients-n, failed+n
			}
		}
		return failed
	})
}
