package imapwire

import (
	"bufio"
	"fmt"
	"io"
	"strconv"
	"strings"
	"sync"
	"unicode/utf8"
)

// Writer collects responses. It has a buffer only until Flush: most connections are silent most of the time. Its first
// error stays, and nothing is sent after it.
type Writer struct {
	Out io.Writer
	// UTF8 says that the peer takes UTF-8 in quoted strings (RFC 9755).
	UTF8 bool

	buffer *bufio.Writer
	err    error
}

var buffers = sync.Pool{New: func() any { return bufio.NewWriterSize(nil, 32<<10) }}

func (w *Writer) buffered() *bufio.Writer {
	if w.buffer == nil {
		w.buffer = buffers.Get().(*bufio.Writer)
		w.buffer.Reset(w.Out)
	}
	return w.buffer
}

// Err is the first error.
func (w *Writer) Err() error { return w.err }

// Flush sends what was collected.
func (w *Writer) Flush() error {
	if w.buffer != nil && w.err == nil {
		w.err = w.buffer.Flush()
		w.buffer.Reset(nil)
		buffers.Put(w.buffer)
		w.buffer = nil
	}
	return w.err
}

// Raw writes text as it is.
func (w *Writer) Raw(s string) *Writer {
	if w.err == nil {
		_, w.err = w.buffered().WriteString(s)
	}
	return w
}

// Linef writes text and ends the line.
func (w *Writer) Linef(format string, args ...any) { w.Raw(fmt.Sprintf(format, args...)).Raw("\r\n") }

// Number writes a number.
func (w *Writer) Number(n int64) *Writer {
	if b := w.buffered(); w.err == nil {
		_, w.err = b.Write(strconv.AppendInt(b.AvailableBuffer(), n, 10))
	}
	return w
}

// Quote gives a quoted string, if s can be one.
func Quote(s string, inUTF8 bool) (string, bool) {
	if strings.ContainsFunc(s, func(r rune) bool {
		return r == 0 || r == '\r' || r == '\n' || r == utf8.RuneError || r >= utf8.RuneSelf && !inUTF8
	}) {
		return "", false
	}
	return `"` + strings.ReplaceAll(strings.ReplaceAll(s, `\`, `\\`), `"`, `\"`) + `"`, true
}

// String writes a quoted string or a literal. Neither can hold NUL, which is left out.
func (w *Writer) String(s string) *Writer {
	s = strings.ReplaceAll(s, "\x00", "")
	if quoted, ok := Quote(s, w.UTF8); ok && len(s) <= 1024 {
		return w.Raw(quoted)
	}
	return w.Literal(strings.NewReader(s), int64(len(s)))
}

// NString writes a string, or NIL for an empty one.
func (w *Writer) NString(s string) *Writer {
	if s == "" {
		return w.Raw("NIL")
	}
	return w.String(s)
}

// AString writes an atom if s can be one, else a string.
func (w *Writer) AString(s string) *Writer {
	special := func(r rune) bool { return r >= utf8.RuneSelf || r == '[' || !isAtomChar(byte(r)) }
	if s == "" || strings.EqualFold(s, "NIL") || strings.ContainsFunc(s, special) {
		return w.String(s)
	}
	return w.Raw(s)
}

// Literal writes so many bytes of r. If they cannot be read, the connection is of no more use.
func (w *Writer) Literal(r io.Reader, size int64) *Writer {
	if w.Raw("{").Number(size).Raw("}\r\n"); w.err == nil {
		_, w.err = io.CopyN(w.buffered(), r, size)
	}
	return w
}
