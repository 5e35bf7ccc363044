package volume

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"path"
	"slices"
	"syscall"
	"time"

	"grange/internal/apps/lease"
)

const (
	// tailBytes is how much of an object's end is read in the hope that it holds all records.
	tailBytes = 16 << 10
	// replayBatch is how many segments' records are in memory at once.
	replayBatch = 64
	// maxDamagedNames is how many damaged files a mount names in the log.
	maxDamagedNames = 100
)

// errMissing reports an object that the directory needs and the bucket lacks.
var errMissing = errors.New("is missing: restore the bucket from a backup")

func missingObject(id objectID) error { return fmt.Errorf("the object %s %w", id.key(), errMissing) }

// isDamage reports whether an error means that an object is lost or unreadable.
func isDamage(err error) bool {
	return errors.Is(err, errCorrupt) || errors.Is(err, errMissing) || errors.Is(err, errNoObject) ||
		hasCode(err, "InternalError") || errors.Is(err, io.ErrUnexpectedEOF)
}

// openVolume reads the newest checkpoint and the log after it. Unless it creates the directory, it writes nothing
// before run is called.
func openVolume(ctx context.Context, store objectStore, limits volumeLimits, log *slog.Logger) (*logVolume, error) {
	v := newLogVolume(store, limits, log)
	if err := v.listObjects(ctx); err != nil {
		return nil, err
	}
	if err := v.loadSnapshots(ctx); err != nil {
		return nil, err
	}
	if err := v.replay(ctx); err != nil {
		return nil, err
	}
	v.pending = []*logSegment{{number: v.committed + 1}}
	if err := v.createIfNew(ctx); err != nil {
		return nil, fmt.Errorf("create the directory: %w", err)
	}
	if err := v.verifyTree(ctx); err != nil {
		return nil, err
	}
	if err := v.updateCapacity(ctx); err != nil {
		return nil, err
	}
	if v.hasDamagedRecords { // a checkpoint after a new segment has two intact copies again
		root := v.tree.inodes[rootInode]
		v.changeLocked(record{kind: recordInode, inode: rootInode, attrs: root.attributes})
		v.cleaningWanted = true
	}
	for _, n := range v.tree.inodes {
		v.dropIfUnusedLocked(n) // files that the last holder had unlinked and not closed
	}
	return v, nil
}

// createIfNew makes the root of a new directory. In a protected bucket that needs the node's permission, which is used
// up before a program can write.
func (v *logVolume) createIfNew(ctx context.Context) error {
	if len(v.objects)+len(v.snapshots) == 0 && (v.mayCreate || !v.store.isProtected()) {
		now := time.Now().UnixNano()
		root := attributes{mode: syscall.S_IFDIR | 0o750, atime: now, mtime: now, ctime: now}
		v.changeLocked(record{kind: recordInode, inode: rootInode, attrs: root})
	}
	if !v.mayCreate {
		return nil
	}
	if v.pending[0].size() > 0 {
		v.sealLocked()
		if err := v.commit(ctx, v.pending[0]); err != nil {
			return err
		}
	}
	return v.store.remove(ctx, lease.NewDirectoryObject)
}

func (v *logVolume) listObjects(ctx context.Context) error {
	sizes, err := v.store.list(ctx, keyPrefix)
	if err != nil {
		return err
	}
	for key, size := range sizes {
		id, isObject := parseObjectKey(key)
		snapshot, isSnapshot := lease.ParseSnapshotKey(key)
		switch {
		case isObject:
			v.objects[id] = size
			v.noteNumber(id.original())
		case isSnapshot:
			v.snapshots = append(v.snapshots, &volumeSnapshot{Snapshot: snapshot, size: max(size, 1)})
			v.lastSnapshot = max(v.lastSnapshot, snapshot.Number)
		case key == lease.NewDirectoryObject:
			v.mayCreate = true
		default:
			return fmt.Errorf("the object %q is no part of a directory: move it elsewhere, or upgrade Grange", key)
		}
		v.storedBytes += size
	}
	slices.SortFunc(v.snapshots, func(a, b *volumeSnapshot) int { return cmp.Compare(a.Number, b.Number) })
	return nil
}

// noteNumber notes that an object has existed, so that its number is never given again, even if it is lost.
func (v *logVolume) noteNumber(id objectID) {
	switch id.kind() {
	case segmentObject:
		v.committed = max(v.committed, id.number())
	case packObject:
		v.lastPack = max(v.lastPack, id.number())
	case checkpointObject:
		v.lastCheckpoint = max(v.lastCheckpoint, id.number())
		v.committed = max(v.committed, id.number())
	case copyObject:
	}
}

// replayedObject is a checkpoint or a segment with its records.
type replayedObject struct {
	id       objectID
	records  []byte
	fromCopy bool
}

func (v *logVolume) replay(ctx context.Context) error {
	var batch []*replayedObject
	for number := max(v.lastCheckpoint, 1); number <= v.committed; number++ {
		id := newObjectID(segmentObject, number)
		if number == v.lastCheckpoint {
			id = newObjectID(checkpointObject, number)
		}
		if _, ok := v.objects[id]; !ok && v.findCopy(id) == 0 {
			return missingObject(id)
		}
		batch = append(batch, &replayedObject{id: id})
		if len(batch) < replayBatch && number < v.committed {
			continue
		}
		if err := v.replayObjects(ctx, batch); err != nil {
			return err
		}
		batch = nil
	}
	return nil
}

