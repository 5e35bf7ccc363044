package ballast

import (
	"path/filepath"
	"strings"
	"syscall"
	"time"

	"github.com/cockroachdb/pebble/v2/vfs"
)

const (
	// tablePause is how long the writer of a table waits when the disk is full: Pebble tries again at once, for ever. A
	// compaction that found no room writes a lot for nothing.
	tablePause      = time.Second
	compactionPause = 10 * time.Second
	// spareEvery is after how many bytes of a compaction it is looked whether there is room to spare.
	spareEvery = 1 << 20
	// compaction is what Pebble calls the writes of its compactions.
	compaction vfs.DiskWriteCategory = "pebble-compaction"
)

// FullOptions say what a full disk means to an [FS].
type FullOptions struct {
	// GiveUp is called when a write that Pebble cannot do without found no room: in its log, or its list of files. It
	// gives up the ballast, and the write is made once more.
	GiveUp func()
	// Spare tells whether there is room for compactions. They take much of it for a while, and can wait.
	Spare func() bool
	// Stop ends the pauses after which Pebble tries a table again.
	Stop <-chan struct{}
}

// FS is a file system for Pebble databases beside a ballast. A database must always get the same one: Pebble compares
// it.
func FS(inner vfs.FS, o FullOptions) vfs.FS {
	return &spared{FS: inner, must: vfs.OnDiskFull(inner, o.GiveUp), o: o}
}

// spared gives the ballast up for the files that Pebble cannot do without. When a table cannot be written it keeps what
// it has, and tries again; and content of blocks is refused to whoever brings it.
type spared struct {
	vfs.FS
	must vfs.FS
	o    FullOptions
}

// Unwrap implements vfs.FS.
func (s *spared) Unwrap() vfs.FS { return s.FS }

// isNeeded tells the files without which Pebble fails: its log, the list of its files, and the markers that name them.
func isNeeded(path string) bool {
	name := filepath.Base(path)
	for _, beginning := range []string{"MANIFEST-", "OPTIONS-", "marker."} {
		if strings.HasPrefix(name, beginning) {
			return true
		}
	}
	return strings.HasSuffix(name, ".log") || strings.HasSuffix(name, ".dbtmp")
}

// Create implements vfs.FS.
func (s *spared) Create(name string, category vfs.DiskWriteCategory) (vfs.File, error) {
	switch {
	case isNeeded(name):
		return s.must.Create(name, category)
	case !strings.HasSuffix(name, ".sst"):
		return s.FS.Create(name, category)
	}
	t := &table{fs: s, compacts: category == compaction}
	if err := t.mayWrite(); err != nil {
		return nil, err
	}
	f, err := s.FS.Create(name, category)
	if err != nil {
		return nil, s.rested(err, tablePause)
	}
	t.File = f
	return t, nil
}

// rested returns the error, of a full disk after a pause.
func (s *spared) rested(err error, pause time.Duration) error {
	if vfs.IsNoSpaceError(err) {
		select {
		case <-s.o.Stop:
		case <-time.After(pause):
		}
	}
	return err
}

// ReuseForWrite implements vfs.FS. Pebble takes old logs for new ones.
func (s *spared) ReuseForWrite(old, name string, category vfs.DiskWriteCategory) (vfs.File, error) {
	return s.must.ReuseForWrite(old, name, category)
}

// Rename implements vfs.FS.
func (s *spared) Rename(old, name string) error { return s.must.Rename(old, name) }

// table is a table on its way to the disk.
type table struct {
	vfs.File
	fs       *spared
	compacts bool
	written  int // since it was last looked
}

// mayWrite refuses a compaction when there is no room to spare.
func (t *table) mayWrite() error {
	if t.compacts && !t.fs.o.Spare() {
		return t.fs.rested(syscall.ENOSPC, compactionPause)
	}
	return nil
}

// Write implements vfs.File.
func (t *table) Write(p []byte) (int, error) {
	if t.written += len(p); t.written >= spareEvery {
		t.written = 0
		if err := t.mayWrite(); err != nil {
			return 0, err
		}
	}
	n, err := t.File.Write(p)
	return n, t.fs.rested(err, tablePause)
}
