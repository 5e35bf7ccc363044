package smtp

import (
	"context"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"sync"
	"time"

	gosmtp "github.com/emersion/go-smtp"

	"grange/internal/identity/people"
	"grange/internal/lib/admission"
	"grange/internal/lib/barrier"
	"grange/internal/lib/spool"
	"grange/internal/mail/mailbox"
	"grange/internal/mail/message"
	"grange/internal/mail/mta"
	"grange/internal/mail/mta/dsn"
	"grange/internal/store"
)

var (
	errNotTrusted = dsn.New(554, "5.7.1 LMTP is for the clients in mail.trusted_clients")
	errNested     = dsn.New(503, "5.5.1 a sender was given already")
	errBusy       = dsn.New(451, "4.3.2 too many messages are coming in: try again later")
	errNoRoom     = dsn.New(452, "4.3.1 there is no room now: try again later")
	errCutOff     = dsn.New(451, "4.4.2 the message was cut off")
	errTooLarge   = dsn.New(552, "5.3.4 the message is too large")
	errMistakes   = dsn.New(421, "4.7.0 too many mistakes")
)

// transaction is what a client has said since MAIL.
type transaction struct {
	mta.Envelope
	size   int64 // as announced; 0: it was not
	login  *mailbox.Login
	member *people.Person // as she was at MAIL
	// application is set in place of login and member.
	application *applicationLogin

	// ctx makes all commands of the transaction share their read barriers, until end is called.
	ctx context.Context //nolint:containedctx // go-smtp calls the session once for each command, without a context
	end func()
}

// session lasts from the client's greeting to STARTTLS or the end.
type session struct {
	*Options
	conn  *conn
	smtp  *gosmtp.Conn
	login *mailbox.Login // nil: nobody
	// application is set in place of login.
	application *applicationLogin

	mu struct { // go-smtp calls Data from another goroutine for BDAT
		sync.Mutex
		open *transaction // nil: none
	}
}

func (c *conn) newSession(smtp *gosmtp.Conn) (gosmtp.Session, error) {
	s := &session{Options: &c.server.o, conn: c, smtp: smtp}
	return s, s.serve(func(context.Context) error {
		if s.Mode == LMTP && !c.trusted {
			return errNotTrusted
		}
		return nil
	})
}

// serve does the node's part of a command, whose time does not count against the client.
func (s *session) serve(work func(context.Context) error) error {
	return s.serveIn(nil, work)
}

// serveIn is serve within a transaction, which may be nil.
func (s *session) serveIn(t *transaction, work func(context.Context) error) (err error) {
	ctx := s.conn.server.Context()
	if t != nil {
		ctx = t.ctx
	}
	admission.Serve(ctx, s.conn.Conn, func(ctx context.Context) {
		if s.conn.trusted {
			admission.Permit(ctx)
		}
		if err = errMistakes; !s.conn.mistakes(0) { // go-smtp may have read more commands already
			err = work(ctx)
		}
		err = s.reply(ctx, err)
	}, func() {})
	return err
}

// reply is the one place where an error becomes an answer. go-smtp would refuse a message for good at an unknown one.
func (s *session) reply(ctx context.Context, err error) error {
	if err == nil {
		return nil
	}
	_, meant := errors.AsType[*dsn.Status](err)
	if !meant && ctx.Err() == nil && !errors.Is(err, store.ErrUnavailable) && !errors.Is(err, context.DeadlineExceeded) {
		s.Logger.LogAttrs(ctx, slog.LevelWarn, "mail was not taken: its sender is to try again", slog.Any("error", err))
	}
	status := mta.StatusOf(err)
	e := &gosmtp.SMTPError{Code: status.Code, Message: status.Text}
	_, _ = fmt.Sscanf(status.Enhanced, "%d.%d.%d", &e.EnhancedCode[0], &e.EnhancedCode[1], &e.EnhancedCode[2])
	return e
}

func (s *session) transaction() *transaction {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.mu.open
}

// setTransaction replaces it: one that was set is never changed.
func (s *session) setTransaction(t *transaction) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.mu.open = t
}

// Reset implements gosmtp.Session.
func (s *session) Reset() {
	s.endTransaction()
	s.conn.reset()
	s.smtp.Server().MaxMessageBytes = s.MessageBytes
}

func (s *session) endTransaction() {
	if t := s.transaction(); t != nil {
		s.setTransaction(nil)
		t.end()
	}
}

// Logout implements gosmtp.Session.
func (s *session) Logout() error {
	s.endTransaction()
	return nil
}

// Mail implements gosmtp.Session.
func (s *session) Mail(from string, o *gosmtp.MailOptions) error {
	_, secure := s.smtp.TLSConnectionState()
	t := &transaction{size: o.Size, login: s.login, application: s.application, Envelope: mta.Envelope{
		Client: s.conn.client, Hello: s.smtp.Hostname(), TLS: secure, Trusted: s.conn.trusted, LMTP: s.Mode == LMTP,
		From: from, UTF8: o.UTF8,
		DSN: dsn.Request{Mail: dsn.MailParameters{EnvelopeID: o.EnvelopeID, Return: string(o.Return)}},
	}}
	t.ctx, t.end = barrier.Share(s.conn.server.Context())
	err := s.serveIn(t, func(ctx context.Context) (err error) {
		if s.transaction() != nil {
			return errNested
		}
		if len(o.EnvelopeID) > maxEnvelopeIDBytes {
			return errDSNParameter
		}
		if s.Mode == Submission && s.application == nil {
			if err := holds(ctx, s.login); err != nil {
				return err
			}
			if t.member, err = s.MTA.CheckSender(ctx, s.login.Person, from); err != nil {
				return err
			}
		}
		s.setTransaction(t)
		return nil
	})
	if err != nil {
		t.end()
	}
	return err
}

