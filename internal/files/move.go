package files

import (
	"cmp"
	"context"
	"errors"
	"slices"

	"grange/internal/cluster/index/object"
	"grange/internal/store"
	"grange/internal/store/access"
	"grange/internal/web/website"
)

// This file moves and deletes with one command. Each function is store.ErrNotAtomic where that is not possible or would
// skip a check, and has then changed nothing: the caller goes file by file.

// keepsIDs reports whether a transfer is a move within a bucket that has ids.
func (t *Tree) keepsIDs(x *Transfer) bool {
	return t.top.hasIDs && x.Move && x.Into.Bucket.ID == t.Bucket.ID
}

// hasPolicy reports whether the rights to a folder may differ from those to a file in it.
func (t *Tree) hasPolicy() bool { return len(t.Bucket.Config[access.PolicyDocument]) > 0 }

// moveAtOnce carries out a transfer that mayTransfer has allowed.
func (t *Tree) moveAtOnce(ctx context.Context, x *Transfer) (err error) {
	if IsFolder(x.From) {
		err = t.moveFolderAtOnce(ctx, x)
	} else {
		err = t.moveFileAtOnce(ctx, x, x.From)
	}
	if err != nil {
		return err
	}
	if x.Replace != nil && IsFolder(x.Replace.Path) != IsFolder(x.From) {
		if err := x.Into.Delete(ctx, x.Replace.Path); err != nil {
			return err
		}
	}
	t.files.logFailure(ctx, "update shares", t.refreshSharesAt(ctx, t.Key(x.From), x.Into.Key(x.To)))
	if IsFolder(x.From) && x.Replace != nil {
		err = x.Into.unlockAt(ctx, x.To)
	}
	return cmp.Or(err, t.unlockAt(ctx, x.From))
}

func (t *Tree) moveFolderAtOnce(ctx context.Context, x *Transfer) error {
	if !t.keepsIDs(x) || t.hasPolicy() || x.isRepeated {
		return store.ErrNotAtomic
	}
	if within(t.Key(x.From), x.Into.Key(x.To)) {
		return ErrNotFound // since the folder above it was found to be free
	}
	_, err := t.store.Move(ctx, t.Bucket, object.Move{
		From: t.Key(x.From), To: x.Into.Key(x.To), Replace: x.Replace != nil && IsFolder(x.Replace.Path),
		Source: t.holdingWith(x.Into),
	})
	return explainMove(err)
}

// moveFileAtOnce moves one file of a transfer, with its versions.
func (t *Tree) moveFileAtOnce(ctx context.Context, x *Transfer, from string) error {
	if !t.keepsIDs(x) || t.setsAside(x) {
		return store.ErrNotAtomic
	}
	owner := t.asManager()
	if owner.May(access.GetObjectVersion, from) != nil || owner.May(access.DeleteObjectVersion, from) != nil {
		return store.ErrNotAtomic // a policy keeps the earlier versions where they are
	}
	o, err := t.File(ctx, from, nil) // who may not read a file may not take it to where she can
	if err != nil {
		return err
	}
	o.Close()
	if x.ETag != "" && x.ETag != o.ETag {
		return store.ErrPrecondition
	}
	to, target := x.To+from[len(x.From):], x.condition()
	move := object.Move{
		From: t.Key(from), To: x.Into.Key(to), Replace: len(target.IfNoneMatch) == 0, Source: t.holdingWith(x.Into),
		Target: target, OldMediaType: website.TypeOf(from), NewMediaType: website.TypeOf(to),
	}
	if x.ETag != "" || t.hasPolicy() {
		move.Source.IfSeq = o.Seq
	}
	_, err = t.store.Move(ctx, t.Bucket, move)
	return explainMove(err)
}

// holdingWith is the condition with the lock tokens of both trees of a move.
func (t *Tree) holdingWith(other *Tree) object.Condition {
	return object.Condition{LockTokens: slices.Concat(t.tokens, other.tokens)}
}

func explainMove(err error) error {
	switch {
	case errors.Is(err, store.ErrLocked), errors.Is(err, store.ErrBucketState):
		return store.ErrNotAtomic
	case errors.Is(err, store.ErrPrecondition):
		return ErrExists
	case errors.Is(err, store.ErrNoObject):
		return ErrNotFound
	}
	return err
}

// deleteAtOnce moves a folder to the trash.
func (t *Tree) deleteAtOnce(ctx context.Context, path string) error {
	if !t.top.hasIDs || !IsFolder(path) || t.hasPolicy() {
		return store.ErrNotAtomic
	}
	_, err := t.store.DeleteFolder(ctx, t.Bucket, object.DeleteFolder{Path: t.Key(path), LockTokens: t.tokens})
	if errors.Is(err, store.ErrNoObject) {
		return nil
	}
	return explainMove(err)
}
