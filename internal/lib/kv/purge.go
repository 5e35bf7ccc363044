package kv

import (
	"context"
	"errors"
	"fmt"
	"sync/atomic"

	"github.com/cockroachdb/pebble/v2/vfs"
)

// logFileFS can keep Pebble from recycling write-ahead logs, whose tails hold old writes until they are overwritten.
type logFileFS struct {
	vfs.FS
	discard atomic.Bool
}

// Unwrap implements vfs.FS.
func (fs *logFileFS) Unwrap() vfs.FS { return fs.FS }

// ReuseForWrite implements vfs.FS.
func (fs *logFileFS) ReuseForWrite(oldName, newName string, category vfs.DiskWriteCategory) (vfs.File, error) {
	if !fs.discard.Load() {
		return fs.FS.ReuseForWrite(oldName, newName, category)
	}
	if err := fs.Remove(oldName); err != nil {
		return nil, err
	}
	return fs.Create(newName, category)
}

// PurgeTables rewrites the tables of a group's space without deleted and overwritten values, except those that an open
// snapshot sees. It needs as much free disk space as the space takes.
func (d *DB) PurgeTables(ctx context.Context, s Space) error {
	// Pebble rewrites only the tables that a higher one overlaps. Deleting two unused keys at the ends covers them all.
	lower, upper := s.Bounds()
	b := d.NewWriteBatch()
	if err := errors.Join(b.Delete(lower), b.Delete(s.Sub(0xff)), b.Commit(true), b.Close()); err != nil {
		return fmt.Errorf("mark the range to compact: %w", err)
	}
	if err := d.pebble.Compact(ctx, lower, upper, false); err != nil {
		return fmt.Errorf("compact: %w", err)
	}
	return nil
}

// PurgeLogs replaces the write-ahead log, and those that wait to be recycled, by new files.
func (d *DB) PurgeLogs() error {
	d.logFiles.discard.Store(true)
	defer d.logFiles.discard.Store(false)
	const maxLogs = maxMemTables + 2 // Pebble recycles one more than it has memtables
	for range maxLogs + 1 {
		if err := d.Flush(); err != nil {
			return fmt.Errorf("rotate the write-ahead log: %w", err)
		}
	}
	return nil
}
