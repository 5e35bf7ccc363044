package kms

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"grange/internal/cluster/catalog"
	"grange/internal/lib/id"
	"grange/internal/lib/retry"
	"grange/internal/lib/seal"
)

// Catalog is what changes need of a *catalog.Client.
type Catalog interface {
	Read(ctx context.Context) (catalog.View, error)
	SetSetting(ctx context.Context, s catalog.SettingChange) (uint64, error)
}

// ErrExists reports a name that a key has, or had before it was destroyed.
var ErrExists = errors.New("kms: the name is taken")

// ErrInvalid reports what a key cannot be; the message says what it can.
var ErrInvalid = errors.New("kms: invalid")

// Create draws a new key for the accounts. It is ErrExists when there is, or was, one of that name, and an error of the
// catalog where it could only be stored in the clear.
func Create(ctx context.Context, c Catalog, name string, accounts []id.Account) (*Key, error) {
	if !validName(name) {
		return nil, fmt.Errorf("%w: name %q: 1 to %d letters, digits, dots, hyphens and underscores", ErrInvalid, name,
			NameMax)
	}
	v, err := c.Read(ctx)
	if err != nil {
		return nil, err
	}
	if keys, err := List(v); err != nil {
		return nil, err
	} else if len(keys) >= KeysMax {
		return nil, fmt.Errorf("%w: there are %d keys already", ErrInvalid, len(keys))
	}
	now := time.Now().UTC()
	k := &Key{Name: name, Created: now, Versions: []Version{{seal.NewKey(), now}}}
	for _, a := range accounts {
		if err := k.Allow(a); err != nil {
			return nil, err
		}
	}
	_, err = c.SetSetting(ctx, catalog.SettingChange{
		Name: catalog.KeySettings + name, Value: k.encode(),
		Expected: new(uint64(0)),
	})
	if errors.Is(err, catalog.ErrConflict) {
		return nil, fmt.Errorf("%w: %s: a name is given once, and never again", ErrExists, name)
	}
	return k, err
}

// Change changes a key by what f does with it, which may be called again when others change the key at the same time.
// The change holds on every node when Change returns.
func Change(ctx context.Context, c Catalog, name string, f func(*Key) error) (k *Key, err error) {
	_, err = retry.OnConflict(ctx, func() (conflict bool, err error) {
		k, err = changeOnce(ctx, c, name, f)
		return errors.Is(err, catalog.ErrConflict), err
	})
	return k, err
}

func changeOnce(ctx context.Context, c Catalog, name string, f func(*Key) error) (*Key, error) {
	v, err := c.Read(ctx)
	if err != nil {
		return nil, err
	}
	k, revision, err := find(v, name)
	if err != nil {
		return nil, err
	}
	if !k.Destroyed.IsZero() {
		return nil, &Error{Name: k.Name, Destroyed: k.Destroyed, Err: ErrDestroyed}
	}
	if err := f(k); err != nil {
		return nil, err
	}
	_, err = c.SetSetting(ctx, catalog.SettingChange{
		Name: catalog.KeySettings + name, Value: k.encode(),
		Expected: &revision,
	})
	return k, err
}

// Rotate draws a new version, which all that is written from now on is sealed under.
func (k *Key) Rotate() error {
	if len(k.Versions) == VersionsMax {
		return fmt.Errorf("%w: key %s has %d versions, and cannot have more: make a new key", ErrInvalid, k.Name, VersionsMax)
	}
	k.Versions = slices.Insert(k.Versions, 0, Version{seal.NewKey(), time.Now().UTC()})
	return nil
}

// Destroy forgets all versions.
func (k *Key) Destroy() error {
	k.Destroyed, k.Versions = time.Now().UTC(), nil
	return nil
}

// Allow gives the key to an account.
func (k *Key) Allow(a id.Account) error {
	switch {
	case slices.Contains(k.Accounts, a):
		return nil
	case len(k.Accounts) == AccountsMax:
		return fmt.Errorf("%w: key %s was given to %d accounts, and cannot be given to more", ErrInvalid, k.Name, AccountsMax)
	}
	k.Accounts = append(k.Accounts, a)
	return nil
}

// Deny takes the key from an account.
func (k *Key) Deny(a id.Account) error {
	k.Accounts = slices.DeleteFunc(k.Accounts, func(b id.Account) bool { return a == b })
	return nil
}
