package files

import (
	"cmp"
	"context"
	"crypto/sha256"
	"errors"
	"fmt"
	"strconv"

	"grange/internal/cluster/catalog"
	"grange/internal/cluster/index/engine"
	"grange/internal/cluster/index/object"
	"grange/internal/lib/id"
	"grange/internal/store"
	"grange/internal/store/access"
	"grange/internal/store/db"
)

// A sync app descends only into folders whose ETag has changed, so a folder's ETag must change with all that is below
// it, whatever protocol or node made the change. In a tree the index keeps a change counter for each folder. A flat
// bucket has only its own counters, so all its folders change together.

// syncBucketName names the service bucket with the sync state of an account's buckets.
func syncBucketName(of id.Account) string {
	return fmt.Sprintf("%s%x", syncBuckets, of[:16])
}

// syncRows returns the partition with the sync state of a bucket, and makes its bucket.
func (f *Files) syncRows(ctx context.Context, of *catalog.Bucket) (db.Partition, error) {
	b, err := f.o.Store.ServiceBucket(ctx, syncBucketName(of.Account), of.Account)
	if err != nil {
		return db.Partition{}, fmt.Errorf("open the sync state: %w", err)
	}
	return db.Partition{Store: f.o.Store, Bucket: b, Key: strconv.FormatUint(uint64(of.ID), 10)}, nil
}

// deleteSyncRows deletes the rows of a bucket's sync state whose keys have a prefix.
func (f *Files) deleteSyncRows(ctx context.Context, of *catalog.Bucket, prefix string) error {
	if !f.o.Store.HasServiceBucket(syncBucketName(of.Account)) {
		return nil
	}
	rows, err := f.syncRows(ctx, of)
	if err != nil {
		return err
	}
	table := db.Table[[]byte]{Prefix: prefix, Codec: db.Bytes{}}
	return table.DeleteWhere(ctx, rows, func(string, *[]byte) bool { return true })
}

// SyncIndex gives the folder ETags and the file IDs of a tree, for one request and one goroutine.
//
// Read a folder's ETag before its listing. In the other order an app would keep the new ETag with the old listing, and
// never learn of a change between the two.
type SyncIndex struct {
	tree   *Tree
	rows   db.Partition
	state  store.State
	rights string // a hash of what decides about permissions
}

func (t *Tree) openSyncIndex(ctx context.Context) (*SyncIndex, error) {
	rows, err := t.files.syncRows(ctx, t.Bucket)
	if err != nil {
		return nil, err
	}
	state, err := t.store.State(ctx, t.Bucket)
	if err != nil {
		return nil, fmt.Errorf("read the bucket's counters: %w", err)
	}
	return &SyncIndex{
		tree: t, rows: rows, state: state,
		rights: hashOf(t.ID(), t.Bucket.ID, t.Top().Access, t.Bucket.Config["policy"], store.HistoryMark(rows.Bucket)),
	}, nil
}

// hashOf is 32 hexadecimal digits that follow from some values.
func hashOf(parts ...any) string {
	h := sha256.New()
	for _, part := range parts {
		fmt.Fprintf(h, "%v\x00", part)
	}
	return fmt.Sprintf("%x", h.Sum(nil)[:16])
}

func (x *SyncIndex) isTree() bool { return x.state.Tree.Stage == engine.Tree }

// folderNode describes a folder of a tree. It is zero for one that has just gone.
func (x *SyncIndex) folderNode(ctx context.Context, folder *Info) (*object.Node, error) {
	if folder.folder == nil {
		n, err := x.tree.store.Folder(ctx, x.tree.Bucket, x.tree.Key(folder.Path))
		if err != nil && !errors.Is(err, store.ErrNoObject) {
			return nil, fmt.Errorf("read a folder: %w", err)
		}
		folder.folder = &n
	}
	return folder.folder, nil
}

// sharedFile describes the file of a share of one file. It is zero while an editor saves it.
func (x *SyncIndex) sharedFile(ctx context.Context) (*Info, error) {
	file, err := x.tree.Stat(ctx, x.tree.Top().File)
	return cmp.Or(file, &Info{}), err
}

func (x *SyncIndex) mayList(folder *Info) bool {
	return x.tree.May(access.ListBucket, folder.Path) == nil
}

// FolderETag changes whenever anything below the folder does, or the rights to it. A folder that may not be listed has
// an ETag, too, so that an app asks for it and is refused.
func (x *SyncIndex) FolderETag(ctx context.Context, folder *Info) (string, error) {
	switch {
	case !x.mayList(folder):
		return hashOf(x.rights, "denied"), nil
	case x.tree.Top().File != "":
		file, err := x.sharedFile(ctx)
		return hashOf(x.rights, file.Path, file.version, file.Stored.UnixMilli(), file.Modified.UnixMilli()), err
	case !x.isTree():
		return hashOf(x.rights, x.state.Seq, x.state.Versions), nil
	}
	n, err := x.folderNode(ctx, folder)
	if err != nil {
		return "", err
	}
	return hashOf(x.rights, n.ID, n.Changed), nil
}

// FolderSize is the bytes of all files below a folder; 0 if it may not be listed. Of a flat bucket only the size of the
// whole is known, with its trash: ok is false for its other folders.
func (x *SyncIndex) FolderSize(ctx context.Context, folder *Info) (size int64, ok bool, _ error) {
	switch {
	case !x.mayList(folder):
		return 0, true, nil
	case x.tree.Top().File != "":
		file, err := x.sharedFile(ctx)
		return file.Size, true, err
	case !x.isTree():
		return x.state.Bytes, folder.Path == "" && !x.tree.Top().IsShare(), nil
	}
	n, err := x.folderNode(ctx, folder)
	if err != nil {
		return 0, false, err
	}
	return n.Bytes, true, nil
}
