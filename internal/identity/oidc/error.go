package oidc

import (
	"errors"
	"fmt"
	"log/slog"
	"net/http"

	"github.com/zitadel/oidc/v3/pkg/oidc"

	"grange/internal/lib/admission"
	"grange/internal/lib/quorum"
	"grange/internal/store"
)

// Code is the kind of an error, as clients see it.
type Code string

// The codes of RFC 6749, 4.1.2.1 and 5.2, of RFC 6750, 3.1, and of Core, 3.1.2.6.
const (
	InvalidRequest           Code = "invalid_request"
	InvalidClient            Code = "invalid_client"
	InvalidGrant             Code = "invalid_grant"
	InvalidScope             Code = "invalid_scope"
	InvalidToken             Code = "invalid_token"
	UnsupportedGrantType     Code = "unsupported_grant_type"
	UnsupportedResponseType  Code = "unsupported_response_type"
	AccessDenied             Code = "access_denied"
	ServerError              Code = "server_error"
	TemporarilyUnavailable   Code = "temporarily_unavailable"
	LoginRequired            Code = "login_required"
	ConsentRequired          Code = "consent_required"
	RequestNotSupported      Code = "request_not_supported"
	RequestURINotSupported   Code = "request_uri_not_supported"
	RegistrationNotSupported Code = "registration_not_supported"
)

// Error is a failure in the form that a client sees.
type Error struct {
	Code Code
	// Description is for who writes the client: ASCII without quotes and backslashes (RFC 6749, 5.2).
	Description string
	Status      int // of the answer; 0: that of the code
}

// Error implements error.
func (e *Error) Error() string { return fmt.Sprintf("oidc: %s: %s", e.Code, e.Description) }

func refuse(c Code, description string) error { return &Error{Code: c, Description: description} }

func (e *Error) status() int {
	switch {
	case e.Status != 0:
		return e.Status
	case e.Code == InvalidClient || e.Code == InvalidToken:
		return http.StatusUnauthorized
	case e.Code == ServerError:
		return http.StatusInternalServerError
	case e.Code == TemporarilyUnavailable:
		return http.StatusServiceUnavailable
	default:
		return http.StatusBadRequest
	}
}

// fromDomain is the one place where a failure below becomes an answer. What it does not know stays private.
func fromDomain(err error) *Error {
	if e, ok := errors.AsType[*Error](err); ok {
		return e
	}
	if e, ok := errors.AsType[*oidc.Error](err); ok { // of the library's checks
		return &Error{Code: Code(e.ErrorType), Description: e.Description}
	}
	if errors.Is(err, quorum.ErrNoMajority) {
		return &Error{Code: TemporarilyUnavailable, Description: cutOffDescription}
	}
	if errors.Is(err, admission.ErrBusy) || errors.Is(err, store.ErrUnavailable) {
		return &Error{Code: TemporarilyUnavailable, Description: "Too many people ask, or a machine is away"}
	}
	return &Error{Code: ServerError, Description: "We met an internal error"}
}

// explain makes an answer of an error, and logs it if it is one of ours.
func (c *call) explain(err error) *Error {
	e := fromDomain(err)
	c.code = e.Code
	if e.Code == ServerError {
		c.o.Logger.LogAttrs(c.ctx, slog.LevelError, "request failed", slog.String("request_id", c.id),
			slog.String("path", c.r.URL.Path), slog.Any("error", err))
	}
	return e
}

// fail answers with an error: a page for people, and a document for programs.
func (c *call) fail(err error) {
	e := c.explain(err)
	if c.w.Status != 0 {
		return
	}
	if e.Code == TemporarilyUnavailable {
		c.w.Header().Set("Retry-After", "1")
	}
	if c.endpoint != nil && c.endpoint.page {
		_ = c.page(e.status(), "error", e)
		return
	}
	switch e.Code {
	case InvalidClient: // RFC 6749, 5.2
		c.w.Header().Set("WWW-Authenticate", `Basic realm="clients"`)
	case InvalidToken: // RFC 6750, 3
		c.w.Header().Set("WWW-Authenticate", `Bearer error="invalid_token", error_description="`+e.Description+`"`)
	default:
	}
	_ = c.sendJSON(e.status(), struct {
		Code        Code   `json:"error"`
		Description string `json:"error_description,omitempty"`
	}{e.Code, e.Description})
}

const cutOffDescription = "This server is cut off from the other sites"

// French is what the error page says beside Description; "": nothing.
func (e *Error) French() string {
	if e.Description == cutOffDescription {
		return quorum.ExplanationFrench
	}
	return ""
}