// Rcpt implements gosmtp.Session.
func (s *session) Rcpt(to string, o *gosmtp.RcptOptions) error {
	t := *s.transaction() // go-smtp has seen to it that there is one
	// go-smtp refuses DATA of exactly the size that it announces (RFC 1870, 4). transfer has the exact limit.
	s.smtp.Server().MaxMessageBytes = s.MessageBytes + 1
	return s.serveIn(&t, func(ctx context.Context) error {
		if t.member != nil || t.application != nil {
			admission.Permit(ctx)
		}
		request, err := withRecipient(t.DSN, to, o)
		if err != nil {
			return err
		}
		t.DSN = request
		s.MTA.Prefetch(ctx, &t.Envelope, to)
		if t.application != nil {
			err = s.MTA.CheckApplicationRecipient(ctx, to)
		} else {
			err = s.MTA.CheckRecipient(ctx, t.member, t.From, to, t.size)
		}
		if err != nil {
			if mta.StatusOf(err).Permanent() && s.conn.mistakes(1) { // somebody is guessing addresses
				return errMistakes
			}
			return err
		}
		if t.To = append(t.To, to); len(t.To) == mta.RecipientsMax {
			s.conn.progress(1<<20, time.Time{}) // for the others, whom go-smtp tells to come again
		}
		s.setTransaction(&t)
		return nil
	})
}

// Data implements gosmtp.Session.
func (s *session) Data(r io.Reader) error {
	return s.withMessage(r, func(ctx context.Context, t *transaction, f *spool.File) error {
		if s.Mode != Submission {
			return outcome(s.MTA.Receive(ctx, t.Envelope, f))
		}
		if t.application != nil {
			return s.submitForApplication(barrier.Unshared(ctx), t, f)
		}
		if err := holds(barrier.Unshared(ctx), t.login); err != nil { // it may have been revoked since MAIL
			return err
		}
		return outcome(s.MTA.SubmitEnvelope(ctx, t.member, t.Envelope, f))
	})
}

// LMTPData implements gosmtp.LMTPSession.
func (s *session) LMTPData(r io.Reader, each gosmtp.StatusCollector) error {
	return s.withMessage(r, func(ctx context.Context, t *transaction, f *spool.File) error {
		content, err := message.Read(f) // once for all recipients
		if err != nil {
			return err
		}
		for _, to := range t.To {
			e := t.Envelope
			e.To = []string{to}
			err := outcome(s.MTA.Receive(ctx, e, content))
			if _, meant := errors.AsType[*dsn.Status](err); !meant {
				return err // for all who are left: the cluster would keep each of them waiting
			}
			each.SetStatus(to, s.reply(ctx, err))
		}
		return nil
	})
}

// outcome tells the client the id of the trace. go-smtp takes a reply of our own as an error only, also a good one.
func outcome(id string, err error) error {
	if err == nil {
		return dsn.New(250, "2.0.0 OK: queued as "+id)
	}
	if s, ok := errors.AsType[*dsn.Status](err); ok {
		return &dsn.Status{Code: s.Code, Enhanced: s.Enhanced, Text: s.Text + " (id " + id + ")"}
	}
	return err
}

// withMessage reads a message into the spool, and hands it on if it came whole.
func (s *session) withMessage(r io.Reader, take func(context.Context, *transaction, *spool.File) error) error {
	t := s.transaction()
	_, chunked := r.(*io.PipeReader)
	return s.serveIn(t, func(ctx context.Context) error {
		// go-smtp skips what is left of a message after DATA, and then calls Reset.
		skipped := 2 * s.MessageBytes
		if chunked {
			skipped = 0
		}
		defer s.conn.progress(skipped, time.Time{})
		end := s.conn.server.beginTransfer(s.conn)
		if end == nil {
			return errBusy
		}
		defer end()
		admission.Permit(ctx)
		incoming := &transfer{r: r, conn: s.conn, deadline: time.Now().Add(transferGrace)}
		defer func() { s.conn.server.spooled.Add(-incoming.held) }()
		data := &lines{r: r}
		if !chunked {
			incoming.r = data
		}
		f, err := s.Spool.Take(incoming)
		s.conn.progress(0, time.Time{}) // the time to store the message is not the client's lag
		if data.at == atEnd {
			s.conn.dismiss()
		}
		switch {
		case errors.Is(incoming.err, gosmtp.ErrDataTooLarge):
			return errTooLarge
		case incoming.err != nil:
			return errCutOff
		case errors.Is(err, spool.ErrFull):
			return errNoRoom
		case err != nil:
			return err
		}
		defer f.Close()
		// go-smtp does not notice when TLS is closed properly in the middle of the last chunk.
		if t == nil || chunked && t.TLS && incoming.last != '\n' && f.Size() < t.size {
			return errCutOff
		}
		return take(ctx, t, f)
	})
}
