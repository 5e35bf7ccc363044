package imap

import (
	"errors"

	"grange/internal/identity/people"
	"grange/internal/lib/admission"
	"grange/internal/lib/quorum"
	"grange/internal/lib/spool"
	"grange/internal/mail/imapwire"
	"grange/internal/mail/mailbox"
)

// statusError is a status response (RFC 9051, 7.1) that is not OK. BYE ends the connection.
type statusError struct{ status, code, text string }

func (e *statusError) Error() string { return statusLine(e.status, e.code, e.text) }

func statusLine(status, code, text string) string {
	if code == "" {
		return status + " " + text
	}
	return status + " [" + code + "] " + text
}

func no(code, text string) *statusError  { return &statusError{"NO", code, text} }
func bad(text string) *statusError       { return &statusError{"BAD", "", text} }
func bye(code, text string) *statusError { return &statusError{"BYE", code, text} }

var (
	errReadOnly = no("CANNOT", "The folder is open for reading only.")
	errExpunged = no("EXPUNGEISSUED", "Some of the messages were deleted meanwhile.")
	errStopping = bye("UNAVAILABLE", "The server is stopping. Please connect again.")
	errGone     = bye("NONEXISTENT", "The open folder is not there any more.")
	// errTrouble ends the connection. NO would say that nothing was changed, which nobody knows; and the client's next
	// connection may reach a node that is well.
	errTrouble = bye("UNAVAILABLE", "The mail cannot be reached now. Please connect again.")
)

// fromDomain is the one place where a failure below becomes an answer, with the codes of RFC 5530.
func fromDomain(err error) *statusError {
	if e, ok := errors.AsType[*statusError](err); ok {
		return e
	}
	if e, ok := errors.AsType[*imapwire.SyntaxError](err); ok {
		return bad("Expected " + e.Expected + ".")
	}
	switch {
	case errors.Is(err, people.ErrRefused):
		return bye("EXPIRED", "This login has ended.")
	case errors.Is(err, mailbox.ErrNoFolder), errors.Is(err, mailbox.ErrNoMailbox):
		return no("NONEXISTENT", "There is no such folder.")
	case errors.Is(err, mailbox.ErrNoMessage):
		return errExpunged
	case errors.Is(err, mailbox.ErrExists):
		return no("ALREADYEXISTS", "There is such a folder already.")
	case errors.Is(err, mailbox.ErrInvalid):
		return no("CANNOT", "This is not possible with that name or flag.")
	case errors.Is(err, mailbox.ErrDenied):
		return no("NOPERM", "You may not do this in that folder.")
	case errors.Is(err, mailbox.ErrQuota):
		return no("OVERQUOTA", "The account is full.")
	case errors.Is(err, mailbox.ErrLimit):
		return no("LIMIT", "There are too many folders, messages or keywords.")
	case errors.Is(err, imapwire.ErrTooBig), errors.Is(err, imapwire.ErrTooLong):
		return no("TOOBIG", "This is too large.")
	case errors.Is(err, quorum.ErrNoMajority):
		return errCutOff
	case errors.Is(err, admission.ErrBusy), errors.Is(err, spool.ErrFull):
		return no("UNAVAILABLE", "The server is busy. Please try again later.")
	}
	return errTrouble
}
