package files

import (
	"cmp"
	"context"
	"errors"
	"slices"
	"strings"
	"time"

	"grange/internal/cluster/index/object"
	"grange/internal/lib/barrier"
	"grange/internal/lib/id"
	"grange/internal/lib/phrase"
	"grange/internal/store"
	"grange/internal/store/access"
)

// This file restores a folder to an earlier time. It undoes the journal's entries, the latest first, by ordinary
// changes: so nothing is deleted for good, a restore is undone by another, and one that broke off can be repeated.

// maxRewindChanges is how many entries of the journal a restore looks through.
const maxRewindChanges = 200_000

// ErrTooEarly reports a time before the journal of a folder starts.
var ErrTooEarly = phrase.NewError(phrase.Invalid, "files.too-early", "files: the journal does not reach so far back")

// RewindItem is a file or a folder that a restore changes.
type RewindItem struct {
	// Kind is what the restore does: object.Deleted, Restored, Moved or Updated.
	Kind object.ChangeKind
	Path string

	node      object.NodeID
	lastPath  string
	etag      string // of the content that it had; "": it has not changed
	didExist  bool
	doesExist bool
	isOlder   bool // it was made before the time, and may have been in the trash then
}

// Rewind is what a restore would do. It holds for the moment at which it was planned.
type Rewind struct {
	Items []*RewindItem
	// Latest is when the last change was made. A restore to that time undoes this one.
	Latest time.Time

	entries []object.JournalEntry // to be undone, without updates
	edited  []*RewindItem         // whose content may differ
}

// PlanRewind finds the changes below a folder since a time. The errors are ErrDenied, ErrTooEarly and ErrTooMany.
func (t *Tree) PlanRewind(ctx context.Context, folder string, to time.Time) (*Rewind, error) {
	if kept, err := t.HasTrash(ctx); !kept || !t.Writable() {
		return nil, cmp.Or(err, ErrDenied)
	}
	r, byNode := &Rewind{}, map[object.NodeID]*RewindItem{}
	takenOut := map[uint64][]*RewindItem{} // as in folderUndoer
	start, err := t.eachChange(ctx, folder, to, maxRewindChanges, func(e *object.JournalEntry) error {
		r.Latest = cmp.Or(r.Latest, e.Time)
		item := byNode[e.Node]
		if item == nil {
			item = &RewindItem{node: e.Node, lastPath: e.Path, doesExist: e.Kind != object.Deleted}
			byNode[e.Node] = item
			r.Items = append(r.Items, item)
		}
		item.Path, item.etag = cmp.Or(e.From, e.Path), cmp.Or(e.PreviousETag, item.etag)
		item.didExist = e.Kind != object.Added && e.Kind != object.Restored
		item.isOlder = e.Kind != object.Added
		if e.Kind == object.Restored && e.Deletion != 0 {
			takenOut[e.Deletion] = append(takenOut[e.Deletion], item)
		} else if e.Kind == object.Deleted {
			for _, file := range takenOut[e.Deletion] {
				file.didExist = true
			}
		}
		if e.Kind != object.Updated {
			r.entries = append(r.entries, *e)
		}
		return nil
	})
	if err == nil && to.Before(start) {
		err = ErrTooEarly
	}
	r.entries = slices.DeleteFunc(r.entries, func(e object.JournalEntry) bool {
		return !e.IsFolder && !byNode[e.Node].isOlder && !byNode[e.Node].doesExist
	})
	r.edited = slices.DeleteFunc(slices.Clone(r.Items), func(item *RewindItem) bool {
		return item.etag == "" || !item.isOlder || IsFolder(item.Path)
	})
	r.Items = slices.DeleteFunc(r.Items, func(item *RewindItem) bool { return !item.classify() })
	slices.SortFunc(r.Items, func(a, b *RewindItem) int { return strings.Compare(a.Path, b.Path) })
	return r, err
}

