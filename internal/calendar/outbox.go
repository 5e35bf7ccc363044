package calendar

import (
	"cmp"
	"context"
	"errors"
	"slices"
	"time"

	"golang.org/x/sync/errgroup"

	"grange/internal/calendar/ical"
	"grange/internal/lib/panics"
	"grange/internal/mail/mta"
	"grange/internal/store"
	"grange/internal/store/db"
)

// method is what a message is for (RFC 5546, 1.4).
type method string

const (
	request method = "REQUEST"
	reply   method = "REPLY"
	cancel  method = "CANCEL"
	// These two stay within the association: what the other attendees have answered, and that a message did not arrive.
	answers     method = "X-ANSWERS"
	undelivered method = "X-UNDELIVERED"
)

const (
	// flushTime is how long a request delivers what it has posted. After takeOver, its node counts as dead.
	flushTime = 20 * time.Second
	takeOver  = 2 * time.Minute
	giveUp    = 3 * 24 * time.Hour
)

// outgoing is a message in the outbox. Its body is the event.
type outgoing struct {
	Method method `json:"method"`
	// From is the party in whose name it goes, and By the person whose mail address and limits it uses.
	From   string    `json:"from"`
	By     string    `json:"by,omitempty"`
	To     []string  `json:"to"` // who has not got it yet
	Update bool      `json:"update,omitempty"`
	Stamp  int64     `json:"stamp"`
	Posted time.Time `json:"posted"`
}

// post puts a message into the outbox.
func (t *step) post(out outgoing, calendar *ical.Component) {
	calendar = ical.Clone(calendar)
	scrub(calendar)
	for _, part := range calendar.Children {
		if part.Name != "VTIMEZONE" {
			ical.SetValue(part, "DTSTAMP", t.now.Format(ical.UTCLayout))
		}
	}
	out.By, out.Stamp, out.Posted = t.by, t.stamp(), t.now
	m := db.Row[framed[outgoing]]{Key: numbered(out.Stamp), Value: &framed[outgoing]{&out, ical.Encode(calendar)}}
	outboxRows.Put(t.txn, m.Key, m.Value)
	t.posted = append(t.posted, m)
	t.Outgoing++
}

var outboxRows = framedTable[outgoing](outboxKeys)

// outbox delivers what an owner has posted. Draining it takes over what a request has left.
func (s *Service) outbox(from Owner) db.Outbox[framed[outgoing]] {
	return db.Outbox[framed[outgoing]]{
		Table: outboxRows, Timeout: flushTime,
		Due: func(m *framed[outgoing]) bool { return s.o.Now().Sub(m.meta.Posted).Abs() > takeOver },
		Deliver: func(ctx context.Context, _ string, m *framed[outgoing]) error {
			return cmp.Or(s.send(ctx, from, m.meta, m.body), db.SkipWrite)
		},
	}
}

// send delivers a message of an outbox, and leaves it there for those who could not be reached now.
func (s *Service) send(ctx context.Context, from Owner, out *outgoing, body []byte) error {
	failures := make([]error, len(out.To))
	var together errgroup.Group
	together.SetLimit(min(8, 1+ObjectMax/(4*len(body)+1)))
	for i, address := range out.To {
		together.Go(func() error {
			failures[i] = panics.Do("calendar outbox", func() error { return s.sendOrReport(ctx, out, address, body) })
			return failures[i]
		})
	}
	failed := together.Wait()
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), flushTime) // else the others get it again
	defer cancel()
	return errors.Join(failed, s.change(ctx, from, nil, func(t *step) error {
		key := outboxKeys + numbered(out.Stamp)
		left, _, err := read[outgoing](ctx, t.account, key)
		if left == nil {
			return err
		}
		left.To = slices.DeleteFunc(left.To, func(address string) bool {
			i := slices.Index(out.To, address)
			return i >= 0 && failures[i] == nil
		})
		if t.set(key, frame(left, body)); len(left.To) == 0 {
			t.set(key, nil)
			t.Outgoing--
		}
		return nil
	}))
}

// sendOrReport is nil when there is nothing more to do for a recipient.
func (s *Service) sendOrReport(ctx context.Context, out *outgoing, address string, body []byte) error {
	if err := ctx.Err(); err != nil {
		return err
	}
	event, err := ical.ParseObject(body)
	if err != nil {
		return unlessFinal(err)
	}
	who := s.parties(ctx)
	to := who.of(address)
	if out.Method != reply {
		event = who.viewOf(event, to.id)
	}
	m := &message{Method: out.Method, From: out.From, To: address, Stamp: out.Stamp, event: event}
	switch {
	case who.err != nil || organizerOf(event) == nil:
		return who.err
	case to.inside():
		err = panics.Do("calendar outbox", func() error { return s.deliver(ctx, to, m) })
	case out.Method != answers:
		err = panics.Do("calendar outbox", func() error { return s.mail(ctx, out, address, copyOf(event)) })
	}
	if err == nil || unlessFinal(err) != nil && (s.o.Now().Sub(out.Posted) < giveUp || !s.o.Store.TimeConfirmed()) {
		return err
	}
	sender, err := s.owner(out.From)
	if err == nil && (out.Method == request || out.Method == reply) {
		m.Method, m.From = undelivered, to.id
		err = s.deliver(ctx, party{id: sender.ID, owner: sender}, m)
	}
	return unlessFinal(err)
}

// unlessFinal drops an error that another try would bring again.
func unlessFinal(err error) error {
	if err == nil || isRefusal(err) || errors.Is(err, store.ErrQuota) || mta.StatusOf(err).Permanent() {
		return nil
	}
	return err
}
