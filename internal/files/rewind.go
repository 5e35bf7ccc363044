package files

import (
	"cmp"
	"context"
	"errors"
	"slices"
	"strings"

	"grange/internal/cluster/index/object"
	"grange/internal/lib/barrier"
	"grange/internal/store"
	"grange/internal/store/access"
)

// This file carries out the restore of a folder to an earlier time. It undoes the journal's entries, the latest
// first, by ordinary changes: so nothing is deleted for good, a restore is undone by another, and one that broke off
// can be repeated.

// Rewind carries out a plan, and returns what could not be restored. It does not stop when ctx is canceled.
func (t *Tree) Rewind(ctx context.Context, r *Rewind) (failures []Failure, _ error) {
	ctx = barrier.Unshared(context.WithoutCancel(ctx))
	if _, err := t.Locks(ctx); err != nil { // read once, before the steps share them
		return nil, err
	}
	// Contents go first, so that no later one is moved to where others may read it.
	var inTrash, present []*RewindItem
	for _, item := range r.edited {
		if item.isPresent {
			present = append(present, item)
		} else {
			inTrash = append(inTrash, item)
		}
	}
	failures = t.restoreContents(ctx, present)
	undoer := journalUndoer{
		tree: t, items: r.byNode, renewed: map[object.NodeID]object.NodeID{}, hadNoFiles: map[object.NodeID]bool{},
		takenOut: map[uint64][]object.JournalEntry{},
	}
	for rest := r.entries; len(rest) > 0; {
		step := rest[:countIndependent(rest)]
		rest = rest[len(step):]
		paths := make([]string, len(step))
		for i := range step {
			paths[i] = step[i].Path
		}
		failures = append(failures, forEachPath(ctx, paths, func(ctx context.Context, i int) error {
			if step[i].IsFolder {
				return undoer.undoFolderChange(ctx, &step[i])
			}
			return undoer.undoFileChange(ctx, &step[i])
		})...)
		for _, e := range step {
			if e.Kind == object.Restored && e.Deletion != 0 {
				undoer.takenOut[e.Deletion] = append(undoer.takenOut[e.Deletion], e)
			}
		}
	}
	failures = append(failures, t.restoreContents(ctx, inTrash)...)
	for _, item := range r.Items {
		if item.Obstacle != nil {
			failures = append(failures, Failure{item.Path, item.Obstacle})
		}
	}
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

func (u journalUndoer) undoFileChange(ctx context.Context, e *object.JournalEntry) error {
	t, item := u.tree, u.items[e.Node]
	n, err := t.currentNode(ctx, item.node)
	isArrival := e.Kind == object.Added || e.Kind == object.Restored
	switch {
	case err != nil && isArrival:
		return unlessGone(err)
	case errors.Is(err, ErrNotFound) && e.Kind == object.Deleted: // its only version was moved onto another file
		if err := t.copyContent(ctx, item, e.Path, absent); err != nil {
			return err
		}
		item.node, err = nodeAt(ctx, t.files.o.Store, t.Bucket, e.Path)
		return err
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

// journalUndoer undoes entries of the journal. For folders it goes by their paths, since a folder gets a new id when it
// is emptied and filled again.
type journalUndoer struct {
	tree  *Tree
	items map[object.NodeID]*RewindItem
	// renewed has the present ids of folders by those in the journal.
	renewed map[object.NodeID]object.NodeID
	// hadNoFiles has the folders that were empty when they were moved or restored.
	hadNoFiles map[object.NodeID]bool
	// takenOut has the files that were restored out of a deleted folder, by its deletion. They come back with it.
	takenOut map[uint64][]object.JournalEntry
}

func (u journalUndoer) undoFolderChange(ctx context.Context, e *object.JournalEntry) error {
	t := u.tree
	if e.Kind == object.Deleted {
		return u.undelete(ctx, e)
	}
	present, err := nodeAt(ctx, t.files.o.Store, t.Bucket, e.Path)
	if present == 0 {
		u.hadNoFiles[e.Node] = true
		return err
	}
	u.renewed[e.Node] = present
	if e.Kind != object.Moved {
		return t.Delete(ctx, e.Path)
	}
	if err := t.deleteIfNoFiles(ctx, e.From); err != nil {
		return err
	}
	return t.Move(ctx, e.Path, e.From)
}

// deleteIfNoFiles frees the name of a later folder whose files have been undone. It may have got an object of its own
// while it had files, which the journal does not report.
func (t *Tree) deleteIfNoFiles(ctx context.Context, folder string) error {
	exists := false
	err := t.walk(ctx, folder, func(some []Entry) error {
		exists = true
		if slices.ContainsFunc(some, func(e Entry) bool { return !IsFolder(e.Path) }) {
			return errEnough
		}
		return nil
	})
	if err == nil && exists {
		return t.Delete(ctx, folder)
	}
	if errors.Is(err, errEnough) {
		return nil
	}
	return err
}

func (u journalUndoer) undelete(ctx context.Context, e *object.JournalEntry) error {
	t, takenOut := u.tree, u.takenOut[e.Deletion]
	n, err := t.currentNode(ctx, cmp.Or(u.renewed[e.Node], e.Node))
	if err == nil && n.Objects > 0 && n.Deleted != nil {
		err = t.deleteIfNoFiles(ctx, e.Path)
	}
	if err == nil && n.Objects > 0 {
		err = t.undeleteTo(ctx, n, e.Path)
	} else if len(takenOut) > 0 || u.hadNoFiles[e.Node] {
		err = unlessGone(err) // nothing else was in it
	} else {
		err = cmp.Or(err, ErrNotFound)
	}
	for _, file := range takenOut {
		err = cmp.Or(err, u.undoFileChange(ctx, &object.JournalEntry{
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

// restoreContents gives files the content that the plan has found for them.
func (t *Tree) restoreContents(ctx context.Context, items []*RewindItem) []Failure {
	paths := make([]string, len(items))
	for i, item := range items {
		paths[i] = item.Path
	}
	return forEachPath(ctx, paths, func(ctx context.Context, i int) error { return t.restoreContent(ctx, items[i]) })
}

// restoreContent makes the version that a file had the present one.
func (t *Tree) restoreContent(ctx context.Context, item *RewindItem) error {
	n, err := t.currentNode(ctx, item.node)
	if err != nil || n.Deleted != nil { // with a folder that was in the trash then
		return err
	}
	return t.copyContent(ctx, item, n.Path, object.Condition{})
}

// copyContent writes the content that a file had to a path, unless the file has it still.
func (t *Tree) copyContent(ctx context.Context, item *RewindItem, path string, c object.Condition) error {
	version, err := t.findContent(ctx, item)
	if err != nil || version.FileID == item.node && version.Latest {
		return err
	}
	if err := t.May(access.PutObject, path); err != nil {
		return err
	}
	o, err := t.File(ctx, version.Key, &version.ID)
	if err != nil {
		return err
	}
	defer o.Close()
	return t.copy(ctx, path, store.CopyOptions{Source: o, Meta: t.metaOfCopy(o, path), Condition: c})
}
