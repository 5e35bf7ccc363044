package mta

import (
	"bytes"
	"context"
	"errors"
	"net/mail"
	"strings"
	"time"

	"grange/internal/cluster/catalog"
	"grange/internal/identity/people"
	"grange/internal/lib/phrase"
	"grange/internal/mail/mailbox"
	"grange/internal/mail/message"
	"grange/internal/mail/mta/dsn"
	"grange/internal/mail/mta/queue"
)

// A full mailbox must not stop the mail of its groups, and cannot be waited for without end. So its copies wait in a
// share of the queue of their own, and its owner is told of those that are given up.

var errStaysFull = dsn.New(552, "5.2.2 "+errFull.Text)

// overflows tells that no more may wait for the mailbox of a recipient.
func (r *recipient) overflows(u queue.Usage) bool {
	return u.Shares[mailboxShare(r.Mailbox)].Fills(roomPerMailbox)
}

// waitApart moves a copy for a full mailbox out of its group's entry, which would else take the room of the group for
// days. It gives the status that the recipient has in that entry.
func (m *MTA) waitApart(ctx context.Context, c *claim, t *transitMessage, to recipient) *dsn.Status {
	to.Last = errFull
	if u := m.queue.Usage(); to.overflows(u) || t.checkRoom(u, []recipient{to}) != nil {
		return errStaysFull
	}
	j := c.Job
	j.Recipients, j.Attempts = []recipient{to}, j.Attempts+1
	if err := c.Split(ctx, to.Mailbox.id(), mailboxShare(to.Mailbox), j, firstPause); err != nil {
		m.warn(ctx, "queue", err)
		return errFull
	}
	m.trace(Event{ID: c.Message, Step: Deferred, To: to.Address, Status: errFull})
	return dsn.New(250, "2.0.0 it waits in an entry of its own")
}

// tellMissed puts a note into each mailbox whose copy is given up because it is full. One note stands for all that came
// for an address on a day. It has no word of the sender's, since it passes the quota and the junk filter.
func (m *MTA) tellMissed(ctx context.Context, v catalog.View, failed []recipient, arrived time.Time) error {
	arrived = arrived.UTC()
	for _, to := range failed {
		if !to.local() || to.Last.Enhanced != errFull.Enhanced && to.Last.Enhanced != errStaysFull.Enhanced {
			continue
		}
		p, _ := parsePath(to.Address)
		owner, _ := people.Snapshot{View: v}.Person(to.Mailbox.Person) // nil for a group
		say := func(p phrase.Phrase) string { return m.languageOf(owner).SentenceOr(&p, phrase.Sentence(p.String())) }
		note := message.Draft{
			From: &mail.Address{Address: "postmaster@" + p.domain}, Date: m.o.Now(),
			Subject: strings.TrimSuffix(say(phrase.New("dsn.missed-subject")), "."),
			Text:    say(phrase.New("dsn.missed", p.base(), arrived)),
			Fields:  map[string]string{"Auto-Submitted": "auto-generated"},
		}
		var text bytes.Buffer
		if err := note.Write(&text); err != nil {
			return err
		}
		err := fromMailbox(m.o.Mailboxes.Deliver(ctx, to.Mailbox.mailbox(), mailbox.Delivery{
			DespiteQuota: true, NewMessage: mailbox.NewMessage{
				Content: bytes.NewReader(text.Bytes()), Once: "missed " + p.base() + " " + arrived.Format(time.DateOnly),
			},
		}))
		if _, refused := errors.AsType[*dsn.Status](err); err != nil && !refused { // else only the trace tells
			return err
		}
	}
	return nil
}
