package files

import (
	"context"
	"errors"
	"fmt"
	"regexp"
	"strings"

	"grange/internal/cluster/catalog"
	"grange/internal/cluster/index/object"
	"grange/internal/identity/userdata"
	"grange/internal/lib/id"
	"grange/internal/store"
	"grange/internal/store/db"
	"grange/internal/store/kms"
)

// Limits of the names of buckets with restored files.
const (
	maxOwnerChars      = 30
	maxBucketNameBytes = 63
)

var notInBucketName = regexp.MustCompile(`[^a-z0-9]+`)

// restoreFiles copies the latest version of every file into a new bucket, with a folder for each old bucket. The old
// buckets may be sites or shared by links: in them, a file that was deleted on purpose would be published again. A
// group gets one new bucket for each level of access that its members have.
func (f *Files) restoreFiles(ctx context.Context, r *userdata.Restoration, buckets []*catalog.Bucket) error {
	byAccess := map[Access][]*catalog.Bucket{}
	for _, b := range buckets {
		level, err := restoredAccess(r.Owner, b)
		if err != nil {
			return err
		}
		byAccess[level] = append(byAccess[level], b)
	}
	for _, level := range []Access{WriteAccess, ReadAccess, NoAccess} {
		if err := f.restoreBuckets(ctx, r, byAccess[level], level); err != nil {
			return err
		}
	}
	return nil
}

// restoredAccess is what a group's members may do with the files of a bucket of a backup: no more than they could then,
// and no more than they can in that bucket now.
func restoredAccess(o userdata.Owner, old *catalog.Bucket) (Access, error) {
	if !o.IsGroup {
		return NoAccess, nil
	}
	states := []*catalog.Bucket{old}
	if present, err := o.Catalog.BucketByName(old.Name); err == nil && present.Account == o.Account {
		states = append(states, present)
	}
	level := WriteAccess
	for _, b := range states {
		record, err := readFolderRecord(b)
		if err != nil || record.Members == nil || isWebsite(b) {
			return NoAccess, err
		}
		level = min(level, *record.Members)
	}
	return level, nil
}

func (f *Files) restoreBuckets(
	ctx context.Context, r *userdata.Restoration, buckets []*catalog.Bucket, members Access,
) error {
	var count, size int64
	for _, b := range buckets {
		err := eachObject(ctx, r.Backup, b, "", func(e *object.ListEntry) error {
			count++
			size += e.Size
			return nil
		})
		if err != nil {
			return fmt.Errorf("list bucket %s: %w", b.Name, err)
		}
	}
	if count == 0 {
		return nil
	}
	to, err := f.restoreTarget(ctx, r, members)
	if err != nil {
		return err
	}
	if room := f.o.Store.Room(ctx, to); room > 0 && size > room {
		return store.ErrQuota
	}
	if r.FilesBucket == "" {
		r.FilesBucket = to.Name
	} else {
		r.Notes = append(r.Notes, "folders to which the group's members have less access are in the bucket "+to.Name)
	}
	r.Begin("copying files", count)
	for _, b := range buckets {
		if err := restoreBucket(ctx, r, objectCopier{source: r.Backup, target: f.o.Store, from: b, to: to}); err != nil {
			return err
		}
	}
	return nil
}

func restoreBucket(ctx context.Context, r *userdata.Restoration, c objectCopier) error {
	skipped := 0
	err := eachObject(ctx, c.source, c.from, "", func(e *object.ListEntry) error {
		defer r.Advance(e.Size)
		newKey := c.from.Name + "/" + e.Key
		if len(newKey) > object.KeyMax {
			skipped++
			return nil
		}
		switch copied, err := c.copy(ctx, e.Key, newKey); {
		case NeedsOtherKey(err), errors.Is(err, kms.ErrNotFound):
			skipped++
		case r.IsLost(err), errors.Is(err, store.ErrCorrupt), errors.Is(err, store.ErrUnknownKey):
			r.Unreadable(fmt.Errorf("%s: %w", newKey, err))
		case err != nil:
			return fmt.Errorf("%s: %w", newKey, err)
		case copied:
			r.Files++
			r.Bytes += e.Size
		}
		return nil
	})
	if skipped > 0 {
		r.Notes = append(r.Notes, fmt.Sprintf("%d files were left out, since they need a client's key or a KMS key that "+
			"cannot be used, or have very long names: --bucket %s restores their bucket as it was", skipped, c.from.Name))
	}
	return err
}

// restoreTarget finds or makes the bucket for restored files. It is catalog.ErrExists if the name is that of a bucket
// which more people can read than the files.
func (f *Files) restoreTarget(ctx context.Context, r *userdata.Restoration, members Access) (*catalog.Bucket, error) {
	suffix := "-" + r.Into
	if r.FilesBucket != "" {
		suffix += map[Access]string{ReadAccess: "-read-only", NoAccess: "-managers"}[members]
	}
	owner := r.Owner.Name[:min(len(r.Owner.Name), maxOwnerChars, maxBucketNameBytes-len(suffix))]
	b, err := f.ownBucket(ctx, strings.Trim(notInBucketName.ReplaceAllString(owner, "-"), "-")+suffix, r.Owner.Account)
	if err != nil {
		return nil, err
	}
	if isWebsite(b) {
		return nil, catalog.ErrExists
	}
	stats, err := f.o.Store.Stats(ctx, b)
	if err != nil {
		return nil, fmt.Errorf("measure bucket %s: %w", b.Name, err)
	}
	return b, unlessNotYet(f.changeFolderRecord(ctx, b.ID, func(record *folderRecord) error {
		switch {
		case len(record.Shares) > 0 || record.Members != nil && *record.Members > members:
			return catalog.ErrExists
		case !r.Owner.IsGroup || record.Members != nil || stats.Versions > 0:
			return db.SkipWrite
		}
		record.Members = &members
		return nil
	}))
}

// ownBucket finds or makes a bucket of an account. It is catalog.ErrExists if another account has the name.
func (f *Files) ownBucket(ctx context.Context, name string, account id.Account) (*catalog.Bucket, error) {
	if _, _, err := f.o.Catalog.CreateBucket(ctx, catalog.BucketOptions{Name: name, Account: account}); err != nil {
		return nil, fmt.Errorf("create bucket %s: %w", name, err)
	}
	b, err := f.o.Store.Bucket(ctx, name)
	if err == nil && b.Account != account {
		return nil, catalog.ErrExists
	}
	return b, err
}
