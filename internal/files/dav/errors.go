package dav

import (
	"context"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"net/http"
	"strconv"
	"time"

	"grange/internal/identity/people"
	"grange/internal/lib/admission"
	"grange/internal/lib/quorum"
	"grange/internal/store"
)

// Error is a failure in the form that a client sees.
type Error struct {
	Status    int
	Condition *Element // the precondition that does not hold (RFC 4918 §16); nil: none is named
	Message   string   // for people
}

// Error implements error.
func (e *Error) Error() string { return fmt.Sprintf("dav: %d: %s", e.Status, e.Message) }

// Refuse makes an error that names no precondition.
func Refuse(status int, message string) *Error { return &Error{Status: status, Message: message} }

// Errors that every handler needs.
var (
	ErrNotFound     = Refuse(http.StatusNotFound, "There is nothing at this address.")
	ErrMethod       = Refuse(http.StatusMethodNotAllowed, "This cannot be done at this address.")
	ErrPrecondition = Refuse(http.StatusPreconditionFailed, "It is not as the request expects: it may have changed.")
	ErrTooLarge     = Refuse(http.StatusRequestEntityTooLarge, "The request is too large.")
	ErrDenied       = &Error{http.StatusForbidden, D("need-privileges"), "You may not do this."}
	ErrProtected    = &Error{http.StatusForbidden, D("cannot-modify-protected-property"), "This cannot be changed."}
	ErrFiniteDepth  = &Error{http.StatusForbidden, D("propfind-finite-depth"), "Please ask with Depth 0 or 1."}
	ErrQuota        = &Error{http.StatusInsufficientStorage, D("quota-not-exceeded"), "There is no room left."}
)

// ErrorOf is the one place where a failure becomes what the client sees. What it does not know is logged.
func (q *Request) ErrorOf(ctx context.Context, err error) *Error {
	if e, ok := errors.AsType[*Error](err); ok {
		return e
	}
	h := q.W.Header()
	switch slow, slowed := errors.AsType[*people.SlowError](err); {
	case slowed:
		h.Set("Retry-After", strconv.Itoa(int(slow.Wait.Seconds())+1))
		return Refuse(http.StatusTooManyRequests, "There were too many wrong passwords. Please wait a little.")
	case errors.Is(err, people.ErrRefused), errors.Is(err, people.ErrKeyClosed):
		h.Set("WWW-Authenticate", `Basic realm="Grange", charset="UTF-8"`)
		return Refuse(http.StatusUnauthorized, "Please give your name, and your password or an app password for files.")
	case errors.Is(err, quorum.ErrNoMajority):
		h.Set("Retry-After", "5")
		return Refuse(http.StatusServiceUnavailable, quorum.Explain(ctx))
	case q.incoming.Failed:
		return Refuse(http.StatusBadRequest, "The request broke off.")
	case errors.Is(err, store.ErrPrecondition):
		return ErrPrecondition
	case errors.Is(err, store.ErrTooLarge):
		return ErrTooLarge
	case errors.Is(err, store.ErrQuota):
		return ErrQuota
	case !errors.Is(err, admission.ErrBusy) && ctx.Err() == nil:
		q.server.o.Logger.LogAttrs(ctx, slog.LevelWarn, "a dav request failed",
			slog.String("request_id", q.ID), slog.Any("error", err))
	}
	h.Set("Retry-After", "2")
	return Refuse(http.StatusServiceUnavailable, "This cannot be done right now. Please try again.")
}

// drainTime is how long the body of a refused request is still taken.
const drainTime = 10 * time.Minute

// refuse answers with an error, and then takes the rest of a member's body. Many clients read the answer only when they
// have sent all, and would report a broken connection instead of its cause.
func (q *Request) refuse(e *Error, body io.Reader) {
	control := http.NewResponseController(q.W)
	drains := q.Person != nil && q.ProtoMajor == 1 && q.ContentLength != 0 && !q.incoming.Failed &&
		control.EnableFullDuplex() == nil
	q.sendError(e)
	if !drains || control.Flush() != nil {
		return
	}
	for end := time.Now().Add(drainTime); time.Now().Before(end); {
		if _, err := io.CopyN(io.Discard, body, 1<<20); err != nil {
			return
		}
	}
}

// sendError answers with an error.
func (q *Request) sendError(e *Error) {
	q.W.Header().Del("Content-Disposition")
	explanation := D("responsedescription")
	if q.nextcloud {
		explanation = E(nsSabre, "message") // which the apps show
	}
	mediaType, body := xmlType, q.document(D("error", e.Condition, explanation.WithText(e.Message)))
	if !q.nextcloud && e.Condition == nil {
		mediaType, body = "text/plain; charset=utf-8", []byte(e.Message+"\n")
	}
	_ = q.Send(e.Status, mediaType, body) // the client may have left
}
