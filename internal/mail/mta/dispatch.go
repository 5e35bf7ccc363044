package mta

import (
	"cmp"
	"context"
	"crypto/sha256"
	"errors"
	"io"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"golang.org/x/sync/errgroup"

	"grange/internal/lib/panics"
	"grange/internal/mail/message"
	"grange/internal/mail/mta/dsn"
	"grange/internal/mail/mta/queue"
)

const (
	day = 24 * time.Hour
	// patience is how long a sender waits for a cluster without a majority. A large message gets more.
	patience = 20 * time.Second
	// directMax is how many mailboxes get a message while its sender waits, and directBytes how much they get together.
	// The queue serves the others.
	directMax   = 100
	directBytes = 200 << 20
	// batchMax is how many recipients each server has to take at once (RFC 5321, 4.5.3.1.8).
	batchMax = 100
	// hopsMax is how many servers a message may have passed (RFC 5321, 6.3).
	hopsMax = 100
)

var errTooLarge = dsn.New(552, "5.3.4 the message is too large")

// origin is what stays with a message in the queue.
type origin struct {
	From    string  `json:"from"` // of the envelope; empty: the null sender
	Verdict Verdict `json:"verdict"`
	Once    string  `json:"once"`
	// Person is the id of the member who has submitted it.
	Person string `json:"person,omitempty"`
	// Marked is the address that has redirected it, whose Delivered-To field it has already.
	Marked string `json:"marked,omitempty"`
	// Keeper is the mailbox whose rule has redirected it, and gets it if that fails. KeeperOnce is the key of its
	// arrival.
	Keeper     Owner  `json:"keeper,omitzero"`
	KeeperOnce string `json:"keeper_once,omitempty"`
	// TLSReport: it is one, and leaves even where TLS is broken.
	TLSReport bool `json:"tls_report,omitempty"`
}

// transit is a message on its way through this node.
type transit struct {
	origin
	id      string
	content message.Content
	header  message.Header // as it came
	domain  string         // of ours, by whose exit it leaves unless it is forwarded
	urgent  bool           // it gets into a full queue: a notice, for which another entry waits
	system  bool           // the cluster itself writes, as for an alert
	junked  atomic.Bool    // some mailbox took it for junk
}

// begin reads the header of a message, and refuses what nobody may send.
func (m *MTA) begin(from string, c message.Content) (*transit, error) {
	t := &transit{id: m.newID(), content: c}
	t.From, t.Once = from, t.id
	if p, ok := parsePath(from); ok {
		t.From = p.String()
	}
	var err error
	switch t.header, err = message.ReadHeader(c); {
	case !printable(from):
		err = errBadAddress
	case c.Size() > m.o.MessageBytes:
		err = errTooLarge
	case len(t.header.All("Received"))+len(t.header.All("Delivered-To")) >= hopsMax:
		err = errLoop
	}
	return t, err
}

// once runs accept with an idempotency key that is the same when a sender tries again, at any node. But a member or a
// trusted client may repeat on purpose: what this process has accepted of them, and gets again, keeps a key of its own.
func (m *MTA) once(t *transit, s secret, to []string, mayRepeat bool, accept func() error) error {
	if t.header.Field("Message-ID") == nil {
		return accept()
	}
	sum := sha256.New()
	if _, err := io.Copy(sum, message.Reader(t.content)); err != nil {
		return err
	}
	key := s.hash(append([]string{"once", string(sum.Sum(nil)), t.From}, slices.Sorted(slices.Values(to))...)...)
	if !mayRepeat || !m.accepted.has(key) {
		t.Once = key
	}
	err := accept()
	if err == nil && mayRepeat {
		m.accepted.add(key)
	}
	return err
}

// accepted has the keys of the last 10,000 to 20,000 such messages.
type accepted struct {
	mu           sync.Mutex
	newer, older map[string]bool
}

func (a *accepted) has(key string) bool {
	a.mu.Lock()
	defer a.mu.Unlock()
	return a.newer[key] || a.older[key]
}

func (a *accepted) add(key string) {
	a.mu.Lock()
	defer a.mu.Unlock()
	if a.newer == nil || len(a.newer) >= 10_000 {
		a.newer, a.older = map[string]bool{}, a.newer
	}
	a.newer[key] = true
}

// withPatience bounds the time for storing so many bytes: a home's line may carry only 4 Mbit/s.
func withPatience(ctx context.Context, bytes int64) (context.Context, context.CancelFunc) {
	return context.WithTimeout(ctx, patience+time.Duration(bytes>>19)*time.Second)
}

