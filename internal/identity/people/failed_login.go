package people

import (
	"context"
	"errors"
	"net/netip"
)

// Services at which a login can fail, beside the purposes of app passwords.
const (
	ServiceConsole   = "console"
	ServiceShareLink = "share-link"
	ServiceSite      = "site"
)

// FailedLogin is a wrong secret, or one that was not checked because of earlier failures. It holds nothing that the
// client typed: people type passwords into the field for the name.
type FailedLogin struct {
	Client  netip.Addr
	Service string
	// Person is the login name of the account; "": there is no such account, or the secret is not a person's.
	Person    string
	Throttled bool
}

func (s *People) reportFailure(f FailedLogin) {
	if s.o.LoginFailed != nil {
		f.Client = f.Client.Unmap().WithZone("")
		s.o.LoginFailed(f)
	}
}

// checkGuess runs isRight under the throttle. The error is a *SlowError, or that of ctx or isRight.
func (s *People) checkGuess(ctx context.Context, g guess, isRight func() (bool, error)) (bool, error) {
	admitted, err := s.throttle.admit(ctx, g)
	if err != nil {
		return false, err
	}
	outcome := guessUnchecked
	defer func() { admitted.finish(outcome) }()
	right, err := isRight()
	if err != nil {
		return false, err
	}
	outcome = guessWrong
	if right {
		outcome = guessRight
	}
	return right, nil
}

// checkLogin is checkGuess, and reports a failure.
func (s *People) checkLogin(
	ctx context.Context, g guess, failure FailedLogin, isRight func() (bool, error),
) (bool, error) {
	right, err := s.checkGuess(ctx, g, isRight)
	_, failure.Throttled = errors.AsType[*SlowError](err)
	if !right && (err == nil || failure.Throttled) {
		failure.Client = g.client
		s.reportFailure(failure)
	}
	return right, err
}

// SharedPassword is a password that a visitor gives for something other than an account.
type SharedPassword struct {
	Service string // ServiceShareLink or ServiceSite
	Target  string // which link or site; it is not logged
	Client  netip.Addr
	Given   string
}

// CheckSharedPassword runs isRight under the throttle of logins, and reports a failure as they do. The error is a
// *SlowError, or that of isRight.
func (s *People) CheckSharedPassword(
	ctx context.Context, p SharedPassword, isRight func() (bool, error),
) (bool, error) {
	g := guess{account: p.Service + " " + p.Target, client: p.Client, secret: p.Given}
	return s.checkLogin(ctx, g, FailedLogin{Service: p.Service}, isRight)
}

// Try rate-limits an action by its failures: attempt tells whether it succeeded. what names the action, and contains a
// space. The error is a *SlowError, or that of attempt.
func (s *People) Try(ctx context.Context, what string, client netip.Addr, attempt func() (bool, error)) (bool, error) {
	return s.checkGuess(ctx, guess{account: what, client: client}, attempt)
}
