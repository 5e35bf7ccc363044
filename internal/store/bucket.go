package store

import (
	"context"
	"errors"
	"fmt"

	"grange/internal/cluster/catalog"
	"grange/internal/cluster/index"
	"grange/internal/cluster/index/engine"
	"grange/internal/cluster/index/object"
	"grange/internal/cluster/replica"
	"grange/internal/lib/id"
	"grange/internal/store/access"
)

// Bucket looks up a bucket by name.
func (s *Store) Bucket(ctx context.Context, name string) (*catalog.Bucket, error) {
	if IsServiceBucket(name) {
		return nil, ErrNoBucket
	}
	return s.AnyBucket(ctx, name)
}

// AnyBucket is Bucket for operators and services: it also finds what ServiceBucket made.
func (s *Store) AnyBucket(ctx context.Context, name string) (*catalog.Bucket, error) {
	v, err := s.replicas.ReadCatalog(ctx)
	if err != nil {
		return nil, err
	}
	b, err := v.BucketByName(name)
	if errors.Is(err, catalog.ErrNotFound) {
		return nil, ErrNoBucket
	}
	return b, err
}

// NewBuckets tells how the next bucket of an account is made.
func (s *Store) NewBuckets(ctx context.Context, a id.Account) (access.NewBuckets, error) {
	v, err := s.replicas.ReadCatalog(ctx)
	if err != nil {
		return "", err
	}
	return access.NewBucketsFor(v, a)
}

// RememberedBucket is what this node remembers of a bucket, nil if nothing. It asks nobody and may be old: nothing is
// decided on it.
func (s *Store) RememberedBucket(name string) *catalog.Bucket {
	b, err := s.catalog.View().ResolveBucket(name, "")
	if err != nil || isHiddenBucket(b, name) {
		return nil
	}
	return b
}

// Account looks up an account. One that this node does not remember may be new, and is looked up behind the catalog's
// barrier: whoever asks could go on without it.
func (s *Store) Account(ctx context.Context, a id.Account) (*catalog.Account, error) {
	v, err := s.replicas.ReadCatalog(ctx)
	if err != nil {
		return nil, err
	}
	account, err := v.Account(a)
	if errors.Is(err, catalog.ErrNotFound) {
		if v, err = s.replicas.ReadNewCatalog(ctx); err != nil {
			return nil, err
		}
		account, err = v.Account(a)
	}
	return &account, err
}

// CreateBucket makes an empty bucket that belongs to the key's account.
func (s *Store) CreateBucket(ctx context.Context, o BucketOptions) (*catalog.Bucket, error) {
	if err := s.hasRoom(); err != nil {
		return nil, err
	}
	b, err := s.makeBucket(ctx, o)
	if !o.ObjectLock || err != nil && !errors.Is(err, ErrBucketOwned) {
		return b, err
	}
	return s.lockNewBucket(ctx, o, b, err)
}

// lockNewBucket gives a bucket that was just made Object Lock. One that was there already gets it only if nobody has
// used it: its creation was interrupted here, and the client repeats it.
func (s *Store) lockNewBucket(
	ctx context.Context, o BucketOptions, b *catalog.Bucket, owned error,
) (*catalog.Bucket, error) {
	if owned != nil {
		var err error
		if b, err = s.Bucket(ctx, o.Name); err != nil {
			return nil, err
		}
		// A user was permitted to make a locked bucket of that name; other keys must have it.
		if o.Who.User == nil && o.Who.Rights(b)&catalog.Owner == 0 {
			return nil, owned
		}
	}
	r, err := s.propose(ctx, b.Group(""), object.SetLockRule{Bucket: b.ID, Fresh: true})
	switch {
	case err != nil:
		return nil, err
	case owned != nil:
		return nil, owned
	default:
		return b, s.refuse(ctx, b, r.Code)
	}
}

func (s *Store) makeBucket(ctx context.Context, o BucketOptions) (*catalog.Bucket, error) {
	var b catalog.Bucket
	var existed bool
	try := func(ctx context.Context) (err error) {
		b, existed, err = s.catalog.CreateBucket(ctx,
			catalog.BucketOptions{Name: o.Name, Account: o.Who.Account, Key: o.Who.Credential.KeyID(), Region: o.Region})
		return err
	}
	err := s.replicas.ChangeCatalog(ctx, try)
	if existed || errors.Is(err, catalog.ErrExists) {
		// The name may stand for a bucket whose deletion was interrupted after its index was sealed.
		freed, ferr := s.finishSealed(ctx, o.Name)
		if ferr != nil {
			return nil, ferr
		}
		if freed {
			err = s.replicas.ChangeCatalog(ctx, try)
		}
	}
	switch {
	case existed:
		return nil, ErrBucketOwned
	case errors.Is(err, catalog.ErrExists):
		return nil, ErrBucketExists
	case err != nil:
		return nil, err
	}
	return &b, nil
}

// finishSealed finishes an interrupted deletion of the bucket, if that is what the name stands for.
func (s *Store) finishSealed(ctx context.Context, name string) (freed bool, err error) {
	b, err := s.Bucket(ctx, name)
	if errors.Is(err, ErrNoBucket) {
		return true, nil
	}
	if err != nil {
		return false, err
	}
	stats, err := s.Stats(ctx, b)
	if err != nil || !stats.Sealed {
		return false, err
	}
	return true, s.finishDelete(ctx, b)
}

