package ldap

import (
	"context"
	"errors"
	"fmt"
	"iter"
	"net/netip"
	"time"
)

// Directory is what this package needs of the people and groups of the cluster. All methods are called concurrently.
//
// Names, and addresses of mail, are asked for in lower case, and are found however they are written in the directory.
type Directory interface {
	// Bind checks a password: the person's own, or one that was made for a program. The error is [ErrRefused] if the two
	// do not belong together or the person may not sign in, [*SlowError] after too many wrong ones, or
	// [admission.ErrBusy] while too many are being checked.
	Bind(ctx context.Context, name, password string, client netip.Addr) (Reader, error)
	// Again gives the rights that somebody who has bound has now. It is asked before each request, since connections live
	// long. The error is [ErrRefused] if the person has left, or the password does not hold any more.
	Again(ctx context.Context, r Reader) (Reader, error)

	// Person looks somebody up by name. The error is [ErrNotFound] if there is none.
	Person(ctx context.Context, name string) (*Person, error)
	// PersonByMail looks up whom an address belongs to. The error is [ErrNotFound] if it is nobody's.
	PersonByMail(ctx context.Context, address string) (*Person, error)
	// Group looks a group up by name. The error is [ErrNotFound] if there is none.
	Group(ctx context.Context, name string) (*Group, error)
	// People gives all whose ids come after the given one, in the order of their ids. A slow client can keep the iterator
	// waiting for minutes, so it must hold no lock and no snapshot then. An error ends it.
	People(ctx context.Context, after string) iter.Seq2[*Person, error]
	// Groups does the same for groups.
	Groups(ctx context.Context, after string) iter.Seq2[*Group, error]
}

// Reader is somebody who has bound.
type Reader struct {
	// Name is that of the person.
	Name string
	// All: may read the whole directory. Others see only themselves.
	All bool
	// Credential is how the directory knows again with which password it was. Nobody else looks at it.
	Credential any
}

// Person is somebody, as clients see it. A text that is empty is not there for them.
type Person struct {
	Name        string // by which the person signs in
	ID          string // never changes, and is never another's
	UUID        string // entryUUID; empty: derived from ID
	DisplayName string
	GivenName   string
	Surname     string
	Mail        []string // the main address first
	Language    string   // such as "fr" or "de-AT"
	Groups      []string // by name
	Unix        *Unix    // nil: there is no account on Unix machines
	Created     time.Time
}

// Unix is what machines need to know of somebody who signs in there.
type Unix struct {
	User, Group uint32
	Home        string
	Shell       string
}

// Group is a group of people, as clients see it.
type Group struct {
	Name        string
	ID          string // as that of a person
	UUID        string // as that of a person
	Description string
	Members     []string // people by name
	Number      uint32   // on Unix machines; 0: it is none there
	Created     time.Time
}

var (
	// ErrRefused reports that a password is wrong, or does not hold any more. It does not say what of it is wrong.
	ErrRefused = errors.New("ldap: the name or the password is wrong")
	// ErrNotFound reports that there is no such person or group.
	ErrNotFound = errors.New("ldap: there is no such person or group")
)

// SlowError reports that no password is checked for a while, since too many wrong ones came.
type SlowError struct {
	Wait time.Duration
}

// Error implements error.
func (e *SlowError) Error() string {
	return fmt.Sprintf("ldap: too many wrong passwords: wait %s", e.Wait.Round(time.Second))
}
