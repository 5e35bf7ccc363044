package files

import (
	"cmp"
	"context"
	"crypto/sha256"
	"errors"
	"fmt"
	"maps"
	"path"
	"slices"
	"strings"

	"grange/internal/access"
	"grange/internal/index/object"
	"grange/internal/store"
)

// movingKey is the user metadata of a folder that is being moved: where to. A client repeats a move that broke off.
// What is at the destination then is the half that has arrived, and must not be cleared away.
const movingKey = "moving-to"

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
	// Condition must hold for the file that is replaced.
	Condition object.Condition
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
	return t.transferAll(ctx, x)
}

// Transfer copies or moves as a drive does. The errors are ErrExists and those of MayMake.
func (t *Tree) Transfer(ctx context.Context, x *Transfer) error {
	source, err := t.Stat(ctx, x.From)
	destination := fmt.Sprintf("%d/%x", x.Into.Bucket.ID, sha256.Sum256([]byte(x.To)))
	switch err = cmp.Or(err, t.mayTransfer(ctx, x)); {
	case err != nil:
	case source == nil:
		err = ErrNotFound
	case x.Replace == nil:
		err = x.Into.MayMake(ctx, x.To)
	case IsFolder(x.Replace.Path) && source.movingTo == destination:
	case IsFolder(x.From) || IsFolder(x.Replace.Path):
		err, x.Replace = x.Into.Delete(ctx, x.Replace.Path), nil
	}
	if err == nil && x.Move && IsFolder(x.From) {
		err = cmp.Or(t.keepFolder(ctx, x.From), t.mark(ctx, source, movingKey, destination))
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
	if x.Move && IsFolder(x.From) {
		if err := t.revokeAt(ctx, x.From); err != nil { // first: the rest may end half-way
			return err
		}
	}
	itself := false // goes last, so that a folder keeps its mark until all else has gone
	err := t.walk(ctx, x.From, func(some []Entry) error {
		if some[0].Path == x.From {
			itself, some = true, some[1:]
		}
		return together(ctx, len(some), func(ctx context.Context, i int) error {
			return t.transferFile(ctx, x, some[i].Path)
		})
	})
	if err == nil && itself {
		err = t.transferFile(ctx, x, x.From)
	}
	if err != nil || !x.Move {
		return err
	}
	return t.unlockAt(ctx, x.From)
}

func (t *Tree) transferFile(ctx context.Context, x *Transfer, from string) error {
	to, c := x.To+from[len(x.From):], absent
	if x.Replace != nil {
		c = x.Condition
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
	leaves := x.Move && !t.setsAside(x)
	switch err = x.Into.copy(ctx, to, store.CopyOptions{Source: o, Meta: meta, Condition: c, Moves: leaves}); {
	case errors.Is(err, store.ErrPrecondition):
		return ErrExists
	case err == nil && leaves && !IsFolder(x.From):
		err = t.revokeAt(ctx, from)
	}
	if err != nil || !x.Move {
		return err
	}
	_, err = t.store.DeleteObject(ctx, t.Bucket, store.DeleteOptions{
		Key: o.Key, Owner: t.Bucket.Account,
		// A move in the other direction may have put the same content here.
		Condition: t.holding(object.Condition{IfMatch: []string{o.ETag}, IfSeq: o.Seq}),
	})
	if err == nil && !o.ID.IsNull() && leaves { // else it would count twice for the quota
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
	for _, mark := range []string{placeholderKey, movingKey, replacingKey} {
		delete(m.User, mark)
	}
	m.Tags, m.Properties = from.Meta.Tags, from.Meta.Properties
	return m
}

// copy writes a version to a path.
func (t *Tree) copy(ctx context.Context, to string, o store.CopyOptions) error {
	from := o.Source
	if from.Size <= store.PutSizeMax {
		o.Key, o.Condition, o.Encryption = t.root+to, t.holding(o.Condition), t.encryption()
		_, err := t.store.CopyObject(ctx, t.Bucket, o)
		return err
	}
	body, err := from.Open(ctx, 0, from.Size)
	if err != nil {
		return err
	}
	defer body.Close()
	p := parts{path: to, meta: o.Meta}
	defer p.abort(ctx, t)
	_, err = p.finish(ctx, t, body, from.Size, o.Condition)
	return err
}
