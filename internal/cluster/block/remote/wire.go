package remote

import (
	"bytes"
	"encoding/binary"
	"fmt"
	"math"

	"github.com/cespare/xxhash/v2"

	"grange/internal/cluster/block"
	"grange/internal/lib/id"
)

// version is that of every message here.
const version = 1

// headSize is the length of the heads of put and read.
const headSize = 64

// putHead precedes the content of a put.
type putHead struct {
	addr  block.Address
	epoch block.Epoch
	size  int // of the content
}

func (h putHead) encode() []byte {
	b := encodeHead(h.addr)
	binary.LittleEndian.PutUint64(b[48:], uint64(h.epoch))
	binary.LittleEndian.PutUint32(b[56:], uint32(h.size))
	return b
}

func decodePutHead(b []byte) (h putHead, err error) {
	if h.addr, err = decodeHead(b); err != nil {
		return h, err
	}
	h.epoch = block.Epoch(binary.LittleEndian.Uint64(b[48:]))
	size := binary.LittleEndian.Uint32(b[56:])
	if size > block.SizeMax {
		return h, fmt.Errorf("%w: block of %d bytes", ErrMalformed, size)
	}
	h.size = int(size)
	return h, nil
}

// readHead asks for a range of a block.
type readHead struct {
	addr block.Address
	off  int64
	size int // bytes wanted; the block may end before
}

func (h readHead) encode() []byte {
	b := encodeHead(h.addr)
	binary.LittleEndian.PutUint64(b[48:], uint64(h.off))
	binary.LittleEndian.PutUint32(b[56:], uint32(h.size))
	return b
}

func decodeReadHead(b []byte) (h readHead, err error) {
	if h.addr, err = decodeHead(b); err != nil {
		return h, err
	}
	off, size := binary.LittleEndian.Uint64(b[48:]), binary.LittleEndian.Uint32(b[56:])
	if off > math.MaxInt64 || size > block.SizeMax {
		return h, fmt.Errorf("%w: range of %d bytes at %d", ErrMalformed, size, off)
	}
	h.off, h.size = int64(off), int(size)
	return h, nil
}

// encodeHead writes what the heads have in common.
func encodeHead(addr block.Address) []byte {
	b := make([]byte, headSize)
	b[0] = version
	binary.LittleEndian.PutUint64(b[8:], uint64(addr.Bucket))
	copy(b[16:], addr.Hash[:])
	return b
}

func decodeHead(b []byte) (addr block.Address, err error) {
	if len(b) == 0 {
		return addr, fmt.Errorf("%w: no head", ErrMalformed)
	}
	if b[0] != version {
		return addr, fmt.Errorf("%w: %d", ErrVersion, b[0])
	}
	if len(b) != headSize || !bytes.Equal(b[1:8], make([]byte, 7)) || !bytes.Equal(b[60:], make([]byte, 4)) {
		return addr, fmt.Errorf("%w: head of %d bytes", ErrMalformed, len(b))
	}
	addr.Bucket = id.Bucket(binary.LittleEndian.Uint64(b[8:]))
	copy(addr.Hash[:], b[16:])
	return addr, nil
}

// outcome is what became of a put.
type outcome byte

const (
	outcomeStored outcome = 1 // the content was taken
	outcomeHeld   outcome = 2 // there was a copy already; the content was not read
)

func (o outcome) encode() []byte { return []byte{version, byte(o)} }

func decodeOutcome(b []byte) (outcome, error) {
	if err := checkAnswer(b, 2); err != nil {
		return 0, err
	}
	o := outcome(b[1])
	if o != outcomeStored && o != outcomeHeld {
		return 0, fmt.Errorf("%w: outcome %d of a put", ErrMalformed, o)
	}
	return o, nil
}

// checkAnswer looks at the version and length of an answer's head.
func checkAnswer(b []byte, size int) error {
	switch {
	case len(b) == 0:
		return fmt.Errorf("%w: empty answer", ErrMalformed)
	case b[0] != version:
		return fmt.Errorf("%w: %d", ErrVersion, b[0])
	case len(b) != size:
		return fmt.Errorf("%w: answer of %d bytes", ErrMalformed, len(b))
	}
	return nil
}

// Chunks carry the content of a read.
const (
	chunkHeadSize = 16
	chunkBytesMax = 256 << 10
	codeBytesMax  = 64 // of an error's name
)

type chunkKind byte

const (
	chunkData  chunkKind = 1 // content
	chunkError chunkKind = 2 // the name of the error that ends the content early, see ErrorCodes; may be empty
)

// chunkHead precedes each chunk.
type chunkHead struct {
	kind chunkKind
	size int
	sum  uint64 // xxHash64 of what follows
}

// putChunkHead writes the head of the chunk whose content stands behind it in b.
func putChunkHead(b []byte, kind chunkKind) {
	content := b[chunkHeadSize:]
	clear(b[:4])
	b[0] = byte(kind)
	binary.LittleEndian.PutUint32(b[4:], uint32(len(content)))
	binary.LittleEndian.PutUint64(b[8:], xxhash.Sum64(content))
}

func decodeChunkHead(b []byte) (h chunkHead, err error) {
	if len(b) != chunkHeadSize || b[1]|b[2]|b[3] != 0 {
		return h, fmt.Errorf("%w: head of a chunk", ErrMalformed)
	}
	h = chunkHead{
		kind: chunkKind(b[0]), size: int(binary.LittleEndian.Uint32(b[4:])), sum: binary.LittleEndian.Uint64(b[8:]),
	}
	limit := chunkBytesMax
	if h.kind == chunkError {
		limit = codeBytesMax
	}
	if h.kind != chunkData && h.kind != chunkError || uint(h.size) > uint(limit) { // also where an int has 32 bits
		return h, fmt.Errorf("%w: chunk of kind %d with %d bytes", ErrMalformed, h.kind, h.size)
	}
	return h, nil
}
