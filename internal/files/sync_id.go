package files

import (
	"context"
	"crypto/sha256"
	"encoding/binary"
	"errors"
	"fmt"
	"slices"
	"strings"

	"grange/internal/cluster/index/object"
	"grange/internal/lib/lru"
)

// A file's ID for sync apps is its id in the tree, combined with its mount: two shares can show the same file, and a
// restored copy of a folder has the ids of the original. In a flat bucket it is derived from the path.

const (
	// maxFileID keeps IDs exact in JSON numbers.
	maxFileID = 1<<53 - 1
	// maxPathCacheBytes bounds a node's cache of paths by ID.
	maxPathCacheBytes = 4 << 20
	// maxIDSearch is how many objects of a flat bucket a search for an ID looks at.
	maxIDSearch = 50_000
)

// FileID identifies a file or a folder in a SyncView.
type FileID uint64

func deriveID(parent FileID, name string) FileID {
	sum := sha256.Sum256(append(binary.BigEndian.AppendUint64(nil, uint64(parent)), name...))
	return FileID(binary.BigEndian.Uint64(sum[:])%maxFileID + 1)
}

// mountMask turns an id in the tree into a FileID, and back.
func (t *Tree) mountMask() FileID { return deriveID(0, t.ID()) }

// derivedID is the ID of a path in a flat bucket.
func (x *SyncIndex) derivedID(path string) FileID {
	derived := deriveID(0, fmt.Sprint(uint64(x.tree.Bucket.ID)))
	for name := range strings.SplitAfterSeq(x.tree.Key(path), "/") {
		if name != "" {
			derived = deriveID(derived, name)
		}
	}
	if x.tree.Top().IsShare() {
		return deriveID(derived, x.tree.ID())
	}
	return derived
}

// FileID returns the ID of a file or a folder of the tree.
func (x *SyncIndex) FileID(ctx context.Context, i *Info) (FileID, error) {
	switch {
	case !x.isTree(), !IsFolder(i.Path) && i.file == 0:
		return x.derivedID(i.Path), nil
	case i.Path == "":
		return x.tree.mountMask(), nil
	case !IsFolder(i.Path):
		return FileID(i.file) ^ x.tree.mountMask(), nil
	}
	n, err := x.folderNode(ctx, i)
	if err != nil {
		return 0, err
	}
	return FileID(n.ID) ^ x.tree.mountMask(), nil
}

// pathKey is an ID as one person sees it.
type pathKey struct {
	person string
	id     FileID
}

// newPathCache holds the paths of derived IDs that were listed.
func newPathCache() *lru.Cache[pathKey, string] {
	const entryBytes = 200
	return &lru.Cache[pathKey, string]{
		MaxCost: maxPathCacheBytes,
		Cost:    func(_ pathKey, path string) int64 { return int64(entryBytes + len(path)) },
	}
}

// RememberID makes FindID quick on this node for a file of a flat bucket that was just listed.
func (v *SyncView) RememberID(i *Info, fileID FileID) {
	if i.file == 0 {
		v.files.paths.Put(pathKey{v.person.ID, fileID}, i.Path)
	}
}

// FindID returns the current file or folder that has an ID, or ErrNotFound.
func (v *SyncView) FindID(ctx context.Context, wanted FileID) (*Tree, string, error) {
	var flat []*SyncIndex
	hint, _ := v.files.paths.Get(pathKey{v.person.ID, wanted})
	for _, top := range append([]TopFolder{v.home}, v.others...) {
		x, err := v.indexOf(ctx, SyncMount{Folder: top})
		if err != nil {
			return nil, "", err
		}
		switch {
		case x.isTree():
			if path, err := x.tree.pathOfID(ctx, wanted); !errors.Is(err, ErrNotFound) {
				return x.tree, path, err
			}
		case x.derivedID(hint) == wanted:
			return x.tree, hint, nil
		default:
			flat = append(flat, x)
		}
	}
	for _, x := range flat {
		if path, err := v.findInFlat(ctx, x, wanted); !errors.Is(err, ErrNotFound) {
			return x.tree, path, err
		}
	}
	return nil, "", ErrNotFound
}

// pathOfID finds a current file or folder in a bucket with ids, or is ErrNotFound.
func (t *Tree) pathOfID(ctx context.Context, wanted FileID) (path string, _ error) {
	if wanted == t.mountMask() {
		return "", nil
	}
	found, err := t.store.Nodes(ctx, t.Bucket, object.NodeID(wanted^t.mountMask()))
	if err != nil {
		return "", fmt.Errorf("find a file by its ID: %w", err)
	}
	if len(found) == 0 || found[0].Deleted != nil || !within(found[0].Path, t.Key(t.top.File)) {
		return "", ErrNotFound
	}
	return found[0].Path[len(t.root):], nil
}

// findInFlat remembers the neighbours of the file that it finds, since an app asks for them next.
func (v *SyncView) findInFlat(ctx context.Context, x *SyncIndex, wanted FileID) (path string, _ error) {
	_, err := x.tree.WalkFiles(ctx, maxIDSearch, func(string) bool { return true }, func(batch []Entry) error {
		i := slices.IndexFunc(batch, func(e Entry) bool { return x.derivedID(e.Path) == wanted })
		if i < 0 {
			return nil
		}
		path = batch[i].Path
		for _, e := range batch {
			v.files.paths.Put(pathKey{v.person.ID, x.derivedID(e.Path)}, e.Path)
		}
		return errEnough
	})
	switch {
	case path != "":
		return path, nil
	case err == nil, errors.Is(err, ErrDenied):
		return "", ErrNotFound
	}
	return "", err
}
