package mta

import (
	"context"
	"errors"
	"log/slog"
	"strings"

	"grange/internal/mail/mailbox"
	"grange/internal/mail/mailbox/filter"
	"grange/internal/mail/message"
	"grange/internal/mail/mta/dsn"
)

// Arrival is a message at the door of one mailbox.
type Arrival struct {
	ID    string // for its trace
	Owner mailbox.Owner
	// From and To are those of the envelope. From is empty for a bounce; To may have a plus, or be a group's.
	From, To string
	// Content is the message with all our fields before it.
	Content message.Content
	Verdict Verdict
	// Once is the idempotency key of this delivery. It is never empty.
	Once string

	transit   *transit
	oneOfMany bool
}

// deliverLocally is the one way into a mailbox for accepted mail. It tells whether the message was taken for junk,
// which counts for the sender's reputation. It may be called again for the same arrival.
func (m *MTA) deliverLocally(ctx context.Context, a *Arrival) (junk bool, err error) {
	ours := a.transit.Person != "" || a.From == "" && a.Verdict.Trusted
	junk = a.Verdict.Junk || !ours && m.o.IsJunk != nil && m.o.IsJunk(ctx, a.Content)
	in := &filter.Arrival{
		NewMessage: mailbox.NewMessage{Content: a.Content, Once: a.Once}, Owner: a.Owner, From: a.From, To: a.To, Junk: junk,
		Forward: func(ctx context.Context, to, issuer string) error { return m.Forward(ctx, a, to, issuer) },
	}
	if a.Verdict.Answerable {
		in.Reply = func(ctx context.Context, answer message.Content) error { return m.Reply(ctx, a, answer) }
	}
	out, err := m.filter.Deliver(ctx, in)
	if out.Trouble != nil { // what it says may be words of the message
		m.o.Logger.LogAttrs(ctx, slog.LevelInfo, "a rule of a mailbox failed: the message was kept", slog.String("id", a.ID))
	}
	if err == nil && out.Rejected && !a.oneOfMany {
		err = dsn.New(550, "5.7.1 refused by the recipient: "+out.Reason)
	}
	if err == nil && !junk && !out.Rejected && a.Owner.Person != "" && m.o.Arrived != nil {
		author, ok := authorOf(a.transit.header)
		err = m.o.Arrived(ctx, a.Owner.Person, a.Content, ours || ok && a.Verdict.Authenticated == author.domain)
	}
	return junk, err
}

// deliver gives one mailbox its copy.
func (m *MTA) deliver(ctx context.Context, t *transit, to recipient) error {
	fields := "Return-Path: <" + t.From + ">\r\nDelivered-To: " + to.Address + "\r\n"
	if to.List != "" && t.header.Field("List-Id") == nil { // RFC 2919, RFC 2369
		fields += "List-Id: <" + strings.Replace(to.List, "@", ".", 1) + ">\r\nList-Post: <mailto:" + to.List + ">\r\n"
	}
	if to.List != "" && t.header.Field("Reply-To") == nil {
		fields += "Reply-To: <" + to.List + ">" + m.outsider(t, to.List) + "\r\n"
	}
	junk, err := m.deliverLocally(ctx, &Arrival{
		ID: t.id, Owner: to.Mailbox.mailbox(), From: t.From, To: to.Address, Content: prepend(fields, t.content),
		Verdict: t.Verdict, Once: t.Once, transit: t, oneOfMany: to.OneOfMany,
	})
	if err != nil {
		return fromMailbox(err)
	}
	step := Delivered
	if junk {
		step = Junked
		t.junked.Store(true)
	}
	m.trace(Event{ID: t.id, Step: step, To: to.Address})
	return nil
}

// outsider continues the Reply-To of a group's mail with the author, unless she gets the answer as a member.
func (m *MTA) outsider(t *transit, list string) string {
	v := m.o.Catalog.View()
	if p, err := activeMember(v, t.Person); err == nil && mayWriteAs(v, p, list) == nil {
		return ""
	}
	if author, ok := authorOf(t.header); ok {
		return ", <" + author.String() + ">"
	}
	return ""
}

func (o Owner) mailbox() mailbox.Owner { return mailbox.Owner{Person: o.Person, Group: o.Group} }

var (
	errFull     = dsn.New(452, "4.2.2 the mailbox is full")
	errNotReady = dsn.New(450, "4.2.0 the mailbox is not ready: its owner has never logged in")
	errLater    = dsn.New(451, "4.3.0 the message cannot be stored safely now: try again later")
)

func fromMailbox(err error) error {
	switch {
	case errors.Is(err, mailbox.ErrNoMailbox):
		return errNoAddress
	case errors.Is(err, mailbox.ErrNoKey):
		return errNotReady
	case errors.Is(err, mailbox.ErrQuota) || errors.Is(err, mailbox.ErrLimit):
		return errFull
	}
	return err
}

// StatusOf is what the sender is told of an error. What is not meant for him stays private, and has him try again.
func StatusOf(err error) *dsn.Status {
	if s, ok := errors.AsType[*dsn.Status](err); ok {
		return s
	}
	return errLater
}
