package store

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"strings"

	"grange/internal/cluster/catalog"
	"grange/internal/cluster/index/item"
	"grange/internal/lib/id"
	"grange/internal/lib/panics"
)

// SystemAccount is whose the buckets of the cluster itself are. No key is made for it.
const SystemAccount = "_system"

// SystemBucket is a bucket in which the cluster keeps something of its own, and which no client can have. Its name
// begins with catalog.SystemBucket. It is made when it is first asked for.
func (s *Store) SystemBucket(ctx context.Context, name string) (*catalog.Bucket, error) {
	b, err := s.Bucket(ctx, name)
	if !errors.Is(err, ErrNoBucket) {
		return b, err
	}
	v, err := s.catalog.Read(ctx)
	if err != nil {
		return nil, err
	}
	if err := CheckNoRestore(v); err != nil {
		return nil, err
	}
	a, err := v.AccountByName(SystemAccount)
	if errors.Is(err, catalog.ErrNotFound) {
		a, err = s.catalog.CreateAccount(ctx, SystemAccount, "What the cluster keeps of itself")
	}
	if errors.Is(err, catalog.ErrExists) { // another node was first
		if v, err = s.catalog.Read(ctx); err == nil {
			a, err = v.AccountByName(SystemAccount)
		}
	}
	if err != nil {
		return nil, err
	}
	made, _, err := s.catalog.CreateBucket(ctx, catalog.BucketOptions{Name: name, Account: a.ID, System: true})
	return &made, err
}

// RestoreSetting is in the catalog while everything is restored, and names the backup.
const RestoreSetting = "backup/restore"

// CheckNoRestore keeps an empty bucket from taking the place of one that is yet to come from the backup.
func CheckNoRestore(v catalog.View) error {
	_, err := v.Setting(RestoreSetting)
	if errors.Is(err, catalog.ErrNotFound) {
		return nil
	}
	return cmp.Or(err, fmt.Errorf(`%w: "grange restore" has not ended; if it broke off, run it again`, ErrUnavailable))
}

// ServicePrefix begins the names of service buckets.
const ServicePrefix = catalog.SystemBucket + "service-"

// RestoredDocument stands in for the history generation before format 6: a restore or a recovery then gives this
// document of each service bucket a new content. See HistoryMark.
const RestoredDocument = "restored"

// IsServiceBucket tells whether a name is that of a service bucket.
func IsServiceBucket(name string) bool { return strings.HasPrefix(name, ServicePrefix) }

// ServiceBucket is a bucket in which a service keeps something for an account, such as its mail. It counts for the
// quota of the account and is erased with it, but no key reaches it: Bucket does not find it. It is made when it is
// first asked for. It is as new as the caller's last look at the catalog.
func (s *Store) ServiceBucket(ctx context.Context, name string, a id.Account) (*catalog.Bucket, error) {
	b, err := s.catalog.View().BucketByName(name)
	if !errors.Is(err, catalog.ErrNotFound) {
		return b, err
	}
	if err := CheckNoRestore(s.catalog.View()); err != nil {
		return nil, err
	}
	if _, _, err := s.catalog.CreateBucket(ctx, catalog.BucketOptions{Name: name, Account: a, System: true}); err != nil {
		return nil, err
	}
	return s.AnyBucket(ctx, name)
}

// HasServiceBucket tells whether there is one of the name, as of the caller's last look at the catalog or later.
func (s *Store) HasServiceBucket(name string) bool {
	_, err := s.catalog.View().BucketByName(name)
	return err == nil
}

// EachServiceBucket visits those whose names begin with a prefix, as this node remembers them.
func (s *Store) EachServiceBucket(ctx context.Context, prefix string, visit func(*catalog.Bucket)) error {
	var panicked error // one account's data must not keep the others from their turn
	for page := (catalog.Page{Prefix: prefix}); ctx.Err() == nil; {
		buckets, next, err := s.catalog.View().Buckets(page)
		for i := range buckets {
			panicked = cmp.Or(panicked, panics.Do("account maintenance", func() error { visit(&buckets[i]); return nil }))
		}
		if page.After = next; err != nil || next == "" {
			return cmp.Or(err, panicked)
		}
	}
	return ctx.Err()
}

// Room is how many bytes a bucket may hold, by its own limit and by what its account leaves for it; 0: no limit.
func (s *Store) Room(ctx context.Context, b *catalog.Bucket) int64 { return s.RoomFor(ctx, b, 0) }

// EraseBucket deletes a bucket with its objects and items, unless Object Lock protects some. It may be repeated.
func (s *Store) EraseBucket(ctx context.Context, b *catalog.Bucket) error {
	if IsServiceBucket(b.Name) { // its service must not go on with half of it
		if err := s.catalog.RenameBucket(ctx, b.ID, fmt.Sprintf("%serasing-%d", ServicePrefix, b.ID)); err != nil {
			return err
		}
	}
	if err := s.DeleteVersions(ctx, b); err != nil {
		return err
	}
	for {
		page, err := s.ItemPartitions(ctx, b, item.Partitions{Limit: item.PageMax})
		if err != nil {
			return err
		}
		if len(page.Partitions) == 0 {
			return s.DeleteBucket(ctx, b)
		}
		for _, partition := range page.Partitions {
			if err := s.DeleteItems(ctx, b, partition.Key); err != nil {
				return err
			}
		}
	}
}
