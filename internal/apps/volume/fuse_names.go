//go:build linux

package volume

import (
	"slices"
	"strings"
	"syscall"
	"time"

	"github.com/hanwen/go-fuse/v2/fuse"
	"golang.org/x/sys/unix"
)

// fillEntry gives the kernel a reference to n, which it returns with Forget.
func (s *fileServer) fillEntry(n *inode, out *fuse.EntryOut) {
	n.lookups++
	out.NodeId = n.number
	out.SetEntryTimeout(kernelCacheTime)
	out.SetAttrTimeout(kernelCacheTime)
	s.fillAttr(n, &out.Attr)
}

// Lookup resolves one name.
func (s *fileServer) Lookup(_ <-chan struct{}, in *fuse.InHeader, name string, out *fuse.EntryOut) fuse.Status {
	return s.view(in.NodeId, func(dir *inode) fuse.Status {
		n := dir.entries[name]
		switch {
		case len(name) > maxNameBytes:
			return fuse.Status(syscall.ENAMETOOLONG)
		case n == nil:
			return fuse.ENOENT
		}
		s.fillEntry(n, out)
		return fuse.OK
	})
}

// Forget takes back references. The kernel calls it for an unlinked file when its last user has closed it.
func (s *fileServer) Forget(number, lookups uint64) {
	s.view(number, func(n *inode) fuse.Status {
		n.lookups -= min(lookups, n.lookups)
		s.volume.dropIfUnusedLocked(n)
		return fuse.OK
	})
}

// checkNewName reports why dir cannot take the name.
func (s *fileServer) checkNewName(dir *inode, name string) fuse.Status {
	switch {
	case dir.isOrphan():
		return fuse.ENOENT
	case len(name) > maxNameBytes:
		return fuse.Status(syscall.ENAMETOOLONG)
	case dir.entries[name] != nil:
		return fuse.Status(syscall.EEXIST)
	case s.isFullLocked():
		return fuse.Status(syscall.ENOSPC)
	}
	return fuse.OK
}

// create makes an inode of any type. target is that of a symbolic link.
func (s *fileServer) create(
	in *fuse.InHeader, name string, mode uint32, target string, out *fuse.EntryOut,
) fuse.Status {
	return s.grow(in.NodeId, inodeBytes+len(name)+len(target), func(dir *inode) fuse.Status {
		status := s.checkNewName(dir, name)
		if !status.Ok() {
			return status
		}
		now := time.Now().UnixNano()
		attrs := attributes{
			mode: uint64(mode), uid: storedID(in.Uid, s.owner.Uid), gid: storedID(in.Gid, s.owner.Gid),
			atime: now, mtime: now, ctime: now,
		}
		if dir.mode&syscall.S_ISGID != 0 {
			attrs.gid = dir.gid
			if mode&syscall.S_IFMT == syscall.S_IFDIR {
				attrs.mode |= syscall.S_ISGID
			}
		}
		number := s.volume.tree.lastInode + 1
		segment := s.volume.openSegmentLocked().number
		s.volume.changeLocked(
			record{kind: recordInode, inode: number, attrs: attrs, name: target},
			record{kind: recordLink, parent: dir.number, name: name, inode: number, time: now},
		)
		dir.entries[name].written = segment
		s.fillEntry(dir.entries[name], out)
		return fuse.OK
	})
}

// Create makes and opens a regular file.
func (s *fileServer) Create(_ <-chan struct{}, in *fuse.CreateIn, name string, out *fuse.CreateOut) fuse.Status {
	out.OpenFlags = fuse.FOPEN_KEEP_CACHE
	out.Fh = writingHandle
	return s.create(&in.InHeader, name, syscall.S_IFREG|in.Mode&0o7777, "", &out.EntryOut)
}

// Mkdir makes a directory.
func (s *fileServer) Mkdir(_ <-chan struct{}, in *fuse.MkdirIn, name string, out *fuse.EntryOut) fuse.Status {
	return s.create(&in.InHeader, name, syscall.S_IFDIR|in.Mode&0o7777, "", out)
}

// Mknod makes a regular file, a FIFO or a socket, and no devices.
func (s *fileServer) Mknod(_ <-chan struct{}, in *fuse.MknodIn, name string, out *fuse.EntryOut) fuse.Status {
	switch in.Mode & syscall.S_IFMT {
	case syscall.S_IFREG, syscall.S_IFIFO, syscall.S_IFSOCK:
		return s.create(&in.InHeader, name, in.Mode, "", out)
	}
	return fuse.EPERM
}

// Symlink makes a symbolic link.
func (s *fileServer) Symlink(
	_ <-chan struct{}, in *fuse.InHeader, target, name string, out *fuse.EntryOut,
) fuse.Status {
	return s.create(in, name, syscall.S_IFLNK|0o777, target, out)
}

// Readlink returns the target of a symbolic link.
func (s *fileServer) Readlink(_ <-chan struct{}, in *fuse.InHeader) (target []byte, status fuse.Status) {
	status = s.view(in.NodeId, func(n *inode) fuse.Status {
		target = []byte(n.target)
		return fuse.OK
	})
	return target, status
}

