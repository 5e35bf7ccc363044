package files

import (
	"cmp"
	"context"
	"errors"
	"slices"
	"strconv"
	"strings"
	"time"

	"grange/internal/cluster/index/object"
	"grange/internal/store"
	"grange/internal/store/access"
)

// This file lists and undoes the deletions in a bucket with ids.
//
// The index has one entry for a folder that was deleted at once. S3 clients and sync apps delete a folder file by file,
// so a run of deletions that has emptied a folder is shown, and restored, as that folder.

const (
	// maxRunGap is the longest pause within a run.
	maxRunGap = 10 * time.Second
	// maxScannedDeletions is how many entries of the index one page of the trash looks through.
	maxScannedDeletions = 5000
)

// deletionRun is a deleted file or folder, or a run of deletions in a folder that is gone.
type deletionRun struct {
	key     string
	size    int64
	latest  object.Deletion
	oldest  object.Deletion
	isWhole bool // the index has one entry for it
}

func (r *deletionRun) isContinuedBy(key string, d *object.Deletion) bool {
	return !r.isWhole && key == r.key && d.Author == r.oldest.Author && r.oldest.Time.Sub(d.Time).Abs() <= maxRunGap
}

// eachDeletion visits the entries of the index's trash behind the seq after, the latest first, until errEnough.
func (t *Tree) eachDeletion(ctx context.Context, after uint64, visit func(*object.Node) error) error {
	for {
		page, err := t.store.Trash(ctx, t.Bucket, after, pageMax)
		for i := 0; err == nil && i < len(page); i++ {
			after = page[i].Deleted.Seq
			err = visit(&page[i])
		}
		if errors.Is(err, errEnough) {
			return nil
		}
		if err != nil || len(page) == 0 {
			return err
		}
	}
}

// eachRun visits the runs below a folder's key, from behind the seq after. It looks at up to limit entries, and returns
// where to go on; 0: there are no more.
func (t *Tree) eachRun(
	ctx context.Context, folder string, after uint64, limit int, visit func(*deletionRun) error,
) (next uint64, _ error) {
	var run *deletionRun
	exists := map[string]bool{folder: true}
	err := t.eachDeletion(ctx, after, func(n *object.Node) error {
		if limit == 0 {
			next = after
			return errEnough
		}
		limit--
		if !strings.HasPrefix(n.Path, folder) || n.Path == folder {
			after = n.Deleted.Seq
			return nil
		}
		key, err := t.runKey(ctx, n, len(folder), exists)
		if err != nil {
			return err
		}
		if run != nil && (n.IsFolder || !run.isContinuedBy(key, n.Deleted)) {
			ended := run
			run = nil
			if err := visit(ended); err != nil {
				next = after
				return err
			}
		}
		if run == nil {
			run = &deletionRun{key: key, latest: *n.Deleted, isWhole: n.IsFolder || !IsFolder(key)}
		}
		run.size += n.Bytes
		run.oldest = *n.Deleted
		after = n.Deleted.Seq
		return nil
	})
	if err == nil && run != nil {
		err = visit(run)
	}
	if errors.Is(err, errEnough) {
		err = nil
	}
	return next, err
}

// runKey is the outermost folder that a file's deletion has left empty, or else the deleted key. It looks at the
// folders whose keys are longer than known. exists caches what it has asked.
func (t *Tree) runKey(ctx context.Context, n *object.Node, known int, exists map[string]bool) (string, error) {
	if n.IsFolder {
		return n.Path, nil
	}
	for end := known; end < len(n.Path); end++ {
		if n.Path[end] != '/' {
			continue
		}
		folder := n.Path[:end+1]
		if _, asked := exists[folder]; !asked {
			node, err := nodeAt(ctx, t.store.Store, t.Bucket, folder)
			if err != nil {
				return "", err
			}
			exists[folder] = node != 0
		}
		if !exists[folder] {
			return folder, nil
		}
	}
	return n.Path, nil
}

