package volume

import (
	"fmt"
	"math"
	"strings"
	"syscall"
)

const (
	rootInode    = 1 // as FUSE numbers it
	maxNameBytes = 255
	maxFileBytes = 1 << 50

	// The approximate memory that each part of the tree takes, besides names.
	inodeBytes  = 200
	entryBytes  = 50
	extentBytes = 32
)

type inode struct {
	attributes
	number  uint64
	size    uint64
	names   uint32 // directory entries that refer to the inode
	subdirs uint32
	synced  bool   // the file was synced since it was mounted
	written uint64 // the number of the last segment in which this holder changed the content
	lookups uint64 // references that the kernel holds; they keep an unlinked file while it is open
	parent  uint64 // of a directory
	target  string // of a symbolic link
	entries map[string]*inode
	extents extentList
}

func (n *inode) fileType() uint64 { return n.mode & syscall.S_IFMT }
func (n *inode) isDir() bool      { return n.fileType() == syscall.S_IFDIR }

// touch sets the modification and change times, unless time is 0.
func (n *inode) touch(time int64) {
	if time != 0 {
		n.mtime = time
		n.ctime = time
	}
}

// fileTree is the metadata of a volume. Only apply changes what is stored of it, in service as in recovery.
type fileTree struct {
	inodes    map[uint64]*inode
	lastInode uint64
	// memoryBytes estimates the tree's size in memory.
	memoryBytes int64
	// freedBytes counts the content that was overwritten or deleted since the cleaner last ran.
	freedBytes int64
	// mayFreeSpace is false if nothing was overwritten or deleted since the cleaner last failed to make room.
	mayFreeSpace bool
}

func newFileTree() *fileTree { return &fileTree{inodes: map[uint64]*inode{}, mayFreeSpace: true} }

// apply carries out a record, or reports errCorrupt and changes nothing.
func (t *fileTree) apply(r *record) error {
	var ok bool
	switch r.kind {
	case recordInode:
		ok = t.setInode(r)
	case recordLink:
		ok = t.link(r)
	case recordUnlink:
		ok = t.unlink(r)
	case recordWrite:
		ok = t.write(r)
	case recordResize:
		ok = t.resize(r)
	case recordDrop:
		ok = t.drop(r)
	}
	if !ok {
		return fmt.Errorf("%w: a record of kind %d does not fit inode %d in directory %d",
			errCorrupt, r.kind, r.inode, r.parent)
	}
	return nil
}

func (t *fileTree) setInode(r *record) bool {
	if n, ok := t.inodes[r.inode]; ok {
		if n.fileType() != r.attrs.mode&syscall.S_IFMT {
			return false
		}
		n.attributes = r.attrs
		return true
	}
	if r.inode == 0 || r.inode > math.MaxInt64 {
		return false
	}
	n := &inode{attributes: r.attrs, number: r.inode, parent: rootInode, target: r.name, size: uint64(len(r.name))}
	t.inodes[r.inode] = n
	t.lastInode = max(t.lastInode, r.inode)
	t.memoryBytes += inodeBytes + int64(len(n.target))
	return true
}

func validName(name string) bool {
	return name != "" && name != "." && name != ".." && len(name) <= maxNameBytes && !strings.ContainsAny(name, "/\x00")
}

func (t *fileTree) link(r *record) bool {
	dir, n := t.inodes[r.parent], t.inodes[r.inode]
	if dir == nil || n == nil || !dir.isDir() || !validName(r.name) || dir.entries[r.name] != nil {
		return false
	}
	if n.isDir() {
		if n.names > 0 || n.number == rootInode {
			return false
		}
		n.parent = dir.number
		dir.subdirs++
	}
	if dir.entries == nil {
		dir.entries = map[string]*inode{}
	}
	dir.entries[r.name] = n
	n.names++
	touchEntry(dir, n, r.time)
	t.memoryBytes += entryBytes + int64(len(r.name))
	return true
}

func (t *fileTree) unlink(r *record) bool {
	dir := t.inodes[r.parent]
	if dir == nil || dir.entries[r.name] == nil {
		return false
	}
	n := dir.entries[r.name]
	if n.isDir() {
		dir.subdirs--
	}
	delete(dir.entries, r.name)
	n.names--
	t.mayFreeSpace = true
	touchEntry(dir, n, r.time)
	t.memoryBytes -= entryBytes + int64(len(r.name))
	return true
}

// touchEntry sets the timestamps that change when n gains or loses a name in dir.
func touchEntry(dir, n *inode, time int64) {
	dir.touch(time)
	if time != 0 {
		n.ctime = time
	}
}

// regularFile returns the inode if it is a regular file, and else nil.
func (t *fileTree) regularFile(number uint64) *inode {
	n := t.inodes[number]
	if n == nil || n.fileType() != syscall.S_IFREG {
		return nil
	}
	return n
}

func (t *fileTree) noteFreed(bytes int64) {
	t.freedBytes += bytes
	t.mayFreeSpace = t.mayFreeSpace || bytes > 0
}

func (t *fileTree) setExtents(n *inode, extents extentList) {
	t.memoryBytes += extentBytes * int64(len(extents)-len(n.extents))
	n.extents = extents
}

func (t *fileTree) write(r *record) bool {
	n, e := t.regularFile(r.inode), r.extent
	if n == nil || e.length == 0 || e.offset > maxFileBytes || e.end() > maxFileBytes ||
		e.length > math.MaxUint32-e.position {
		return false
	}
	if r.time != 0 {
		t.noteFreed(n.extents.bytesWithin(e.offset, e.end()))
	}
	t.setExtents(n, n.extents.write(e))
	n.size = max(n.size, e.end())
	n.touch(r.time)
	return true
}

func (t *fileTree) resize(r *record) bool {
	n := t.regularFile(r.inode)
	if n == nil || r.size > maxFileBytes {
		return false
	}
	t.noteFreed(n.extents.bytesWithin(r.size, math.MaxUint64))
	t.setExtents(n, n.extents.truncate(r.size))
	n.size = r.size
	return true
}

func (t *fileTree) drop(r *record) bool {
	n := t.inodes[r.inode]
	if n == nil || !n.isOrphan() || len(n.entries) > 0 {
		return false
	}
	t.noteFreed(n.extents.bytesWithin(0, math.MaxUint64))
	t.setExtents(n, nil)
	t.memoryBytes -= inodeBytes + int64(len(n.target))
	delete(t.inodes, r.inode)
	return true
}

func (n *inode) isOrphan() bool { return n.names == 0 && n.number != rootInode }

// encode returns records that rebuild the tree. Orphans are included, because later records may refer to them.
func (t *fileTree) encode() []byte {
	var e recordEncoder
	for _, n := range t.inodes {
		e.add(record{kind: recordInode, inode: n.number, attrs: n.attributes, name: n.target})
		if n.fileType() == syscall.S_IFREG {
			e.add(record{kind: recordResize, inode: n.number, size: n.size})
		}
		for _, part := range n.extents {
			e.add(record{kind: recordWrite, inode: n.number, extent: part})
		}
	}
	for _, dir := range t.inodes {
		for name, n := range dir.entries {
			e.add(record{kind: recordLink, parent: dir.number, name: name, inode: n.number})
		}
	}
	return e.bytes
}

// liveBytes returns, for each object that the tree refers to, how many of its bytes are content of a file.
func (t *fileTree) liveBytes() map[objectID]int64 {
	live := map[objectID]int64{}
	for _, n := range t.inodes {
		for _, e := range n.extents {
			live[e.object] += int64(e.length)
		}
	}
	return live
}
