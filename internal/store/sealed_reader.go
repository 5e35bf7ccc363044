package store

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"

	"grange/internal/cluster/index/object"
	"grange/internal/lib/seal"
)

// sealedReader reads a range of encrypted content: of each run it reads the chunks that the range touches, and opens
// them.
type sealedReader struct {
	ctx     context.Context //nolint:containedctx // as in reader
	object  *Object
	data    *seal.Key
	parts   []object.PartRef
	part    int            // the next of parts to be looked up
	payload object.Payload // what the runs are stored in
	runs    []object.Run   // still to be read; the first one from skip on
	stored  int64          // where the first one begins in payload
	skip    int64
	left    int64 // bytes that were not begun

	src       io.ReadCloser // of the run that is being read; nil: none
	open      *seal.Decrypter
	piecewise       // of what was opened
	err       error // ends all reading
}

func newSealedReader(ctx context.Context, o *Object, data *seal.Key, p object.Payload, off,
	length int64,
) *sealedReader {
	r := &sealedReader{ctx: ctx, object: o, data: data, parts: p.Parts, payload: p, runs: p.Runs, skip: off, left: length}
	r.fill = r.next
	for r.part < len(r.parts) && r.skip >= r.parts[r.part].Size {
		r.skip -= r.parts[r.part].Size
		r.part++
	}
	return r
}

// Close gives memory back. The object stays open.
func (r *sealedReader) Close() error {
	r.rest, r.err = nil, io.EOF
	return r.endRun()
}

func (r *sealedReader) endRun() (err error) {
	if r.open != nil {
		r.open.Close()
		err = r.src.Close()
		r.open, r.src = nil, nil
	}
	return err
}

// next gets the next opened bytes into rest.
func (r *sealedReader) next() error {
	for r.err == nil {
		if r.open == nil {
			r.err = r.beginRun()
			continue
		}
		piece, err := r.open.Next()
		switch {
		case err == nil:
			r.rest = piece
			return nil
		case err == io.EOF: //nolint:errorlint // a Decrypter returns the plain end as itself
			r.err = r.endRun()
		case errors.Is(err, seal.ErrChanged):
			r.err = fmt.Errorf("%w: %s: %w", ErrCorrupt, r.object.Key, err)
		default:
			r.err = err
		}
	}
	return r.err
}

// beginRun finds the next run that has bytes to give, and begins to read it; io.EOF when all was given.
func (r *sealedReader) beginRun() error {
	for {
		switch {
		case r.left == 0:
			return io.EOF
		case len(r.runs) == 0:
			if err := r.nextPart(); err != nil {
				return err
			}
			continue
		case r.skip >= r.runs[0].Size:
			r.skip -= r.runs[0].Size
			r.stored += r.runs[0].Stored
			r.runs = r.runs[1:]
			continue
		}
		run := r.runs[0]
		if run.Stored != seal.SealedSize(run.Size) {
			return fmt.Errorf("%w: %s: a run of %d bytes is stored as %d", ErrCorrupt, r.object.Key, run.Size, run.Stored)
		}
		n := min(run.Size-r.skip, r.left)
		span := seal.SpanOf(run.Size, r.skip, n)
		src, err := r.object.openStored(r.ctx, r.payload, r.stored+span.Offset, span.Length)
		if err != nil {
			return err
		}
		salt := seal.Salt(run.Salt)
		r.src, r.open = src, seal.NewDecrypter(r.data, &salt, run.Size, r.skip, n, src)
		r.skip += n
		r.left -= n
		return nil
	}
}

func (r *sealedReader) nextPart() error {
	if r.part == len(r.parts) {
		return fmt.Errorf("%w: %s ends %d bytes early", ErrCorrupt, r.object.Key, r.left)
	}
	p, err := r.object.partPayload(r.ctx, r.part, r.parts[r.part])
	if err != nil {
		return err
	}
	if len(p.Runs) == 0 {
		return fmt.Errorf("%w: part %d of %s is not encrypted", ErrCorrupt, r.parts[r.part].Number, r.object.Key)
	}
	r.part++
	r.payload, r.runs, r.stored = p, p.Runs, 0
	return nil
}

// openStored reads length bytes of what a payload without parts stores, from off on.
func (o *Object) openStored(ctx context.Context, p object.Payload, off, length int64) (io.ReadCloser, error) {
	if p.Extents != nil {
		return newReader(ctx, o, object.Payload{Extents: p.Extents}, off, length), nil
	}
	if off+length > int64(len(p.Inline)) {
		return nil, fmt.Errorf("%w: %s has %d bytes of content, not %d", ErrCorrupt, o.Key, len(p.Inline), off+length)
	}
	return nopCloser{bytes.NewReader(p.Inline[off : off+length])}, nil
}
