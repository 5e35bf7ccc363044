//go:build linux

package volume

import (
	"context"
	"log/slog"
	"math"
	"syscall"
	"time"

	"github.com/hanwen/go-fuse/v2/fuse"
)

const (
	// kernelCacheTime is how long the kernel trusts names and attributes. Nothing changes them behind its back.
	kernelCacheTime = time.Hour
	blockBytes      = 4096
	// freeBytes is the free space that statfs reports without a quota. The real limit is then the cluster's disks.
	freeBytes = 1 << 40
	// writingHandle is the handle of each file that is open for writing. Other handles are 0.
	writingHandle = 1
)

// fileServer answers the kernel's requests from a volume.
//
// It ignores interrupts, which any signal causes: programs do not expect EINTR from a file. It implements no locks,
// so the kernel keeps them, and they end with the holder.
type fileServer struct {
	fuse.RawFileSystem // ENOSYS for the rest

	volume *logVolume
	owner  fuse.Owner
	// syncAll makes each change wait until it is stored.
	syncAll bool
	// syncOnClose makes the close of a written file wait until it is stored.
	syncOnClose bool
	// reads ends the reads that wait for the store.
	reads context.Context

	// Guarded by volume.mu.
	listings    map[uint64][]fuse.DirEntry
	lastListing uint64
}

func newFileServer(reads context.Context, v *logVolume, o MountOptions) *fileServer {
	return &fileServer{
		RawFileSystem: fuse.NewDefaultRawFileSystem(), volume: v, reads: reads, syncAll: o.SyncAll,
		syncOnClose: o.SyncOnClose,
		owner:       fuse.Owner{Uid: uint32(o.UID), Gid: uint32(o.GID)},
		listings:    map[uint64][]fuse.DirEntry{},
	}
}

// view calls f with an inode, under the volume's lock.
func (s *fileServer) view(number uint64, f func(*inode) fuse.Status) fuse.Status {
	s.volume.mu.Lock()
	defer s.volume.mu.Unlock()
	return s.callLocked(!s.volume.refusing, number, f)
}

// change is view for an f that logs records.
func (s *fileServer) change(number uint64, f func(*inode) fuse.Status) fuse.Status {
	return s.grow(number, 0, f)
}

// grow is change for an f that takes about size bytes of the quota.
func (s *fileServer) grow(number uint64, size int, f func(*inode) fuse.Status) fuse.Status {
	s.volume.mu.Lock()
	defer s.volume.mu.Unlock()
	fits := size == 0 || s.volume.makeRoomLocked(int64(size))
	admitted := s.volume.admitLocked()
	if admitted && !fits {
		return fuse.Status(syscall.ENOSPC)
	}
	status := s.callLocked(admitted, number, f)
	if !status.Ok() {
		return status
	}
	return s.syncIfLocked(s.syncAll)
}

func (s *fileServer) callLocked(admitted bool, number uint64, f func(*inode) fuse.Status) fuse.Status {
	n := s.volume.tree.inodes[number]
	switch {
	case !admitted:
		return fuse.EIO
	case n == nil:
		return fuse.Status(syscall.ESTALE)
	}
	return f(n)
}

func (s *fileServer) isFullLocked() bool {
	return s.volume.tree.memoryBytes >= s.volume.limits.maxTreeBytes
}

// storedID converts a user or group ID to its form in attributes.
func storedID(id, owner uint32) uint64 {
	if id == owner {
		return 0
	}
	return uint64(id) + 1
}

func localID(stored uint64, owner uint32) uint32 {
	if stored == 0 {
		return owner
	}
	return uint32(stored - 1)
}

// storedTime converts a time to Unix nanoseconds, and clamps it to the years 1678 to 2262.
func storedTime(t time.Time) int64 {
	switch {
	case t.After(time.Unix(0, math.MaxInt64)):
		return math.MaxInt64
	case t.Before(time.Unix(0, math.MinInt64)):
		return math.MinInt64
	}
	return t.UnixNano()
}

func (s *fileServer) fillAttr(n *inode, out *fuse.Attr) {
	*out = fuse.Attr{
		Ino: n.number, Size: n.size, Blocks: (n.size + 511) / 512, Blksize: blockBytes,
		Mode: uint32(n.mode), Nlink: n.names,
		Owner: fuse.Owner{Uid: localID(n.uid, s.owner.Uid), Gid: localID(n.gid, s.owner.Gid)},
	}
	if n.isDir() && !n.isOrphan() {
		out.Nlink = 2 + n.subdirs
	}
	out.SetTimes(new(time.Unix(0, n.atime)), new(time.Unix(0, n.mtime)), new(time.Unix(0, n.ctime)))
}

// GetAttr is stat.
func (s *fileServer) GetAttr(_ <-chan struct{}, in *fuse.GetAttrIn, out *fuse.AttrOut) fuse.Status {
	return s.view(in.NodeId, func(n *inode) fuse.Status {
		s.fillAttr(n, &out.Attr)
		out.SetTimeout(kernelCacheTime)
		return fuse.OK
	})
}

