package mta

import (
	"bytes"
	"cmp"
	"context"
	"fmt"
	"net/mail"

	"grange/internal/mail/message"
	"grange/internal/mail/mta/dsn"
)

// ErrNoOwnDomain reports that the association has none to write from.
var ErrNoOwnDomain = dsn.New(550, "5.3.5 the association has no mail domain")

// SystemMail is a message that the cluster writes itself, such as an alert.
type SystemMail struct {
	To []string
	// Content must have a From at a domain of ours.
	Content message.Content
	// Once is an idempotency key, or empty.
	Once string
	// Quiet keeps a failure out of the status and the alerts.
	Quiet bool
}

// Send queues system mail, and returns its id for [MTA.AwaitOutcome]. The envelope sender is an address of the cluster
// at the domain of From. A failure is traced, and shown by [MTA.Undelivered].
func (m *MTA) Send(ctx context.Context, s SystemMail) (id string, err error) {
	if s.Quiet {
		return m.sendSystemMail(ctx, s, quietMail)
	}
	return m.sendSystemMail(ctx, s, watchedMail)
}

func (m *MTA) sendSystemMail(ctx context.Context, s SystemMail, kind systemMailKind) (id string, err error) {
	err = m.generate(ctx, s.To, s.Content, s.Once, func(t *transitMessage, r *router) {
		asSystemMail(kind)(t, r)
		t.system = true
		id = t.id
	})
	return id, err
}

// Notify is Send for a message to one recipient, from the postmaster of the association under a name.
func (m *MTA) Notify(ctx context.Context, name string, draft message.Draft, once string) error {
	v, err := m.o.Catalog.Read(ctx)
	if err != nil {
		return err
	}
	domain, err := mainDomain(v)
	if domain == "" {
		return cmp.Or(err, error(ErrNoOwnDomain))
	}
	content, err := m.composeFromPostmaster(name, domain, draft)
	if err != nil {
		return err
	}
	notice := SystemMail{To: []string{draft.To[0].Address}, Content: content, Once: once}
	_, err = m.sendSystemMail(ctx, notice, memberNotice)
	return err
}

// Cause is the member on whose account a notice is sent.
type Cause struct {
	Person string // her id
	// Automatic notices count with her forwards and automatic replies, apart from what she writes.
	Automatic bool
}

// NotifyFor is Notify for a message that a member causes. If it leaves the cluster, it counts against her limits, and
// may be refused with ErrLimit or ErrStopped.
func (m *MTA) NotifyFor(ctx context.Context, by Cause, name string, draft message.Draft, once string) error {
	v, err := m.o.Catalog.Read(ctx)
	if err != nil {
		return err
	}
	if domain, err := mainDomain(v); domain == "" {
		return cmp.Or(err, error(ErrNoOwnDomain))
	}
	r, err := m.newRouter(ctx)
	if err != nil {
		return err
	}
	r.relays = true
	if err := r.add(draft.To[0].Address); err != nil {
		return err
	}
	if by.Automatic {
		err = m.chargeAutomatic(ctx, r.view, by.Person, countLeaving(r.recipients))
	} else {
		err = m.charge(ctx, r.view, by.Person, by.Person, countLeaving(r.recipients))
	}
	if err != nil {
		return err
	}
	return m.Notify(ctx, name, draft, once)
}

func (m *MTA) composeFromPostmaster(name, domain string, draft message.Draft) (message.Content, error) {
	draft.From = &mail.Address{Name: name, Address: "postmaster@" + domain}
	draft.Date = m.o.Now()
	draft.Fields = map[string]string{"Auto-Submitted": "auto-generated"}
	var out bytes.Buffer
	if err := draft.Write(&out); err != nil {
		return nil, fmt.Errorf("write message: %w", err)
	}
	return bytes.NewReader(out.Bytes()), nil
}
