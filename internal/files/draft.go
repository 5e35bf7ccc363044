package files

import (
	"context"
	"errors"
	"io"
	"time"

	"grange/internal/lib/admission"
	"grange/internal/lib/format"
	"grange/internal/lib/spool"
	"grange/internal/store"
)

// ErrOffset reports a write that lies too far before the others, or that leaves too large a hole.
var ErrOffset = errors.New("files: large files must be written from their beginning to their end")

// ErrResume reports that a client wants to go on with an upload of which nothing was kept.
var ErrResume = errors.New("files: the upload that broke off was not kept")

// replacingKey is the user metadata that NoteReplacing sets.
const replacingKey = "replacing"

// NoteReplacing notes that an upload has begun to replace a file, which may be nil. If that breaks off, the old file
// stays. A client would take it for the beginning of the new one, and append the rest: that is ErrResume from now on.
func (t *Tree) NoteReplacing(ctx context.Context, was *Info) error {
	if was == nil || was.Size == 0 || was.replacing {
		return nil
	}
	if err := t.mark(ctx, was, map[string]string{replacingKey: "1"}); !errors.Is(err, format.ErrNotYet) {
		return err
	}
	return nil
}

const (
	// draftBytes and draftPieces are how much a draft keeps in the spool before it passes a part on to the store.
	draftBytes  = 40 << 20
	draftPieces = 4096
	// draftWindow is how far a write may always lie before the furthest one, in bytes.
	draftWindow = 8 << 20
	// holesMax is how many bytes of a file may be zeros that nobody has sent.
	holesMax = 256 << 20

	// SpoolBytes is what the drafts of a node may keep on its disk together. One person gets a quarter.
	SpoolBytes = 2 << 30
)

// Draft is a file that is written piece by piece, in almost any order, and whose size nobody knows before. Nothing of
// it is visible before Commit, and nothing ever after an error. It is for one goroutine at a time, and must be closed.
type Draft struct {
	// Modified is as in Source. It may be set until Commit.
	Modified time.Time

	first   *Tree // in which it began, and which may be closed
	open    func(context.Context) (*Tree, error)
	saving  Saving
	parts   parts // the beginning of the file, which cannot change any more
	spool   *spool.File
	pieces  []piece // in the spool; a later one lies over an earlier one
	failed  error
	emptied bool // it replaces whatever is there when it commits

	kept     int64 // how much of the earlier version lies under the pieces
	size     int64
	furthest int64 // end of a write
	written  int64 // bytes of all writes
	taken    int   // of Files.drafts
}

// piece is a run of bytes of the file at an offset, and where it is in the spool.
type piece struct{ offset, length, at int64 }

// NewDraft begins a file with the content that it has now. It may outlive the tree: each time it needs the store it
// calls open, which finds out whether the person still may.
func (t *Tree) NewDraft(s Saving, open func(context.Context) (*Tree, error)) *Draft {
	d := &Draft{Modified: s.Modified, first: t, open: open, saving: s, spool: t.files.o.Spool.Create()}
	d.saving.Size, d.parts.path = -1, s.Path
	d.parts.meta = t.metaOf(&d.saving)
	if s.Was != nil {
		d.kept, d.size = s.Was.Size, s.Was.Size
	}
	return d
}

// Size is that of the file so far.
func (d *Draft) Size() int64 { return d.size }

// Truncate cuts the file, or makes it longer by zeros.
func (d *Draft) Truncate(size int64) error {
	if size < d.parts.size || size > store.ObjectSizeMax {
		d.failed = ErrOffset
		return d.failed
	}
	d.emptied = d.emptied || size == 0
	d.size, d.kept, d.furthest = size, min(d.kept, size), min(d.furthest, size)
	for i := range d.pieces {
		p := &d.pieces[i]
		p.length = max(0, min(p.length, size-p.offset))
	}
	return d.failed
}

// WriteAt writes at an offset.
func (d *Draft) WriteAt(ctx context.Context, data []byte, offset int64) error {
	if d.failed == nil && len(data) > 0 {
		d.failed = d.write(data, offset)
	}
	if d.failed == nil && (d.spool.Size() > draftBytes || len(d.pieces) > draftPieces) {
		d.failed = d.withContent(ctx, d.parts.size, func(t *Tree, rest io.Reader) error { return d.passOn(ctx, t, rest) })
	}
	return d.failed
}

func (d *Draft) write(data []byte, offset int64) error {
	if offset < d.parts.size || offset > store.ObjectSizeMax {
		return ErrOffset
	}
	if d.written == 0 && d.kept > 0 && offset >= d.kept && d.saving.Was.replacing {
		return ErrResume
	}
	p := piece{offset, int64(len(data)), d.spool.Size()}
	if !d.count(p.at + p.length) {
		return admission.ErrBusy
	}
	d.written, d.furthest, d.size = d.written+p.length, max(d.furthest, offset+p.length), max(d.size, offset+p.length)
	if n := len(d.pieces) - 1; n >= 0 {
		if last := d.pieces[n]; last.offset+last.length == p.offset && last.at+last.length == p.at {
			p, d.pieces = piece{last.offset, last.length + p.length, last.at}, d.pieces[:n]
		}
	}
	d.pieces = append(d.pieces, p)
	_, err := d.spool.Write(data)
	return err
}

