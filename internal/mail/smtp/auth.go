package smtp

import (
	"context"
	"errors"
	"slices"
	"strings"
	"time"

	"github.com/emersion/go-sasl"
	gosmtp "github.com/emersion/go-smtp"

	"grange/internal/identity/auth/bearer"
	"grange/internal/identity/people"
	"grange/internal/lib/admission"
	"grange/internal/lib/quorum"
	"grange/internal/mail/mailbox"
	"grange/internal/mail/message"
	"grange/internal/mail/mta/dsn"
)

var (
	errLogInFirst = dsn.New(530, "5.7.0 log in first")
	errRevoked    = dsn.New(530, "5.7.0 this login holds no more")
	errPassword   = dsn.New(535, "5.7.8 the name or the password is wrong")
	errLogInLater = dsn.New(454, "4.7.0 the password cannot be checked now: try again later")
)

// loginTimeout is how long a client waits for the check of its login, during an election for example.
const loginTimeout = 20 * time.Second

// AuthMechanisms implements gosmtp.AuthSession.
func (s *session) AuthMechanisms() []string {
	if s.Mode != Submission {
		return nil
	}
	return append([]string{sasl.Plain, sasl.Login}, bearer.Mechanisms(s.Issuer)...)
}

// Auth implements gosmtp.AuthSession (RFC 4954).
func (s *session) Auth(mechanism string) (sasl.Server, error) {
	switch {
	case s.Mode != Submission:
		return nil, gosmtp.ErrAuthUnsupported
	case mechanism == sasl.Plain:
		return sasl.NewPlainServer(func(as, name, password string) error {
			if as != "" && as != name {
				return gosmtp.ErrAuthFailed
			}
			return s.logIn(people.Attempt{Name: name, Password: password})
		}), nil
	case mechanism == sasl.Login:
		return &loginMechanism{session: s}, nil
	case slices.Contains(bearer.Mechanisms(s.Issuer), mechanism):
		return &bearerMechanism{session: s, name: mechanism}, nil
	}
	return nil, gosmtp.ErrAuthUnknownMechanism
}

// loginMechanism is LOGIN, which never became a standard. Outlook knows no other.
type loginMechanism struct {
	session *session
	name    []byte
}

func (l *loginMechanism) Next(response []byte) (challenge []byte, done bool, err error) {
	switch {
	case l.name != nil:
		return nil, true, l.session.logIn(people.Attempt{Name: string(l.name), Password: string(response)})
	case response == nil:
		return []byte("Username:"), false, nil
	}
	l.name = response
	return []byte("Password:"), false, nil
}

func (s *session) logIn(a people.Attempt) error {
	a.Client = s.conn.client
	a.Agent = "SMTP"
	return s.serve(func(ctx context.Context) error {
		ctx, cancel := context.WithTimeout(ctx, loginTimeout)
		defer cancel()
		err := s.checkLogin(ctx, a)
		switch {
		case err == nil:
			admission.Permit(ctx)
			return nil
		case errors.Is(err, quorum.ErrUnavailable): // not the client's mistake
			return errLogInLater
		case s.conn.mistakes(mistakesMax / 4):
			return errMistakes
		case errors.Is(err, people.ErrRefused) || errors.Is(err, people.ErrKeyClosed):
			return errPassword
		}
		return errLogInLater
	})
}

// applicationLogin is the name and password with which an application has logged in.
type applicationLogin struct{ name, password string }

// checkLogin gives the session the login of a member or of an application.
func (s *session) checkLogin(ctx context.Context, a people.Attempt) (err error) {
	if s.Applications != nil && a.Token == "" && strings.Contains(a.Name, ":") {
		if err = s.Applications(ctx, a.Name, a.Password); err == nil {
			s.application = &applicationLogin{a.Name, a.Password}
		}
		return err
	}
	login, err := s.Mailboxes.LogIn(ctx, a)
	if err == nil {
		s.login = login
	}
	return err
}

// submitForApplication checks the password again, which may have been replaced since the login.
func (s *session) submitForApplication(ctx context.Context, t *transaction, content message.Content) error {
	err := s.Applications(ctx, t.application.name, t.application.password)
	if errors.Is(err, people.ErrRefused) {
		return errRevoked
	}
	if err != nil {
		return err
	}
	return outcome(s.MTA.SubmitForApplication(ctx, t.application.name, t.To, content))
}

// holds is asked before and after each message, so that a password that was taken back sends nothing more.
func holds(ctx context.Context, l *mailbox.Login) error {
	if l == nil {
		return errLogInFirst
	}
	ctx, cancel := context.WithTimeout(ctx, loginTimeout)
	defer cancel()
	err := l.Holds(ctx)
	if errors.Is(err, people.ErrRefused) {
		return errRevoked
	}
	admission.Permit(ctx)
	return err
}
