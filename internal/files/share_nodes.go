package files

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"grange/internal/cluster/catalog"
	"grange/internal/cluster/index/object"
	"grange/internal/lib/barrier"
	"grange/internal/lib/quorum"
	"grange/internal/store"
	"grange/internal/store/db"
)

// This file finds the files of shares and links in a bucket with ids. The index is the truth, and is asked at each use.
// The paths in a folder's record are a copy, from which members' folders are listed without asking any index.

// missingGracePeriod is how long a share stays after its file is found to be gone for good. A restore may be under way.
const missingGracePeriod = 7 * 24 * time.Hour

// findNodes returns the nodes that still exist, in the trash too. A bucket that is no tree has none.
func findNodes(
	ctx context.Context, s *store.Store, b *catalog.Bucket, ids []object.NodeID,
) (map[object.NodeID]*object.Node, error) {
	found := make(map[object.NodeID]*object.Node, len(ids))
	for some := range slices.Chunk(ids, listMax) {
		nodes, err := s.Nodes(ctx, b, some...)
		if err != nil && !errors.Is(err, store.ErrBucketState) {
			return nil, fmt.Errorf("find files by their ids: %w", err)
		}
		for i := range nodes {
			found[nodes[i].ID] = &nodes[i]
		}
	}
	return found, nil
}

func (f *Files) isPresent(n *object.Node) bool { return n != nil && n.IsPresent(f.o.Now()) }

// nodeToShare is the id of what is at a path; 0: the bucket has no ids, or the path is its top folder.
func (t *Tree) nodeToShare(ctx context.Context, path string) (object.NodeID, error) {
	if path == "" {
		return 0, nil
	}
	node, err := nodeAt(barrier.Unshared(ctx), t.files.o.Store, t.Bucket, t.Key(path))
	if err == nil && node == 0 && t.top.hasIDs {
		return 0, ErrNotFound
	}
	return node, err
}

// nodeToLink is nodeToShare for a new link. A folder gets an object of its own, so that it outlasts its files.
func (t *Tree) nodeToLink(ctx context.Context, n NewLink) (object.NodeID, error) {
	if t.top.hasIDs && n.Path != "" && IsFolder(n.Path) {
		if n.UploadMax > 0 {
			_ = t.putFolder(ctx, n.Path, absent) // it may exist
		} else {
			_ = t.keepFolder(ctx, n.Path) // a full bucket can still be shared
		}
	}
	return t.nodeToShare(ctx, n.Path)
}

// locateShare gives a share the present path of its file or folder. It is ErrNotFound if that is deleted.
func (f *Files) locateShare(ctx context.Context, request *store.Store, top *TopFolder) error {
	nodes, err := findNodes(ctx, request, top.Bucket, []object.NodeID{top.node})
	if err != nil {
		return err
	}
	n := nodes[top.node]
	if !f.isPresent(n) || n.Path != top.Path+top.File { // an S3 client has deleted it, or a node has died after a move
		f.logFailure(ctx, "update shares", f.refreshShares(quorum.WithAccess(ctx, quorum.Write), top.Bucket))
	}
	if !f.isPresent(n) {
		return ErrNotFound
	}
	top.setSharedPath(n.Path)
	return nil
}

// refreshSharesAt is refreshShares after a change at keys, if a share is at, above or below one of them.
func (t *Tree) refreshSharesAt(ctx context.Context, keys ...string) error {
	record, err := readFolderRecord(t.Bucket)
	isAffected := func(s *shareRecord) bool {
		return s.Node != 0 && slices.ContainsFunc(keys, func(key string) bool {
			return within(s.Path, key) || within(key, s.Path)
		})
	}
	if err != nil || record.findShare(isAffected) == nil {
		return err
	}
	return t.files.refreshShares(ctx, t.Bucket)
}

// refreshSharesOf is refreshShares after a write or a deletion, if one of its keys is itself shared. The change stands,
// so a failure is only logged.
func (f *Files) refreshSharesOf(ctx context.Context, b *catalog.Bucket, keys ...string) {
	record, err := readFolderRecord(b)
	isChanged := func(s *shareRecord) bool { return s.Node != 0 && slices.Contains(keys, s.Path) }
	if err == nil && record.findShare(isChanged) != nil {
		err = f.refreshShares(ctx, b)
	}
	f.logFailure(ctx, "update shares", err)
}

