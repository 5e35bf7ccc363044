package auth

import (
	"crypto/sha256"
	"errors"
	"fmt"
	"io"
	"net/http"
	"time"

	"grange/internal/lib/admission"
	"grange/internal/netx/content"
	"grange/internal/netx/sigv4"
)

var (
	// ErrBodyTooLong reports a body beyond BodyLimits.Max.
	ErrBodyTooLong = errors.New("identity: the body is too long")
	// ErrBodyBroken reports a body that ended early.
	ErrBodyBroken = errors.New("identity: the body ended early")
	// ErrOtherBody reports a body that is not the one that was signed.
	ErrOtherBody = errors.New("identity: the body is not the one that was signed")
	// ErrBodyInChunks reports a body that is signed in chunks, as those of large uploads are.
	ErrBodyInChunks = errors.New("identity: the body is signed in chunks")
)

// BodyLimits are what a client may take for a body.
type BodyLimits struct {
	Max  int64         // bytes
	Idle time.Duration // for which it may stand still
}

// ReadBody reads the body of a request that was signed in as a whole, and holds it against the signature: SignIn alone
// says nothing about it. Its bytes are taken from the share. The errors are those above, and admission.ErrBusy.
func ReadBody(
	w http.ResponseWriter, r *http.Request, signed *sigv4.Result, share *admission.Share, l BodyLimits,
) ([]byte, error) {
	if r.ContentLength > l.Max {
		return nil, ErrBodyTooLong
	}
	in := content.NewIncoming(http.NewResponseController(w), l.Idle)
	body, err := io.ReadAll(share.Reader(in.From(http.MaxBytesReader(w, r.Body, l.Max))))
	_, long := errors.AsType[*http.MaxBytesError](err)
	switch {
	case errors.Is(err, admission.ErrBusy):
		return nil, err
	case long:
		return nil, ErrBodyTooLong
	case err != nil:
		return nil, fmt.Errorf("%w: %w", ErrBodyBroken, err)
	}
	switch signed.Payload {
	case sigv4.PayloadUnsigned:
		return body, nil
	case sigv4.PayloadHash:
		if sha256.Sum256(body) == signed.PayloadSHA256 {
			return body, nil
		}
		return nil, ErrOtherBody
	default:
		return nil, ErrBodyInChunks
	}
}