// classify sets the kind, and reports whether the restore changes anything.
func (item *RewindItem) classify() bool {
	switch {
	case !item.didExist:
		item.Kind, item.Path = object.Deleted, item.lastPath
		return item.doesExist
	case !item.doesExist:
		item.Kind = object.Restored
	case item.Path != item.lastPath:
		item.Kind = object.Moved
	default:
		item.Kind = object.Updated
		return item.etag != ""
	}
	return true
}

// Rewind carries out a plan, and returns what could not be restored. It does not stop when ctx is canceled.
func (t *Tree) Rewind(ctx context.Context, r *Rewind) (failures []Failure, _ error) {
	ctx = barrier.Unshared(context.WithoutCancel(ctx))
	if _, err := t.Locks(ctx); err != nil { // read once, before the steps share them
		return nil, err
	}
	folders := folderUndoer{t, map[object.NodeID]object.NodeID{}, map[uint64][]object.JournalEntry{}}
	for rest := r.entries; len(rest) > 0; {
		step := rest[:countIndependent(rest)]
		rest = rest[len(step):]
		paths := make([]string, len(step))
		for i := range step {
			paths[i] = step[i].Path
		}
		failures = append(failures, forEachPath(ctx, paths, func(ctx context.Context, i int) error {
			if step[i].IsFolder {
				return folders.undo(ctx, &step[i])
			}
			return t.undoFileChange(ctx, &step[i])
		})...)
		for _, e := range step {
			if e.Kind == object.Restored && e.Deletion != 0 {
				folders.takenOut[e.Deletion] = append(folders.takenOut[e.Deletion], e)
			}
		}
	}
	paths := make([]string, len(r.edited))
	for i, item := range r.edited {
		paths[i] = item.Path
	}
	failures = append(failures, forEachPath(ctx, paths, func(ctx context.Context, i int) error {
		return t.restoreContent(ctx, r.edited[i])
	})...)
	t.files.logFailure(ctx, "update shares", t.refreshSharesAt(ctx, ""))
	slices.SortStableFunc(failures, func(a, b Failure) int { return strings.Compare(a.Path, b.Path) })
	return slices.CompactFunc(failures, func(a, b Failure) bool { return a.Path == b.Path }), nil
}

// countIndependent is how many entries at the front can be undone side by side: different files that share no path.
func countIndependent(entries []object.JournalEntry) int {
	used, nodes := map[string]bool{}, map[object.NodeID]bool{}
	for i := range min(len(entries), listMax) {
		e := &entries[i]
		if IsFolder(e.Path) || nodes[e.Node] || used[e.Path] || e.From != "" && used[e.From] {
			return max(1, i)
		}
		used[e.Path], used[e.From], nodes[e.Node] = true, true, true
	}
	return min(len(entries), listMax)
}

// currentNode asks the index as it is now. It is ErrNotFound for what is gone for good.
func (t *Tree) currentNode(ctx context.Context, node object.NodeID) (*object.Node, error) {
	found, err := findNodes(ctx, t.files.o.Store, t.Bucket, []object.NodeID{node})
	if found[node] == nil {
		return nil, cmp.Or(err, ErrNotFound)
	}
	return found[node], nil
}

func (t *Tree) undoFileChange(ctx context.Context, e *object.JournalEntry) error {
	n, err := t.currentNode(ctx, e.Node)
	isArrival := e.Kind == object.Added || e.Kind == object.Restored
	switch {
	case err != nil && isArrival:
		return unlessGone(err)
	case err != nil:
		return err
	case e.Kind == object.Deleted:
		return t.undeleteTo(ctx, n, e.Path)
	case n.Deleted != nil:
		return nil
	case isArrival:
		return t.deleteOne(ctx, n.Path, object.Condition{})
	}
	return t.Move(ctx, n.Path, e.From)
}

// folderUndoer undoes the entries about folders, one after the other. It goes by their paths, since a folder gets a new
// id when it is emptied and filled again.
type folderUndoer struct {
	tree *Tree
	// renewed has the present ids of folders by those in the journal.
	renewed map[object.NodeID]object.NodeID
	// takenOut has the files that were restored out of a deleted folder, by its deletion. They come back with it.
	takenOut map[uint64][]object.JournalEntry
}

