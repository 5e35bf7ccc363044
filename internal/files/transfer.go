package files

import (
	"cmp"
	"context"
	"errors"
	"maps"
	"path"
	"slices"
	"strings"

	"grange/internal/cluster/index/object"
	"grange/internal/lib/format"
	"grange/internal/store"
	"grange/internal/store/access"
)

// minJobBytes is the size from which the move of one file is a job. A smaller one is over before a client gives up.
const minJobBytes = 8 << 20

// Transfer is a copy or a move of a file, or of a folder with all that is in it. A move within a bucket that has ids
// is one command: see moveAtOnce. Otherwise files go one by one, and each is at its new path before it leaves the old
// one; a move that may take long is a job. What it replaces is written over, and the rest of that is deleted last: so
// one that fails has taken no file from the destination without putting another in its place.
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

	// before is the last write to Into before the transfer began. What Replace still has from then goes; 0: nothing.
	before uint64
	// isRepeated says that an earlier attempt has moved a part of the folder.
	isRepeated bool
	run        *moveRun // of which the transfer is an item; nil: it is no job
}

// Move gives a file or a folder another path. It replaces nothing: that is ErrExists.
func (t *Tree) Move(ctx context.Context, from, to string) error {
	if from == to {
		return nil
	}
	x := &Transfer{From: from, Into: t, To: to, Move: true}
	if err := cmp.Or(t.mayTransfer(ctx, x), t.isFree(ctx, to)); err != nil {
		return err
	}
	if err := t.endOrphanedShares(ctx, to); err != nil {
		return err
	}
	if err := t.moveAtOnce(ctx, x); !errors.Is(err, store.ErrNotAtomic) {
		return err
	}
	if IsFolder(from) && t.files.o.People.HasFormat(format.Six) {
		return t.moveFileByFile(ctx, x)
	}
	return t.transferAll(ctx, x)
}

// Transfer copies or moves as a drive does. The errors are ErrExists and those of MayMake.
func (t *Tree) Transfer(ctx context.Context, x *Transfer) error {
	source, err := t.prepareTransfer(ctx, x)
	if err != nil {
		return err
	}
	switch {
	case x.Move:
		if err := t.moveAtOnce(ctx, x); !errors.Is(err, store.ErrNotAtomic) {
			return err
		}
		if !IsFolder(x.From) && (source.Size < minJobBytes || t.setsAside(x)) {
			return t.transferAll(ctx, x)
		}
		return t.moveFileByFile(ctx, x)
	case x.Shallow && IsFolder(x.From):
		if err := t.transferFile(ctx, x, x.From); !errors.Is(err, ErrNotFound) {
			return err
		}
		if err := x.Into.putFolder(ctx, x.To, x.condition()); err != nil {
			return err
		}
		return x.dropReplaced(ctx)
	}
	return t.transferAll(ctx, x)
}

// prepareTransfer checks a transfer, and returns its source.
func (t *Tree) prepareTransfer(ctx context.Context, x *Transfer) (*Info, error) {
	if err := t.mayTransfer(ctx, x); err != nil {
		return nil, err
	}
	source, err := t.beginTransfer(ctx, x)
	if err == nil && x.Move {
		t.keepFolderOf(ctx, x.From)
	}
	return source, err
}

// moveFileByFile runs a move as a job, and waits for its end. If ctx ends first, the job goes on.
func (t *Tree) moveFileByFile(ctx context.Context, x *Transfer) error {
	if IsFolder(x.From) {
		if err := t.keepFolder(ctx, x.From); err != nil { // so that it keeps its id, or its mark, to the end
			return err
		}
	}
	if t.files.o.People.HasFormat(format.Six) {
		failures, _, err := t.moveByJob(ctx, t.jobKey(x), []*Transfer{x}, 0)
		if len(failures) > 0 {
			return cmp.Or(err, failures[0].Err)
		}
		return err
	}
	if IsFolder(x.From) {
		if err := t.markAsMoving(ctx, x); err != nil {
			return err
		}
	}
	return t.transferAll(ctx, x)
}

// beginTransfer finds the source, and what at the destination is to go in the end.
func (t *Tree) beginTransfer(ctx context.Context, x *Transfer) (source *Info, err error) {
	clears := x.Replace != nil && (IsFolder(x.From) || IsFolder(x.Replace.Path))
	if clears {
		// The same move may be under way in another request. If it has no job after this moment, nothing had arrived
		// before it. So the source is not read as of the beginning of the request.
		state, err := x.Into.store.State(ctx, x.Into.Bucket)
		if err != nil || state.Seq == 0 {
			return nil, cmp.Or(err, format.ErrNotYet)
		}
		anew := *t
		x.before, anew.store.Store, t = state.Seq, t.files.o.Store, &anew
	}
	switch source, err = t.Stat(ctx, x.From); {
	case source == nil:
		return nil, cmp.Or(err, ErrNotFound)
	case x.Replace == nil:
		return source, x.Into.MayMake(ctx, x.To)
	case !clears:
		return source, nil
	}
	// A client repeats a move that broke off. The destination then has the half that has arrived, which must stay.
	job, err := t.earlierJob(ctx, x)
	if err != nil {
		return nil, err
	}
	if job != nil {
		x.before = job.Before
		x.isRepeated = true
	} else if before, isMarked := x.readMark(source); isMarked {
		x.before = before
		x.isRepeated = true
	}
	return source, x.Into.beginDelete(ctx, x.Replace.Path)
}

