package files

import (
	"cmp"
	"context"
	"errors"
	"slices"
	"strings"

	"grange/internal/cluster/index/engine"
	"grange/internal/cluster/index/object"
	"grange/internal/lib/id"
	"grange/internal/store"
	"grange/internal/store/access"
)

// HasTrash tells whether what is deleted or replaced can be brought back. A bucket that an S3 client made has no trash
// until somebody wants one: a backup program would take much more room with it.
func (t *Tree) HasTrash(ctx context.Context) (bool, error) {
	rules, err := t.store.Rules(ctx, t.Bucket)
	return rules.Versioning == engine.Enabled, err
}

// KeepDeleted gives the bucket a trash.
func (t *Tree) KeepDeleted(ctx context.Context) error {
	if err := cmp.Or(t.May(access.PutBucketVersioning, ""), t.May(access.PutLifecycleConfiguration, "")); err != nil {
		return err
	}
	return t.files.giveTrash(ctx, t.Bucket)
}

// Delete deletes a file, or a folder with all that is in it, with the shares and links that lead there. It can be
// repeated.
func (t *Tree) Delete(ctx context.Context, path string) error {
	err := t.beginDelete(ctx, path)
	if err == nil {
		err = t.deleteAtOnce(ctx, path)
	}
	if errors.Is(err, store.ErrNotAtomic) {
		err = t.walk(ctx, path, func(some []Entry) error { return t.delete(ctx, access.DeleteObject, some) })
	}
	if err != nil {
		return err
	}
	return t.endDelete(ctx, path)
}

func (t *Tree) endDelete(ctx context.Context, path string) error {
	t.files.logFailure(ctx, "update shares", t.refreshSharesAt(ctx, t.Key(path)))
	return t.unlockAt(ctx, path)
}

// beginDelete finds out whether a path may go. In a bucket without ids it ends the shares and links, and does so first
// since the rest may end half-way.
func (t *Tree) beginDelete(ctx context.Context, path string) error {
	if path == "" {
		return ErrPath
	}
	if err := cmp.Or(t.May(access.DeleteObject, path), t.isUnlocked(ctx, path, true)); err != nil || t.top.hasIDs {
		return err
	}
	if err := t.endSharesAt(ctx, path); err != nil {
		return err
	}
	return t.revokeAt(ctx, path)
}

// delete deletes files, or with DeleteObjectVersion these versions of them, in their order.
func (t *Tree) delete(ctx context.Context, action access.Action, all []Entry) error {
	for some := range slices.Chunk(all, listMax) {
		deletes := make([]store.DeleteOptions, len(some))
		for i, e := range some {
			if err := t.May(action, e.Path); err != nil {
				return err
			}
			deletes[i] = store.DeleteOptions{Key: t.root + e.Path, Owner: t.Bucket.Account}
			deletes[i].Condition.LockTokens = t.tokens
			if action == access.DeleteObjectVersion {
				deletes[i].VersionID = &e.Version
			}
		}
		results, err := t.store.DeleteObjects(ctx, t.Bucket, deletes)
		for _, r := range results {
			err = cmp.Or(err, r.Err)
		}
		if err != nil {
			return err
		}
	}
	return nil
}

// errEnough ends a walk early.
var errEnough = errors.New("files: enough")

// walkVersions visits the versions of a file, or of all below a folder behind a path: by path, the newest first.
func (t *Tree) walkVersions(ctx context.Context, path, after string, visit func(*object.ListEntry) error) error {
	if err := t.May(access.ListBucketVersions, path); err != nil {
		return err
	}
	q := object.VersionsQuery{Prefix: t.root + path, KeyMarker: t.root + after, Max: listMax}
	for {
		page, err := t.store.ListVersions(ctx, t.Bucket, q)
		for i := 0; err == nil && i < len(page.Entries); i++ {
			if !IsFolder(path) && page.Entries[i].Key != q.Prefix {
				return nil
			}
			err = visit(&page.Entries[i])
		}
		if errors.Is(err, errEnough) {
			return nil
		}
		if err != nil || !page.Truncated {
			return err
		}
		q.KeyMarker, q.VersionMarker = page.NextKey, page.NextVersion
	}
}

