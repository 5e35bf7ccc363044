package kv

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io/fs"
	"slices"
	"sync/atomic"

	"github.com/cockroachdb/pebble/v2"
	"github.com/cockroachdb/pebble/v2/objstorage/objstorageprovider"
	"github.com/cockroachdb/pebble/v2/sstable"
	"github.com/cockroachdb/pebble/v2/vfs"
)

const (
	// stagingDir holds the tables that wait to be put in place, inside of the store's directory so that they can be
	// linked. It is emptied at each start.
	stagingDir = "incoming"
	// stagedFileBytes is the size at which a staged table is closed and another begun.
	stagedFileBytes = 32 << 20
)

// staging is where a DB collects what it ingests.
type staging struct {
	fs     vfs.FS
	dir    string
	writer sstable.WriterOptions
	names  atomic.Uint64
}

func newStaging(dir string, o Options, po *pebble.Options) *staging {
	po.EnsureDefaults()
	return &staging{
		fs: o.FS, dir: o.FS.PathJoin(dir, stagingDir),
		writer: po.MakeWriterOptions(0, pebbleFormat.MaxTableFormat()),
	}
}

// clear removes what an earlier run did not finish.
func (s *staging) clear() error {
	if err := s.fs.RemoveAll(s.dir); err != nil && !errors.Is(err, fs.ErrNotExist) {
		return fmt.Errorf("remove unfinished tables: %w", err)
	}
	return nil
}

// NewIngest begins a new content for a space: see [Ingest]. It needs little memory, and disk space for the content.
func (d *DB) NewIngest(space Space) (Ingest, error) {
	if err := d.Err(); err != nil {
		return nil, err
	}
	if err := d.staging.fs.MkdirAll(d.staging.dir, 0o755); err != nil {
		return nil, fmt.Errorf("stage tables: %w", err)
	}
	return &ingest{db: d, space: slices.Clone(space), order: NewIngestOrder(space)}, nil
}

// ingest writes table files into the staging directory. Each deletes the range of keys that it stands for: so older
// keys are gone when it is put in place, while snapshots that were taken before still see them.
type ingest struct {
	db    *DB
	space Space
	order IngestOrder
	bytes int64

	open   *sstable.Writer
	first  []byte // the lower end of what the open file stands for
	table  Space  // of the keys in the open file
	filled int    // bytes in the open file

	staged []stagedFile
	done   bool
}

// stagedFile is one file on disk, and the span of keys that it replaces.
type stagedFile struct {
	path         string
	lower, upper []byte
}

func (g *ingest) Bytes() int64 { return g.bytes }

func (g *ingest) Set(key, value []byte) error {
	newTable, err := g.order.Accept(key)
	if err != nil {
		return err
	}
	switch {
	case newTable:
		err = errors.Join(g.closeFile(PrefixEnd(g.table)), g.openFile(key[:len(g.space)+1]))
		g.table = bytes.Clone(g.first)
	case g.filled >= stagedFileBytes:
		err = errors.Join(g.closeFile(key), g.openFile(key))
	}
	if err != nil {
		return err
	}
	g.filled += len(key) + len(value)
	g.bytes += int64(len(key) + len(value))
	return g.open.Set(key, value)
}

// openFile begins a file that stands for the keys from first on.
func (g *ingest) openFile(first []byte) error {
	s := g.db.staging
	path := s.fs.PathJoin(s.dir, fmt.Sprintf("%06d.sst", s.names.Add(1)))
	f, err := s.fs.Create(path, vfs.WriteCategoryUnspecified)
	if err != nil {
		return fmt.Errorf("stage a table: %w", err)
	}
	g.open = sstable.NewWriter(objstorageprovider.NewFileWritable(f), s.writer)
	g.first, g.filled = bytes.Clone(first), 0
	g.staged = append(g.staged, stagedFile{path: path, lower: g.first})
	return nil
}

// closeFile ends the open file, which stands for the keys below end, and syncs it.
func (g *ingest) closeFile(end []byte) error {
	if g.open == nil {
		return nil
	}
	w := g.open
	g.open = nil
	if err := errors.Join(w.DeleteRange(g.first, end), w.Close()); err != nil {
		return fmt.Errorf("stage a table: %w", err)
	}
	g.staged[len(g.staged)-1].upper = bytes.Clone(end)
	return nil
}

// Commit fills the gaps between the tables, and has Pebble take them all in one step. Pebble links them, syncs the
// directory, and then writes one record: a crash before it leaves the old content, after it the new one.
func (g *ingest) Commit() (err error) {
	if err := g.db.Err(); err != nil {
		return err
	}
	if g.done {
		return errIngestDone
	}
	if err := errors.Join(g.closeFile(PrefixEnd(g.table)), g.fillGaps()); err != nil {
		return err
	}
	defer func() {
		if r := recover(); r != nil {
			g.db.wedged.Store(true)
			g.db.fatal(panicError(r))
			err = g.db.Err()
		}
	}()
	// What was committed before must not be lost by a crash that keeps this.
	if err := g.db.pebble.LogData(nil, pebble.Sync); err != nil {
		g.db.fatal(err)
		return g.db.Err()
	}
	paths := make([]string, 0, len(g.staged))
	for _, t := range g.staged {
		paths = append(paths, t.path)
	}
	if err := g.db.pebble.Ingest(context.Background(), paths); err != nil {
		return fmt.Errorf("put tables in place: %w", err)
	}
	g.done = true
	return g.db.Err()
}

// fillGaps stages files that only delete, for the parts of the space that no other file stands for.
func (g *ingest) fillGaps() error {
	files := slices.SortedFunc(slices.Values(g.staged),
		func(a, b stagedFile) int { return bytes.Compare(a.lower, b.lower) })
	at, end := g.space.Bounds()
	for _, f := range files {
		if err := g.fillGap(at, f.lower); err != nil {
			return err
		}
		at = f.upper
	}
	return g.fillGap(at, end)
}

func (g *ingest) fillGap(from, to []byte) error {
	if bytes.Compare(from, to) >= 0 {
		return nil
	}
	return errors.Join(g.openFile(from), g.closeFile(to))
}

// Close removes the staged files that were not put in place.
func (g *ingest) Close() error {
	var errs []error
	if g.open != nil {
		errs = append(errs, g.open.Close())
		g.open = nil
	}
	if g.done {
		return nil
	}
	g.done = true
	for _, t := range g.staged {
		if err := g.db.staging.fs.Remove(t.path); err != nil && !errors.Is(err, fs.ErrNotExist) {
			errs = append(errs, err)
		}
	}
	return errors.Join(errs...)
}
