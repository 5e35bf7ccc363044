// Package message reads mail: the header (RFC 5322), the tree of its parts (MIME, RFC 2045 to 2047 and 2231), and the
// summary that is kept beside a message for lists and searches.
//
// Mail comes from strangers and from forty years of faulty programs. So nothing here refuses a message: errors come
// from reading only. A message is never changed or held in memory as a whole. Its parts are offsets into it. Time is
// linear in its size, and memory is bounded: what lies beyond a bound counts as content without structure.
package message

import (
	"errors"
	"io"
)

// Content is the bytes of a message. *bytes.Reader, *io.SectionReader and *spool.File are such.
type Content interface {
	io.ReaderAt
	Size() int64
}

// Reader reads content from its start.
func Reader(c Content) *io.SectionReader { return io.NewSectionReader(c, 0, c.Size()) }

// Join puts contents one after the other, without copying them.
func Join(contents ...Content) Content { return joined(contents) }

type joined []Content

func (j joined) Size() (size int64) {
	for _, c := range j {
		size += c.Size()
	}
	return size
}

func (j joined) ReadAt(p []byte, off int64) (done int, _ error) {
	for _, c := range j {
		if off >= c.Size() || done == len(p) {
			off -= c.Size()
			continue
		}
		want := int(min(int64(len(p)-done), c.Size()-off))
		n, err := c.ReadAt(p[done:done+want], off)
		done += n
		if n < want {
			if errors.Is(err, io.EOF) {
				err = io.ErrUnexpectedEOF
			}
			return done, err
		}
		off = 0
	}
	if done < len(p) {
		return done, io.EOF
	}
	return done, nil
}
