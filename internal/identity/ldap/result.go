package ldap

import (
	"context"
	"errors"
	"fmt"

	"grange/internal/lib/admission"
	"grange/internal/store"
)

// Code is the number by which clients tell results apart (RFC 4511, appendix A).
type Code uint8

// The codes that this frontend answers with.
const (
	Success                      Code = 0
	OperationsError              Code = 1
	ProtocolError                Code = 2
	TimeLimitExceeded            Code = 3
	SizeLimitExceeded            Code = 4
	CompareFalse                 Code = 5
	CompareTrue                  Code = 6
	AuthMethodNotSupported       Code = 7
	StrongerAuthRequired         Code = 8
	AdminLimitExceeded           Code = 11
	UnavailableCriticalExtension Code = 12
	ConfidentialityRequired      Code = 13
	NoSuchAttribute              Code = 16
	UndefinedAttributeType       Code = 17
	NoSuchObject                 Code = 32
	InvalidDNSyntax              Code = 34
	InvalidCredentials           Code = 49
	InsufficientAccessRights     Code = 50
	Busy                         Code = 51
	Unavailable                  Code = 52
	UnwillingToPerform           Code = 53
	Other                        Code = 80
)

// Error is a refusal in the form that a client sees.
type Error struct {
	Code    Code
	Message string
	matched string // the name of the last entry on the way to one that does not exist
	err     error  // the cause, for our log; never sent
}

// Error implements error.
func (e *Error) Error() string {
	if e.err != nil {
		return fmt.Sprintf("ldap: result %d: %s: %v", e.Code, e.Message, e.err)
	}
	return fmt.Sprintf("ldap: result %d: %s", e.Code, e.Message)
}

// Unwrap gives the cause.
func (e *Error) Unwrap() error { return e.err }

func refuse(code Code, format string, args ...any) *Error {
	return &Error{Code: code, Message: fmt.Sprintf(format, args...)}
}

// known are the errors from below that a client is told of.
var known = []struct {
	err     error
	code    Code
	message string
}{
	{ErrRefused, InvalidCredentials, "The name or the password is wrong."},
	{ErrNotFound, NoSuchObject, "There is no such entry."},
	{admission.ErrBusy, Busy, "The server has too much to do. Please try again in a moment."},
	{store.ErrUnavailable, Unavailable, "Too few nodes can be reached. Please try again."},
	{context.DeadlineExceeded, TimeLimitExceeded, "It took longer than the time limit."},
	{context.Canceled, Unavailable, "The request was broken off."},
}

// fromDomain is the one place where a failure below becomes a result. What it does not know stays private.
func fromDomain(err error) *Error {
	if e, ok := errors.AsType[*Error](err); ok {
		return e
	}
	if e, ok := errors.AsType[*SlowError](err); ok {
		return &Error{Code: Busy, err: err, Message: fmt.Sprintf(
			"Too many wrong passwords came. Please try again in %d seconds.", int(e.Wait.Seconds())+1)}
	}
	for _, k := range known {
		if errors.Is(err, k.err) {
			return &Error{Code: k.code, Message: k.message, err: err}
		}
	}
	return &Error{Code: Other, Message: "We met an internal error. Please try again.", err: err}
}