// condition is that on which each file arrives.
func (x *Transfer) condition() object.Condition {
	switch {
	case x.Replace == nil:
		return absent
	case IsFolder(x.From):
		return object.Condition{}
	case IsFolder(x.Replace.Path):
		return absent
	}
	return x.Condition
}

// dropReplaced deletes what the destination still has from before the transfer. It is called when all has arrived.
func (x *Transfer) dropReplaced(ctx context.Context) error {
	if x.before == 0 {
		return nil
	}
	t := x.Into
	err := t.walk(ctx, x.Replace.Path, func(some []Entry) error {
		return together(ctx, len(some), func(ctx context.Context, i int) error {
			err := t.deleteIfAsOf(ctx, some[i].Path, x.before)
			if errors.Is(err, store.ErrNoObject) || errors.Is(err, store.ErrPrecondition) {
				return nil
			}
			return err
		})
	})
	if err != nil {
		return err
	}
	return t.unlockAt(ctx, x.Replace.Path)
}

// deleteIfAsOf deletes a file unless it was written after a place in the order of the bucket's writes.
func (t *Tree) deleteIfAsOf(ctx context.Context, path string, seq uint64) error {
	o, err := t.store.Head(ctx, t.Bucket, t.root+path, nil)
	if o.Close(); err != nil || o.Seq > seq {
		return err
	}
	if err := t.May(access.DeleteObject, path); err != nil {
		return err
	}
	return t.deleteFound(ctx, o, false)
}

// deleteFound deletes a file if that version still is the present one. Its content does not tell: a move in the other
// direction may have put the same there.
func (t *Tree) deleteFound(ctx context.Context, o *store.Object, setAside bool) error {
	_, err := t.store.DeleteObject(ctx, t.Bucket, store.DeleteOptions{
		Key: o.Key, Owner: t.Bucket.Account, Condition: t.holding(object.Condition{IfMatch: []string{o.ETag}, IfSeq: o.Seq}),
		SetAside: setAside && t.top.hasIDs,
	})
	return err
}