// Versions lists the newest of the earlier versions of a file.
func (t *Tree) Versions(ctx context.Context, path string) (all []Entry, err error) {
	var file object.NodeID
	err = t.walkVersions(ctx, path, "", func(e *object.ListEntry) error {
		if e.Latest {
			file = e.FileID
		}
		if !e.DeleteMarker && e.FileID != file {
			return errEnough // an earlier file had the name
		}
		if !e.Latest && !e.DeleteMarker {
			all = append(all, t.entry(e))
		}
		if len(all) == pageMax {
			return errEnough
		}
		return nil
	})
	return all, err
}

// OpenBase opens the earlier version with an entity tag, for a merge, or is ErrNotFound. It needs no right to the
// history: who may edit the file and knows the tag has read that content.
func (t *Tree) OpenBase(ctx context.Context, path, etag string) (*store.Object, error) {
	if err := cmp.Or(t.May(access.GetObject, path), t.May(access.PutObject, path)); err != nil {
		return nil, err
	}
	owner := t.asManager()
	versions, err := owner.Versions(ctx, path)
	if i := slices.IndexFunc(versions, func(v Entry) bool { return v.etag == etag }); i >= 0 {
		return owner.File(ctx, path, &versions[i].Version)
	}
	return nil, cmp.Or(err, ErrNotFound)
}

// Restore makes an earlier version the present one. That one becomes an earlier version, so nothing is lost.
func (t *Tree) Restore(ctx context.Context, path string, version id.Version) error {
	if err := t.May(access.PutObject, path); err != nil {
		return err
	}
	if err := t.endOrphanedShares(ctx, path); err != nil {
		return err
	}
	o, err := t.File(ctx, path, &version)
	if err != nil {
		return err
	}
	defer o.Close()
	return t.copy(ctx, path, store.CopyOptions{Source: o, Meta: t.metaOfCopy(o, path)})
}

// absent is the condition that no file is replaced.
var absent = object.Condition{IfNoneMatch: []string{"*"}}

// isFree is ErrExists if a file has the path, or a folder with anything in it.
func (t *Tree) isFree(ctx context.Context, path string) error {
	page, err := t.store.List(ctx, t.Bucket, store.ListOptions{Prefix: t.root + path, Max: 1})
	if len(page.Entries) > 0 && (IsFolder(path) || page.Entries[0].Key == t.root+path) {
		return ErrExists
	}
	return err
}

// Trash tells what was deleted in a folder, and when: the latest deletion first, if the bucket has ids and the folder
// exists. A page may be empty though more follow.
func (t *Tree) Trash(ctx context.Context, folder, after string) (Page, error) {
	if t.top.hasIDs {
		if found, err := t.Stat(ctx, folder); err != nil {
			return Page{}, err
		} else if found != nil {
			return t.listDeletions(ctx, folder, after)
		}
	}
	page, err := t.listDeletedKeys(ctx, folder, after)
	SortEntries(page.Entries, SortOrder{})
	return page, err
}

// listDeletedKeys finds deleted files by their delete markers. A subfolder stands for all that was deleted below it.
func (t *Tree) listDeletedKeys(ctx context.Context, folder, after string) (page Page, err error) {
	var marker *object.ListEntry // of a deleted file whose content has not come yet
	scanned, last := 0, ""
	err = t.walkVersions(ctx, folder, after, func(e *object.ListEntry) error {
		if scanned++; e.Latest && (scanned > scanMax || len(page.Entries) == pageMax) {
			page.Next = last
			return errEnough
		}
		one := t.entry(e)
		if last = one.Path; e.Latest {
			marker = e
		}
		if e.DeleteMarker || marker == nil || !marker.DeleteMarker || marker.Key != e.Key || one.Path == folder {
			return nil
		}
		one.Modified, marker = marker.Modified, nil
		if name, _, below := strings.Cut(one.Path[len(folder):], "/"); below {
			one.Path = folder + name + "/"
		}
		if n := len(page.Entries) - 1; n >= 0 && page.Entries[n].Path == one.Path {
			if one.Size += page.Entries[n].Size; one.Modified.Before(page.Entries[n].Modified) {
				one.Modified = page.Entries[n].Modified
			}
			page.Entries = page.Entries[:n]
		}
		page.Entries = append(page.Entries, one)
		return nil
	})
	return page, err
}

