package people

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"grange/internal/cluster/catalog"
	"grange/internal/identity/audit"
)

// Erase forgets somebody who is leaving: first the key by which anything that was sealed to her could be read, then her
// groups and her name for people, then what her account has. Her login name stays taken. What Object Lock protects
// stays until it ends, and is tried again. It may be repeated.
func (s *People) Erase(ctx context.Context, by Actor, personID string) error {
	p, err := s.changePerson(ctx, by, personID, func(e *edit, p *Person) error {
		switch p.State {
		case Erased:
			return nil
		case Leaving:
		default:
			return refuse(NotNow, "%s has not left", p.Name)
		}
		for _, groupID := range slices.Clone(p.Groups) {
			if err := e.leave(p, groupID); err != nil {
				return err
			}
		}
		e.note(audit.Entry{Action: audit.PersonErased, Person: p.ID, Name: p.Name})
		*p = Person{
			ID: p.ID, Number: p.Number, Name: p.Name, Account: p.Account, Created: p.Created, State: Erased, Since: e.now,
			Epoch: p.Epoch + 1, revision: p.revision,
		}
		return nil
	})
	if err != nil {
		return err
	}
	items, err := s.itemsOf(ctx, p.ID)
	if err != nil {
		return err
	}
	if err := items.DeleteAll(ctx); err != nil {
		return err
	}
	return s.eraseAccount(ctx, p)
}

// eraseAccount deletes what an account has, and then itself.
func (s *People) eraseAccount(ctx context.Context, p *Person) error {
	v, err := s.o.Catalog.Read(ctx)
	if err != nil {
		return err
	}
	if _, err := v.Account(p.Account); errors.Is(err, catalog.ErrNotFound) {
		return nil
	}
	var errs []error
	err = eachBucket(v, p, func(b *catalog.Bucket) error {
		if err := s.o.Store.EraseBucket(ctx, b); err != nil {
			errs = append(errs, fmt.Errorf("bucket %s: %w", b.Name, err))
		}
		return nil
	})
	if err = errors.Join(append(errs, err)...); err != nil {
		return err
	}
	for {
		keys, _, err := v.AccountKeys(p.Account, catalog.Page{})
		if err != nil {
			return err
		}
		if len(keys) == 0 {
			return s.o.Catalog.DeleteAccount(ctx, p.Account)
		}
		for i := range keys {
			if err := s.o.Catalog.DeleteKey(ctx, keys[i].ID); err != nil && !errors.Is(err, catalog.ErrNotFound) {
				return err
			}
		}
		if v, err = s.o.Catalog.Read(ctx); err != nil {
			return err
		}
	}
}

// websiteDocument is what a bucket has that is shown as a site.
const websiteDocument = "website"

// Belonging is a bucket of a person.
type Belonging struct {
	Name  string
	Site  bool // it is shown to the world
	Bytes int64
}

// Belongings lists what goes when a person is erased.
func (s *People) Belongings(ctx context.Context, p *Person) (all []Belonging, err error) {
	v, err := s.o.Catalog.Read(ctx)
	if err != nil {
		return nil, err
	}
	err = eachBucket(v, p, func(b *catalog.Bucket) error {
		stats, err := s.o.Store.Stats(ctx, b)
		all = append(all, Belonging{b.Name, b.Config[websiteDocument] != nil, stats.Bytes + stats.ItemBytes})
		return err
	})
	return all, err
}

// eachBucket visits the buckets of a person's account, with their documents.
func eachBucket(v catalog.View, p *Person, visit func(*catalog.Bucket) error) error {
	for page := (catalog.Page{}); ; {
		buckets, next, err := v.AccountBuckets(p.Account, page)
		if err != nil {
			return err
		}
		for i := range buckets {
			b, err := v.Bucket(buckets[i].ID)
			if errors.Is(err, catalog.ErrNotFound) {
				continue // it was deleted meanwhile
			}
			if err != nil {
				return err
			}
			if err := visit(b); err != nil {
				return err
			}
		}
		if page.After = next; next == "" {
			return nil
		}
	}
}