// count has the draft take so many bytes of the person's part of the spool, if she has them.
func (d *Draft) count(bytes int64) bool {
	kib := int(bytes >> 10)
	ok := d.first.files.drafts.Add(d.first.who.Person.ID, kib-d.taken)
	if ok {
		d.taken = kib
	}
	return ok
}

// passOn stores what lies before the window, and makes one piece of what was written behind that.
func (d *Draft) passOn(ctx context.Context, t *Tree, rest io.Reader) error {
	if n := d.furthest - draftWindow - d.parts.size; n >= store.PartSizeMin {
		if err := d.parts.add(ctx, t, io.LimitReader(rest, n), n); err != nil {
			return err
		}
	}
	window, err := t.files.o.Spool.Take(io.LimitReader(rest, d.furthest-d.parts.size))
	if err != nil {
		return err
	}
	d.spool.Close()
	d.spool, d.pieces = window, []piece{{offset: d.parts.size, length: window.Size()}}
	if !d.count(window.Size()) {
		return admission.ErrBusy
	}
	return nil
}

// ReadAt fills a buffer with bytes that the file has so far. It is ErrOffset where they cannot be written any more.
func (d *Draft) ReadAt(ctx context.Context, into []byte, offset int64) error {
	if d.failed != nil {
		return d.failed
	}
	return d.withContent(ctx, offset, func(_ *Tree, rest io.Reader) error {
		_, err := io.ReadFull(rest, into)
		return err
	})
}

// withContent opens the tree, and the content of the file from an offset on.
func (d *Draft) withContent(ctx context.Context, offset int64, use func(*Tree, io.Reader) error) error {
	if offset < d.parts.size || d.furthest-d.kept-d.written > holesMax {
		return ErrOffset
	}
	t, err := d.open(ctx)
	if err != nil {
		return err
	}
	defer t.Close()
	r := &draftReader{d: d, offset: offset}
	if d.kept > r.offset {
		o, err := t.Reopen(ctx, d.saving.Was)
		if err != nil {
			return err
		}
		defer o.Close()
		if r.earlier, err = o.Open(ctx, r.offset, d.kept-r.offset); err != nil {
			return err
		}
		defer r.earlier.Close()
	}
	return use(t, r)
}

// Reopen opens the content that Stat has found. It is store.ErrPrecondition if the file has changed since.
func (t *Tree) Reopen(ctx context.Context, was *Info) (*store.Object, error) {
	o, err := t.File(ctx, was.Path, nil)
	if err == nil && o.ETag != was.ETag {
		o.Close()
		return nil, store.ErrPrecondition
	}
	return o, err
}

// draftReader reads the earlier version, then zeros, with the pieces over both.
type draftReader struct {
	d       *Draft
	offset  int64
	earlier io.ReadCloser
}

// Read implements io.Reader.
func (r *draftReader) Read(into []byte) (int, error) {
	if r.offset == r.d.size {
		return 0, io.EOF
	}
	end := min(r.offset+int64(len(into)), r.d.size)
	into = into[:end-r.offset]
	clear(into)
	if n := min(end, r.d.kept) - r.offset; n > 0 {
		if _, err := io.ReadFull(r.earlier, into[:n]); err != nil {
			return 0, err
		}
	}
	for _, p := range r.d.pieces {
		if from, to := max(p.offset, r.offset), min(p.offset+p.length, end); from < to {
			if _, err := r.d.spool.ReadAt(into[from-r.offset:to-r.offset], p.at+from-p.offset); err != nil {
				return 0, err
			}
		}
	}
	r.offset = end
	return len(into), nil
}

// Commit makes the file visible, and gives its entity tag. If the draft was never cut to nothing, and the file has
// changed meanwhile, it is store.ErrPrecondition. A draft that changes nothing makes no new version.
func (d *Draft) Commit(ctx context.Context) (etag string, err error) {
	if d.failed != nil {
		return "", d.failed
	}
	s := &d.saving
	if d.furthest = d.size; !d.emptied {
		s.Condition = s.Was.Unchanged()
	}
	err = d.withContent(ctx, d.parts.size, func(t *Tree, rest io.Reader) (err error) {
		if d.written == 0 && !d.emptied && s.Was != nil && d.kept == s.Was.Size && d.kept == d.size {
			etag = s.Was.ETag
		} else {
			if d.parts.size == 0 {
				s.Size, s.Modified = d.size, d.Modified
				d.parts.meta = t.metaOf(s)
			}
			etag, err = d.parts.finish(ctx, t, rest, d.size-d.parts.size, s.Condition)
		}
		if err == nil && s.Was == nil {
			t.noteSaved(ctx, s.Path)
		}
		if err == nil && !d.Modified.Equal(s.Modified) { // the file is saved, whatever becomes of its date
			_ = t.SetProperties(ctx, s.Path, Description{Modified: d.Modified, Condition: (&Info{ETag: etag}).Unchanged()})
		}
		return err
	})
	return etag, err
}

// Close drops what was not committed.
func (d *Draft) Close(ctx context.Context) {
	d.failed = io.ErrClosedPipe
	d.spool.Close()
	d.count(0)
	d.parts.abort(ctx, d.first)
}
