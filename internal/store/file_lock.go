package store

import (
	"context"
	"errors"

	"grange/internal/cluster/catalog"
	"grange/internal/cluster/index/object"
	"grange/internal/lib/format"
)

// ErrFileLocked reports that somebody holds an object.FileLock which forbids the change.
var ErrFileLocked = errors.New("store: somebody has locked the file")

// FileLocks are those of a bucket. Some of them may have ended.
func (s *Store) FileLocks(ctx context.Context, b *catalog.Bucket) ([]object.FileLock, error) {
	switch err := s.catalog.Allow(ctx, format.Four); {
	case errors.Is(err, format.ErrNotYet): // there is none, and an older program would not understand the question
		return nil, nil
	case err != nil:
		return nil, err
	}
	a, err := s.list(ctx, b, object.FileLocksQuery{Bucket: b.ID})
	return a.FileLocks, err
}

// LockFile takes or refreshes a lock. The errors are ErrFileLocked, ErrQuota, ErrNoObject and format.ErrNotYet.
func (s *Store) LockFile(ctx context.Context, b *catalog.Bucket, c object.LockFile) error {
	c.Bucket = b.ID
	_, err := s.update(ctx, b, "", c)
	return err
}

// UnlockFiles ends locks, whoever holds them.
func (s *Store) UnlockFiles(ctx context.Context, b *catalog.Bucket, locks []object.FileLock) error {
	if len(locks) == 0 {
		return nil
	}
	c := object.UnlockFiles{Bucket: b.ID}
	for _, l := range locks {
		c.Tokens = append(c.Tokens, l.Token)
	}
	r, err := s.propose(ctx, b.Group(""), c)
	if err != nil {
		return err
	}
	return s.refuse(ctx, b, r.Code)
}

// SetProperties changes what is said about an object; see object.SetProperties.
func (s *Store) SetProperties(ctx context.Context, b *catalog.Bucket, c object.SetProperties) error {
	c.Bucket = b.ID
	c.Charge = s.chargesProperties(ctx, c.Properties)
	if c.Charge {
		var done func()
		c.Limits, done = s.reserveQuota(ctx, b, object.PropertyBytes(c.Properties))
		defer done()
	}
	_, err := s.update(ctx, b, c.Key, c)
	return err
}

// chargesProperties tells whether there are WebDAV properties, and the cluster's format lets them count towards quotas.
func (s *Store) chargesProperties(ctx context.Context, properties map[string]string) bool {
	return len(properties) > 0 && s.catalog.Allow(ctx, format.Five) == nil
}