// dispatch makes each recipient's copy durable. SMTP has one answer for all recipients: if nobody takes the message the
// sender is told so, and if somebody does, the queue looks after the others.
func (m *MTA) dispatch(ctx context.Context, t *transit, r *router) error {
	var direct, later []recipient
	bytes := t.content.Size()
	for _, to := range r.recipients {
		if to.local() && (len(direct) == 0 || len(direct) < directMax && bytes < directBytes) {
			direct, bytes = append(direct, to), bytes+t.content.Size()
		} else {
			later = append(later, to)
		}
	}
	// Room is asked for before anybody gets a copy.
	var usage queue.Usage
	if len(direct) > 1 || len(later) > 0 {
		usage = m.queue.Usage()
	}
	if slices.ContainsFunc(direct, func(to recipient) bool { return !to.OneOfMany && to.overflows(usage) }) {
		return errFull
	}
	if err := t.checkRoom(usage, later); err != nil {
		return err
	}
	ctx, cancel := withPatience(ctx, bytes)
	defer cancel()
	taken := len(later) > 0
	var failure error
	var missed []recipient
	for i, err := range m.deliverAll(ctx, t, direct) {
		if err == nil {
			taken = true
			continue
		}
		to := direct[i]
		switch failure, to.Last = milder(failure, err), StatusOf(err); {
		case to.skips(err):
		case to.overflows(usage) && errors.Is(err, errFull):
			missed = append(missed, to)
			m.trace(Event{ID: t.id, Step: Failed, To: to.Address, Status: to.Last})
		case to.overflows(usage):
			return err
		default:
			later = append(later, to)
		}
	}
	if !taken {
		return failure
	}
	if err := m.tellMissed(ctx, r.view, missed, m.o.Now()); err != nil {
		return err
	}
	return m.enqueue(ctx, t, r.secret, later)
}

// skips tells that a member of a group has no use for its mail.
func (r *recipient) skips(err error) bool {
	return r.OneOfMany && (errors.Is(err, errNoAddress) || errors.Is(err, errNotReady))
}

func (m *MTA) deliverAll(ctx context.Context, t *transit, all []recipient) []error {
	errs := make([]error, len(all))
	if len(all) == 1 {
		errs[0] = panics.Do("mail delivery", func() error { return m.deliver(ctx, t, all[0]) })
		return errs
	}
	var together errgroup.Group
	together.SetLimit(8)
	for i, to := range all {
		together.Go(func() error {
			errs[i] = panics.Do("mail delivery", func() error { return m.deliver(ctx, t, to) })
			return nil
		})
	}
	_ = together.Wait() // each has its own error
	return errs
}

// enqueue makes one entry for the recipients that can go in one transaction.
func (m *MTA) enqueue(ctx context.Context, t *transit, s secret, all []recipient) error {
	if len(all) == 0 {
		return nil
	}
	type batch struct{ destination, via, share string }
	var entries []*queue.Entry[job]
	open := map[batch]*queue.Entry[job]{}
	for _, to := range all {
		b := batch{share: t.shareOf(to)}
		if !to.local() {
			b.destination, b.via = domainOf(to.Address), to.Via
		}
		e := open[b]
		if e == nil || len(e.Job.Recipients) == batchMax {
			e = &queue.Entry[job]{
				Destination: b.destination, Share: b.share, Background: t.background(),
				Job: job{origin: t.origin, MailFrom: t.From},
			}
			if !to.local() {
				e.Exit = cmp.Or(domainOf(b.via), t.domain)
			}
			if b.via != "" {
				e.Job.MailFrom = m.rewrite(t, s, e.Exit)
			}
			open[b], entries = e, append(entries, e)
		}
		e.Job.Recipients = append(e.Job.Recipients, to)
	}
	queued := m.o.Now() // before any attempt
	if err := m.queue.Add(ctx, t.id, t.Once, t.content, entries); err != nil {
		return err
	}
	for _, e := range entries {
		m.trace(Event{ID: t.id, Time: queued, Step: Queued, To: e.Job.Recipients[0].shown()})
	}
	return nil
}

// rewrite gives the sender with which a domain of ours forwards a message.
func (m *MTA) rewrite(t *transit, s secret, domain string) string {
	from, ok := parsePath(t.From)
	if !ok {
		return ""
	}
	return path{s.srs(t.Verdict.Answerable).Rewrite(from.local, from.domain, m.o.Now()), domain}.String()
}

// shown is what operators see of a recipient: of one elsewhere, the domain only.
func (r *recipient) shown() string {
	if r.local() {
		return r.Address
	}
	return domainOf(r.Address)
}
