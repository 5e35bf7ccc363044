// Package pdftext extracts the text of a PDF file, in the order in which it is drawn. Section numbers in this package
// are those of ISO 32000-2.
//
// It reads only what leads to text, so the size of a file's pictures costs nothing. Page contents are streamed. All
// that is kept (cross-references, objects, fonts) counts towards one memory limit.
package pdftext

import (
	"context"
	"errors"
	"io"
)

// The reasons why a file gives no text, or not all of it.
var (
	ErrDamaged    = errors.New("the file is damaged, or is not what its name says")
	ErrEncrypted  = errors.New("the file is protected by a password")
	ErrTooComplex = errors.New("the file is too large or too complex to read")
)

const (
	maxKeptBytes    = 32 << 20
	maxScannedBytes = 256 << 20 // of all objects and streams, after decompression
	maxNesting      = 40        // of arrays and dictionaries, of the page tree, and of references
)

// Extract returns the text of the pages and of filled-in form fields. It stops soon after maxBytes. With ErrTooComplex
// or the context's error it also returns the text so far. A scan has no text, which is no error.
func Extract(ctx context.Context, r io.ReaderAt, size int64, maxBytes int) (string, error) {
	b := &budget{interrupted: ctx.Err}
	f := &file{source: r, size: size, budget: b}
	out := &textWriter{maxBytes: maxBytes}
	pages, err := f.open()
	if err == nil {
		f.walkPages(pages, nil, 0, map[reference]bool{}, out)
	}
	switch {
	case b.err != nil:
		return out.String(), b.err
	case err != nil:
		return "", err
	case f.damaged && len(out.text) == 0:
		return "", ErrDamaged
	}
	return out.String(), nil
}

// budget counts the memory and the work of one extraction. Once err is set, all input seems to have ended.
type budget struct {
	interrupted   func() error
	kept, scanned int
	err           error
}

// keep accounts for memory that stays in use until the extraction ends, and reports whether to go on.
func (b *budget) keep(bytes int) bool {
	b.kept += bytes
	if b.kept > maxKeptBytes && b.err == nil {
		b.err = ErrTooComplex
	}
	return b.err == nil
}

// scan accounts for input that was read, and reports whether to go on.
func (b *budget) scan(bytes int) bool {
	b.scanned += bytes
	if b.err == nil {
		b.err = b.interrupted()
	}
	if b.scanned > maxScannedBytes && b.err == nil {
		b.err = ErrTooComplex
	}
	return b.err == nil
}

// meteredReader charges what it reads to a budget.
type meteredReader struct {
	io.Reader
	budget *budget
}

func (r meteredReader) Read(p []byte) (int, error) {
	n, err := r.Reader.Read(p)
	if !r.budget.scan(n) {
		return 0, r.budget.err
	}
	return n, err
}

// walkPages writes the text of a node of the page tree (7.7.3). resources are those that it inherits.
func (f *file) walkPages(node any, resources dictionary, depth int, seen map[reference]bool, out *textWriter) {
	if ref, ok := node.(reference); ok {
		if seen[ref] {
			return
		}
		seen[ref] = true
	}
	page := f.dictionary(node)
	if page == nil || depth > maxNesting {
		f.damaged = true
		return
	}
	if own := f.dictionary(page["Resources"]); own != nil {
		resources = own
	}
	if page["Kids"] == nil {
		f.writePage(page, resources, out)
		return
	}
	for _, kid := range f.list(page["Kids"]) {
		if out.isFull() || !f.budget.scan(1) {
			return
		}
		f.walkPages(kid, resources, depth+1, seen, out)
	}
}

func (f *file) writePage(page, resources dictionary, out *textWriter) {
	in := &interpreter{file: f, out: out, state: graphicsState{ctm: identity, scale: 1}}
	in.run(&pageContents{file: f, streams: f.list(page["Contents"])}, resources)
	out.breakLine()
	for _, item := range f.list(page["Annots"]) {
		if out.isFull() || !f.budget.scan(1) {
			return
		}
		annotation := f.dictionary(item)
		if annotation["Subtype"] != name("Widget") {
			continue
		}
		value := annotation["V"]
		if value == nil {
			value = f.dictionary(annotation["Parent"])["V"]
		}
		if text, ok := f.resolve(value).(string); ok {
			out.write(decodeTextString(text))
			out.breakLine()
		}
	}
}

// pageContents reads the content streams of a page as one (7.8.2). A damaged stream costs only its own text.
type pageContents struct {
	file    *file
	streams []any
	current io.Reader
}

func (c *pageContents) Read(p []byte) (int, error) {
	for c.current == nil {
		if len(c.streams) == 0 || c.file.budget.err != nil {
			return 0, io.EOF
		}
		c.current = c.file.openStream(c.streams[0])
		c.streams = c.streams[1:]
	}
	n, err := c.current.Read(p)
	if n > 0 || err == nil {
		return n, nil // an error comes again
	}
	if !errors.Is(err, io.EOF) {
		c.file.damaged = true
	}
	c.current = nil
	return copy(p, "\n"), nil
}