func (t *Tree) listDeletions(ctx context.Context, folder, after string) (page Page, _ error) {
	if err := t.May(access.ListBucketVersions, folder); err != nil {
		return page, err
	}
	seq, _ := strconv.ParseUint(after, 10, 64) // anything else is the first page
	next, err := t.eachRun(ctx, t.Key(folder), seq, maxScannedDeletions, func(r *deletionRun) error {
		path := r.key[len(t.root):]
		if parent, _ := Split(path); t.May(access.ListBucketVersions, parent) == nil {
			page.Entries = append(page.Entries, Entry{Path: path, Size: r.size, Modified: r.latest.Time, Deletion: r.latest.Seq})
		}
		if len(page.Entries) == pageMax {
			return errEnough
		}
		return nil
	})
	if next != 0 {
		page.Next = strconv.FormatUint(next, 10)
	}
	return page, err
}

// FindDeletion returns the path of the entry of the trash with that Deletion, or ErrNotFound.
func (t *Tree) FindDeletion(ctx context.Context, seq uint64) (path string, _ error) {
	if !t.top.hasIDs || t.May(access.ListBucketVersions, "") != nil {
		return "", ErrNotFound
	}
	_, err := t.eachRun(ctx, t.root, seq+1, 1, func(r *deletionRun) error {
		if r.latest.Seq == seq {
			path = r.key[len(t.root):]
		}
		return errEnough
	})
	if path == "" {
		return "", cmp.Or(err, ErrNotFound)
	}
	return path, err
}

// undeleteLatest undoes the latest deletion that took a path, and is not later than seq; 0: any.
func (t *Tree) undeleteLatest(ctx context.Context, path string, seq uint64) error {
	key, after := t.Key(path), uint64(0)
	if seq != 0 {
		after = seq + 1
	}
	var found *Deletion
	err := t.eachDeletion(ctx, after, func(n *object.Node) error {
		if n.Path == key && (n.IsFolder || !IsFolder(key)) || n.IsFolder && within(key, n.Path) {
			found = &Deletion{From: n.Deleted.Seq - 1, To: n.Deleted.Seq}
		}
		if found != nil || within(n.Path, key) {
			after = n.Deleted.Seq + 1
			return errEnough
		}
		return nil
	})
	if err == nil && found == nil {
		parent, _ := Split(key)
		_, err = t.eachRun(ctx, parent, after, -1, func(r *deletionRun) error {
			if !within(r.key, key) {
				return nil
			}
			found = &Deletion{From: r.oldest.Seq - 1, To: r.latest.Seq}
			return errEnough
		})
	}
	if err != nil || found == nil {
		return cmp.Or(err, ErrNotFound)
	}
	err = t.UndoDeletion(ctx, []string{path}, *found)
	if errors.Is(err, ErrNotFound) && found.From > 0 { // a folder above it was deleted, but it had gone before
		return t.undeleteLatest(ctx, path, found.From)
	}
	return err
}

// undeleteAtOnce restores the folders that a deletion took at or below paths, and the files among paths. It returns
// the paths below which files may be left, and how much it has restored.
func (t *Tree) undeleteAtOnce(ctx context.Context, paths []string, d Deletion) (left []string, count int64, _ error) {
	if !t.top.hasIDs || t.hasPolicy() {
		return paths, 0, nil
	}
	left = slices.Clone(paths)
	err := t.eachDeletion(ctx, d.To+1, func(n *object.Node) error {
		if n.Deleted.Seq <= d.From || len(left) == 0 {
			return errEnough
		}
		path, inTree := strings.CutPrefix(n.Path, t.root)
		i := slices.IndexFunc(left, func(p string) bool { return within(path, p) })
		if !inTree || i < 0 || !n.IsFolder && IsFolder(left[i]) {
			return nil
		}
		switch err := t.undeleteNode(ctx, n, path); {
		case errors.Is(err, store.ErrNotAtomic):
			return nil
		case err != nil:
			return err
		}
		count++
		if left[i] == path {
			left = slices.Delete(left, i, i+1)
		}
		return nil
	})
	return left, count, err
}

// undeleteNode restores an entry of the index's trash, under another name if its own is taken.
func (t *Tree) undeleteNode(ctx context.Context, n *object.Node, path string) error {
	if err := cmp.Or(t.May(access.ListBucketVersions, path), t.May(access.PutObject, path)); err != nil {
		return err
	}
	free, err := t.FreePath(ctx, path)
	if err != nil {
		return err
	}
	return explainMove(t.store.Undelete(ctx, t.Bucket, object.Undelete{
		Deletion: n.Deleted.Seq, From: n.Path, To: t.Key(free), LockTokens: t.tokens,
	}))
}
