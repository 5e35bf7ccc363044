package s3

import (
	"io"

	"golang.org/x/sync/semaphore"

	"grange/internal/store"
)

// replayMax is the largest body that is kept while it is read, so that the request can be carried out again
// (store.Attempt).
const replayMax = 1 << 20

// replay is a body that can be read again. It keeps what was read only where the request may have to be carried out
// again.
type replay struct {
	src    io.ReadCloser
	size   int64 // as announced
	kept   *semaphore.Weighted
	begun  bool
	seen   []byte
	at     int
	second bool // nothing more is kept
}

// source is the body as it comes from the connection, or from the beginning when the request is carried out again. When
// there is no memory to keep it, the request has to be carried out in the way that needs none: that is
// store.ErrOldCatalog.
func (c *call) source() (io.ReadCloser, error) {
	p := c.replay
	switch {
	case p == nil || !p.begun && !c.store.Repeatable():
		return c.r.Body, nil
	case p.begun:
		return p, nil
	case !p.kept.TryAcquire(p.size):
		return nil, store.ErrOldCatalog
	}
	p.begun, p.seen = true, make([]byte, 0, p.size)
	return p, nil
}

// rewind begins the body anew. It does nothing on nil, and before the body was opened.
func (p *replay) rewind() {
	if p != nil && p.begun {
		p.at, p.second = 0, true
	}
}

// free gives the memory back.
func (p *replay) free() {
	if p.begun {
		p.kept.Release(p.size)
	}
}

// Read implements io.Reader.
func (p *replay) Read(b []byte) (int, error) {
	if p.at < len(p.seen) {
		n := copy(b, p.seen[p.at:])
		p.at += n
		return n, nil
	}
	n, err := p.src.Read(b)
	if !p.second {
		p.seen = append(p.seen, b[:n]...)
		p.at += n
	}
	return n, err
}

// Close implements io.Closer.
func (p *replay) Close() error { return p.src.Close() }
