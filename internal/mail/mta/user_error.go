package mta

import (
	"errors"

	"grange/internal/lib/phrase"
	"grange/internal/mail/mta/dsn"
)

// UserError turns the SMTP status with which a submission failed into a *phrase.Error, for frontends that talk to
// people. It returns other errors unchanged.
func UserError(err error) error {
	status, ok := errors.AsType[*dsn.Status](err)
	if !ok {
		return err
	}
	why := phrase.New("mail.not-sent", status.Text)
	switch {
	case errors.Is(err, ErrLimit):
		why = phrase.New("mail.too-many")
	case errors.Is(err, ErrStopped):
		why = phrase.New("mail.stopped")
	case status.Enhanced == errNoAddress.Enhanced:
		why = phrase.New("mail.unknown", status.Text)
	}
	return &phrase.Error{Phrase: why, Detail: status.Error()}
}
