package files

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	"grange/internal/identity/people"
	"grange/internal/lib/format"
	"grange/internal/store"
)

// SyncView is all of a person's files as one tree, which is what a sync app needs. Its root is her home folder, so an
// app can create files and folders at the top. Her other top folders appear in the root as mounts.
//
// A SyncView is for one request and one goroutine, and must be closed.
type SyncView struct {
	files   *Files
	person  *people.Person
	request Request
	home    TopFolder
	others  []TopFolder
	mounts  []SyncMount      // nil until Mounts has named them
	trees   map[string]*Tree // by folder ID
	indexes map[*Tree]*SyncIndex

	mountNames  *mountTable       // set with mounts
	displaced   map[string]string // see HomePath
	fingerprint string            // "" until Fingerprint has found it
	stars       map[FileID]*star  // nil: not read yet
}

// SyncMount is a top folder in a SyncView.
type SyncMount struct {
	// Prefix is the folder's path in the view: a name and a slash, or "" for the home folder.
	Prefix string
	Folder TopFolder
}

// OpenSyncView opens a person's files for a sync app. It makes her home folder if she has none. It needs
// format.Five, since chunks and the fingerprint are stored through a view.
func (f *Files) OpenSyncView(ctx context.Context, p *people.Person, r Request) (*SyncView, error) {
	if err := f.o.Catalog.Allow(ctx, format.Five); err != nil {
		return nil, fmt.Errorf("sync files: %w", err)
	}
	all, err := f.TopFolders(ctx, p)
	if err != nil {
		return nil, fmt.Errorf("list the top folders: %w", err)
	}
	v := &SyncView{
		files: f, person: p, request: r, trees: map[string]*Tree{}, indexes: map[*Tree]*SyncIndex{},
		displaced: map[string]string{},
	}
	if len(all) > 0 && all[0].Home {
		v.home = all[0]
	} else if v.home, err = f.EnsureHome(ctx, p); err != nil {
		return nil, fmt.Errorf("make the home folder: %w", err)
	}
	v.others = slices.DeleteFunc(all, func(top TopFolder) bool { return top.Site || top.ID == v.home.ID })
	return v, nil
}

// PrefetchSync starts the barriers that a request for a person's home folder probably needs.
func (f *Files) PrefetchSync(ctx context.Context, p *people.Person) {
	f.o.Store.Prefetch(ctx, defaultBucket(p.Name), syncBucketName(p.Account))
}

// IsCalled tells whether login is a present or an earlier name of a person.
func (f *Files) IsCalled(ctx context.Context, p *people.Person, login string) (bool, error) {
	if login == p.Name || strings.EqualFold(login, p.UUID()) { // Nextcloud names LDAP users by their UUID
		return true, nil
	}
	named, err := f.o.People.PersonByName(ctx, login)
	if errors.Is(err, people.ErrNotFound) {
		return false, nil
	}
	return err == nil && named.ID == p.ID, err
}

// Close closes the trees that the view has opened.
func (v *SyncView) Close() {
	for _, t := range v.trees {
		t.Close()
	}
}

// Home is the mount that is the view's root.
func (v *SyncView) Home() SyncMount { return SyncMount{Folder: v.home} }

// Open returns the tree of a mount. The view closes it.
func (v *SyncView) Open(ctx context.Context, m SyncMount) (*Tree, error) {
	if t, ok := v.trees[m.Folder.ID]; ok {
		return t, nil
	}
	t, err := v.files.Open(ctx, v.person, m.Folder.ID, v.request)
	if errors.Is(err, ErrNotFound) { // it was listed a moment ago, so the next request gets a consistent answer
		return nil, fmt.Errorf("%w: a top folder has just changed", store.ErrUnavailable)
	}
	if err != nil {
		return nil, err
	}
	v.trees[m.Folder.ID] = t
	return t, nil
}

// Index returns the ETags and file IDs of a tree of the view.
func (v *SyncView) Index(ctx context.Context, t *Tree) (*SyncIndex, error) {
	if x, ok := v.indexes[t]; ok {
		return x, nil
	}
	x, err := t.openSyncIndex(ctx)
	if err != nil {
		return nil, err
	}
	v.indexes[t] = x
	return x, nil
}

// prefetchAll starts the barriers of all top folders side by side.
func (v *SyncView) prefetchAll(ctx context.Context) {
	for _, top := range append([]TopFolder{v.home}, v.others...) {
		v.files.o.Store.Prefetch(ctx, top.Bucket.Name)
	}
}

// RootETag is the ETag of the view's root. It changes with every mount's content, name and rights. The cost does not
// depend on the number of files.
func (v *SyncView) RootETag(ctx context.Context) (string, error) {
	v.prefetchAll(ctx)
	var parts []any
	for _, top := range append([]TopFolder{v.home}, v.others...) {
		x, err := v.indexOf(ctx, SyncMount{Folder: top})
		if err != nil {
			return "", err
		}
		etag, err := x.FolderETag(ctx, &Info{})
		if err != nil {
			return "", err
		}
		parts = append(parts, top.Name, top.Owner, etag)
	}
	return hashOf(parts...), nil
}

func (v *SyncView) indexOf(ctx context.Context, m SyncMount) (*SyncIndex, error) {
	t, err := v.Open(ctx, m)
	if err != nil {
		return nil, err
	}
	return v.Index(ctx, t)
}

// UploadRoom is the most bytes that any of the person's writable folders has left; -1: one of them has no limit.
func (v *SyncView) UploadRoom(ctx context.Context) (int64, error) {
	var most int64
	for _, top := range append([]TopFolder{v.home}, v.others...) {
		if top.Access < WriteAccess {
			continue
		}
		t, err := v.Open(ctx, SyncMount{Folder: top})
		if err != nil {
			return 0, err
		}
		_, left, err := t.Room(ctx)
		if left < 0 || err != nil {
			return left, err
		}
		most = max(most, left)
	}
	return most, nil
}

// StatForSync is Stat for a sync app. S3 can make a file and a folder of one name: the folder is meant then, since the
// file's answer would look like that of an empty folder.
func (t *Tree) StatForSync(ctx context.Context, path string) (*Info, error) {
	if IsFolder(path) {
		return t.Stat(ctx, path)
	}
	found, err := t.Stat(ctx, path)
	if found == nil || IsFolder(found.Path) {
		return found, err
	}
	folder, err := t.Stat(ctx, path+"/")
	if errors.Is(err, ErrPath) { // the name has the greatest length
		return found, nil
	}
	return cmp.Or(folder, found), err
}

// ReadFolderForSync is ReadFolder without the files that StatForSync does not find.
func (t *Tree) ReadFolderForSync(ctx context.Context, folder, after string) (all []*Info, next string, err error) {
	page, next, err := t.ReadFolder(ctx, folder, after)
	if err != nil {
		return nil, "", err
	}
	onPage := make(map[string]bool, len(page))
	for _, i := range page {
		onPage[i.Path] = true
	}
	for _, i := range page {
		hidden := onPage[i.Path+"/"]
		if !IsFolder(i.Path) && next != "" && t.Key(i.Path+"/") > next { // the folder would be on a later page
			found, err := t.StatForSync(ctx, i.Path)
			if err != nil {
				return nil, "", err
			}
			hidden = found != nil && IsFolder(found.Path)
		}
		if !hidden {
			all = append(all, i)
		}
	}
	return all, next, nil
}
