// Package ballast keeps a file that only takes up room, so that a database can still write what it must when its disk
// is full.
//
// Whatever shares the disk may fill it to the last byte. A database whose log or list of files cannot be written then
// is lost until somebody makes room, and often cannot even be opened, since opening it writes. The ballast is given up
// at that moment: what must be written gets its room ([FS]). The owner of the [File] then stops adding to the database,
// and makes the ballast whole again when there is room.
package ballast

import (
	"errors"
	"fmt"
	"io"
	"io/fs"
	"math/rand/v2"
	"os"
	"path/filepath"
	"sync"

	"golang.org/x/sys/unix"
)

// File is a ballast. Its methods may be called concurrently.
type File struct {
	path string
	size int64
	mu   sync.Mutex
}

// New names a ballast. Nothing is made before [File.Fill].
func New(path string, size int64) *File { return &File{path: path, size: size} }

// Size is how much room the ballast takes when it is whole.
func (f *File) Size() int64 { return f.size }

// Whole tells whether the ballast takes all its room.
func (f *File) Whole() bool {
	info, err := os.Stat(f.path)
	return err == nil && info.Size() == f.size
}

// Fill makes the ballast whole. The caller has looked that there is room for it, and for more.
func (f *File) Fill() (err error) {
	f.mu.Lock()
	defer f.mu.Unlock()
	if f.Whole() {
		return nil
	}
	// Under another name until it is whole, so that Whole is right after a crash.
	draft := f.path + ".new"
	file, err := os.Create(draft)
	if err != nil {
		return fmt.Errorf("make the ballast: %w", err)
	}
	defer func() {
		if err != nil {
			_ = os.Remove(draft)
		}
	}()
	err = unix.Fallocate(int(file.Fd()), 0, 0, f.size)
	if errors.Is(err, unix.EOPNOTSUPP) || errors.Is(err, unix.ENOSYS) {
		// Content that cannot be compressed, or the file system may keep nothing free for it.
		_, err = io.CopyN(file, rand.NewChaCha8([32]byte{}), f.size)
	}
	if err = errors.Join(err, file.Close()); err != nil {
		return fmt.Errorf("make the ballast: %w", err)
	}
	return os.Rename(draft, f.path)
}

// GiveUp gives the room back, and tells whether there was any.
func (f *File) GiveUp() bool {
	f.mu.Lock()
	defer f.mu.Unlock()
	err := os.Remove(f.path)
	if err != nil && !errors.Is(err, fs.ErrNotExist) { // some file systems need room to remove a name
		err = os.Truncate(f.path, 0)
	}
	return err == nil
}

// Dir is the directory of the ballast.
func (f *File) Dir() string { return filepath.Dir(f.path) }
