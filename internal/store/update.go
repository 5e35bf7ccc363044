package store

import (
	"context"
	"errors"
	"fmt"

	"grange/internal/cluster/catalog"
	"grange/internal/cluster/index"
	"grange/internal/cluster/index/engine"
	"grange/internal/cluster/index/object"
	"grange/internal/lib/id"
)

// Rules are the versioning and the Object Lock of a bucket.
func (s *Store) Rules(ctx context.Context, b *catalog.Bucket) (engine.BucketRules, error) {
	v, err := s.replicas.Read(ctx, b.Group(""))
	if err != nil {
		return engine.BucketRules{}, err
	}
	defer v.Close()
	info, err := bucketInfo(ctx, v, b.ID)
	if err == nil && info.Sealed {
		err = s.refuse(ctx, b, engine.BucketSealed)
	}
	return info.BucketRules, err
}

// SetVersioning sets the versioning of a bucket to index.Enabled or index.Suspended. Every write that is decided after
// it follows it. A bucket with Object Lock cannot be suspended: ErrBucketState.
func (s *Store) SetVersioning(ctx context.Context, b *catalog.Bucket, mode engine.Versioning) error {
	_, err := s.update(ctx, b, "", object.SetVersioning{Bucket: b.ID, Mode: mode})
	return err
}

// SetObjectLock gives a bucket Object Lock with a default retention, or changes that. Its versioning must be Enabled:
// ErrBucketState.
func (s *Store) SetObjectLock(ctx context.Context, b *catalog.Bucket, rule engine.LockRule) error {
	_, err := s.update(ctx, b, "", object.SetLockRule{Bucket: b.ID, Rule: rule})
	return err
}

// SetTags replaces the tags of an object, or of one version of it.
func (s *Store) SetTags(
	ctx context.Context, b *catalog.Bucket, key string, version *id.Version, tags []object.Tag,
) (object.Version, error) {
	return s.update(ctx, b, key, object.SetTags{Bucket: b.ID, Key: key, VersionID: version, Tags: tags})
}

// SetACL replaces the access control list of an object, or of one version of it, in the form of
// internal/store/access/acl.
func (s *Store) SetACL(
	ctx context.Context, b *catalog.Bucket, key string, version *id.Version, acl []byte,
) (object.Version, error) {
	return s.update(ctx, b, key, object.SetACL{Bucket: b.ID, Key: key, VersionID: version, ACL: acl})
}

// SetRetention replaces the retention of a version. To take one in force back is ErrLocked.
func (s *Store) SetRetention(ctx context.Context, b *catalog.Bucket, o RetentionOptions) (object.Version, error) {
	return s.update(ctx, b, o.Key, object.SetRetention{
		Bucket: b.ID, Key: o.Key, VersionID: o.VersionID, Mode: o.Mode, Until: o.Until, Now: s.lockNow(), Bypass: o.Bypass,
	})
}

// SetLegalHold puts a version under legal hold, or takes it off.
func (s *Store) SetLegalHold(
	ctx context.Context, b *catalog.Bucket, key string, version *id.Version, on bool,
) (object.Version, error) {
	return s.update(ctx, b, key, object.SetHold{Bucket: b.ID, Key: key, VersionID: version, On: on})
}

// SetDocument stores a configuration document of a bucket by the name of its sub-resource; nil removes it.
func (s *Store) SetDocument(ctx context.Context, b *catalog.Bucket, name string, content []byte) error {
	if content != nil {
		if err := s.hasRoom(); err != nil {
			return err
		}
	}
	err := s.replicas.ChangeCatalog(ctx, func(ctx context.Context) error {
		_, err := s.catalog.SetDocument(ctx, catalog.DocumentChange{Bucket: b.ID, Name: name, Content: content})
		return err
	})
	if errors.Is(err, catalog.ErrNotFound) || errors.Is(err, catalog.ErrInUse) { // it is gone, or going
		return fmt.Errorf("%w: %w", ErrNoBucket, err)
	}
	return err
}

// update carries out a command that changes the metadata of a version or the rules of the bucket.
func (s *Store) update(ctx context.Context, b *catalog.Bucket, key string, cmd index.Command) (object.Version, error) {
	if err := s.hasRoom(); err != nil {
		return object.Version{}, err
	}
	r, err := s.propose(ctx, b.Group(key), cmd)
	if err != nil {
		return object.Version{}, err
	}
	return r.Version, s.refuse(ctx, b, r.Code)
}
