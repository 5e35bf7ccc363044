package files

import (
	"cmp"
	"context"
	"errors"
	"maps"
	"path"
	"slices"
	"strings"

	"grange/internal/access"
	"grange/internal/index/object"
	"grange/internal/store"
)

// Transfer is a copy or a move of a file, or of a folder with all that is in it. Files go one by one, and each is at
// its new path before it leaves the old one.
type Transfer struct {
	From string
	Into *Tree
	To   string
	Move bool
	// Shallow copies a folder without what is in it.
	Shallow bool
	// Replace is what is at the new path, and may go; nil: nothing may. A file that replaces a file becomes its next
	// version, and keeps its links and its locks.
	Replace *Info
	// ETag is what the file must have; empty: any.
	ETag string
}

// Move gives a file or a folder another path. It replaces nothing: that is ErrExists. Earlier versions stay, in the
// trash.
func (t *Tree) Move(ctx context.Context, from, to string) error {
	if from == to {
		return nil
	}
	x := &Transfer{From: from, Into: t, To: to, Move: true}
	if err := cmp.Or(t.mayTransfer(ctx, x), t.isFree(ctx, to)); err != nil {
		return err
	}
	if err := t.beginDelete(ctx, from); err != nil {
		return err
	}
	return t.transferAll(ctx, x)
}

// Transfer copies or moves as a drive does. The errors are ErrExists and those of MayMake.
func (t *Tree) Transfer(ctx context.Context, x *Transfer) error {
	err := t.mayTransfer(ctx, x)
	switch {
	case err != nil:
	case x.Replace == nil:
		err = x.Into.MayMake(ctx, x.To)
	case IsFolder(x.From) || IsFolder(x.Replace.Path):
		err, x.Replace = x.Into.Delete(ctx, x.Replace.Path), nil
	}
	if err == nil && x.Move && !t.setsAside(x) {
		err = t.beginDelete(ctx, x.From)
	}
	switch {
	case err != nil:
		return err
	case x.Move:
		t.keepFolderOf(ctx, x.From)
	case x.Shallow && IsFolder(x.From):
		if err := t.transferFile(ctx, x, x.From); !errors.Is(err, ErrNotFound) {
			return err
		}
		return x.Into.putFolder(ctx, x.To)
	}
	return t.transferAll(ctx, x)
}

func (t *Tree) mayTransfer(ctx context.Context, x *Transfer) error {
	overlaps := within(x.To, x.From) || x.Replace != nil && within(x.From, x.Replace.Path)
	if IsFolder(x.From) != IsFolder(x.To) || overlaps && x.Into.Bucket.ID == t.Bucket.ID || x.Move && x.From == "" {
		return ErrPath
	}
	if x.Move {
		if err := cmp.Or(t.May(access.DeleteObject, x.From), t.isUnlocked(ctx, x.From, true)); err != nil {
			return err
		}
	}
	return cmp.Or(x.Into.mayWrite(x.To), x.Into.isUnlocked(ctx, x.To, x.Replace == nil))
}

// setsAside tells whether a move is that of an editor which is about to save: it gives the file the name of a backup,
// and writes a new one in its place. The file's history and its links stay with its name then.
func (t *Tree) setsAside(x *Transfer) bool {
	return x.Into.Bucket.ID == t.Bucket.ID && !IsFolder(x.From) && isTemporary(x.To) && !isTemporary(x.From)
}

// isTemporary knows the names that Microsoft Office, macOS, vim, emacs and others use while they save.
func isTemporary(file string) bool {
	_, name := Split(strings.ToLower(file))
	return strings.HasPrefix(name, "~") || strings.HasSuffix(name, "~") || strings.Contains(file, ".sb-") ||
		slices.Contains([]string{".tmp", ".bak"}, path.Ext(name)) || strings.HasPrefix(file, ".TemporaryItems/")
}

func (t *Tree) transferAll(ctx context.Context, x *Transfer) error {
	err := t.walk(ctx, x.From, func(some []Entry) error {
		return together(ctx, len(some), func(ctx context.Context, i int) error {
			return t.transferFile(ctx, x, some[i].Path)
		})
	})
	if err != nil || !x.Move {
		return err
	}
	return t.unlockAt(ctx, x.From)
}

func (t *Tree) transferFile(ctx context.Context, x *Transfer, from string) error {
	to, c := x.To+from[len(x.From):], absent
	if x.Replace != nil {
		c = object.Condition{}
	}
	err := x.Into.May(access.PutObject, to)
	if err == nil && x.Move {
		err = t.May(access.DeleteObject, from)
	}
	if err != nil {
		return err
	}
	o, err := t.File(ctx, from, nil)
	if err != nil {
		return err
	}
	defer o.Close()
	if x.ETag != "" && x.ETag != o.ETag {
		return store.ErrPrecondition
	}
	meta := x.Into.metaOfCopy(o, to)
	if x.Move {
		meta.User[mtimeKey] = cmp.Or(meta.User[mtimeKey], mtime(o.Modified))
	}
	if err = x.Into.copy(ctx, o, to, meta, c); errors.Is(err, store.ErrPrecondition) {
		return ErrExists
	}
	if err != nil || !x.Move {
		return err
	}
	_, err = t.store.DeleteObject(ctx, t.Bucket, store.DeleteOptions{
		Key: o.Key, Owner: t.Bucket.Account, Condition: t.holding(object.Condition{IfMatch: []string{o.ETag}}),
	})
	if err == nil && !o.ID.IsNull() && !t.setsAside(x) { // else it would count twice for the quota
		err = t.delete(ctx, access.DeleteObjectVersion, []Entry{{Path: from, Version: o.ID}})
	}
	if errors.Is(err, store.ErrPrecondition) || errors.Is(err, store.ErrLocked) || errors.Is(err, ErrDenied) {
		return nil // what somebody wrote meanwhile stays, and so does a version that is protected
	}
	return err
}

// metaOfCopy is what a version says about itself at another path. A media type that only followed from the old name
// follows from the new one: programs upload "index.html.part", and rename it.
func (t *Tree) metaOfCopy(from *store.Object, to string) object.Meta {
	m := t.meta(Source{Path: to})
	for name, value := range from.Meta.Headers {
		if value != t.meta(Source{Path: from.Key}).Headers[name] {
			m.Headers[name] = value
		}
	}
	maps.Copy(m.User, from.Meta.User)
	delete(m.User, placeholderKey)
	m.Tags, m.Properties = from.Meta.Tags, from.Meta.Properties
	return m
}

// copy writes a version to a path.
func (t *Tree) copy(ctx context.Context, from *store.Object, to string, m object.Meta, c object.Condition) error {
	if from.Size <= store.PutSizeMax {
		_, err := t.store.CopyObject(ctx, t.Bucket, store.CopyOptions{
			Source: from, Key: t.root + to, Meta: m, Condition: t.holding(c), Encryption: t.encryption(),
		})
		return err
	}
	body, err := from.Open(ctx, 0, from.Size)
	if err != nil {
		return err
	}
	defer body.Close()
	p := parts{path: to, meta: m}
	defer p.abort(ctx, t)
	_, err = p.finish(ctx, t, body, from.Size, c)
	return err
}
