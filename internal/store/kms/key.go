package kms

import (
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"grange/internal/cluster/catalog"
	"grange/internal/lib/id"
	"grange/internal/lib/seal"
)

const (
	// NameMax is the longest name of a key, in bytes.
	NameMax = 64
	// VersionsMax is how many versions a key may have: it can be rotated that often, less once.
	VersionsMax = 256
	// AccountsMax is how many accounts may use a key.
	AccountsMax = 256
	// KeysMax is how many keys there may be, those that were destroyed included.
	KeysMax = 10_000

	// format is the version of the record.
	format = 1
)

var (
	// ErrNotFound reports that there never was a key of that name.
	ErrNotFound = errors.New("kms: there is no such key")
	// ErrDisabled reports a key that neither encrypts nor decrypts until it is enabled.
	ErrDisabled = errors.New("kms: the key is disabled")
	// ErrDestroyed reports a key that is gone for ever, and with it what it encrypted.
	ErrDestroyed = errors.New("kms: the key was destroyed")
	// ErrNotAllowed reports an account that a key was not given to.
	ErrNotAllowed = errors.New("kms: the account may not use the key")
	// ErrStored reports a record that this program cannot read.
	ErrStored = errors.New("kms: unreadable key")
)

// Error says which key cannot be used. It is one of the errors of this package by errors.Is.
type Error struct {
	Name string
	// Destroyed is when that happened, if it did.
	Destroyed time.Time
	Err       error
}

// Error implements error.
func (e *Error) Error() string { return fmt.Sprintf("%v: %s", e.Err, e.Name) }

// Unwrap is what is the matter with the key.
func (e *Error) Unwrap() error { return e.Err }

// Key is a key with a name.
type Key struct {
	Name     string
	Created  time.Time
	Disabled bool
	// Destroyed is when the key was destroyed; zero: it is there.
	Destroyed time.Time
	// Accounts may use the key, in the order in which it was given to them.
	Accounts []id.Account
	// Versions are the secrets, the newest first; none of a destroyed key.
	Versions []Version
}

// Version is one secret of a key.
type Version struct {
	Secret  seal.Key
	Created time.Time
}

// Usable tells whether the account may encrypt and decrypt with the key now. The error is an Error: ErrNotAllowed
// before all others, which are nobody else's business.
func (k *Key) Usable(by id.Account) error {
	switch {
	case !slices.Contains(k.Accounts, by):
		return &Error{Name: k.Name, Err: ErrNotAllowed}
	case !k.Destroyed.IsZero():
		return &Error{Name: k.Name, Destroyed: k.Destroyed, Err: ErrDestroyed}
	case k.Disabled:
		return &Error{Name: k.Name, Err: ErrDisabled}
	default:
		return nil
	}
}

// Ring is the versions of a key that is there.
func (k *Key) Ring() *seal.Ring {
	secrets := make([]seal.Key, len(k.Versions))
	for i, v := range k.Versions {
		secrets[i] = v.Secret
	}
	return seal.NewRing(secrets[0], secrets[1:]...)
}

// record is the form of a key in the catalog.
type record struct {
	Format    int             `json:"format"`
	Created   time.Time       `json:"created"`
	Disabled  bool            `json:"disabled,omitempty"`
	Destroyed time.Time       `json:"destroyed,omitzero"`
	Accounts  []string        `json:"accounts,omitempty"`
	Versions  []versionRecord `json:"versions,omitempty"`
}

type versionRecord struct {
	Secret  []byte    `json:"secret"`
	Created time.Time `json:"created"`
}

func (k *Key) encode() []byte {
	r := record{Format: format, Created: k.Created, Disabled: k.Disabled, Destroyed: k.Destroyed}
	for _, a := range k.Accounts {
		r.Accounts = append(r.Accounts, a.String())
	}
	for _, v := range k.Versions {
		r.Versions = append(r.Versions, versionRecord{v.Secret[:], v.Created})
	}
	text, err := json.Marshal(r)
	if err != nil {
		panic(fmt.Sprintf("kms: encode: %v", err)) // nothing in it can fail
	}
	return text
}

// decode reads what encode wrote. An error is ErrStored, and tells nothing of the secrets.
func decode(name string, text []byte) (*Key, error) {
	var r record
	if err := json.Unmarshal(text, &r); err != nil {
		return nil, fmt.Errorf("%w %q: no JSON", ErrStored, name)
	}
	if r.Format != format {
		return nil, fmt.Errorf("%w %q: format %d, this program knows %d", ErrStored, name, r.Format, format)
	}
	k := &Key{Name: name, Created: r.Created, Disabled: r.Disabled, Destroyed: r.Destroyed}
	for _, text := range r.Accounts {
		a, err := id.ParseAccount(text)
		if err != nil {
			return nil, fmt.Errorf("%w %q: account %q", ErrStored, name, text)
		}
		k.Accounts = append(k.Accounts, a)
	}
	for _, v := range r.Versions {
		if len(v.Secret) != seal.KeySize {
			return nil, fmt.Errorf("%w %q: a version of %d bytes", ErrStored, name, len(v.Secret))
		}
		k.Versions = append(k.Versions, Version{seal.Key(v.Secret), v.Created})
	}
	if len(k.Versions) == 0 && k.Destroyed.IsZero() {
		return nil, fmt.Errorf("%w %q: no version", ErrStored, name)
	}
	return k, nil
}

// Find is the key of that name. It is an Error with ErrNotFound when there never was one.
func Find(v catalog.View, name string) (*Key, error) {
	k, _, err := find(v, name)
	return k, err
}

func find(v catalog.View, name string) (*Key, uint64, error) {
	if !validName(name) {
		return nil, 0, &Error{Name: name, Err: ErrNotFound}
	}
	s, err := v.Setting(catalog.KeySettings + name)
	if errors.Is(err, catalog.ErrNotFound) {
		return nil, 0, &Error{Name: name, Err: ErrNotFound}
	}
	if err != nil {
		return nil, 0, err
	}
	k, err := decode(name, s.Value)
	return k, s.Revision, err
}

// List lists the keys by name, those that were destroyed included.
func List(v catalog.View) ([]*Key, error) {
	keys := []*Key{}
	for p := (catalog.Page{Prefix: catalog.KeySettings}); ; {
		settings, next, err := v.Settings(p)
		if err != nil {
			return nil, err
		}
		for _, s := range settings {
			k, err := decode(strings.TrimPrefix(s.Name, catalog.KeySettings), s.Value)
			if err != nil {
				return nil, err
			}
			keys = append(keys, k)
		}
		if p.After = next; next == "" {
			return keys, nil
		}
	}
}

func validName(name string) bool {
	const allowed = "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789.-_"
	return name != "" && len(name) <= NameMax && strings.Trim(name, allowed) == ""
}