func (u folderUndoer) undo(ctx context.Context, e *object.JournalEntry) error {
	t := u.tree
	if e.Kind == object.Deleted {
		return u.undelete(ctx, e)
	}
	present, err := nodeAt(ctx, t.files.o.Store, t.Bucket, e.Path)
	if present == 0 {
		return err
	}
	u.renewed[e.Node] = present
	if e.Kind == object.Moved {
		return t.Move(ctx, e.Path, e.From)
	}
	return t.Delete(ctx, e.Path)
}

func (u folderUndoer) undelete(ctx context.Context, e *object.JournalEntry) error {
	t, takenOut := u.tree, u.takenOut[e.Deletion]
	n, err := t.currentNode(ctx, cmp.Or(u.renewed[e.Node], e.Node))
	if err == nil && n.Objects > 0 {
		err = t.undeleteTo(ctx, n, e.Path)
	} else if len(takenOut) > 0 {
		err = unlessGone(err) // they were all that it had
	} else {
		err = cmp.Or(err, ErrNotFound)
	}
	for _, file := range takenOut {
		err = cmp.Or(err, t.undoFileChange(ctx, &object.JournalEntry{
			Kind: object.Deleted, Node: file.Node, Path: e.Path + file.Inside,
		}))
	}
	return err
}

// undeleteTo takes a node out of the trash, if it is there by itself.
func (t *Tree) undeleteTo(ctx context.Context, n *object.Node, path string) error {
	switch {
	case n.Deleted == nil:
		return nil
	case n.Deleted.Node != n.ID:
		return ErrNoFolder
	}
	if err := t.May(access.PutObject, path); err != nil {
		return err
	}
	return explainMove(t.store.Undelete(ctx, t.Bucket, object.Undelete{
		Deletion: n.Deleted.Seq, From: n.Path, To: t.Key(path), LockTokens: t.tokens,
	}))
}

// restoreContent makes the version that a file had the present one. It is ErrNotFound if that was thinned out.
func (t *Tree) restoreContent(ctx context.Context, item *RewindItem) error {
	n, err := t.currentNode(ctx, item.node)
	if err != nil || n.Deleted != nil { // with a folder that was in the trash then
		return err
	}
	var version *id.Version
	isCurrent := false
	err = t.walkVersions(ctx, n.Path, "", func(e *object.ListEntry) error {
		if e.DeleteMarker || e.FileID != n.ID || e.ETag != item.etag {
			return nil
		}
		version, isCurrent = &e.ID, e.Latest
		return errEnough
	})
	switch {
	case err != nil || isCurrent:
		return err
	case version == nil:
		return ErrNotFound
	}
	return t.Restore(ctx, n.Path, *version)
}

// OwnOverwrite returns the version that the person has replaced by the present one, or nil. She could read that, so she
// may bring it back although the history of a share is not hers.
func (t *Tree) OwnOverwrite(ctx context.Context, current *store.Object, path string) (*id.Version, error) {
	if t.link != nil || current.Tree.Author != t.person.Name || t.May(access.PutObject, path) != nil {
		return nil, nil //nolint:nilerr // she has nothing to undo
	}
	versions, err := t.asManager().Versions(ctx, path)
	if len(versions) == 0 || errors.Is(err, ErrDenied) {
		return nil, unlessGone(err)
	}
	return &versions[0].Version, err
}

// UndoOverwrite restores what OwnOverwrite finds, or is ErrNotFound.
func (t *Tree) UndoOverwrite(ctx context.Context, path string) error {
	current, err := t.File(ctx, path, nil)
	if err != nil {
		return err
	}
	defer current.Close()
	version, err := t.OwnOverwrite(ctx, current, path)
	if version == nil {
		return cmp.Or(err, ErrNotFound)
	}
	return t.asManager().Restore(ctx, path, *version)
}