// DeleteBucket deletes a bucket that holds no version; uploads in progress are dropped. The bucket's index decides and
// seals itself; then the name is given back. What is interrupted between the two is finished by whoever meets it next.
func (s *Store) DeleteBucket(ctx context.Context, b *catalog.Bucket) error {
	if s.replicas.Repeatable() { // its index would say yes again to one that is gone
		return replica.ErrOldCatalog
	}
	r, err := s.propose(ctx, b.Group(""), index.SealBucket{Bucket: b.ID})
	if err != nil {
		return err
	}
	if r.Code != engine.OK && r.Code != engine.BucketSealed {
		return refusal(r.Code)
	}
	return s.finishDelete(ctx, b)
}

func (s *Store) finishDelete(ctx context.Context, b *catalog.Bucket) error {
	return s.replicas.ChangeCatalog(ctx, func(ctx context.Context) error {
		if err := s.catalog.DeleteBucket(ctx, b.ID); err != nil {
			return fmt.Errorf("finish the deletion of bucket %s: %w", b.Name, err)
		}
		return nil
	})
}

// BucketsOf lists the buckets that somebody may see, by name: up to max of those after the given name that begin with
// prefix. These are the buckets of the account, or those of the scope, and the buckets of other accounts that gave the
// access key rights.
func (s *Store) BucketsOf(
	ctx context.Context, who *access.Principal, prefix, after string, max int,
) (buckets []*catalog.Bucket, more bool, err error) {
	v, err := s.replicas.ReadCatalog(ctx)
	if err != nil {
		return nil, false, err
	}
	own, err := ownBuckets(v, who, prefix, after, max+1)
	if err != nil {
		return nil, false, err
	}
	granted, err := v.KeyBuckets(who.Credential.KeyID())
	if err != nil {
		return nil, false, err
	}
	buckets = mergeBuckets(own, granted, prefix, after)
	if len(buckets) > max {
		return buckets[:max], true, nil
	}
	return buckets, false, nil
}

// Stats are the exact counts of a bucket.
func (s *Store) Stats(ctx context.Context, b *catalog.Bucket) (engine.BucketStats, error) {
	v, err := s.replicas.Read(ctx, b.Group(""))
	if err != nil {
		return engine.BucketStats{}, err
	}
	defer v.Close()
	info, err := bucketInfo(ctx, v, b.ID)
	return info.BucketStats, err
}

// State is how a bucket is at one moment.
type State struct {
	engine.BucketStats
	engine.BucketRules
	// Seq is the place of the last write that has one. As long as it and Versions stay the same, so do the objects. It is
	// 0 when a node with an older program answered: nothing is known then.
	Seq  uint64
	Tree engine.TreeState
}

// State tells how a bucket is.
func (s *Store) State(ctx context.Context, b *catalog.Bucket) (State, error) {
	v, err := s.replicas.Read(ctx, b.Group(""))
	if err != nil {
		return State{}, err
	}
	defer v.Close()
	info, err := bucketInfo(ctx, v, b.ID)
	if err == nil && info.Sealed {
		err = s.refuse(ctx, b, engine.BucketSealed)
	}
	return State(info), err
}

// bucketByID looks up a bucket by number. deleted tells that the number was given once and its bucket is gone for good.
func (s *Store) bucketByID(ctx context.Context, n id.Bucket) (b *catalog.Bucket, deleted bool, err error) {
	v, err := s.replicas.ReadCatalog(ctx)
	if err != nil {
		return nil, false, err
	}
	b, err = v.Bucket(n)
	if !errors.Is(err, catalog.ErrNotFound) {
		return b, false, err
	}
	last, lerr := v.LastBucket()
	if lerr != nil {
		return nil, false, lerr
	}
	if n > 0 && n <= last {
		return nil, true, nil
	}
	return nil, false, fmt.Errorf("bucket %d was never made: %w", n, err)
}

// indexGroups lists the groups that hold objects.
func (s *Store) indexGroups(ctx context.Context) ([]id.Group, error) {
	v, err := s.replicas.ReadCatalog(ctx)
	if err != nil {
		return nil, err
	}
	groups, err := v.Groups()
	if err != nil {
		return nil, err
	}
	var index []id.Group
	for _, g := range groups {
		if g.ID >= id.FirstIndexGroup {
			index = append(index, g.ID)
		}
	}
	return index, nil
}

// bucketInfo is what the group knows of a bucket.
func bucketInfo(ctx context.Context, v replica.View, b id.Bucket) (index.BucketInfo, error) {
	a, err := v.Ask(ctx, index.BucketQuery{Bucket: b})
	if err != nil {
		return index.BucketInfo{}, fmt.Errorf("look up bucket %d: %w", b, err)
	}
	return *a.Bucket, nil
}

// Catalog is a linearizable view of the catalog, as of the request.
func (s *Store) Catalog(ctx context.Context) (catalog.View, error) {
	return s.replicas.ReadCatalog(ctx)
}
