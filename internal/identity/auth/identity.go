// Package auth answers who asks, for every frontend. Each way to sign in gives the same: an access.Principal, by
// which package access decides, and logs and events tell whose request it was.
package auth

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net/http"
	"time"

	"grange/internal/cluster/catalog"
	"grange/internal/netx/sigv4"
	"grange/internal/store/access"
	"grange/internal/store/access/session"
)

// Backend is what is needed of the *store.Store of a request, whose comment says what the method promises.
type Backend interface {
	Identity(ctx context.Context, accessKeyID, token string) (*access.Identity, error)
}

// Signatures sign in who signs requests to one service by AWS's rules. It may be used concurrently.
type Signatures struct {
	documents *access.Cache
	verifier  *sigv4.Verifier
	now       func() time.Time
}

// NewSignatures needs the name of the service in the settings, and their clock. The cache is for policies.
func NewSignatures(documents *access.Cache, s sigv4.Settings) *Signatures {
	return &Signatures{documents: documents, verifier: sigv4.New(s), now: s.Now}
}

// SignIn says who sent a request, which is access.Anonymous if nobody signed it, and what of the request is known to be
// true. Errors are those of sigv4.Verifier.Verify.
func (s *Signatures) SignIn(
	ctx context.Context, b Backend, r *http.Request,
) (*access.Principal, *sigv4.Result, error) {
	who := access.Anonymous
	signed, err := s.verifier.Verify(ctx, r, s.secretOf(b, &who))
	if err != nil {
		return nil, nil, err
	}
	return who, signed, nil
}

// Again says who it is that SignIn found, as of now: a request that waited for long may not be that of an active key
// any more.
func (s *Signatures) Again(
	ctx context.Context, b Backend, r *http.Request, signed *sigv4.Result,
) (*access.Principal, error) {
	const token = "X-Amz-Security-Token"
	who := access.Anonymous
	_, err := s.secretOf(b, &who)(ctx, signed.AccessKeyID, cmp.Or(r.Header.Get(token), signed.Query.Get(token)))
	return who, err
}

// SignInByForm is SignIn for the fields of a browser's POST; see sigv4.Verifier.VerifyPostPolicy.
func (s *Signatures) SignInByForm(
	ctx context.Context, b Backend, fields map[string]string,
) (*access.Principal, *sigv4.Result, error) {
	who := access.Anonymous
	signed, err := s.verifier.VerifyPostPolicy(ctx, fields, s.secretOf(b, &who))
	if err != nil {
		return nil, nil, err
	}
	return who, signed, nil
}

// secretOf looks up the secret that a signature is verified with, and notes whose it is: who that is has signed if the
// verifier says so. A key that is disabled or has expired is unknown, as on AWS.
func (s *Signatures) secretOf(b Backend, who **access.Principal) sigv4.SecretFunc {
	return func(ctx context.Context, accessKeyID, token string) (string, error) {
		found, err := b.Identity(ctx, accessKeyID, token)
		switch {
		case errors.Is(err, catalog.ErrNotFound):
			return "", sigv4.ErrUnknownKey
		case errors.Is(err, session.ErrInvalid):
			return "", sigv4.ErrInvalidToken
		case errors.Is(err, session.ErrEnded):
			return "", sigv4.ErrExpiredToken
		case err != nil:
			return "", err
		}
		*who = found.Principal(s.documents)
		if reason, ok := (*who).Usable(s.now()); !ok {
			return "", fmt.Errorf("%w: %s", sigv4.ErrUnknownKey, reason)
		}
		return found.Secret(), nil
	}
}
