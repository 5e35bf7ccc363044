package mta_test

import (
	"net/netip"
	"strings"
	"testing"

	"grange/internal/identity/people"
	"grange/internal/mail/mailbox"
	"grange/internal/mail/mailbox/mailboxtest"
	"grange/internal/mail/mta"
	"grange/internal/mail/mta/mtatest"
)

var operator = mailboxtest.Operator

// world has the member ada@example.org, and the server of far.test.
type world struct {
	*mtatest.World
	t   *testing.T
	ada *people.Person
	box *mailbox.Mailbox
	far *mtatest.Server
	dns *mtatest.DNS
}

func newWorld(t *testing.T, options ...func(*mta.Options)) *world {
	t.Parallel()
	return populate(t, mtatest.New(t, options...))
}

func populate(t *testing.T, on *mtatest.World) *world {
	w := &world{World: on, t: t, dns: on.Internet.DNS, far: on.Internet.Server("far.test")}
	w.ada, w.box = w.Member("ada")
	return w
}

// beside is another node on the same store.
func (w *world) beside(name string) *world {
	other := *w
	other.World = mtatest.On(w.t, w.World.World, w.Internet, func(o *mta.Options) { o.Node = name })
	return &other
}

func letter(from string, fields ...string) string {
	return strings.Join(append(fields, "From: <"+from+">", "Subject: Harvest", "", "The plums are ripe.", ""), "\r\n")
}

// forger is an address that no SPF record allows. Nothing connects to it.
var forger = netip.MustParseAddr("203.0.113.66")

func (w *world) receive(client netip.Addr, from, text string, to ...string) error {
	e := mta.Envelope{Client: client, Hello: "mx.far.test", From: from, To: to}
	_, err := w.MTA.Receive(w.t.Context(), e, strings.NewReader(text))
	return err
}

// fromFar receives a genuine letter of zoe@far.test.
func (w *world) fromFar(to ...string) error {
	return w.receive(w.far.IP, "zoe@far.test", letter("zoe@far.test"), to...)
}

func (w *world) submit(p *people.Person, from, text string, to ...string) error {
	_, err := w.MTA.Submit(w.t.Context(), p, from, to, strings.NewReader(text))
	return err
}

func (w *world) adaWrites(to ...string) error {
	return w.submit(w.ada, "ada@example.org", letter("ada@example.org"), to...)
}

// retry tries all that waits, and gives what is left.
func (w *world) retry() []mta.Waiting {
	w.t.Helper()
	w.Must(errOf(w.MTA.Retry(w.t.Context(), mta.Selection{})))
	return w.Settle()
}

// publish puts into DNS what example.org should have there.
func (w *world) publish() {
	d, err := w.MTA.Domain(w.t.Context(), "example.org")
	w.Must(err)
	records, err := w.MTA.Records(d)
	w.Must(err)
	for _, r := range records {
		w.dns.Set(r.String())
	}
}

func errOf[T any](_ T, err error) error { return err }

func (w *world) refused(err error, reply string) {
	w.t.Helper()
	if err == nil || !strings.HasPrefix(mta.StatusOf(err).Error(), reply) {
		w.t.Fatalf("got %v, want %s", err, reply)
	}
}

func (w *world) denied(err error, code people.Code) {
	w.t.Helper()
	if !code.Matches(err) {
		w.t.Fatalf("got %v, want %s", err, code)
	}
}

// last wants so many, and gives the last.
func last[T any](w *world, all []T, want int) (one T) {
	w.t.Helper()
	if len(all) != want {
		w.t.Fatalf("got %d, want %d: %+v", len(all), want, all)
	}
	if want > 0 {
		one = all[want-1]
	}
	return one
}

func (w *world) inbox(want int) string {
	w.t.Helper()
	return last(w, w.Texts(w.box, "INBOX"), want)
}

// sent wants the queue to be empty, and far.test to have so many messages.
func (w *world) sent(want int) mtatest.Mail {
	w.t.Helper()
	last(w, w.Settle(), 0)
	return last(w, w.far.Mails(), want)
}

// has wants each part in a text, and none of those that begin with "!".
func (w *world) has(text string, parts ...string) {
	w.t.Helper()
	for _, part := range parts {
		if plain, absent := strings.CutPrefix(part, "!"); strings.Contains(text, plain) == absent {
			w.t.Errorf("want %q in:\n%s", part, text)
		}
	}
}

func TestMailComesAndGoes(t *testing.T) {
	w := newWorld(t)
	w.Must(w.fromFar("Ada+plums@Example.ORG"))
	w.has(w.inbox(1), "Return-Path: <zoe@far.test>\r\nDelivered-To: Ada+plums@example.org\r\n", "spf=pass",
		"+0000\r\n"+letter("zoe@far.test"))

	w.Must(w.submit(w.ada, "ada@example.org", letter("ada@example.org", "Bcc: yan@far.test"), "zoe@far.test",
		"yan@far.test", "zoe@FAR.test"))
	m := w.sent(1)
	w.has(m.Commands, "EHLO mail.example.org\nMAIL FROM:<ada@example.org>\nRCPT TO:<zoe@far.test>\n"+
		"RCPT TO:<yan@far.test>\nDATA")
	w.has(m.Wire, "DKIM-Signature:", "\nDate: ", "\nMessage-ID: <", "!yan@", letter("ada@example.org"))
}