func (t *Tree) mayTransfer(ctx context.Context, x *Transfer) error {
	from, to := t.Key(x.From), x.Into.Key(x.To)
	overlaps := within(to, from) || x.Replace != nil && (within(from, x.Into.Key(x.Replace.Path)) || within(from, to))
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

// setsAside tells whether a move may be that of an editor which is about to save: it gives the file the name of a
// backup, and writes a new one in its place. The file's history and its links stay with its name then.
func (t *Tree) setsAside(x *Transfer) bool {
	return t.drive && x.Into.Bucket.ID == t.Bucket.ID && !IsFolder(x.From) && isTemporary(x.To) && !isTemporary(x.From)
}

// settleLinks sees to the links at both names of a file that has arrived.
func (t *Tree) settleLinks(ctx context.Context, x *Transfer) error {
	if x.Into.drive && x.Replace == nil {
		x.Into.noteSaved(ctx, x.To)
	}
	switch {
	case !x.Move:
		return nil
	case t.setsAside(x):
		return t.awaitSave(ctx, x.From)
	case t.top.hasIDs: // its links stop working with its deletion
		return nil
	}
	return t.revokeAt(ctx, x.From)
}

// isTemporary knows the names that Microsoft Office, macOS, vim, emacs and others use while they save.
func isTemporary(file string) bool {
	_, name := Split(strings.ToLower(file))
	return strings.HasPrefix(name, "~") || strings.HasSuffix(name, "~") || strings.Contains(file, ".sb-") ||
		slices.Contains([]string{".tmp", ".bak"}, path.Ext(name)) || strings.HasPrefix(file, ".TemporaryItems/")
}

func (t *Tree) transferAll(ctx context.Context, x *Transfer) error {
	if err := t.beforeMove(ctx, x); err != nil {
		return err
	}
	if x.Move && IsFolder(x.From) && !t.top.hasIDs {
		if err := t.revokeAt(ctx, x.From); err != nil { // first: the rest may end half-way
			return err
		}
	}
	found, itself := false, false // which goes last, so that a folder keeps its id until all else is done
	err := t.walk(ctx, x.From, func(some []Entry) error {
		if found = true; some[0].Path == x.From {
			itself, some = true, some[1:]
		}
		return together(ctx, len(some), func(ctx context.Context, i int) error {
			err := t.transferFile(ctx, x, some[i].Path)
			if x.run != nil && errors.Is(err, ErrNotFound) && IsFolder(x.From) {
				return t.RecheckLocally() // another runner has moved the file, or somebody has deleted it
			}
			return err
		})
	})
	switch {
	case err != nil:
	case itself:
		err = t.transferFile(ctx, x, x.From)
	case found:
		err = x.dropReplaced(ctx)
	case x.Replace != nil:
		err = ErrNotFound
	}
	if err != nil || !x.Move {
		return err
	}
	if err := t.afterMove(ctx, x); err != nil {
		return err
	}
	return t.unlockAt(ctx, x.From)
}

func (t *Tree) transferFile(ctx context.Context, x *Transfer, from string) (err error) {
	to, c := x.To+from[len(x.From):], x.condition()
	err = x.Into.May(access.PutObject, to)
	if err == nil && x.Move {
		err = t.May(access.DeleteObject, from)
	}
	if err == nil && x.run != nil {
		err = cmp.Or(t.RecheckLocally(), x.Into.RecheckLocally())
		defer x.run.countFile(&err)
	}
	if err != nil {
		return err
	}
	// A file that is moved at once keeps its seq, so dropReplaced would take it for a part of what is replaced.
	if IsFolder(x.From) && !IsFolder(from) && x.before == 0 {
		if err := t.moveFileAtOnce(ctx, x, from); !errors.Is(err, store.ErrNotAtomic) {
			return err
		}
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
	meta.User[mtimeKey] = cmp.Or(meta.User[mtimeKey], mtime(o.Modified))
	// What somebody else moves out of a bucket stays in its trash, as if she had deleted it.
	leaves := x.Move && !t.setsAside(x) && (t.Manages() || x.Into.Bucket.ID == t.Bucket.ID)
	options := store.CopyOptions{Source: o, Meta: meta, Condition: c, Moves: leaves}
	err = x.Into.copy(ctx, to, options)
	if x.run != nil && errors.Is(err, store.ErrPrecondition) {
		err = x.Into.copyAgain(ctx, to, options)
	}
	switch {
	case errors.Is(err, store.ErrPrecondition):
		return ErrExists
	case err == nil && !IsFolder(x.From):
		err = t.settleLinks(ctx, x)
	}
	if err == nil && from == x.From { // it is the last to arrive
		err = x.dropReplaced(ctx)
	}
	if err != nil || !x.Move {
		return err
	}
	ctx = context.WithoutCancel(ctx) // so that the two deletions are not parted
	err = t.deleteFound(ctx, o, t.setsAside(x))
	if err == nil && !o.ID.IsNull() && leaves {
		err = t.dropMovedVersion(ctx, x, from, o)
	}
	if errors.Is(err, store.ErrPrecondition) || errors.Is(err, store.ErrLocked) || errors.Is(err, ErrDenied) {
		return nil // what somebody wrote meanwhile stays, and so does a version that is protected
	}
	return err
}

// dropMovedVersion deletes a version that has been moved, so that it does not count twice for the quota. The trash of a
// tree keeps it where history has an allowance, or where it would otherwise show an earlier version as the file.
func (t *Tree) dropMovedVersion(ctx context.Context, x *Transfer, path string, o *store.Object) error {
	owner := t.asManager()
	if t.top.hasIDs && !t.keepsIDs(x) {
		if store.HasTrashRule(t.Bucket) && t.Bucket.Limits.Bytes == 0 {
			return nil
		}
		hasOthers := false
		err := owner.walkVersions(ctx, path, "", func(e *object.ListEntry) error {
			hasOthers = hasOthers || e.FileID == o.Tree.FileID && e.ID != o.ID
			if hasOthers || IsFolder(path) {
				return errEnough
			}
			return nil
		})
		if err != nil || hasOthers {
			return err
		}
	}
	return owner.delete(ctx, access.DeleteObjectVersion, []Entry{{Path: path, Version: o.ID}})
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
	for _, mark := range []string{placeholderKey, movingKey, movingOverKey, replacingKey} {
		delete(m.User, mark)
	}
	m.Tags, m.Properties = from.Meta.Tags, from.Meta.Properties
	return m
}

// copyAgain replaces a copy that an earlier runner of a job has made without deleting the source. It recognizes that by
// its size and its date, and is store.ErrPrecondition for any other file. An empty folder object may be anybody's.
func (t *Tree) copyAgain(ctx context.Context, to string, o store.CopyOptions) error {
	there, err := t.files.o.Store.Head(ctx, t.Bucket, t.Key(to), nil)
	if errors.Is(err, store.ErrNoObject) {
		return store.ErrPrecondition
	}
	if err != nil {
		return err
	}
	there.Close()
	if there.Size != o.Source.Size || !IsFolder(to) && there.Meta.User[mtimeKey] != o.Meta.User[mtimeKey] {
		return store.ErrPrecondition
	}
	if there.ETag == o.Source.ETag {
		return nil
	}
	o.Condition = object.Condition{IfMatch: []string{there.ETag}, IfSeq: there.Seq}
	return t.copy(ctx, to, o)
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
