package people

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"grange/internal/cluster/catalog"
	"grange/internal/identity/userdata"
	"grange/internal/lib/format"
	"grange/internal/lib/id"
	"grange/internal/store"
	"grange/internal/store/db"
	"grange/internal/store/kms"
)

// eraseData deletes all kinds of data of an erased person or a deleted group, and the account last. What Object Lock
// protects is no failure: the erasure is not complete then, and is repeated until the lock has ended.
func (s *People) eraseData(ctx context.Context, by Actor, o userdata.Owner) (complete bool, err error) {
	o.Catalog, err = s.o.Catalog.Read(ctx)
	if err != nil {
		return false, fmt.Errorf("read the catalog: %w", err)
	}
	if shared, err := s.accountHasOtherOwner(ctx, o); err != nil {
		return false, err
	} else if shared {
		o.Account = id.Account{}
	}
	failed := s.AllKinds().Erase(ctx, by, o)
	buckets, err := o.Buckets()
	failed = errors.Join(failed, err)
	locked := false
	for _, b := range buckets {
		err := s.o.Store.EraseBucket(ctx, b)
		if errors.Is(err, store.ErrLocked) {
			locked = true
		} else if err != nil {
			failed = errors.Join(failed, fmt.Errorf("erase bucket %d: %w", b.ID, err))
		}
	}
	if failed != nil || locked {
		return false, failed
	}
	if o.Account != (id.Account{}) {
		if err := s.o.Catalog.DeleteAccount(ctx, o.Account); ignoreNotFound(err) != nil {
			return false, fmt.Errorf("delete the account of %s: %w", o.Name, err)
		}
	}
	return true, nil
}

// accountHasOtherOwner reports whether an operator has given the owner's account to somebody else too.
func (s *People) accountHasOtherOwner(ctx context.Context, o userdata.Owner) (bool, error) {
	d, err := s.Directory(ctx)
	if err != nil {
		return false, err
	}
	for _, one := range d.read {
		if p := one.person; p != nil && p.ID != o.ID && p.Account == o.Account && p.State != Erased {
			return true, nil
		}
		if g := one.group; g != nil && g.ID != o.ID && g.Account == o.Account {
			return true, nil
		}
	}
	return false, nil
}

// hasRemains reports whether an erased person may still have data. From format 6 on, that includes everybody whom an
// earlier release erased less thoroughly.
func (p *Person) hasRemains(v catalog.View) bool {
	if p.State != Erased || p.Purged {
		return false
	}
	_, err := v.Account(p.Account)
	return err == nil || hasFormat(v, format.Six)
}

func (s *People) finishErasure(ctx context.Context, by Actor, p *Person) error {
	complete, err := s.eraseData(ctx, by, p.AsOwner(s.o.Catalog.View()))
	if !complete || !s.HasFormat(format.Six) {
		return err
	}
	_, err = s.changePerson(ctx, by, p.ID, func(_ *edit, p *Person) error {
		p.Purged = true
		return nil
	})
	return err
}

func (s *People) eraseSessions(ctx context.Context, _ Actor, o userdata.Owner) error {
	return userdata.InPartition(ctx, s.o.Store, Bucket, personPartition(o.ID), func(p db.Partition) error {
		return p.DeleteAll(ctx)
	})
}

// eraseInvitations deletes those by and for a person, whose notes may describe her.
func (s *People) eraseInvitations(ctx context.Context, _ Actor, o userdata.Owner) error {
	return eachInvitation(o.Catalog, func(i *Invitation) error {
		if !slices.Contains([]string{i.By.Person, i.Person, i.UsedBy}, o.ID) {
			return nil
		}
		return invitationSetting.Set(ctx, s.o.Catalog, i.key, nil)
	})
}

// eraseAccessKeys deletes the keys of an account, and then its S3 users.
func (s *People) eraseAccessKeys(ctx context.Context, by Actor, o userdata.Owner) error {
	for page, more := (catalog.Page{}), true; more; more = page.After != "" {
		keys, next, err := o.Catalog.AccountKeys(o.Account, page)
		if err != nil {
			return ignoreNotFound(err)
		}
		for i := range keys {
			c, err := s.withIssuer(ctx, s.o.Catalog, by, keys[i].ID, catalog.Account{})
			if err == nil {
				err = c.DeleteKey(ctx, keys[i].ID)
			}
			if ignoreNotFound(err) != nil {
				return fmt.Errorf("delete an access key: %w", err)
			}
		}
		page.After = next
	}
	for page, more := (catalog.Page{}), true; more; more = page.After != "" {
		users, next, err := o.Catalog.Users(o.Account, page)
		for i := 0; err == nil && i < len(users); i++ {
			err = ignoreNotFound(s.o.Catalog.DeleteUser(ctx, o.Account, users[i].Name))
		}
		if err != nil {
			return fmt.Errorf("delete the S3 users: %w", err)
		}
		page.After = next
	}
	return nil
}

func (s *People) eraseKMSPermissions(ctx context.Context, _ Actor, o userdata.Owner) error {
	keys, err := kms.List(o.Catalog)
	for _, k := range keys {
		if err == nil && k.Destroyed.IsZero() && slices.Contains(k.Accounts, o.Account) {
			_, err = kms.Change(ctx, s.o.Catalog, k.Name, func(k *kms.Key) error { return k.Deny(o.Account) })
		}
	}
	return err
}