// Link makes a hard link.
func (s *fileServer) Link(_ <-chan struct{}, in *fuse.LinkIn, name string, out *fuse.EntryOut) fuse.Status {
	return s.change(in.NodeId, func(dir *inode) fuse.Status {
		status := s.checkNewName(dir, name)
		if !status.Ok() {
			return status
		}
		now := time.Now().UnixNano()
		s.volume.changeLocked(record{kind: recordLink, parent: dir.number, name: name, inode: in.Oldnodeid, time: now})
		s.fillEntry(dir.entries[name], out)
		return fuse.OK
	})
}

// Unlink removes a name. The inode stays until Forget.
//
// The unlink or rename of a synced file is durable when it returns. SQLite commits by unlinking its journal and git by
// renaming a lock file, and by default neither syncs the directory afterwards.
func (s *fileServer) Unlink(_ <-chan struct{}, in *fuse.InHeader, name string) fuse.Status {
	return s.change(in.NodeId, func(dir *inode) fuse.Status {
		n := dir.entries[name]
		switch {
		case n == nil:
			return fuse.ENOENT
		case len(n.entries) > 0:
			return fuse.Status(syscall.ENOTEMPTY)
		}
		s.volume.changeLocked(record{kind: recordUnlink, parent: dir.number, name: name, time: time.Now().UnixNano()})
		return s.syncIfLocked(n.synced)
	})
}

// Rmdir is the same as Unlink: the kernel has checked the type.
func (s *fileServer) Rmdir(cancel <-chan struct{}, in *fuse.InHeader, name string) fuse.Status {
	return s.Unlink(cancel, in, name)
}

// Rename moves, replaces or exchanges atomically. The kernel has checked the types, and that no loop results.
func (s *fileServer) Rename(_ <-chan struct{}, in *fuse.RenameIn, oldName, newName string) fuse.Status {
	if in.Flags&^(unix.RENAME_NOREPLACE|unix.RENAME_EXCHANGE) != 0 {
		return fuse.EINVAL
	}
	exchange := in.Flags&unix.RENAME_EXCHANGE != 0
	return s.change(in.NodeId, func(oldDir *inode) fuse.Status {
		newDir, moved := s.volume.tree.inodes[in.Newdir], oldDir.entries[oldName]
		if newDir == nil || newDir.isOrphan() || moved == nil {
			return fuse.ENOENT
		}
		replaced := newDir.entries[newName]
		switch {
		case len(newName) > maxNameBytes:
			return fuse.Status(syscall.ENAMETOOLONG)
		case replaced == nil && exchange:
			return fuse.ENOENT
		case replaced != nil && in.Flags&unix.RENAME_NOREPLACE != 0:
			return fuse.Status(syscall.EEXIST)
		case replaced == moved:
			return fuse.OK
		case replaced != nil && !exchange && len(replaced.entries) > 0:
			return fuse.Status(syscall.ENOTEMPTY)
		}
		now := time.Now().UnixNano()
		records := []record{{kind: recordUnlink, parent: oldDir.number, name: oldName, time: now}}
		if replaced != nil {
			records = append(records, record{kind: recordUnlink, parent: newDir.number, name: newName, time: now})
		}
		records = append(records,
			record{kind: recordLink, parent: newDir.number, name: newName, inode: moved.number, time: now})
		if exchange {
			records = append(records,
				record{kind: recordLink, parent: oldDir.number, name: oldName, inode: replaced.number, time: now})
		}
		s.volume.changeLocked(records...)
		return s.syncIfLocked(moved.synced)
	})
}

// OpenDir makes a handle for one listing.
func (s *fileServer) OpenDir(_ <-chan struct{}, in *fuse.OpenIn, out *fuse.OpenOut) fuse.Status {
	return s.view(in.NodeId, func(*inode) fuse.Status {
		s.lastListing++
		out.Fh = s.lastListing
		return fuse.OK
	})
}

// ReadDir pages through the entries as they were when the listing began, so that changes shift no offsets.
func (s *fileServer) ReadDir(_ <-chan struct{}, in *fuse.ReadIn, out *fuse.DirEntryList) fuse.Status {
	return s.view(in.NodeId, func(dir *inode) fuse.Status {
		if in.Offset == 0 || s.listings[in.Fh] == nil {
			s.listings[in.Fh] = listEntries(dir)
		}
		entries := s.listings[in.Fh]
		for _, entry := range entries[min(in.Offset, uint64(len(entries))):] {
			if !out.AddDirEntry(entry) {
				break
			}
		}
		return fuse.OK
	})
}

func listEntries(dir *inode) []fuse.DirEntry {
	entries := make([]fuse.DirEntry, 2, 2+len(dir.entries))
	entries[0] = fuse.DirEntry{Name: ".", Ino: dir.number, Mode: syscall.S_IFDIR}
	entries[1] = fuse.DirEntry{Name: "..", Ino: dir.parent, Mode: syscall.S_IFDIR}
	for name, n := range dir.entries {
		entries = append(entries, fuse.DirEntry{Name: name, Ino: n.number, Mode: uint32(n.mode)})
	}
	slices.SortFunc(entries[2:], func(a, b fuse.DirEntry) int { return strings.Compare(a.Name, b.Name) })
	return entries
}

// ReleaseDir ends a listing.
func (s *fileServer) ReleaseDir(in *fuse.ReleaseIn) {
	s.volume.mu.Lock()
	defer s.volume.mu.Unlock()
	delete(s.listings, in.Fh)
}
