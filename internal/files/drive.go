package files

// What follows shows a tree as a drive does: a name is a file or a folder, and a folder is there until it is deleted.

import (
	"cmp"
	"context"
	"errors"
	"slices"
	"strings"
	"time"

	"grange/internal/cluster/index/object"
	"grange/internal/identity/people"
	"grange/internal/lib/id"
	"grange/internal/lib/quorum"
	"grange/internal/store"
	"grange/internal/store/access"
)

var (
	// ErrNoFolder reports that the folder is missing in which something is to be made.
	ErrNoFolder = errors.New("files: there is no such folder")
	// ErrProperties reports more properties than a file can have.
	ErrProperties = errors.New("files: the properties are too long")
)

// WithoutNames is an error as it may stand in a log. When the store fails, it says for which file.
func WithoutNames(err error) error {
	for _, kind := range []error{store.ErrCorrupt, quorum.ErrNoMajority, store.ErrUnavailable} {
		if errors.Is(err, kind) {
			return kind
		}
	}
	return err
}

// Info is what a drive tells of a file or a folder.
type Info struct {
	Path       string
	Size       int64
	Modified   time.Time // where it came from, if that is known
	Stored     time.Time
	Created    time.Time // where it came from; zero: not known
	ETag       string    // without quotes; empty for a folder
	MediaType  string
	Checksum   string // as in Saving
	Properties map[string]string

	version     id.Version
	file        object.NodeID // 0 for a folder, and in a flat bucket
	folder      *object.Node  // nil unless the listing has told it
	placeholder string
	replacing   bool
	movingTo    string
	movingOver  string
}

// Unchanged is the condition that a file is still as it was found. For nil it is that there still is none.
func (i *Info) Unchanged() object.Condition {
	if i == nil {
		return absent
	}
	return object.Condition{IfMatch: []string{i.ETag}}
}

// Buckets are the top-level folders of a person as a drive lists them, under the names that OpenNamed takes.
func (f *Files) Buckets(ctx context.Context, p *people.Person) (all []*Info, err error) {
	folders, err := f.TopFolders(ctx, p)
	for i := range folders {
		all = append(all, &Info{Path: folders[i].Name + "/", Modified: folders[i].Created, Stored: folders[i].Created})
	}
	return all, err
}

func (t *Tree) info(e *object.ListEntry) *Info {
	v := object.Version{Modified: cmp.Or(e.Modified, t.Bucket.Created), Meta: *cmp.Or(e.Meta, &object.Meta{})}
	i := &Info{Path: e.Key[len(t.root):], Modified: Changed(&v), Stored: v.Modified, Properties: v.Meta.Properties}
	i.movingTo, i.movingOver = v.Meta.User[movingKey], v.Meta.User[movingOverKey]
	i.folder = e.Folder
	i.replacing = v.Meta.User[replacingKey] != ""
	if !IsFolder(i.Path) {
		i.Size, i.ETag, i.MediaType, i.version = e.Size, e.ETag, MediaTypeOf(i.Path, &v.Meta), e.ID
		i.file = e.FileID
		i.Created = parseSeconds(v.Meta.User[ctimeKey])
		i.Checksum = ChecksumOf(&v.Meta, e.Size)
		if e.Size == 0 {
			i.placeholder = v.Meta.User[placeholderKey]
		}
	}
	return i
}

// Stat finds the file of a path, or else the folder of that name; nil: there is neither.
func (t *Tree) Stat(ctx context.Context, path string) (*Info, error) {
	if path == "" {
		return t.info(&object.ListEntry{Key: t.root}), nil
	}
	if err := t.May(access.ListBucket, path); err != nil {
		return nil, err
	}
	key := t.root + path
	switch page, err := t.store.List(ctx, t.Bucket, store.ListOptions{Prefix: key, Max: 1, Meta: true}); {
	case err != nil || len(page.Entries) == 0:
		return nil, err
	case page.Entries[0].Key == key:
		return t.info(&page.Entries[0]), nil
	case IsFolder(path):
		return t.info(&object.ListEntry{Key: key}), nil
	}
	return t.Stat(ctx, path+"/")
}

// ReadFolder gives a page of what is directly in a folder, and where the list goes on; "": it ends. It leaves out the
// names that S3 can make and no drive can show.
func (t *Tree) ReadFolder(ctx context.Context, folder, after string) (all []*Info, next string, err error) {
	if err := t.May(access.ListBucket, folder); err != nil {
		return nil, "", err
	}
	page, err := t.store.List(ctx, t.Bucket, store.ListOptions{
		Prefix: t.root + folder, Delimiter: "/", After: after, Max: pageMax, Meta: true,
	})
	for n := range page.Entries {
		if i := t.info(&page.Entries[n]); !slices.Contains([]string{"", "/", ".", "./", "..", "../"}, i.Path[len(folder):]) {
			all = append(all, i)
		}
	}
	return all, page.Next, err
}

// Room tells how many bytes the bucket takes, and how many more it can; -1: it has no limit.
func (t *Tree) Room(ctx context.Context) (used, left int64, err error) {
	s, err := t.store.Stats(ctx, t.Bucket)
	used, left = t.files.room(ctx, store.Summary{Bucket: t.Bucket, Stats: s})
	if t.top.Kind == SharedFolder {
		used = 0 // what else the owner keeps there is not the recipient's business
	}
	return used, left, err
}

