package decompress

import (
	"encoding/binary"
	"fmt"
	"io"
	"slices"

	"github.com/pierrec/lz4/v4"
)

// Dovecot's LZ4 files (src/lib-compression/iostream-lz4.h) hold lz4Magic, the largest size of a decompressed chunk, and
// then chunks: each is its compressed size and one LZ4 block. Sizes are 4 bytes, big-endian. There is no checksum.
const (
	lz4Magic    = "Dovecot-LZ4\x0d\x2a\x9b\xc5"
	maxLZ4Chunk = 1 << 20 // Dovecot's own limit; it writes 64 KiB
)

type lz4Reader struct {
	source     io.Reader
	compressed []byte
	chunk      []byte
	unread     []byte // the end of chunk
	err        error
}

func newLZ4Reader(r io.Reader) (io.ReadCloser, error) {
	var header [len(lz4Magic) + 4]byte
	if _, err := io.ReadFull(r, header[:]); err != nil {
		return nil, fmt.Errorf("read the lz4 header: %w", err)
	}
	chunkSize := binary.BigEndian.Uint32(header[len(lz4Magic):])
	if chunkSize > maxLZ4Chunk {
		return nil, fmt.Errorf("lz4: chunks of %d bytes are too large", chunkSize)
	}
	return io.NopCloser(&lz4Reader{source: r, chunk: make([]byte, chunkSize)}), nil
}

// Read implements io.Reader.
func (r *lz4Reader) Read(p []byte) (int, error) {
	for len(r.unread) == 0 {
		if r.err != nil {
			return 0, r.err
		}
		r.err = r.readChunk()
	}
	n := copy(p, r.unread)
	r.unread = r.unread[n:]
	return n, nil
}

// readChunk returns io.EOF only between two chunks.
func (r *lz4Reader) readChunk() error {
	var prefix [4]byte
	if _, err := io.ReadFull(r.source, prefix[:]); err != nil {
		return err
	}
	size := binary.BigEndian.Uint32(prefix[:])
	if size == 0 || size > maxLZ4Chunk {
		return fmt.Errorf("lz4: invalid chunk size %d", size)
	}
	r.compressed = slices.Grow(r.compressed[:0], int(size))[:size]
	_, err := io.ReadFull(r.source, r.compressed)
	if err == io.EOF { //nolint:errorlint // io.ReadFull's contract
		err = io.ErrUnexpectedEOF
	}
	if err != nil {
		return err
	}
	n, err := lz4.UncompressBlock(r.compressed, r.chunk)
	if err != nil {
		return err
	}
	r.unread = r.chunk[:n]
	return nil
}
