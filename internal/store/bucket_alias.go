package store

import (
	"context"
	"errors"
	"maps"
	"slices"
	"strings"

	"grange/internal/cluster/catalog"
	"grange/internal/lib/id"
	"grange/internal/store/access"
)

// ResolveBucket is Bucket for a name that a client sent: it also finds aliases. keyID is the client's access key, or
// empty.
func (s *Store) ResolveBucket(ctx context.Context, name, keyID string) (*catalog.Bucket, error) {
	v, err := s.replicas.ReadCatalog(ctx)
	if err != nil {
		return nil, err
	}
	b, err := v.ResolveBucket(name, keyID)
	if errors.Is(err, catalog.ErrNotFound) || err == nil && isHiddenBucket(b, name) {
		return nil, ErrNoBucket
	}
	return b, err
}

// isHiddenBucket reports a bucket of a service, and one of the cluster that was asked for by its number.
func isHiddenBucket(b *catalog.Bucket, name string) bool {
	return IsServiceBucket(b.Name) || name != b.Name && strings.HasPrefix(b.Name, catalog.SystemBucket)
}

// RemoveBucketName removes the name by which an access key found a bucket that has other names too.
func (s *Store) RemoveBucketName(ctx context.Context, b *catalog.Bucket, name, keyID string) error {
	alias := catalog.Alias{Name: name, Key: keyID}
	if !slices.Contains(b.Aliases, alias) {
		alias.Key = ""
	}
	if alias == (catalog.Alias{Name: b.Name}) { // a lease finds its bucket by that name
		if err := s.refuseIf(catalog.View.HasLease, b.ID, ErrLeased); err != nil {
			return err
		}
	}
	return s.replicas.ChangeCatalog(ctx, func(ctx context.Context) error {
		return s.catalog.RemoveAlias(ctx, b.ID, alias)
	})
}

// BucketName is a bucket under its own name or under an alias.
type BucketName struct {
	Name   string
	Bucket *catalog.Bucket
}

// BucketNamesOf is BucketsOf with an entry for each global name of those buckets, and for each local alias of the
// access key. A placeholder name is left out where the key has a local alias. next is the after of the next page, or
// empty.
func (s *Store) BucketNamesOf(
	ctx context.Context, who *access.Principal, prefix, after string, limit int,
) (page []BucketName, next string, err error) {
	buckets, more, err := s.BucketsOf(ctx, who, prefix, after, limit)
	if err != nil {
		return nil, "", err
	}
	v, err := s.replicas.ReadCatalog(ctx)
	if err != nil {
		return nil, "", err
	}
	byName := make(map[string]*catalog.Bucket, len(buckets))
	err = v.EachGlobalAlias(prefix, after, func(name string, b *catalog.Bucket) bool {
		if who.Rights(b) != 0 || b.Account == who.Account && !who.Narrowed {
			byName[name] = b
		}
		return len(byName) <= limit
	})
	if err != nil {
		return nil, "", err
	}
	local, err := v.KeyAliases(who.Credential.KeyID())
	if err != nil {
		return nil, "", err
	}
	hasLocalAlias := make(map[id.Bucket]bool, len(local))
	for _, number := range local {
		hasLocalAlias[number] = true
	}
	for _, b := range buckets {
		if !catalog.IsUnnamedBucket(b.Name) || !hasLocalAlias[b.ID] {
			byName[b.Name] = b
		}
	}
	for name, number := range local {
		if name <= after || !strings.HasPrefix(name, prefix) {
			continue
		}
		b, err := v.Bucket(number)
		if err == nil {
			byName[name] = b
		} else if !errors.Is(err, catalog.ErrNotFound) {
			return nil, "", err
		}
	}
	if more && len(buckets) > 0 {
		next = buckets[len(buckets)-1].Name
	}
	for _, name := range slices.Sorted(maps.Keys(byName)) {
		if next != "" && name > next {
			break
		}
		if len(page) == limit {
			return page, page[limit-1].Name, nil
		}
		page = append(page, BucketName{name, byName[name]})
	}
	return page, next, nil
}