// SetAttr is chmod, chown, truncate and utimes. The kernel has checked the permission.
func (s *fileServer) SetAttr(_ <-chan struct{}, in *fuse.SetAttrIn, out *fuse.AttrOut) fuse.Status {
	return s.change(in.NodeId, func(n *inode) fuse.Status {
		var records []record
		attrs := n.attributes
		attrs.ctime = time.Now().UnixNano()
		if size, ok := in.GetSize(); ok {
			if n.fileType() != syscall.S_IFREG {
				return fuse.EINVAL
			}
			if size > maxFileBytes {
				return fuse.Status(syscall.EFBIG)
			}
			attrs.mtime = attrs.ctime
			s.noteWrittenLocked(n)
			records = append(records, record{kind: recordResize, inode: n.number, size: size})
		}
		if mode, ok := in.GetMode(); ok {
			attrs.mode = n.fileType() | uint64(mode&0o7777)
		}
		if uid, ok := in.GetUID(); ok {
			attrs.uid = storedID(uid, s.owner.Uid)
		}
		if gid, ok := in.GetGID(); ok {
			attrs.gid = storedID(gid, s.owner.Gid)
		}
		if atime, ok := in.GetATime(); ok {
			attrs.atime = storedTime(atime)
		}
		if mtime, ok := in.GetMTime(); ok {
			attrs.mtime = storedTime(mtime)
		}
		s.volume.changeLocked(append(records, record{kind: recordInode, inode: n.number, attrs: attrs})...)
		s.fillAttr(n, &out.Attr)
		out.SetTimeout(kernelCacheTime)
		return fuse.OK
	})
}

// Open keeps the file's pages in the kernel's cache. An open file needs no state here.
func (s *fileServer) Open(_ <-chan struct{}, in *fuse.OpenIn, out *fuse.OpenOut) fuse.Status {
	out.OpenFlags = fuse.FOPEN_KEEP_CACHE
	if in.Flags&syscall.O_ACCMODE != syscall.O_RDONLY {
		out.Fh = writingHandle
	}
	return s.view(in.NodeId, func(*inode) fuse.Status { return fuse.OK })
}

// noteWrittenLocked comes just before a change of a file's content is logged.
func (s *fileServer) noteWrittenLocked(n *inode) { n.written = s.volume.openSegmentLocked().number }

// Flush is close. Without syncOnClose, it tells the kernel not to report any more.
func (s *fileServer) Flush(_ <-chan struct{}, in *fuse.FlushIn) fuse.Status {
	if !s.syncOnClose {
		return fuse.ENOSYS
	}
	return s.view(in.NodeId, func(n *inode) fuse.Status {
		if in.Fh != writingHandle || n.written == 0 {
			return fuse.OK
		}
		n.synced = true
		return s.syncIfLocked(n.written > s.volume.committed)
	})
}

// Read is called for what the kernel has not cached.
func (s *fileServer) Read(_ <-chan struct{}, in *fuse.ReadIn, buffer []byte) (fuse.ReadResult, fuse.Status) {
	length, err := s.volume.read(s.reads, in.NodeId, in.Offset, buffer[:in.Size])
	if err != nil {
		if s.reads.Err() == nil {
			s.volume.log.LogAttrs(s.reads, slog.LevelError, "cannot read a file of the directory",
				slog.Uint64("inode", in.NodeId), slog.Any("error", err))
		}
		return nil, fuse.EIO
	}
	return fuse.ReadResultData(buffer[:length]), fuse.OK
}

// Write is called before each write returns: without the kernel's writeback cache, the log has the program's order.
func (s *fileServer) Write(_ <-chan struct{}, in *fuse.WriteIn, data []byte) (uint32, fuse.Status) {
	return uint32(len(data)), s.grow(in.NodeId, len(data), func(n *inode) fuse.Status {
		switch {
		case in.Offset > maxFileBytes-uint64(len(data)):
			return fuse.Status(syscall.EFBIG)
		case s.isFullLocked():
			return fuse.Status(syscall.ENOSPC)
		case len(data) > 0:
			s.noteWrittenLocked(n)
			s.volume.writeLocked(n.number, in.Offset, data)
		}
		return fuse.OK
	})
}

// Fsync waits until all changes of the volume are stored, not only those of one file.
func (s *fileServer) Fsync(_ <-chan struct{}, in *fuse.FsyncIn) fuse.Status {
	return s.view(in.NodeId, func(n *inode) fuse.Status {
		n.synced = !n.isDir()
		return s.syncIfLocked(true)
	})
}

// syncIfLocked waits until all changes are stored, if wanted is true. It releases the lock meanwhile.
func (s *fileServer) syncIfLocked(wanted bool) fuse.Status {
	if wanted && !s.volume.syncLocked() {
		return fuse.EIO
	}
	return fuse.OK
}

// FsyncDir is the same as Fsync.
func (s *fileServer) FsyncDir(cancel <-chan struct{}, in *fuse.FsyncIn) fuse.Status {
	return s.Fsync(cancel, in)
}

// StatFs reports the size of the volume's objects, what the quota leaves, and how many more files fit into memory.
func (s *fileServer) StatFs(_ <-chan struct{}, _ *fuse.InHeader, out *fuse.StatfsOut) fuse.Status {
	return s.view(rootInode, func(*inode) fuse.Status {
		tree := s.volume.tree
		used := max(0, s.volume.storedBytes+int64(s.volume.pendingBytesLocked())-tree.freedBytes)
		free := uint64(freeBytes)
		if s.volume.quota.capacity != unlimited {
			free = uint64(max(0, s.volume.quota.capacity-used))
		}
		freeMemory := max(0, s.volume.limits.maxTreeBytes-tree.memoryBytes)
		freeFiles := uint64(freeMemory / (inodeBytes + entryBytes + extentBytes))
		*out = fuse.StatfsOut{
			Blocks: (uint64(used) + free) / blockBytes, Bfree: free / blockBytes, Bavail: free / blockBytes,
			Files: uint64(len(tree.inodes)) + freeFiles, Ffree: freeFiles,
			Bsize: blockBytes, Frsize: blockBytes, NameLen: maxNameBytes,
		}
		return fuse.OK
	})
}
