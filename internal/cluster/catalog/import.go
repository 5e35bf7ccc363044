package catalog

import (
	"context"
	"errors"
	"fmt"
	"time"

	"grange/internal/cluster/catalog/catalogpb"
	"grange/internal/lib/id"
)

// The methods in this file make again what a backup has, with its ids and times. What is there already is left as it
// is, so that each may be repeated.

// ImportAccount makes an account again. It is ErrExists when another account has its name.
func (c *Client) ImportAccount(ctx context.Context, a Account) error {
	_, err := c.propose(ctx, &catalogpb.Command{TimeMs: millis(a.Created), Change: &catalogpb.Command_CreateAccount{
		CreateAccount: &catalogpb.CreateAccount{Id: a.ID[:], Name: a.Name, Description: a.Description},
	}})
	err = c.unlessThere(ctx, err, func(v View) error {
		_, err := v.Account(a.ID)
		return err
	})
	if err != nil || !a.Closed && a.BytesMax == 0 {
		return err
	}
	_, err = c.UpdateAccount(ctx, a.ID, AccountUpdate{Closed: &a.Closed, BytesMax: &a.BytesMax})
	return err
}

// unlessThere takes a refusal back whose reason is that the thing itself is there; look finds it.
func (c *Client) unlessThere(ctx context.Context, refusal error, look func(View) error) error {
	if !errors.Is(refusal, ErrExists) {
		return refusal
	}
	v, err := c.Read(ctx)
	if err != nil {
		return err
	}
	if err := look(v); errors.Is(err, ErrNotFound) {
		return refusal
	} else if err != nil {
		return err
	}
	return nil
}

// ImportUser makes a user of an account again, with its policies.
func (c *Client) ImportUser(ctx context.Context, u User) error {
	_, err := c.propose(ctx, &catalogpb.Command{TimeMs: millis(u.Created), Change: &catalogpb.Command_CreateUser{
		CreateUser: &catalogpb.CreateUser{Account: u.Account[:], Name: u.Name, Id: u.ID},
	}})
	if err != nil && !errors.Is(err, ErrExists) {
		return err
	}
	v, err := c.Read(ctx)
	if err != nil {
		return err
	}
	now, err := v.User(u.Account, u.Name)
	if err != nil {
		return err
	}
	if now.ID != u.ID {
		return refuse(ErrExists, "another user %q", u.Name)
	}
	for _, p := range u.Policies[min(len(now.Policies), len(u.Policies)):] {
		if _, err := c.SetUserPolicy(ctx, u.Account, u.Name, p.Name, p.Document); err != nil {
			return err
		}
	}
	return nil
}

// closedKey is the end of a key that is made disabled: there is no moment in which it opens anything.
var closedKey = time.UnixMilli(1).UTC()

// ImportAccessKey makes an access key again. Its account, user and scope must be there.
func (c *Client) ImportAccessKey(ctx context.Context, k AccessKey) error {
	v, err := c.Read(ctx)
	if err != nil {
		return err
	}
	a, err := v.Account(k.Account)
	if err != nil {
		return fmt.Errorf("account of key %s: %w", k.ID, err)
	}
	o := KeyOptions{
		Name: k.Name, Account: a.Name, Expires: k.Expires, CreateBuckets: k.CreateBuckets, Narrowed: k.Narrowed,
		Scope: k.Scope, User: k.User,
	}
	if k.Disabled {
		o.Expires = closedKey
	}
	m := createKey(k.ID, k.Secret, o)
	m.Import = true
	r, err := c.propose(ctx, &catalogpb.Command{
		TimeMs: millis(k.Created),
		Change: &catalogpb.Command_CreateKey{CreateKey: m},
	})
	if err != nil {
		return err
	}
	if !k.Disabled || r.GetKey().GetExpiresMs() != millis(closedKey) {
		return nil
	}
	_, err = c.UpdateKey(ctx, k.ID, KeyUpdate{Disabled: new(true), Expires: &k.Expires})
	return err
}

// ImportBucket makes a bucket again under a name that may be another one, without its documents, grants and limits. It
// gets the id wanted, which no bucket of this cluster must ever have had, or a new one if that is 0.
func (c *Client) ImportBucket(ctx context.Context, b *Bucket, name string, wanted id.Bucket) (Bucket, error) {
	r, err := c.propose(ctx, &catalogpb.Command{TimeMs: millis(b.Created), Change: &catalogpb.Command_CreateBucket{
		CreateBucket: &catalogpb.CreateBucket{
			Name: name, Account: b.Account[:], Region: b.Region, System: isSystemBucket(name), Id: uint64(wanted),
		},
	}})
	if err != nil {
		return Bucket{}, err
	}
	return fromBucket(r.GetBucket())
}

// RenameBucket gives a bucket a name that is free, else it is ErrExists.
func (c *Client) RenameBucket(ctx context.Context, b id.Bucket, name string) error {
	return c.do(ctx, &catalogpb.Command{Change: &catalogpb.Command_RenameBucket{
		RenameBucket: &catalogpb.RenameBucket{Bucket: uint64(b), Name: name},
	}})
}
