package remote

import (
	"context"
	"io"
	"sync"

	"grange/internal/lib/id"
)

// read sends a range in chunks. The first is read before the answer begins, so that a missing or corrupt copy is told
// as an error of the call; the others are read as they are sent, so that a large range needs the memory of one.
func (s *Server) read(ctx context.Context, from id.Node, request []byte, _ io.Reader) ([]byte, io.ReadCloser, error) {
	h, err := decodeReadHead(request)
	if err != nil {
		return nil, nil, err
	}
	if err := s.reads.acquire(ctx, from, chunkBytesMax); err != nil {
		return nil, nil, err
	}
	r := &sending{s: s, ctx: ctx, from: from, head: h}
	r.buf = chunks.Get().(*[chunkHeadSize + chunkBytesMax]byte)
	if err := r.next(); err != nil {
		_ = r.Close()
		return nil, nil, err
	}
	s.count.reads.Add(1)
	return []byte{version}, r, nil
}

// sending is the body of a read's answer.
type sending struct {
	s    *Server
	ctx  context.Context //nolint:containedctx // of the call, which ends with the body
	from id.Node
	head readHead // what is still to be read
	end  bool     // nothing follows what rest holds
	rest []byte   // of the present chunk
	once sync.Once
	buf  *[chunkHeadSize + chunkBytesMax]byte
}

// next makes the next chunk. Chunks end at multiples of their size, so that the store checks each piece once.
func (r *sending) next() error {
	want := min(r.head.size, chunkBytesMax-int(r.head.off%chunkBytesMax))
	n, err := r.s.local.ReadAt(r.ctx, r.head.addr, r.buf[chunkHeadSize:chunkHeadSize+want], r.head.off)
	if err != nil {
		return err
	}
	r.head.off += int64(n)
	r.head.size -= n
	r.end = n < want || r.head.size == 0
	r.rest = r.buf[:chunkHeadSize+n]
	putChunkHead(r.rest, chunkData)
	r.s.count.sent.Add(uint64(n))
	return nil
}

// Read gives the bytes to send.
func (r *sending) Read(p []byte) (int, error) {
	for len(r.rest) == 0 {
		if r.end {
			return 0, io.EOF
		}
		if err := r.next(); err != nil {
			code, _ := r.s.codes.Encode(err)
			n := copy(r.buf[chunkHeadSize:], code)
			r.rest, r.end = r.buf[:chunkHeadSize+n], true
			putChunkHead(r.rest, chunkError)
		}
	}
	n := copy(p, r.rest)
	r.rest = r.rest[n:]
	return n, nil
}

// Close gives the memory back.
func (r *sending) Close() error {
	r.once.Do(func() {
		chunks.Put(r.buf)
		r.buf, r.rest, r.end = nil, nil, true
		r.s.reads.release(r.from, chunkBytesMax)
	})
	return nil
}
