package files

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"time"

	"grange/internal/cluster/catalog"
	"grange/internal/cluster/index/engine"
	"grange/internal/cluster/index/object"
	"grange/internal/identity/userdata"
	"grange/internal/lib/barrier"
	"grange/internal/lib/format"
	"grange/internal/store"
	"grange/internal/store/db"
)

// This file gives ids to the files of members' folders. The index converts the bucket into a tree; then its links and
// shares get the ids of their files; last the folder's record says so. Each step can be repeated, by any node.

// giveTrash has a bucket keep what is deleted, and gives it ids if that takes one step. ConvertFolders does the rest.
func (f *Files) giveTrash(ctx context.Context, b *catalog.Bucket) error {
	if err := f.o.Store.KeepVersions(ctx, b, store.TrashRule, KeepDays); err != nil || isWebsite(b) {
		return err
	}
	done, err := f.o.Store.ConvertStep(ctx, b)
	if done {
		err = f.finishConversion(ctx, b)
	}
	f.logFailure(ctx, "convert a folder", unlessNotYet(err))
	return nil
}

// ConvertFolders gives ids to all buckets that members use as folders. It does nothing before format 6.
func (f *Files) ConvertFolders(ctx context.Context) (failed error) {
	v, err := f.o.Store.Catalog(ctx)
	if err != nil || !f.o.People.HasFormat(format.Six) || store.CheckNoRestore(v) != nil {
		return err
	}
	for page, more := (catalog.Page{}), true; more && ctx.Err() == nil; more = page.After != "" {
		buckets, next, err := v.Buckets(page)
		if err != nil {
			return fmt.Errorf("list buckets: %w", err)
		}
		for i := range buckets {
			b, err := v.Bucket(buckets[i].ID)
			if err == nil && isMemberFolder(b) {
				err = f.convertFolder(ctx, b)
			}
			if !errors.Is(err, catalog.ErrNotFound) && !errors.Is(err, store.ErrNoBucket) {
				failed = cmp.Or(failed, err)
			}
		}
		page.After = next
	}
	return cmp.Or(failed, ctx.Err())
}

// isMemberFolder tells the buckets that were made or shared in the console from sites and plain S3 buckets.
func isMemberFolder(b *catalog.Bucket) bool {
	_, hasRecord := b.Config[folderDocument]
	hasTrash := store.HasTrashRule(b)
	return userdata.ClientBuckets.Matches(b.Name) && !isWebsite(b) && (hasRecord || hasTrash)
}

// convertFolder asks the index even if the record says that all is done: a restore can bring them back from different
// moments.
func (f *Files) convertFolder(ctx context.Context, b *catalog.Bucket) error {
	state, err := f.o.Store.State(ctx, b)
	done := state.Tree.Stage == engine.Tree
	if err != nil || done && HasIDs(b) {
		return err
	}
	for !done {
		if done, err = f.o.Store.ConvertStep(ctx, b); err != nil {
			return err
		}
	}
	return f.finishConversion(ctx, b)
}

func (f *Files) finishConversion(ctx context.Context, b *catalog.Bucket) error {
	ctx = barrier.Unshared(ctx)
	if err := f.bindLinks(ctx, b); err != nil {
		return fmt.Errorf("convert the links into bucket %s: %w", b.Name, err)
	}
	err := f.changeFolderRecord(ctx, b.ID, func(record *folderRecord) error {
		if record.HasIDs {
			return db.SkipWrite
		}
		record.HasIDs = true
		return f.bindShares(ctx, b, record)
	})
	if err != nil {
		return err
	}
	// Releases up to format 5 kept change counters and file IDs for sync apps.
	return errors.Join(f.deleteSyncRows(ctx, b, "change/"), f.deleteSyncRows(ctx, b, "id/"))
}

// nodeAt is the id of the current file or folder at a key of a tree; 0: there is none, or the bucket is no tree.
func nodeAt(ctx context.Context, s *store.Store, b *catalog.Bucket, key string) (object.NodeID, error) {
	if IsFolder(key) {
		folder, err := s.Folder(ctx, b, key)
		if errors.Is(err, store.ErrNoObject) || errors.Is(err, store.ErrBucketState) {
			return 0, nil
		}
		return folder.ID, err
	}
	page, err := s.List(ctx, b, store.ListOptions{Prefix: key, Max: 1})
	if err != nil || len(page.Entries) == 0 || page.Entries[0].Key != key {
		return 0, err
	}
	return page.Entries[0].FileID, nil
}

// bindShares gives the shares of a tree the ids of what is at their paths, and ends those that lead to nothing.
func (f *Files) bindShares(ctx context.Context, b *catalog.Bucket, record *folderRecord) (err error) {
	for i := range record.Shares {
		s := &record.Shares[i]
		if s.Path == "" || s.Node != 0 {
			continue
		}
		if s.Node, err = nodeAt(barrier.Unshared(ctx), f.o.Store, b, s.Path); err != nil {
			return fmt.Errorf("find a shared file: %w", err)
		}
		s.Ends = time.Time{}
		if s.Node == 0 {
			endShare(s)
		}
	}
	return nil
}

// bindLinks is bindShares for links. It leaves those in doubt alone, since a rewrite would clear the doubt.
func (f *Files) bindLinks(ctx context.Context, b *catalog.Bucket) error {
	all, err := f.links(ctx, b.ID)
	if errors.Is(err, ErrNoLink) {
		return nil
	}
	var rows []db.Row[Link]
	if err == nil {
		rows, _, err = storedLinks.Page(ctx, all, db.Query{})
	}
	var usable []*Link
	if err == nil {
		usable, err = f.usableLinks(ctx, all, rows...)
	}
	for i := 0; err == nil && i < len(usable); i++ {
		if l := usable[i]; l.Path != "" && l.Node == 0 {
			err = f.bindLink(ctx, b, all, l)
		}
	}
	return err
}

func (f *Files) bindLink(ctx context.Context, b *catalog.Bucket, all db.Partition, l *Link) error {
	node, err := nodeAt(ctx, f.o.Store, b, l.Path)
	if err == nil && node == 0 && l.UploadMax > 0 { // it works, and would make its folder with the next upload
		_, err = f.o.Store.PutObject(ctx, b, store.PutOptions{
			Key: l.Path, Meta: object.Meta{Owner: b.Account}, Encryption: store.Encryption{Account: b.Account},
		})
		if err == nil {
			node, err = nodeAt(ctx, f.o.Store, b, l.Path)
		}
	}
	if err != nil {
		return err
	}
	if node == 0 {
		return storedLinks.Set(ctx, all, linkKey(l.Code), nil)
	}
	_, err = storedLinks.Upsert(ctx, all, linkKey(l.Code), func(stored *Link, exists bool) error {
		if !exists || stored.Node != 0 {
			return db.SkipWrite
		}
		stored.Node = node
		stored.Ends = cmp.Or(stored.EndsIfSaved, stored.Ends)
		stored.EndsIfSaved = time.Time{}
		return nil
	})
	return err
}
