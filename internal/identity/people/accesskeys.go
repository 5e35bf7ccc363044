package people

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"strings"
	"time"

	"grange/internal/cluster/catalog"
	"grange/internal/identity/audit"
	"grange/internal/lib/format"
	"grange/internal/lib/id"
)

// The methods here are those of the catalog, with an entry in the journal in the same step. They return the catalog's
// errors. They do not ask whether the actor may do this: that is for the caller.

// CreateAccessKey draws a new access key. The result holds its secret.
func (s *People) CreateAccessKey(ctx context.Context, by Actor, o catalog.KeyOptions) (catalog.AccessKey, error) {
	keyID, secret := catalog.DrawKey()
	return s.ImportAccessKey(ctx, by, keyID, secret, o)
}

// ImportAccessKey enters a key that exists elsewhere. The very same key again changes nothing, and is not noted.
func (s *People) ImportAccessKey(
	ctx context.Context, by Actor, keyID, secret string, o catalog.KeyOptions,
) (catalog.AccessKey, error) {
	var account catalog.Account
	c, err := s.journaled(ctx, by, audit.AccessKeyCreated, func(v catalog.View) (catalog.Account, string, error) {
		var given catalog.KeyUpdate
		if o.Narrowed || len(o.Scope) > 0 {
			given.Scope = &o.Scope
		}
		if o.CreateBuckets {
			given.CreateBuckets = &o.CreateBuckets
		}
		if !o.Expires.IsZero() {
			given.Expires = &o.Expires
		}
		detail := keyInWords(keyID, o.Name, o.User) + updateInWords(v, given)
		name := cmp.Or(o.Account, o.Name, keyID)
		a, err := v.AccountByName(name)
		if errors.Is(err, catalog.ErrNotFound) { // it is made with the key
			return catalog.Account{Name: name}, detail, nil
		}
		account = a
		return a, detail, err
	})
	if err == nil {
		c, err = s.withIssuer(ctx, c, by, keyID, account)
	}
	if err != nil {
		return catalog.AccessKey{}, err
	}
	k, _, err := c.ImportKey(ctx, keyID, secret, o)
	return k, err
}

// UpdateAccessKey changes an access key.
func (s *People) UpdateAccessKey(
	ctx context.Context, by Actor, keyID string, u catalog.KeyUpdate,
) (catalog.AccessKey, error) {
	c, err := s.journaled(ctx, by, audit.AccessKeyChanged, aboutKey(keyID, u))
	if err != nil {
		return catalog.AccessKey{}, err
	}
	return c.UpdateKey(ctx, keyID, u)
}

// RotateAccessKey draws a new secret for a key.
func (s *People) RotateAccessKey(ctx context.Context, by Actor, keyID string) (catalog.AccessKey, error) {
	var account catalog.Account
	c, err := s.journaled(ctx, by, audit.AccessKeyRotated, func(
		v catalog.View,
	) (_ catalog.Account, detail string, err error) {
		account, detail, err = aboutKey(keyID, catalog.KeyUpdate{})(v)
		return account, detail, err
	})
	if err == nil {
		c, err = s.withIssuer(ctx, c, by, keyID, account)
	}
	if err != nil {
		return catalog.AccessKey{}, err
	}
	return c.RotateSecret(ctx, keyID)
}

// DeleteAccessKey removes an access key and all that was granted to it.
func (s *People) DeleteAccessKey(ctx context.Context, by Actor, keyID string) error {
	c, err := s.journaled(ctx, by, audit.AccessKeyDeleted, aboutKey(keyID, catalog.KeyUpdate{}))
	if err == nil {
		c, err = s.withIssuer(ctx, c, by, keyID, catalog.Account{})
	}
	if err != nil {
		return err
	}
	return c.DeleteKey(ctx, keyID)
}

// GrantBucket gives a key rights on a bucket.
func (s *People) GrantBucket(ctx context.Context, by Actor, b id.Bucket, keyID string, r catalog.Rights) error {
	c, err := s.journaled(ctx, by, audit.BucketGranted, aboutGrant(b, keyID, r))
	if err != nil {
		return err
	}
	return c.Grant(ctx, b, keyID, r)
}

// RevokeBucket takes rights on a bucket away from a key.
func (s *People) RevokeBucket(ctx context.Context, by Actor, b id.Bucket, keyID string, r catalog.Rights) error {
	c, err := s.journaled(ctx, by, audit.BucketRevoked, aboutGrant(b, keyID, r))
	if err != nil {
		return err
	}
	return c.Revoke(ctx, b, keyID, r)
}

// CreateUser makes an S3 user in an account.
func (s *People) CreateUser(ctx context.Context, by Actor, a id.Account, name string) (catalog.User, error) {
	c, err := s.journaled(ctx, by, audit.UserCreated, aboutAccount(a, name))
	if err != nil {
		return catalog.User{}, err
	}
	return c.CreateUser(ctx, a, name)
}

// DeleteUser removes an S3 user and its policies.
func (s *People) DeleteUser(ctx context.Context, by Actor, a id.Account, name string) error {
	c, err := s.journaled(ctx, by, audit.UserDeleted, aboutAccount(a, name))
	if err != nil {
		return err
	}
	return c.DeleteUser(ctx, a, name)
}