// refreshShares copies into a folder's record where the shared files are, and which of them are deleted.
func (f *Files) refreshShares(ctx context.Context, b *catalog.Bucket) error {
	return f.changeFolderRecord(ctx, b.ID, func(record *folderRecord) error {
		var ids []object.NodeID
		for i := range record.Shares {
			ids = append(ids, record.Shares[i].Node)
		}
		nodes, err := findNodes(barrier.Unshared(ctx), f.o.Store, b, ids)
		if err != nil {
			return err
		}
		changed := false
		for i := range record.Shares {
			if s := &record.Shares[i]; s.Node != 0 && f.refreshShare(s, nodes[s.Node]) {
				changed = true
			}
		}
		if !changed {
			return db.SkipWrite
		}
		return nil
	})
}

// refreshShare reports whether it has changed the share. n is nil if its file is gone for good.
func (f *Files) refreshShare(s *shareRecord, n *object.Node) bool {
	switch {
	case f.isPresent(n) && (s.Path != n.Path || !s.Missing.IsZero()):
		s.Path = n.Path
		s.Missing = time.Time{}
	case !f.isPresent(n) && s.Missing.IsZero():
		s.Missing = f.o.Now()
	case n == nil && f.o.Now().Sub(s.Missing) > missingGracePeriod && f.o.Store.TimeConfirmed():
		endShare(s)
	default:
		return false
	}
	return true
}

// rebindShares lets shares follow a move that went file by file, and so has made new folders.
func (t *Tree) rebindShares(ctx context.Context, from, to string) error {
	isMoved := func(s *shareRecord) bool { return within(s.Path, from) && s.Missing.IsZero() }
	if record, err := readFolderRecord(t.Bucket); err != nil || record.findShare(isMoved) == nil {
		return err
	}
	return t.files.changeFolderRecord(ctx, t.Bucket.ID, func(record *folderRecord) error {
		for i := range record.Shares {
			if s := &record.Shares[i]; isMoved(s) {
				s.Path = to + s.Path[len(from):]
				s.Node = 0
			}
		}
		return t.files.bindShares(ctx, t.Bucket, record)
	})
}

// checkSharePaths is store.ErrUnavailable if some shares are not where their record says. That is then corrected.
func (f *Files) checkSharePaths(ctx context.Context, b *catalog.Bucket, shares []shareRecord) error {
	for _, s := range shares {
		if s.Node == 0 {
			continue
		}
		node, err := nodeAt(ctx, f.o.Store, b, s.Path)
		if err != nil {
			return err
		}
		if node != s.Node {
			return cmp.Or(f.refreshShares(ctx, b), fmt.Errorf("%w: a shared file has just moved", store.ErrUnavailable))
		}
	}
	return nil
}

// locateLinks gives links the present paths of their files and folders, and leaves out those whose file is deleted.
func (f *Files) locateLinks(ctx context.Context, s *store.Store, b *catalog.Bucket, links []*Link) ([]*Link, error) {
	var ids []object.NodeID
	for _, l := range links {
		if l.Node != 0 {
			ids = append(ids, l.Node)
		}
	}
	nodes, err := findNodes(ctx, s, b, ids)
	if err != nil {
		return nil, err
	}
	needsID := HasIDs(b)
	var located []*Link
	for _, l := range links {
		switch n := nodes[l.Node]; {
		case f.isPresent(n):
			l.Path = n.Path
		case l.Node != 0, needsID && l.Path != "":
			continue
		}
		located = append(located, l)
	}
	return located, nil
}

// locateLink is locateLinks for a visitor.
func (f *Files) locateLink(ctx context.Context, l *Link) ([]*Link, error) {
	v, err := f.o.Store.Catalog(ctx)
	if err != nil {
		return nil, err
	}
	b, err := v.Bucket(l.Bucket)
	if errors.Is(err, catalog.ErrNotFound) || store.CheckNoRestore(v) != nil {
		return []*Link{l}, nil //nolint:nilerr // Visit names the cause
	}
	if err != nil {
		return nil, fmt.Errorf("read the bucket of a link: %w", err)
	}
	return f.locateLinks(ctx, f.o.Store, b, []*Link{l})
}