// inBatches walks the versions of a file, or below a folder, and has those that are chosen deleted, some at a time.
func inBatches[T any](
	ctx context.Context, t *Tree, path string, choose func(*object.ListEntry) (T, bool), remove func([]T) error,
) error {
	// Without a trash, versions have no ids of their own: one that was listed may be another by now.
	if kept, err := t.HasTrash(ctx); !kept {
		return cmp.Or(err, ErrDenied)
	}
	var some []T
	err := t.walkVersions(ctx, path, "", func(e *object.ListEntry) (err error) {
		if len(some) == listMax {
			some, err = nil, remove(some)
		}
		if one, chosen := choose(e); chosen {
			some = append(some, one)
		}
		return err
	})
	if err != nil {
		return err
	}
	return remove(some)
}

// Undelete brings back a file or a folder as the deletion with a seq took it; 0: the latest deletion. In a bucket
// without ids it brings back all that was deleted below a folder. It is ErrNotFound if nothing is there then: the trash
// may have been emptied meanwhile.
func (t *Tree) Undelete(ctx context.Context, path string, seq uint64) error {
	if err := cmp.Or(t.May(access.ListBucketVersions, path), t.May(access.PutObject, path)); err != nil {
		return err
	}
	if t.top.hasIDs {
		return t.undeleteLatest(ctx, path, seq)
	}
	if err := t.endOrphanedShares(ctx, path); err != nil {
		return err
	}
	if err := t.asManager().dropMarkers(ctx, path); err != nil {
		return err
	}
	if err := t.isFree(ctx, path); !errors.Is(err, ErrExists) {
		return cmp.Or(err, ErrNotFound)
	}
	return nil
}

// dropMarkers deletes the delete markers that hide a file, or what is below a folder.
func (t *Tree) dropMarkers(ctx context.Context, path string) error {
	hidden := "" // the key of which only markers have come so far
	return inBatches(ctx, t, path, func(e *object.ListEntry) (Entry, bool) {
		if !e.DeleteMarker {
			hidden = ""
		} else if e.Latest {
			hidden = e.Key
		}
		return t.entry(e), e.Key == hidden
	}, func(some []Entry) error { return t.delete(ctx, access.DeleteObjectVersion, some) })
}

// EmptyTrash deletes for good all that takes room and is no present file: deleted files, and earlier versions. A file
// that is brought back meanwhile stays.
func (t *Tree) EmptyTrash(ctx context.Context) error {
	if !t.Manages() {
		return ErrDenied
	}
	var newest id.Version
	return inBatches(ctx, t, "", func(e *object.ListEntry) (store.Earlier, bool) {
		if e.Latest {
			newest = e.ID
		}
		return store.Earlier{Key: e.Key, Version: e.ID, Newest: newest}, !e.Latest
	}, func(some []store.Earlier) error {
		for _, e := range some {
			if err := t.May(access.DeleteObjectVersion, e.Key[len(t.root):]); err != nil {
				return err
			}
		}
		return t.store.DeleteEarlier(ctx, t.Bucket, some)
	})
}

// Remove deletes the bucket. It is store.ErrNotEmpty while there is a file, in the trash too.
func (t *Tree) Remove(ctx context.Context) error {
	if err := t.May(access.DeleteBucket, ""); err != nil {
		return err
	}
	markers := false
	err := t.walkVersions(ctx, "", "", func(e *object.ListEntry) error {
		if markers = true; !e.DeleteMarker {
			return store.ErrNotEmpty
		}
		return nil
	})
	if err == nil && markers {
		err = t.dropMarkers(ctx, "")
	}
	if err != nil {
		return err
	}
	if err := t.store.DeleteBucket(ctx, t.Bucket); err != nil {
		return err
	}
	t.files.logFailure(ctx, "delete the sync state", t.files.deleteSyncRows(ctx, t.Bucket, ""))
	return nil
}
