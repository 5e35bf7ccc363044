package files

// This file keeps shares right for writers that know nothing of them, such as S3 clients. A bucket with ids needs it
// only to recognize an editor's save, and to keep the recipients' lists of folders up to date.
//
// A key can vanish in many ways: by a client, a lifecycle rule, an operator. So the check is on the other side: before
// a write, a share that covers its key ends if nothing is at the share's path. No crash between two steps can then
// leave a new file under an old share.

import (
	"context"
	"errors"
	"fmt"

	"grange/internal/cluster/catalog"
	"grange/internal/cluster/index/object"
	"grange/internal/store"
)

// GuardedStore is a store whose writes do not inherit the shares of deleted files and folders. Only a key that a share
// covers costs a further read.
type GuardedStore struct {
	*store.Store
	files *Files
}

// Guard wraps the store of a request that writes objects without a Tree.
func (f *Files) Guard(request *store.Store) GuardedStore { return GuardedStore{request, f} }

// treeOf returns a tree for the upkeep of a bucket's shares. It has no rights, and is not closed.
func (s GuardedStore) treeOf(b *catalog.Bucket) *Tree {
	return &Tree{Bucket: b, files: s.files, store: treeStore{Store: s.Store}}
}

func (s GuardedStore) beforeWrite(ctx context.Context, b *catalog.Bucket, key string) error {
	err := s.treeOf(b).endOrphanedShares(ctx, key)
	switch {
	case err == nil:
		return nil
	case errors.Is(err, ErrNotFound):
		return store.ErrNoBucket
	case errors.Is(err, store.ErrNoBucket), errors.Is(err, store.ErrUnavailable):
		return err
	}
	return fmt.Errorf("%w: end the share of a deleted file: %w", store.ErrUnavailable, err)
}

// write runs a write of a key between the two steps of upkeep.
func (s GuardedStore) write(
	ctx context.Context, b *catalog.Bucket, key string, write func() (object.Version, error),
) (object.Version, error) {
	if err := s.beforeWrite(ctx, b, key); err != nil {
		return object.Version{}, err
	}
	written, err := write()
	if err == nil {
		s.files.logFailure(ctx, "resume a share", s.treeOf(b).resumeShare(ctx, key))
	}
	return written, err
}

// PutObject is store.Store.PutObject.
func (s GuardedStore) PutObject(ctx context.Context, b *catalog.Bucket, o store.PutOptions) (object.Version, error) {
	return s.write(ctx, b, o.Key, func() (object.Version, error) { return s.Store.PutObject(ctx, b, o) })
}

// CopyObject is store.Store.CopyObject.
func (s GuardedStore) CopyObject(ctx context.Context, b *catalog.Bucket, o store.CopyOptions) (object.Version, error) {
	return s.write(ctx, b, o.Key, func() (object.Version, error) { return s.Store.CopyObject(ctx, b, o) })
}

// CompleteUpload is store.Store.CompleteUpload.
func (s GuardedStore) CompleteUpload(
	ctx context.Context, b *catalog.Bucket, o store.CompleteOptions,
) (object.Version, error) {
	return s.write(ctx, b, o.Key, func() (object.Version, error) { return s.Store.CompleteUpload(ctx, b, o) })
}

// ImportObject is store.Store.ImportObject.
func (s GuardedStore) ImportObject(
	ctx context.Context, b *catalog.Bucket, o store.ImportOptions,
) (object.Version, error) {
	return s.write(ctx, b, o.Key, func() (object.Version, error) { return s.Store.ImportObject(ctx, b, o) })
}

// DeleteObject is store.Store.DeleteObject. If it is the second half of an editor's rename to the name of a backup, the
// file's share waits for the new content, as it does on a drive.
func (s GuardedStore) DeleteObject(
	ctx context.Context, b *catalog.Bucket, o store.DeleteOptions,
) (store.DeleteResult, error) {
	if o.VersionID != nil { // without its delete marker, a file is back
		if err := s.beforeWrite(ctx, b, o.Key); err != nil {
			return store.DeleteResult{}, err
		}
		result, err := s.Store.DeleteObject(ctx, b, o)
		s.files.refreshSharesOf(ctx, b, o.Key)
		return result, err
	}
	t := s.treeOf(b)
	setAside, err := t.isSharedAndSetAside(ctx, o.Key)
	if err != nil {
		return store.DeleteResult{}, err
	}
	o.SetAside = setAside && HasIDs(b)
	result, err := s.Store.DeleteObject(ctx, b, o)
	if err == nil && setAside {
		s.files.logFailure(ctx, "hold a share", t.holdShareForSave(ctx, o.Key, s.files.o.Now().Add(saveLasts)))
	}
	s.files.refreshSharesOf(ctx, b, o.Key)
	return result, err
}

// DeleteObjects is store.Store.DeleteObjects.
func (s GuardedStore) DeleteObjects(
	ctx context.Context, b *catalog.Bucket, all []store.DeleteOptions,
) ([]store.DeleteResult, error) {
	record, err := readFolderRecord(b)
	if err != nil {
		return nil, err
	}
	for i := range record.Shares {
		for _, o := range all {
			if o.VersionID == nil || !within(o.Key, record.Shares[i].Path) {
				continue
			}
			if err := s.beforeWrite(ctx, b, o.Key); err != nil {
				return nil, err
			}
			break
		}
	}
	results, err := s.Store.DeleteObjects(ctx, b, all)
	keys := make([]string, len(all))
	for i := range all {
		keys[i] = all[i].Key
	}
	s.files.refreshSharesOf(ctx, b, keys...)
	return results, err
}

// isSharedAndSetAside reports whether a key is a shared file that has a fresh copy beside it, under a name that editors
// use while they save. It looks among the first listMax entries of the folder.
func (t *Tree) isSharedAndSetAside(ctx context.Context, key string) (bool, error) {
	record, err := readFolderRecord(t.Bucket)
	if err != nil || IsFolder(key) || record.findShare(func(s *shareRecord) bool { return s.Path == key }) == nil {
		return false, err
	}
	folder, _ := Split(key)
	page, err := t.store.List(ctx, t.Bucket, store.ListOptions{Prefix: folder, Delimiter: "/", Max: listMax})
	if err != nil {
		return false, fmt.Errorf("look for an editor's backup: %w", err)
	}
	backups, etag := map[string]bool{}, ""
	for i := range page.Entries {
		switch e := &page.Entries[i]; {
		case e.Key == key:
			etag = e.ETag
		case isTemporary(e.Key) && t.files.o.Now().Sub(e.Modified) < saveLasts:
			backups[e.ETag] = true
		}
	}
	return etag != "" && backups[etag], nil
}
