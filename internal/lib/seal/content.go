package seal

import (
	"crypto/cipher"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"sync"
)

// ChunkSize is how many bytes of content are sealed together.
const ChunkSize = 64 << 10

// RunMax is the largest content of a run, in bytes: what one request can bring, with room.
const RunMax = 1 << 46

// ErrChanged reports sealed content that is not what was written: changed, cut, or of another place.
var ErrChanged = errors.New("seal: content was changed")

// SealedSize is the length of a run of size bytes when it is sealed.
func SealedSize(size int64) int64 { return size + chunksOf(size)*tagSize }

// chunksOf is the number of chunks of a run: at least one.
func chunksOf(size int64) int64 { return max(1, (size+ChunkSize-1)/ChunkSize) }

// chunks is memory for one chunk, sealed, and one byte more.
var chunks = sync.Pool{New: func() any { return new([ChunkSize + tagSize + 1]byte) }}

const contentUse = "grange content v1"

// nonce of a chunk: 7 bytes of zero, since the key is the run's own, 4 of the chunk's number, and 1 for the last chunk
// (the STREAM construction of Hoang, Reyhanitabar, Rogaway and Vizár, "Online Authenticated-Encryption and its
// Nonce-Reuse Misuse-Resistance", 2015).
func nonce(chunk int64, last bool) (n [12]byte) {
	binary.BigEndian.PutUint32(n[7:], uint32(chunk))
	if last {
		n[11] = 1
	}
	return n
}

// Encrypter reads content and gives it sealed. Errors of the source are passed on as they are, and nothing is given for
// the content after them: what was given then has no last chunk and cannot be taken for whole. Close gives memory back.
type Encrypter struct {
	aead  cipher.AEAD
	src   io.Reader
	plain *[ChunkSize + tagSize + 1]byte // content that is not sealed yet: its first held bytes
	held  int
	out   *[ChunkSize + tagSize + 1]byte
	rest  []byte // of out
	chunk int64
	err   error
}

// NewEncrypter seals the content of src as one run. The pair of data and salt is never used for another.
func NewEncrypter(data *Key, salt *Salt, src io.Reader) *Encrypter {
	return &Encrypter{
		aead: data.derive(salt, contentUse), src: src,
		plain: chunks.Get().(*[ChunkSize + tagSize + 1]byte), out: chunks.Get().(*[ChunkSize + tagSize + 1]byte),
	}
}

// Read implements io.Reader.
func (e *Encrypter) Read(p []byte) (int, error) {
	if len(e.rest) == 0 {
		if e.err != nil {
			return 0, e.err
		}
		e.next()
		if len(e.rest) == 0 {
			return 0, e.err
		}
	}
	n := copy(p, e.rest)
	e.rest = e.rest[n:]
	return n, nil
}

// next seals the next chunk. Only with one byte of the next, or the end of the source, is it known whether it is the
// last.
func (e *Encrypter) next() {
	var err error
	for e.held <= ChunkSize && err == nil {
		var n int
		n, err = e.src.Read(e.plain[e.held : ChunkSize+1])
		e.held += n
	}
	switch {
	case e.held > ChunkSize:
		e.seal(ChunkSize, false)
		e.plain[0], e.held = e.plain[ChunkSize], 1
		if err != io.EOF {
			e.err = err // nil, or what comes when this chunk was read
		}
	case err == io.EOF:
		e.seal(e.held, true)
		e.err = io.EOF
	default:
		e.err = err
	}
	if e.chunk >= RunMax/ChunkSize {
		e.rest, e.err = nil, fmt.Errorf("seal: more than %d bytes in one run", int64(RunMax))
	}
}

func (e *Encrypter) seal(n int, last bool) {
	iv := nonce(e.chunk, last)
	e.rest = e.aead.Seal(e.out[:0], iv[:], e.plain[:n], nil)
	e.chunk++
}

// Close gives the memory back. It does not close the source.
func (e *Encrypter) Close() {
	if e.plain != nil {
		clear(e.plain[:])
		chunks.Put(e.plain)
		chunks.Put(e.out)
	}
	e.plain, e.out, e.rest, e.err = nil, nil, nil, io.ErrClosedPipe
}

// Span is where the sealed bytes of a range of a run lie: whole chunks.
type Span struct{ Offset, Length int64 }

// SpanOf is what must be read of a run of size bytes to open length bytes from off on. length is at least 1, and the
// range lies in the run.
func SpanOf(size, off, length int64) Span {
	first, last := off/ChunkSize, (off+length-1)/ChunkSize
	from := first * (ChunkSize + tagSize)
	to := min((last+1)*(ChunkSize+tagSize), SealedSize(size))
	return Span{from, to - from}
}

// Decrypter opens a range of a run. What it gives was checked; content that was changed is ErrChanged.
type Decrypter struct {
	aead  cipher.AEAD
	src   io.Reader
	size  int64 // of the run
	chunk int64 // the next to be opened
	skip  int   // bytes of it that are not wanted
	left  int64 // bytes still to be given, those in rest included
	buf   *[ChunkSize + tagSize + 1]byte
	rest  []byte // of buf
	err   error
}

// NewDecrypter opens length bytes from off on of a run of size bytes. src gives its sealed bytes in the Span of that
// range.
func NewDecrypter(data *Key, salt *Salt, size, off, length int64, src io.Reader) *Decrypter {
	return &Decrypter{
		aead: data.derive(salt, contentUse), src: src, size: size, chunk: off / ChunkSize, skip: int(off % ChunkSize),
		left: length,
		buf:  chunks.Get().(*[ChunkSize + tagSize + 1]byte),
	}
}

// Next is the next piece of the content, which stays as it is until the next call; io.EOF at the end of the range.
func (d *Decrypter) Next() ([]byte, error) {
	if len(d.rest) == 0 {
		d.open()
	}
	if len(d.rest) == 0 {
		return nil, d.err
	}
	piece := d.rest
	d.rest = nil
	d.left -= int64(len(piece))
	return piece, nil
}

// open opens the next chunk into rest.
func (d *Decrypter) open() {
	if d.err != nil {
		return
	}
	if d.left == 0 {
		d.err = io.EOF
		return
	}
	at := d.chunk * ChunkSize
	n := int(min(ChunkSize, d.size-at))
	sealed := d.buf[:n+tagSize]
	if _, err := io.ReadFull(d.src, sealed); err != nil {
		d.err = err
		if errors.Is(err, io.EOF) || errors.Is(err, io.ErrUnexpectedEOF) {
			d.err = fmt.Errorf("%w: chunk %d ends early", ErrChanged, d.chunk)
		}
		return
	}
	iv := nonce(d.chunk, at+int64(n) == d.size)
	plain, err := d.aead.Open(sealed[:0], iv[:], sealed, nil)
	if err != nil {
		d.err = fmt.Errorf("%w: chunk %d", ErrChanged, d.chunk)
		return
	}
	plain = plain[d.skip:]
	d.rest = plain[:min(int64(len(plain)), d.left)]
	d.chunk, d.skip = d.chunk+1, 0
}

// Close gives the memory back. It does not close the source.
func (d *Decrypter) Close() {
	if d.buf != nil {
		clear(d.buf[:min(ChunkSize, max(d.size, 0))+tagSize]) // no chunk of this content is longer
		chunks.Put(d.buf)
	}
	d.buf, d.rest, d.err = nil, nil, io.ErrClosedPipe
}
