package sftp

import (
	"encoding/binary"
	"io"
	"time"
)

// turns gives the library one request at a time: the next one when the answer is sent. By itself it would reorder
// writes that overlap, and queue any number of answers behind a slow one. What the client sends ahead waits in the
// window of SSH. It also means that handlers never run concurrently.
type turns struct {
	io.ReadWriteCloser
	conn  *conn
	idle  *time.Timer
	done  <-chan struct{}
	busy  chan struct{} // holds something while a request is under way
	begin func()        // called by Read when a request gets its turn, before its handler runs

	request, answer frame
}

// frame follows the packets of one direction. Each begins with its length, in four bytes.
type frame struct {
	length [4]byte
	seen   int64
}

// missing is how many bytes are known to belong to the packet yet.
func (f *frame) missing() int64 {
	if f.seen < 4 {
		return 4 - f.seen
	}
	return 4 + int64(binary.BigEndian.Uint32(f.length[:])) - f.seen
}

// pass notes bytes of one packet, and tells whether they end it.
func (f *frame) pass(p []byte) bool {
	copy(f.length[min(f.seen, 4):], p)
	if f.seen += int64(len(p)); f.missing() > 0 {
		return false
	}
	f.seen = 0
	return true
}

// Read implements io.Reader.
func (t *turns) Read(p []byte) (int, error) {
	n, err := t.ReadWriteCloser.Read(p[:min(int64(len(p)), t.request.missing())])
	if ended := t.request.pass(p[:n]); ended || err != nil { // the last answer is sent before the session ends
		select {
		case t.busy <- struct{}{}:
			t.conn.work(1)
			t.begin()
		case <-t.done:
			return 0, io.ErrClosedPipe
		}
	}
	return n, err
}

// Write implements io.Writer.
func (t *turns) Write(p []byte) (int, error) {
	n, err := t.ReadWriteCloser.Write(p)
	if t.answer.pass(p) {
		t.idle.Reset(idleTime)
		t.end()
	}
	return n, err
}

// end ends the turn of a request, if one has it.
func (t *turns) end() {
	select {
	case <-t.busy:
		t.conn.work(-1)
	default:
	}
}
