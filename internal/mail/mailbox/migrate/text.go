package migrate

import (
	"bufio"
	"bytes"
	"crypto/sha256"
	"errors"
	"hash"
	"io"

	"grange/internal/lib/spool"
)

// text collects one message. If its first line ends with LF alone, as in most files, all get the CRLF of mail.
type text struct {
	file  *spool.File
	sum   hash.Hash
	out   *bufio.Writer
	left  int64 // bytes; below 0: it is too large
	lines int
	unix  bool
	last  byte
}

func (w *writer) newText() *text {
	t := &text{file: w.o.Spool.Create(), sum: sha256.New(), left: w.o.MessageBytes}
	t.out = bufio.NewWriterSize(io.MultiWriter(t.file, t.sum), 32<<10)
	return t
}

// write takes a line, or a piece of one. Errors come with Flush.
func (t *text) write(piece []byte) {
	t.left -= int64(len(piece))
	if t.left < 0 {
		return
	}
	piece, ends := bytes.CutSuffix(piece, []byte("\n"))
	_, _ = t.out.Write(piece)
	if len(piece) > 0 {
		t.last = piece[len(piece)-1]
	}
	if !ends {
		return
	}
	if t.lines++; t.lines == 1 {
		t.unix = t.last != '\r'
	}
	if t.unix && t.last != '\r' {
		_ = t.out.WriteByte('\r')
	}
	t.last = '\n'
	_ = t.out.WriteByte('\n')
}

// readFrom writes all of r, but stops once the message is too large.
func (t *text) readFrom(r *bufio.Reader) error {
	for t.left >= 0 {
		piece, err := r.ReadSlice('\n')
		t.write(piece)
		if err == io.EOF { // a wrapped one says that something broke off
			return nil
		}
		if err != nil && !errors.Is(err, bufio.ErrBufferFull) {
			return err
		}
	}
	return nil
}
