package mta

import (
	"cmp"
	"context"
	"io"
	"strings"
	"time"

	"golang.org/x/sync/semaphore"

	"grange/internal/cluster/catalog"
	"grange/internal/lib/lru"
	"grange/internal/mail/mta/dsn"
	"grange/internal/mail/mta/outbound"
)

// Passing on is not forwarding: the recipient is at a domain of ours, and the only possible next hop is the server that
// an administrator has named for it. So the sender is not rewritten, no sending limit is charged, and junk goes too.

const (
	// passedOnField marks a message each time that it goes to an old server. It may come back once, as from a mailing
	// list there. Delivered-To would not do, since Postfix takes its own address in that field for a loop.
	passedOnField = "X-Grange-Passed-On"
	maxPassedOn   = 2

	maxCallouts     = 8 // at a time
	calloutTimeout  = 15 * time.Second
	calloutLasts    = time.Minute
	maxKeptCallouts = 1000
)

var (
	errOldServerAway = dsn.New(451, "4.4.1 the server that has this address does not answer: try again later")
	errSwitched      = dsn.New(551, "5.1.6 the recipient has left the old server")
)

// goesRound tells that the old server keeps sending the message back.
func (r *router) goesRound() bool { return len(r.header.All(passedOnField)) >= maxPassedOn }

// takeUnknown passes an address that does not exist here on to the old server of its domain, or gives it to the
// domain's catch-all address. An address that was removed stays closed.
func (r *router) takeUnknown(p path, via string, depth int) error {
	removed, _, err := findSetting(r.view, addressSettings, addressKey(p.base()))
	if removed != nil || err != nil {
		return cmp.Or(err, error(errNoAddress))
	}
	cutover, _, err := loadCutover(r.view, p.domain)
	switch {
	case err != nil:
		return err
	case cutover != nil && namesRoute(p):
		return errNoAddress
	case cutover != nil && r.goesRound():
		return errLoop
	case cutover != nil:
		r.take(recipient{Address: p.String(), Via: via, PassOn: true})
		return nil
	case p.user() == catchAll || isSRS(p):
		return errNoAddress
	}
	return r.resolve(catchAll+"@"+p.domain, via, depth)
}

// namesRoute tells that a local part could be read as an address elsewhere, such as "zoe%example.net". The old server
// trusts us, and might relay to that.
func namesRoute(p path) bool { return strings.ContainsAny(p.local, `%!@:,<>"\ `) }

func isSRS(p path) bool { return strings.HasPrefix(p.user(), "srs0=") }

// takeMailbox takes a recipient whose mailbox may still be at the old server, and gives the address there; "": it is
// here. A message that goes round is delivered here, where it is not lost.
func (r *router) takeMailbox(to recipient) (held string, err error) {
	held, err = heldAddress(r.view, to.Mailbox)
	if err != nil {
		return "", err
	}
	if held == "" || r.goesRound() {
		r.take(to)
		return "", nil
	}
	if p, _ := parsePath(to.Address); p.base() != held || namesRoute(p) { // else it keeps what follows a plus
		to.Address = held
	}
	r.take(recipient{Address: to.Address, OneOfMany: to.OneOfMany, Via: to.Via, PassOn: true, Held: to.Mailbox})
	return held, nil
}

// calloutCache remembers what old servers have said about recipients, so that a sender who repeats himself does not
// cause a connection each time.
type calloutCache struct {
	running *semaphore.Weighted
	answers lru.Cache[[2]string, calloutAnswer] // by sender and recipient
}

type calloutAnswer struct {
	refusal error
	expires time.Time
}

func newCalloutCache() *calloutCache {
	c := &calloutCache{running: semaphore.NewWeighted(maxCallouts)}
	c.answers.MaxCost = maxKeptCallouts
	return c
}

// askOldServer tells whether the old server takes mail for an address. Asking before the message is accepted leaves
// the notice of a refusal to the sender's own server; ours might go to a forged address.
func (m *MTA) askOldServer(ctx context.Context, v catalog.View, from, to string) error {
	if !printable(from) {
		return errBadAddress
	}
	if p, ok := parsePath(from); ok {
		from = p.String()
	}
	key := [2]string{from, to}
	if known, ok := m.callouts.answers.Get(key); ok && m.o.Now().Before(known.expires) {
		return known.refusal
	}
	cutover, _, err := loadCutover(v, domainOf(to))
	if cutover == nil {
		return cmp.Or(err, error(errNoAddress))
	}
	ctx, cancel := context.WithTimeout(ctx, calloutTimeout)
	defer cancel()
	if m.callouts.running.Acquire(ctx, 1) != nil {
		return errOldServerAway
	}
	defer m.callouts.running.Release(1)
	reply := m.o.Network.Send(ctx, &outbound.Attempt{
		Hello: m.o.Host, Relay: &cutover.OldServer, Domain: cutover.Domain, From: from, To: []string{to}, VerifyOnly: true,
	})[0]
	answer := calloutAnswer{expires: m.o.Now().Add(calloutLasts)}
	switch {
	case reply.OK():
	case !reply.Permanent():
		return errOldServerAway
	case strings.HasPrefix(reply.Enhanced, "5.1."):
		answer.refusal = errNoAddress
	default:
		answer.refusal = reply
	}
	m.callouts.answers.Put(key, answer)
	return answer.refusal
}

// tryOldServer hands a queued message to the old server. A copy for a held mailbox has an entry of its own, with that
// mailbox as its keeper: if the owner was switched meanwhile, or the old server refuses, it is stored here.
func (m *MTA) tryOldServer(ctx context.Context, v catalog.View, c *claim) ([]*dsn.Status, error) {
	j := &c.Job
	cutover, _, err := loadCutover(v, c.Destination)
	if cutover == nil {
		return nil, cmp.Or(err, error(errSwitched))
	}
	if owner := j.Recipients[0].Held; owner != (Owner{}) {
		if held, err := heldAddress(v, owner); held == "" {
			return nil, cmp.Or(err, error(errSwitched))
		}
	}
	ctx, cancel := context.WithTimeout(ctx, attemptTimeout)
	defer cancel()
	fields := passedOnField + ": " + m.o.Host + "\r\n"
	if via := j.Recipients[0].Via; via != "" && via != j.Marked {
		fields += deliveredTo(via)
	}
	if j.Verdict.Junk {
		fields += "X-Spam-Flag: YES\r\n"
	}
	a := &outbound.Attempt{
		Hello: m.o.Host, Relay: &cutover.OldServer, Domain: c.Destination, From: j.MailFrom,
		Size:  c.Size + int64(len(fields)),
		Fence: func() error { return c.Fence(ctx, fenceHold) },
		Open:  func() (io.ReadCloser, error) { return m.openQueued(ctx, c, fields) },
	}
	for _, to := range j.Recipients {
		a.To = append(a.To, to.Address)
	}
	return m.o.Network.Send(ctx, a), nil
}