func (v *logVolume) replayObjects(ctx context.Context, batch []*replayedObject) error {
	if err := inParallel(batch, func(o *replayedObject) error { return v.readOriginalOrCopy(ctx, o) }); err != nil {
		return err
	}
	var lastCopied uint64
	for id := range v.objects {
		if id.kind() == copyObject {
			lastCopied = max(lastCopied, id.original().number())
		}
	}
	for _, o := range batch {
		if err := decodeRecords(o.records, v.tree.apply); err != nil {
			return fmt.Errorf("replay %s: %w", o.id.key(), err)
		}
		if o.id.kind() == segmentObject && o.id.number() > lastCopied {
			v.keepForCopyLocked(o.id, o.records)
		}
		v.hasDamagedRecords = v.hasDamagedRecords || o.fromCopy
	}
	return nil
}

func (v *logVolume) readOriginalOrCopy(ctx context.Context, o *replayedObject) (err error) {
	o.records, err = v.readRecords(ctx, o.id)
	if isDamage(err) {
		records, copyErr := v.readCopy(ctx, o.id)
		if copyErr == nil {
			v.log.LogAttrs(ctx, slog.LevelWarn, "an object of the directory is damaged: using the copy of its records",
				slog.String("object", o.id.key()), slog.Any("error", err))
			o.records = records
			o.fromCopy = true
			return nil
		}
		if !isDamage(copyErr) {
			err = copyErr
		}
	}
	if err != nil {
		return fmt.Errorf("read %s: %w", o.id.key(), err)
	}
	return nil
}

func (v *logVolume) readRecords(ctx context.Context, id objectID) ([]byte, error) {
	size, ok := v.objects[id]
	if !ok {
		return nil, missingObject(id)
	}
	records, tail, err := v.readTail(ctx, id.key(), id, size)
	if err == nil && int64(len(tail)) == size {
		v.cacheSmallObject(id, tail)
	}
	return records, err
}

// readTail returns the verified records before the footer that ends at size, and the bytes of its first request.
func (v *logVolume) readTail(
	ctx context.Context, key string, id objectID, size int64,
) (records, tail []byte, err error) {
	if size < footerBytes {
		return nil, nil, fmt.Errorf("%w: too short", errCorrupt)
	}
	tail, err = v.store.read(ctx, key, max(0, size-tailBytes), min(size, tailBytes))
	if err != nil {
		return nil, nil, err
	}
	length, checksum, err := decodeFooter(id, tail)
	if err != nil {
		return nil, nil, err
	}
	beforeFooter := tail[:len(tail)-footerBytes]
	switch {
	case length > size-footerBytes:
		return nil, nil, fmt.Errorf("%w: the records are longer than the object", errCorrupt)
	case length <= int64(len(beforeFooter)):
		records = beforeFooter[len(beforeFooter)-int(length):]
	default:
		records, err = v.store.read(ctx, key, size-footerBytes-length, length)
		if err != nil {
			return nil, nil, err
		}
	}
	if recordsChecksum(records) != checksum {
		return nil, nil, fmt.Errorf("%w: wrong checksum", errCorrupt)
	}
	return records, tail, nil
}

// verifyTree refuses a tree without a root, and logs the files whose content the bucket lacks. Reading those fails.
func (v *logVolume) verifyTree(ctx context.Context) error {
	root := v.tree.inodes[rootInode]
	if root == nil || !root.isDir() {
		return missingObject(newObjectID(segmentObject, 1))
	}
	damaged := map[*inode]bool{}
	for _, n := range v.tree.inodes {
		if n.isOrphan() && len(n.entries) > 0 {
			return fmt.Errorf("%w: directory %d has entries and no name", errCorrupt, n.number)
		}
		for _, e := range n.extents {
			if v.isPendingLocked(e.object) || e.object.kind() != segmentObject && e.object.kind() != packObject {
				return fmt.Errorf("%w: file %d refers to %s", errCorrupt, n.number, e.object.key())
			}
			v.noteNumber(e.object)
			if e.objectRange().to > v.objects[e.object] {
				damaged[n] = true
			}
		}
	}
	if len(damaged) > 0 {
		v.log.LogAttrs(ctx, slog.LevelError, "files of the directory have lost content: restore them from a backup",
			slog.Int("count", len(damaged)), slog.Any("files", findNames(root, "", damaged, nil)))
	}
	return nil
}

// findNames appends the paths of wanted files below dir to found, up to maxDamagedNames.
func findNames(dir *inode, dirPath string, wanted map[*inode]bool, found []string) []string {
	for name, n := range dir.entries {
		if wanted[n] && len(found) < maxDamagedNames {
			found = append(found, path.Join(dirPath, name))
		}
		if n.isDir() {
			found = findNames(n, path.Join(dirPath, name), wanted, found)
		}
	}
	return found
}

// dropIfUnusedLocked frees an inode that has no name and is not open.
func (v *logVolume) dropIfUnusedLocked(n *inode) {
	if n.isOrphan() && n.lookups == 0 {
		v.changeLocked(record{kind: recordDrop, inode: n.number})
	}
}
