package mta

import (
	"cmp"
	"context"
	"fmt"
	"io"
	"net/netip"
	"strings"
	"time"

	"grange/internal/mail/mailbox"
	"grange/internal/mail/message"
	"grange/internal/mail/mta/dsn"
)

// Envelope is what another server says about a message, and how it is connected.
type Envelope struct {
	Client netip.Addr
	Hello  string
	TLS    bool
	// Trusted: the operator vouches for the client, so it is not looked up or greylisted.
	Trusted bool
	// LMTP: the client is the association's own mail server, and has done all the checking.
	LMTP bool

	From string // empty: the null sender
	To   []string
}

var errJunkForward = dsn.New(550, "5.7.1 the message looks like spam, and is not forwarded")

// Receive takes a message from another server, and gives the id of its trace, also with an error.
func (m *MTA) Receive(ctx context.Context, e Envelope, c message.Content) (id string, err error) {
	t, err := m.begin(e.From, c)
	e.Hello = token(e.Hello)
	event := Event{ID: t.id, Time: m.o.Now(), Step: Received, From: domainOf(e.From), Server: e.Client.String()}
	defer func() { m.traceOutcome(event, err) }()
	if err != nil {
		return t.id, err
	}
	r, err := m.newRouter(ctx)
	if err != nil {
		return t.id, err
	}
	r.bounce, r.header, event.MessageID = e.From == "", t.header, r.secret.messageID(t.header.Get("Message-ID"))
	if err := r.add(e.To...); err != nil {
		return t.id, err
	}
	event.To = e.To[0]
	return t.id, m.once(t, r.secret, e.To, e.Trusted, func() error { return m.admit(ctx, &e, t, r) })
}

// admit judges a message whose recipients are known, and dispatches it.
func (m *MTA) admit(ctx context.Context, e *Envelope, t *transit, r *router) error {
	j, err := m.judge(ctx, e, t, r.secret)
	if err != nil {
		return err
	}
	if t.Verdict = j.Verdict; !e.LMTP {
		t.content = message.EditFields(t.content, t.header, m.disarm)
	}
	t.content = prepend(j.fields+m.receivedField(e, j.reverseName, t.id), t.content)
	if j.refusal != nil {
		m.rate(j, true)
		m.keepRejected(ctx, t, r.recipients, j.refusal)
		return j.refusal
	}
	// Forwarding junk would cost us our good name.
	if countLeaving(r.recipients) > 0 && (j.Junk || m.o.IsJunk != nil && m.o.IsJunk(ctx, t.content)) {
		if err := r.keepHere(e.To); err != nil {
			return err
		}
	}
	if err := m.chargeForwards(ctx, r); err != nil {
		return err
	}
	if err := m.dispatch(ctx, t, r); err != nil {
		return err
	}
	m.rate(j, t.junked.Load())
	m.readTLSReport(t, r.reports)
	if r.bounce && len(r.recipients) == 1 {
		m.warn(ctx, "bounces", m.countBounce(ctx, r.view, t, r.recipients[0]))
	}
	return nil
}

func leaves(to recipient) bool { return !to.local() }

// token makes a stranger's word harmless in a field.
func token(text string) string {
	return cmp.Or(strings.Map(func(r rune) rune {
		if r <= ' ' || r > '~' || strings.ContainsRune(`()<>;"\=,@`, r) {
			return '_'
		}
		return r
	}, text[:min(len(text), 255)]), "unknown")
}

// receivedField is that of RFC 5321, 4.4, with the protocols of RFC 3848.
func (m *MTA) receivedField(e *Envelope, reverseName, id string) string {
	protocol, ip := "ESMTP", e.Client.String()
	if e.LMTP {
		protocol = "LMTP"
	}
	if e.TLS {
		protocol += "S"
	}
	if e.Client.Is6() {
		ip = "IPv6:" + ip
	}
	return fmt.Sprintf("Received: from %s (%s [%s])\r\n\tby %s (Grange) with %s id %s;\r\n\t%s\r\n", e.Hello,
		token(reverseName), ip, m.o.Host, protocol, id, m.o.Now().UTC().Format(time.RFC1123Z))
}

// disarm renames an Authentication-Results field that claims to be ours (RFC 8601, 5).
func (m *MTA) disarm(f message.Field) message.Field {
	if !f.Is("Authentication-Results") {
		return f
	}
	var server []rune // what stands before the first semicolon, outside of comments
	depth, escaped := 0, false
	for _, r := range strings.ToLower(f.Text()) {
		if r == ';' && depth == 0 {
			break
		}
		switch plain := !escaped; {
		case plain && r == '(':
			depth++
		case plain && r == ')':
			depth = max(0, depth-1)
		case depth == 0 && r != '\\':
			server = append(server, r)
		}
		escaped = !escaped && r == '\\'
	}
	if strings.Contains(string(server), m.o.Host) {
		return append(message.Field("X-Untrusted-"), f...)
	}
	return f
}

// Strangers must not fill a mailbox with what we refuse.
const (
	rejectedPerDay = 20
	rejectedBytes  = 32 << 10
)

// keepRejected shows the recipients the beginning of a refused message, in case that it was a mistake.
func (m *MTA) keepRejected(ctx context.Context, t *transit, all []recipient, why *dsn.Status) {
	ctx, cancel := context.WithTimeout(ctx, patience)
	defer cancel()
	today := rejections.at(m.o.Now())
	beginning := prepend("X-Rejected: "+why.Error()+"\r\n",
		io.NewSectionReader(t.content, 0, min(t.content.Size(), rejectedBytes)))
	for _, to := range all {
		if !to.local() || to.OneOfMany && to.Mailbox.Group == "" || !m.strangers.Allow() {
			continue
		}
		room := false
		err := update(ctx, m, today, to.Mailbox.id(), func(kept *int) bool {
			*kept++
			room = *kept <= rejectedPerDay
			return room
		})
		if err == nil && room {
			// It is refused whether or not this works. Its key differs, since it may be accepted another time.
			_ = m.o.Mailboxes.Deliver(ctx, to.Mailbox.mailbox(), mailbox.Delivery{
				Role: mailbox.Rejected, NewMessage: mailbox.NewMessage{Content: beginning, Once: "rejected " + t.Once},
			})
		}
	}
}
