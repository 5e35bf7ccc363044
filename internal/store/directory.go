package store

import (
	"context"
	"errors"
	"strings"

	"grange/internal/cluster/catalog"
	"grange/internal/cluster/index"
	"grange/internal/cluster/index/object"
	"grange/internal/lib/id"
	"grange/internal/lib/phrase"
)

// This file protects the replicated directories of leases. Their objects are the log of a file system, so a change by
// anybody else destroys files. The check is in propose, which every frontend and worker passes.

var (
	// ErrDirectory reports a change to a replicated directory that its file system did not make.
	ErrDirectory = phrase.NewError(phrase.InUse, "error.lease",
		`the objects under directory/ are a replicated directory, which only "grange run --dir" may change`)
	// ErrLeased reports the deletion of a bucket whose lease exists.
	ErrLeased = phrase.NewError(phrase.InUse, "error.lease",
		`the bucket holds the state of a program: see "grange lease remove"`)
)

// isFileSystem reports whether the request comes from the file system of a directory, and is about one of its objects.
func (s *Store) isFileSystem(key string) bool {
	return strings.HasPrefix(key, catalog.DirectoryPrefix) && catalog.IsDirectoryKey(s.replicas.RequiredKey())
}

// checkLeasedBucket refuses a command that would damage the bucket of a lease.
func (s *Store) checkLeasedBucket(command index.Command) error {
	switch c := command.(type) {
	case object.Put:
		return s.checkDirectoryObject(c.Version.Bucket, c.Version.Key)
	case object.CreateUpload:
		return s.checkDirectoryObject(c.Upload.Bucket, c.Upload.Key)
	case object.CompleteUpload:
		return s.checkDirectoryObject(c.Version.Bucket, c.Version.Key)
	case object.Delete:
		return s.checkDirectoryObject(c.Bucket, c.Key)
	case object.SetTags:
		return s.checkDirectoryObject(c.Bucket, c.Key)
	case object.SetACL:
		return s.checkDirectoryObject(c.Bucket, c.Key)
	case object.SetRetention:
		return s.checkDirectoryObject(c.Bucket, c.Key)
	case object.SetHold:
		return s.checkDirectoryObject(c.Bucket, c.Key)
	case object.SetProperties:
		return s.checkDirectoryObject(c.Bucket, c.Key)
	case object.DeleteMany:
		return checkEach(s, c.Deletes)
	case object.ChangeMany:
		return errors.Join(checkEach(s, c.Puts), checkEach(s, c.Deletes))
	case index.Sequence:
		return checkEach(s, c)
	case object.LockFile: // a lock on a folder would stop the file system
		return s.refuseIf(catalog.View.HasDirectory, c.Bucket, ErrDirectory)
	case object.SetLockRule: // a default retention would keep it from freeing space
		return s.refuseIf(catalog.View.HasDirectory, c.Bucket, ErrDirectory)
	case object.ConvertToTree:
		return s.refuseIf(catalog.View.HasDirectory, c.Bucket, ErrDirectory)
	case object.Move:
		return s.refuseIf(catalog.View.HasDirectory, c.Bucket, ErrDirectory)
	case object.DeleteFolder:
		return s.refuseIf(catalog.View.HasDirectory, c.Bucket, ErrDirectory)
	case object.Undelete:
		return s.refuseIf(catalog.View.HasDirectory, c.Bucket, ErrDirectory)
	case index.SealBucket:
		return s.refuseIf(catalog.View.HasLease, c.Bucket, ErrLeased)
	}
	return nil
}

func checkEach[C index.Command](s *Store, commands []C) error {
	for _, c := range commands {
		if err := s.checkLeasedBucket(c); err != nil {
			return err
		}
	}
	return nil
}

func (s *Store) checkDirectoryObject(bucket id.Bucket, key string) error {
	if !strings.HasPrefix(key, catalog.DirectoryPrefix) || s.isFileSystem(key) {
		return nil
	}
	return s.refuseIf(catalog.View.HasDirectory, bucket, ErrDirectory)
}

// refuseIf returns refusal if the condition holds for a bucket, as this node knows the catalog.
func (s *Store) refuseIf(
	condition func(catalog.View, *catalog.Bucket) (bool, error), bucket id.Bucket, refusal error,
) error {
	v := s.catalog.View()
	b, err := v.Bucket(bucket)
	if errors.Is(err, catalog.ErrNotFound) { // its index answers
		return nil
	}
	if err != nil {
		return err
	}
	holds, err := condition(v, b)
	if holds {
		return refusal
	}
	return err
}

// versionToPurge returns the version that the file system's deletion of an object removes, so that versioning keeps no
// dead content. It is nil if the bucket keeps no versions, or has no such object.
func (s *Store) versionToPurge(ctx context.Context, b *catalog.Bucket, key string) (*id.Version, error) {
	o, err := s.Head(ctx, b, key, nil)
	defer o.Close() //nolint:staticcheck // a delete marker comes with an error, and nil may be closed
	if errors.Is(err, ErrNoObject) {
		return nil, nil
	}
	if err != nil || !o.Versioned || o.Lock != (object.Lock{}) {
		return nil, err
	}
	return new(o.ID), nil
}

// FreeBytes returns what the quotas of a bucket and its account leave, which is negative if they are exceeded. limited
// is false without a quota.
func (s *Store) FreeBytes(ctx context.Context, b *catalog.Bucket) (free int64, limited bool, _ error) {
	room := s.Room(ctx, b)
	if room == 0 {
		return 0, false, nil
	}
	stats, err := s.Stats(ctx, b)
	return room - stats.Bytes - stats.ItemBytes, true, err
}
