package target

import (
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"strings"
	"time"
)

// unfinished is what the names of files begin with that are still being written.
const unfinished = ".unfinished-"

// directory is a target on a disk, which may be an exchangeable one.
type directory struct {
	root string
	info fs.FileInfo // of the root when it was opened
}

func openDirectory(o Options) (Target, error) {
	root := filepath.Clean(o.URL)
	if o.New {
		if err := makeFolders(root); err != nil {
			return nil, err
		}
	}
	info, err := os.Stat(root)
	if errors.Is(err, fs.ErrNotExist) {
		return nil, fmt.Errorf("%w: there is no directory %s: is its disk mounted?", ErrInvalid, root)
	}
	if err == nil && !info.IsDir() {
		err = fmt.Errorf("%w: %s is no directory", ErrInvalid, root)
	}
	return &directory{root, info}, err
}

// mounted refuses to go on where the root is not the one that was opened. Else what belongs on a disk that was taken
// out would fill the one under its mount point.
func (d *directory) mounted() error {
	info, err := os.Stat(d.root)
	if err == nil && !os.SameFile(info, d.info) {
		err = fmt.Errorf("%w: another disk is at %s now than before", ErrInvalid, d.root)
	}
	return err
}

// String is the path.
func (d *directory) String() string { return d.root }

func (d *directory) path(name string) string { return filepath.Join(d.root, filepath.FromSlash(name)) }

// Put writes the file under another name, syncs it, and gives it its own.
func (d *directory) Put(ctx context.Context, name string, data []byte) error {
	if err := errors.Join(ctx.Err(), d.mounted()); err != nil {
		return err
	}
	path := d.path(name)
	folder := filepath.Dir(path)
	if err := makeFolders(folder); err != nil {
		return err
	}
	// The name is the writer's own, should two write the same file.
	f, err := os.CreateTemp(folder, unfinished+"*")
	if err != nil {
		return err
	}
	_, err = f.Write(data)
	if err = errors.Join(err, f.Sync(), f.Close()); err == nil {
		err = os.Rename(f.Name(), path)
	}
	if err != nil {
		_ = os.Remove(f.Name())
		return fmt.Errorf("write %s: %w", path, err)
	}
	return syncFolder(folder)
}

// makeFolders makes the folder and those above it, durably.
func makeFolders(folder string) error {
	if info, err := os.Stat(folder); err == nil && info.IsDir() {
		return nil
	}
	above := filepath.Dir(folder)
	if err := makeFolders(above); err != nil {
		return err
	}
	if err := os.Mkdir(folder, 0o700); err != nil && !errors.Is(err, fs.ErrExist) {
		return err
	}
	return syncFolder(above)
}

func syncFolder(folder string) error {
	f, err := os.Open(folder)
	if err != nil {
		return err
	}
	return errors.Join(f.Sync(), f.Close())
}

// Get reads a file, or a part of it.
func (d *directory) Get(ctx context.Context, name string, off, length int64) ([]byte, error) {
	if err := ctx.Err(); err != nil {
		return nil, err
	}
	f, err := os.Open(d.path(name))
	if errors.Is(err, fs.ErrNotExist) {
		return nil, fmt.Errorf("%w: %s", ErrNotFound, d.path(name))
	}
	if err != nil {
		return nil, err
	}
	defer func() { _ = f.Close() }()
	if length < 0 {
		length = FileMax
	}
	info, err := f.Stat()
	if err != nil {
		return nil, err
	}
	data := make([]byte, max(0, min(length, info.Size()-off)))
	n, err := f.ReadAt(data, off)
	if err != nil && !errors.Is(err, io.EOF) {
		return nil, fmt.Errorf("read %s: %w", d.path(name), err)
	}
	return data[:n], nil
}

// List walks the folders in their order.
func (d *directory) List(ctx context.Context, prefix string, visit func(File) error) error {
	if err := d.mounted(); err != nil {
		return err // a disk that is not there is no empty one
	}
	top := d.path(prefix)
	return filepath.WalkDir(top, func(path string, e fs.DirEntry, err error) error {
		switch {
		case errors.Is(err, fs.ErrNotExist) && path == top:
			return nil
		case err != nil:
			return err
		case ctx.Err() != nil:
			return ctx.Err()
		case e.IsDir() || strings.HasPrefix(e.Name(), unfinished):
			return nil
		}
		info, err := e.Info()
		if errors.Is(err, fs.ErrNotExist) {
			return nil // deleted since
		}
		if err != nil {
			return err
		}
		name, err := filepath.Rel(d.root, path)
		if err != nil {
			return err
		}
		return visit(File{filepath.ToSlash(name), info.Size(), info.ModTime()})
	})
}

// Delete removes a file.
func (d *directory) Delete(_ context.Context, name string) error {
	path := d.path(name)
	err := os.Remove(path)
	if errors.Is(err, fs.ErrNotExist) {
		return nil
	}
	if err != nil {
		return err
	}
	return syncFolder(filepath.Dir(path))
}

// RemoveUnfinished removes files whose writer stopped before their end, more than a day ago.
func (d *directory) RemoveUnfinished(context.Context) error {
	return filepath.WalkDir(d.root, func(path string, e fs.DirEntry, err error) error {
		if err != nil || e.IsDir() || !strings.HasPrefix(e.Name(), unfinished) {
			return err
		}
		if info, err := e.Info(); err != nil || time.Since(info.ModTime()) < 24*time.Hour {
			return nil //nolint:nilerr // it is gone
		}
		return os.Remove(path)
	})
}