// Room tells how many bytes all buckets of a person take, and the most that one of them has left; -1: no limit.
func (f *Files) Room(ctx context.Context, p *people.Person) (used, left int64, err error) {
	owners, err := f.Owners(ctx, p)
	for i := range owners {
		used += owners[i].Bytes
		for _, s := range owners[i].Buckets {
			if _, one := f.room(ctx, s); one < 0 || left >= 0 && one > left {
				left = one
			}
		}
	}
	return used, left, err
}

func (f *Files) room(ctx context.Context, s store.Summary) (used, left int64) {
	used = s.Charged()
	if most := f.o.Store.Room(ctx, s.Bucket); most > 0 {
		return used, max(0, most-used)
	}
	return used, -1
}

// MayMake tells why nothing new can be made at a path: ErrPath, ErrDenied, ErrNoFolder, or a *LockedError.
func (t *Tree) MayMake(ctx context.Context, path string) error {
	if err := t.mayWrite(path); err != nil {
		return err
	}
	if err := t.endOrphanedShares(ctx, path); err != nil {
		return err
	}
	folder, _ := Split(path)
	if found, err := t.Stat(ctx, folder); found == nil {
		return cmp.Or(err, ErrNoFolder)
	}
	return t.isUnlocked(ctx, path, true)
}

// MakeFolder makes an empty folder. The errors are ErrExists and those of MayMake.
func (t *Tree) MakeFolder(ctx context.Context, path string) error {
	path = strings.TrimSuffix(path, "/")
	if found, err := t.Stat(ctx, path); found != nil || err != nil {
		return cmp.Or(err, ErrExists)
	}
	if err := t.MayMake(ctx, path); err != nil {
		return err
	}
	return t.putFolder(ctx, path+"/", absent)
}

func (t *Tree) putFolder(ctx context.Context, folder string, c object.Condition) error {
	if err := t.mayWrite(folder); err != nil {
		return err
	}
	_, err := t.store.PutObject(ctx, t.Bucket, store.PutOptions{
		Key: t.root + folder, Meta: t.meta(Source{Path: folder}), Condition: t.holding(c), Encryption: t.encryption(),
	})
	if errors.Is(err, store.ErrPrecondition) {
		return ErrExists
	}
	return err
}

// keepFolder gives a folder an object of its own, if it has none. Else it would be gone with its last file.
func (t *Tree) keepFolder(ctx context.Context, folder string) error {
	if folder == "" {
		return nil
	}
	page, err := t.store.List(ctx, t.Bucket, store.ListOptions{Prefix: t.root + folder, Max: 1})
	if len(page.Entries) > 0 && page.Entries[0].Key != t.root+folder {
		err = t.putFolder(ctx, folder, absent)
	}
	if errors.Is(err, ErrExists) {
		return nil
	}
	return err
}

func (t *Tree) keepFolderOf(ctx context.Context, path string) {
	folder, _ := Split(path)
	_ = t.keepFolder(ctx, folder) // who has no room left must still be able to delete
}

// Unlink is Delete, and leaves the folder above in its place. The condition is for a file.
func (t *Tree) Unlink(ctx context.Context, path string, c object.Condition) error {
	t.keepFolderOf(ctx, path)
	if IsFolder(path) {
		return t.Delete(ctx, path)
	}
	return t.deleteOne(ctx, path, c)
}

// RemoveFolder deletes a folder if it is empty, and else is store.ErrNotEmpty. A file that comes meanwhile stays.
func (t *Tree) RemoveFolder(ctx context.Context, folder string) error {
	page, err := t.list(ctx, store.ListOptions{Prefix: folder, After: folder, Max: 1})
	if err != nil || len(page.Entries) > 0 {
		return cmp.Or(err, store.ErrNotEmpty)
	}
	t.keepFolderOf(ctx, folder)
	return t.deleteOne(ctx, folder, object.Condition{})
}

func (t *Tree) deleteOne(ctx context.Context, path string, c object.Condition) error {
	if err := t.beginDelete(ctx, path); err != nil {
		return err
	}
	o := store.DeleteOptions{Key: t.root + path, Owner: t.Bucket.Account, Condition: t.holding(c)}
	if _, err := t.store.DeleteObject(ctx, t.Bucket, o); err != nil {
		return err
	}
	return t.endDelete(ctx, path)
}

// Description is what SetProperties changes.
type Description struct {
	Modified   time.Time         // zero: it stays
	Properties map[string]string // an empty value removes one
	Condition  object.Condition
}

// SetProperties changes what is said of a file or a folder, and makes no new version. The top folder has no properties.
func (t *Tree) SetProperties(ctx context.Context, path string, d Description) error {
	if path == "" {
		return ErrDenied
	}
	err := t.May(access.PutObject, path)
	if err == nil && IsFolder(path) {
		err = t.keepFolder(ctx, path)
	}
	if err != nil {
		return err
	}
	err = t.store.SetProperties(ctx, t.Bucket, object.SetProperties{
		Key: t.root + path, User: t.meta(Source{Modified: d.Modified}).User, Properties: d.Properties,
		Condition: t.holding(d.Condition),
	})
	if errors.Is(err, store.ErrQuota) {
		return ErrProperties
	}
	return err
}

// mark sets user metadata, unless Object Lock keeps the version as it is.
func (t *Tree) mark(ctx context.Context, i *Info, user map[string]string) error {
	c := object.SetProperties{Key: t.root + i.Path, User: user}
	if !IsFolder(i.Path) {
		c.Condition = i.Unchanged()
	}
	c.Condition = t.holding(c.Condition)
	if err := t.store.SetProperties(ctx, t.Bucket, c); !errors.Is(err, store.ErrLocked) {
		return err
	}
	return nil
}
