package phrase

import "errors"

// Kind classifies an Error, so that a frontend can choose a status without knowing the service.
type Kind int

// The kinds.
const (
	Invalid  Kind = iota // the request cannot be carried out as it is
	Exists               // the name is taken
	InUse                // the present state forbids it
	NotFound             // there is no such thing, or the user may not know of it
	Denied               // the user lacks the right
	NoSpace              // a quota is used up
)

// Error is a failure that the user may see, with a message that can be translated. Any other error stays private.
// errors.Is compares Errors by identity, so services can declare sentinels with NewError.
type Error struct {
	Kind   Kind
	Phrase Phrase
	// Detail replaces the phrase in logs, the admin API and the command line. It is English, may be empty, and may name
	// specifics that the phrase leaves out.
	Detail string
}

// NewError returns an Error whose phrase takes no values.
func NewError(kind Kind, key, detail string) error {
	return &Error{Kind: kind, Phrase: Phrase{Key: key}, Detail: detail}
}

// Error returns the Detail, or else the phrase in English.
func (e *Error) Error() string {
	if e.Detail != "" {
		return e.Detail
	}
	return e.Phrase.String()
}

// In returns the message as a sentence in a language.
func (e *Error) In(l Language) string { return l.SentenceOr(&e.Phrase, e.Error()) }

// AsRefusal returns the Error in err's chain if it objects to what was asked: its kind is Invalid, Exists or InUse.
func AsRefusal(err error) (*Error, bool) {
	e, ok := errors.AsType[*Error](err)
	if !ok || e.Kind != Invalid && e.Kind != Exists && e.Kind != InUse {
		return nil, false
	}
	return e, true
}

// HasKey reports whether err is an Error with the phrase of a key.
func HasKey(err error, key string) bool {
	e, ok := errors.AsType[*Error](err)
	return ok && e.Phrase.Key == key
}
