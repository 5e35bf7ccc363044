// Package spool holds content that has to be read more than once before it is stored, such as a message while it is
// checked. What is small stays in memory. The rest goes to a file without a name, encrypted with a key that only this
// process has: nothing readable is left on the disk, however the process ends.
package spool

import (
	"bytes"
	"crypto/aes"
	"crypto/cipher"
	"crypto/rand"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"os"
	"sync"

	"golang.org/x/sync/semaphore"
)

// ErrFull reports that there is no room now. The client should come back later.
var ErrFull = errors.New("spool: no room")

// inMemoryMax is the most bytes that one file keeps in memory.
const inMemoryMax = 256 << 10

// Spool is the room that all files share. It may be used concurrently.
type Spool struct {
	dir          string
	memory, disk *semaphore.Weighted
}

// New makes a spool that takes at most so many bytes of memory, and of the disk in a directory.
func New(dir string, memoryBytes, diskBytes int64) *Spool {
	return &Spool{dir, semaphore.NewWeighted(memoryBytes), semaphore.NewWeighted(diskBytes)}
}

// File is written by one goroutine, then read by any number, and closed.
type File struct {
	spool *Spool
	size  int64
	data  []byte   // its capacity is taken from the spool's memory
	file  *os.File // nil: all is in data. Else size is taken from the spool's disk
	block cipher.Block
}

// Create begins an empty file.
func (s *Spool) Create() *File { return &File{spool: s} }

const copyBufferBytes = 32 << 10

// copyBuffers saves Take an allocation that is larger than most messages.
var copyBuffers = sync.Pool{New: func() any { return new([copyBufferBytes]byte) }}

// Take reads r to its end into a new file. The caller limits r.
func (s *Spool) Take(r io.Reader) (*File, error) {
	f := s.Create()
	buffer := copyBuffers.Get().(*[copyBufferBytes]byte)
	defer copyBuffers.Put(buffer)
	if _, err := io.CopyBuffer(f, r, buffer[:]); err != nil {
		f.Close()
		return nil, err
	}
	return f, nil
}

// Write appends. It is ErrFull when neither memory nor disk has room; the file can then only be closed.
func (f *File) Write(p []byte) (int, error) {
	if f.file == nil {
		if f.grow(len(f.data) + len(p)) {
			f.data = append(f.data, p...)
			f.size += int64(len(p))
			return len(p), nil
		}
		if err := f.moveToDisk(); err != nil {
			return 0, err
		}
	}
	if !f.spool.disk.TryAcquire(int64(len(p))) {
		return 0, ErrFull
	}
	sealed := make([]byte, len(p))
	f.streamAt(f.size).XORKeyStream(sealed, p)
	f.size += int64(len(p))
	if _, err := f.file.Write(sealed); err != nil {
		return 0, fmt.Errorf("%w: %w", ErrFull, err)
	}
	return len(p), nil
}

// grow tells whether so many bytes have room in memory.
func (f *File) grow(need int) bool {
	if need <= cap(f.data) {
		return true
	}
	room := min(inMemoryMax, max(need, 2*cap(f.data)))
	if need > room || !f.spool.memory.TryAcquire(int64(room-cap(f.data))) {
		return false
	}
	f.data = append(make([]byte, 0, room), f.data...)
	return true
}

func (f *File) moveToDisk() (err error) {
	key := make([]byte, 32)
	_, _ = rand.Read(key) // never fails
	if f.block, err = aes.NewCipher(key); err != nil {
		return err
	}
	if f.file, err = os.CreateTemp(f.spool.dir, ".spool-"); err != nil {
		return fmt.Errorf("%w: %w", ErrFull, err)
	}
	data := f.data
	defer f.spool.memory.Release(int64(cap(data)))
	f.data, f.size = nil, 0
	if err := os.Remove(f.file.Name()); err != nil {
		return err
	}
	_, err = f.Write(data)
	return err
}

// streamAt is the key stream from an offset on.
func (f *File) streamAt(off int64) cipher.Stream {
	var counter, skipped [aes.BlockSize]byte
	binary.BigEndian.PutUint64(counter[8:], uint64(off/aes.BlockSize))
	s := cipher.NewCTR(f.block, counter[:])
	s.XORKeyStream(skipped[:], skipped[:off%aes.BlockSize])
	return s
}

// ReadAt implements io.ReaderAt.
func (f *File) ReadAt(p []byte, off int64) (int, error) {
	if f.file == nil {
		return bytes.NewReader(f.data).ReadAt(p, off)
	}
	n, err := f.file.ReadAt(p, off)
	if n > 0 {
		f.streamAt(off).XORKeyStream(p[:n], p[:n])
	}
	return n, err
}

// Size is how many bytes were written.
func (f *File) Size() int64 { return f.size }

// Close gives the room back. It may be repeated.
func (f *File) Close() {
	if f.file != nil {
		_ = f.file.Close() // nothing of it is needed
		f.spool.disk.Release(f.size)
	}
	f.spool.memory.Release(int64(cap(f.data)))
	*f = File{spool: f.spool}
}
