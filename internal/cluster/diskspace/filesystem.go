package diskspace

import (
	"os"
	"path/filepath"

	"golang.org/x/sys/unix"
)

// FileSystemSize is the size of the file system that holds path, or is going to.
func FileSystemSize(path string) int64 {
	var s unix.Statfs_t
	if unix.Statfs(NearestExisting(path), &s) != nil {
		return 0
	}
	return int64(s.Blocks * uint64(s.Bsize)) // whose type is another one on each machine
}

// FileSystemOf names the file system that holds path, or is going to.
func FileSystemOf(path string) uint64 {
	var s unix.Stat_t
	if unix.Stat(NearestExisting(path), &s) != nil {
		return 0
	}
	return s.Dev
}

// NearestExisting is the path, or the nearest directory above it that is there.
func NearestExisting(path string) string {
	for {
		if _, err := os.Stat(path); err == nil || filepath.Dir(path) == path {
			return path
		}
		path = filepath.Dir(path)
	}
}