// SetUserPolicy sets a policy of an S3 user; nil deletes it.
func (s *People) SetUserPolicy(
	ctx context.Context, by Actor, a id.Account, user, name string, document []byte,
) (catalog.User, error) {
	action := audit.UserPolicySet
	if document == nil {
		action = audit.UserPolicyDeleted
	}
	c, err := s.journaled(ctx, by, action, aboutAccount(a, user+"/"+name))
	if err != nil {
		return catalog.User{}, err
	}
	return c.SetUserPolicy(ctx, a, user, name, document)
}

// Audited returns a client of the catalog for one change about an account, which writes its entry in the audit log in
// the same step.
func (s *People) Audited(
	ctx context.Context, by Actor, action audit.Action, account id.Account, detail string,
) (*catalog.Client, error) {
	return s.journaled(ctx, by, action, aboutAccount(account, detail))
}

// topic finds the account that a change is about, and the detail of its entry.
type topic func(catalog.View) (a catalog.Account, detail string, err error)

// detailMax bounds the detail of an entry, in bytes: a scope can name very many buckets.
const detailMax = 2000

// journaled returns a client of the catalog for one change, which writes an entry with it. A gateway may not write to
// the journal, and a cluster that is being upgraded has none yet: there the change is made without an entry.
func (s *People) journaled(ctx context.Context, by Actor, action audit.Action, about topic) (*catalog.Client, error) {
	v, err := s.o.Catalog.Read(ctx)
	if err != nil {
		return nil, err
	}
	if f, err := v.Format(); err != nil || f < format.Three || s.o.Gateway {
		return s.o.Catalog, err
	}
	a, detail, err := about(v)
	if err != nil {
		return nil, err
	}
	if len(detail) > detailMax {
		detail = strings.ToValidUTF8(detail[:detailMax], "") + "…"
	}
	whose, err := s.ownerOfAccount(ctx, v, a)
	if err != nil {
		return nil, err
	}
	entry := audit.Entry{Action: action, Person: whose.Person, Group: whose.Group, Name: a.Name, Detail: detail}
	return s.o.Catalog.With(entry.Pending(by, s.o.Now(), 0)), nil
}

// ownerOfAccount is the person or group whose account it is, if there is one.
func (s *People) ownerOfAccount(ctx context.Context, v catalog.View, a catalog.Account) (owner, error) {
	if a.ID == (id.Account{}) {
		return owner{}, nil
	}
	if p, err := personByName(v, a.Name); err == nil && p.Account == a.ID { // most are named after her
		return owner{Person: p.ID}, nil
	}
	d, err := s.Directory(ctx)
	if err != nil {
		return owner{}, err
	}
	for _, one := range d.read {
		switch {
		case one.person != nil && one.person.Account == a.ID:
			return owner{Person: one.person.ID}, nil
		case one.group != nil && one.group.Account == a.ID:
			return owner{Group: one.group.ID}, nil
		}
	}
	return owner{}, nil
}

func aboutAccount(account id.Account, detail string) topic {
	return func(v catalog.View) (catalog.Account, string, error) {
		a, err := v.Account(account)
		return a, detail, err
	}
}

func aboutKey(keyID string, u catalog.KeyUpdate) topic {
	return func(v catalog.View) (catalog.Account, string, error) {
		k, err := v.AccessKey(keyID)
		if errors.Is(err, catalog.ErrSealed) { // a key whose secret is lost can still be taken away
			return catalog.Account{}, keyID + updateInWords(v, u), nil
		} else if err != nil {
			return catalog.Account{}, "", err
		}
		return aboutAccount(k.Account, keyInWords(k.ID, k.Name, k.User)+updateInWords(v, u))(v)
	}
}

// aboutGrant is about the owner of the bucket: she sees who was let in.
func aboutGrant(bucket id.Bucket, keyID string, r catalog.Rights) topic {
	return func(v catalog.View) (catalog.Account, string, error) {
		b, err := v.Bucket(bucket)
		if err != nil {
			return catalog.Account{}, "", err
		}
		return aboutAccount(b.Account, keyID+" "+grantInWords(b.Name, r))(v)
	}
}

func keyInWords(keyID, name, user string) string {
	if name != "" && name != keyID {
		keyID += " (" + name + ")"
	}
	if user != "" {
		keyID += " user=" + user
	}
	return keyID
}

func grantInWords(bucket string, r catalog.Rights) string {
	var names []string
	for _, right := range []struct {
		bit  catalog.Rights
		name string
	}{{catalog.Read, "read"}, {catalog.Write, "write"}, {catalog.Owner, "owner"}} {
		if r&right.bit != 0 {
			names = append(names, right.name)
		}
	}
	return bucket + ":" + strings.Join(names, ",")
}

// updateInWords lists what is set, each with a space before it.
func updateInWords(v catalog.View, u catalog.KeyUpdate) string {
	text := ifSet("name", u.Name) + ifSet("disabled", u.Disabled) + ifSet("create-buckets", u.CreateBuckets) +
		ifSet("narrowed", u.Narrowed)
	if u.Expires != nil && u.Expires.IsZero() {
		text += " expires=never"
	} else if u.Expires != nil {
		text += " expires=" + u.Expires.UTC().Format(time.RFC3339)
	}
	if u.Scope != nil {
		var grants []string
		for _, g := range *u.Scope {
			if b, err := v.Bucket(g.Bucket); err == nil { // else the change is refused
				grants = append(grants, grantInWords(b.Name, g.Rights))
			}
		}
		text += ifSet("scope", &grants)
	}
	return text
}

func ifSet[T any](name string, value *T) string {
	if value == nil {
		return ""
	}
	return fmt.Sprintf(" %s=%v", name, *value)
}
