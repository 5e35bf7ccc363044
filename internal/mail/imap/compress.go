package imap

import (
	"bufio"
	"bytes"
	"context"
	"io"
	"sync"

	"github.com/klauspost/compress/flate"

	"grange/internal/mail/imapwire"
)

// maxCompressed is how many connections may be compressed. Each keeps about 50 KB to read what its client sends.
const maxCompressed = 200

// compress is COMPRESS (RFC 4978).
func (c *conn) compress(_ context.Context, p *imapwire.Parser) error {
	if err := p.Expect(" DEFLATE").End(); err != nil {
		return err
	}
	if c.compressed {
		return no("COMPRESSIONACTIVE", "Compression is on already.")
	}
	if c.compressed = c.server.compressed.TryAcquire(1); !c.compressed {
		return no("LIMIT", "Too many connections are compressed. Please go on without.")
	}
	c.afterAnswer = func() {
		c.in.In = bufio.NewReaderSize(&inflater{in: c.in.In}, readBytes)
		c.w.Out = deflating{c.w.Out}
	}
	return nil
}

// deflating compresses each write by itself. A compressor takes most of a megabyte, so no connection keeps one, not
// even while it waits for a slow client. Blocks that refer to nothing before them are a valid stream.
type deflating struct{ out io.Writer }

var compressors = sync.Pool{New: func() any {
	w, _ := flate.NewWriter(nil, 3) // the level is valid
	return w
}}

func (d deflating) Write(p []byte) (int, error) {
	var packed bytes.Buffer // takes everything
	w := compressors.Get().(*flate.Writer)
	w.Reset(&packed)
	_, _ = w.Write(p)
	_ = w.Flush()
	compressors.Put(w)
	if _, err := d.out.Write(packed.Bytes()); err != nil {
		return 0, err
	}
	return len(p), nil
}
