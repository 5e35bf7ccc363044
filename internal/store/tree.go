package store

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"time"

	"grange/internal/cluster/catalog"
	"grange/internal/cluster/index"
	"grange/internal/cluster/index/engine"
	"grange/internal/cluster/index/object"
	"grange/internal/lib/format"
)

// This file has the operations on trees: buckets whose files and folders have lasting ids. See object.Move.

// ErrNotAtomic reports a change that one command cannot make. It may be possible in smaller steps.
var ErrNotAtomic = errors.New("store: the change cannot be made in one step")

// convertedVersions is about how many versions one step of a conversion moves.
const convertedVersions = 2000

// ConvertStep converts the next keys of a bucket into a tree, and reports whether that is done. The bucket stays in
// use meanwhile. The errors are format.ErrNotYet, and ErrNotAtomic at a key with more than object.MaxMovedVersions.
func (s *Store) ConvertStep(ctx context.Context, b *catalog.Bucket) (done bool, _ error) {
	if err := s.hasRoom(); err != nil {
		return false, err
	}
	r, err := s.changeTree(ctx, b, object.ConvertToTree{Bucket: b.ID, Max: convertedVersions, Random: random8()})
	if err != nil {
		return false, fmt.Errorf("convert bucket %s into a tree: %w", b.Name, err)
	}
	return r.Converted, nil
}

func (s *Store) changeTree(ctx context.Context, b *catalog.Bucket, c index.Command) (index.Result, error) {
	r, err := s.propose(ctx, b.Group(""), c)
	if err != nil || r.Code == engine.OK {
		return r, err
	}
	return r, s.refuse(ctx, b, r.Code)
}

func (s *Store) stamp(b *catalog.Bucket) object.Stamp {
	return object.Stamp{Time: s.now(), Now: s.lockNow(), Random: random8(), Owner: b.Account}
}

// Move gives a file or a folder of a tree another path; it fills in the command's bucket and stamp. For a file it
// returns the current version, as PutObject does. The errors are ErrNoObject, ErrPrecondition, ErrFileLocked,
// ErrLocked, ErrNotAtomic, and ErrBucketState if the bucket is no tree.
func (s *Store) Move(ctx context.Context, b *catalog.Bucket, c object.Move) (object.Version, error) {
	c.Bucket = b.ID
	c.Stamp = s.stamp(b)
	return s.update(ctx, b, "", c)
}

// DeleteFolder moves a folder of a tree to the trash, and returns the seq of that deletion. The errors are those of
// Move.
func (s *Store) DeleteFolder(ctx context.Context, b *catalog.Bucket, c object.DeleteFolder) (seq uint64, _ error) {
	c.Bucket = b.ID
	c.Stamp = s.stamp(b)
	r, err := s.changeTree(ctx, b, c)
	return r.Version.Seq, err
}

// Undelete takes a file or a folder of a tree out of the trash. The errors are those of Move.
func (s *Store) Undelete(ctx context.Context, b *catalog.Bucket, c object.Undelete) error {
	c.Bucket = b.ID
	c.Stamp = s.stamp(b)
	_, err := s.update(ctx, b, "", c)
	return err
}

// Folder describes the folder at a path of a tree. It is ErrNoObject unless a file is below it, or it is the root.
func (s *Store) Folder(ctx context.Context, b *catalog.Bucket, path string) (object.Node, error) {
	found, err := s.askTree(ctx, b, object.FolderQuery{Bucket: b.ID, Path: path})
	if err != nil || len(found) == 0 {
		return object.Node{}, cmp.Or(err, ErrNoObject)
	}
	return found[0], nil
}

// Nodes finds files and folders of a tree by up to 1,000 ids. It leaves out those that are gone.
func (s *Store) Nodes(ctx context.Context, b *catalog.Bucket, ids ...object.NodeID) ([]object.Node, error) {
	return s.askTree(ctx, b, object.NodesQuery{Bucket: b.ID, IDs: ids})
}

// Trash lists up to limit deletions of a tree, the latest first, behind the one with the seq after; 0: from the first.
func (s *Store) Trash(ctx context.Context, b *catalog.Bucket, after uint64, limit int) ([]object.Node, error) {
	return s.askTree(ctx, b, object.TrashQuery{Bucket: b.ID, After: after, Max: limit})
}

// Journal lists up to limit changes of a tree, the latest first, behind the one with the number after; 0: from the
// first. The journal has all changes after start.
func (s *Store) Journal(
	ctx context.Context, b *catalog.Bucket, after uint64, limit int,
) (_ []object.JournalEntry, start time.Time, _ error) {
	a, err := s.answerOfTree(ctx, b, object.JournalQuery{Bucket: b.ID, After: after, Max: limit})
	if err != nil {
		return nil, start, err
	}
	return a.Journal, engine.FromMillis(a.Bucket.Tree.JournalStart), nil
}

func (s *Store) askTree(ctx context.Context, b *catalog.Bucket, q index.Query) ([]object.Node, error) {
	a, err := s.answerOfTree(ctx, b, q)
	return a.Nodes, err
}

// answerOfTree is ErrBucketState if the bucket is no tree.
func (s *Store) answerOfTree(ctx context.Context, b *catalog.Bucket, q index.Query) (a index.Answer, err error) {
	switch err := s.catalog.Allow(ctx, format.Six); {
	case errors.Is(err, format.ErrNotYet): // an older program would not understand the question
		return a, ErrBucketState
	case err != nil:
		return a, err
	}
	a, err = s.list(ctx, b, q)
	if err == nil && (a.Bucket == nil || a.Bucket.Tree.Stage != engine.Tree) {
		err = ErrBucketState
	}
	return a, err
}
