package volume

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"sync"
	"time"

	"golang.org/x/sync/errgroup"
	"golang.org/x/sync/semaphore"

	"grange/internal/lib/lru"
	"grange/internal/lib/panics"
)

// errStopped is the failure of a volume that was stopped on purpose.
var errStopped = errors.New("the directory was unmounted")

// volumeLimits are the sizes and times of a volume. Tests make them small.
type volumeLimits struct {
	commitDelay time.Duration // how long a change waits for others to share its segment, unless it is synced
	maxLag      time.Duration // changes wait while an uncommitted one is older than this

	segmentBytes int // a segment is sealed at this size
	// Changes wait while more is uncommitted than the store takes in twice maxLag, within these bounds.
	minPendingBytes, maxPendingBytes int
	maxTreeBytes                     int64 // the tree does not grow beyond this estimate of its memory

	packBytes          int64 // the content of one pack
	smallObjectBytes   int64 // smaller objects are merged into packs
	checkpointSegments uint64
	cleanFreedBytes    int64         // the cleaner runs when this much content was overwritten or deleted
	cleanInterval      time.Duration // and after this time if anything changed
}

var defaultLimits = volumeLimits{
	commitDelay:        100 * time.Millisecond,
	maxLag:             2 * time.Second,
	segmentBytes:       4 << 20,
	minPendingBytes:    2 << 20,
	maxPendingBytes:    16 << 20,
	maxTreeBytes:       256 << 20,
	packBytes:          8 << 20,
	smallObjectBytes:   512 << 10,
	checkpointSegments: 512,
	cleanFreedBytes:    256 << 20,
	cleanInterval:      time.Hour,
}

// logSegment is a segment that is not committed yet.
type logSegment struct {
	number  uint64
	content []byte
	records recordEncoder
	since   time.Time // of its first record
}

func (s *logSegment) id() objectID { return newObjectID(segmentObject, s.number) }
func (s *logSegment) size() int    { return len(s.content) + len(s.records.bytes) }

// logVolume is an open volume: its tree, and the log that makes changes of the tree durable.
type logVolume struct {
	store  objectStore
	limits volumeLimits
	log    *slog.Logger

	cache     lru.Cache[objectID, []*rangeFetch]
	readSlots *semaphore.Weighted
	// One snapshot is taken or deleted at a time, and one copy of segments stored.
	snapshotSlot, copySlot *semaphore.Weighted
	// What openVolume has found: lease.NewDirectoryObject, and records that only their copy still has.
	mayCreate, hasDamagedRecords bool
	// unreadable are the objects that the cleaner has failed to read. Only the cleaner uses it.
	unreadable map[objectID]bool

	wakeCommitter chan struct{}
	wakeCleaner   chan struct{}
	wakeCopier    chan struct{}

	mu sync.Mutex
	// progress is signalled when committed, quota.reclaims, refusing or failure changes.
	progress sync.Cond
	tree     *fileTree
	// objects has the size of each stored object.
	objects     map[objectID]int64
	snapshots   []*volumeSnapshot // by number
	storedBytes int64             // of objects and snapshots
	quota       quotaState
	readAhead   readAheadState
	uncopied    recordCopies
	// pending are the segments after committed, in order. The last one is open, and all others are sealed.
	pending        []*logSegment
	pendingLimit   int    // bytes; follows the speed of the store
	committed      uint64 // the number of the last stored segment
	syncWanted     uint64 // the number of the last segment that somebody waits for
	lastCheckpoint uint64
	lastPack       uint64
	lastSnapshot   uint64
	cleaningWanted bool  // whatever the counts say
	refusing       bool  // requests fail, but what was accepted is still committed
	failure        error // once set, nothing more is stored
}

func newLogVolume(store objectStore, limits volumeLimits, log *slog.Logger) *logVolume {
	v := &logVolume{
		store: store, limits: limits, log: log, tree: newFileTree(),
		objects: map[objectID]int64{}, unreadable: map[objectID]bool{},
		pendingLimit: limits.minPendingBytes, quota: quotaState{capacity: unlimited},
		cache:         lru.Cache[objectID, []*rangeFetch]{MaxCost: maxCacheBytes, Cost: cacheCost},
		readSlots:     semaphore.NewWeighted(parallelRequests),
		snapshotSlot:  semaphore.NewWeighted(1),
		copySlot:      semaphore.NewWeighted(1),
		wakeCommitter: make(chan struct{}, 1),
		wakeCleaner:   make(chan struct{}, 1),
		wakeCopier:    make(chan struct{}, 1),
	}
	v.progress.L = &v.mu
	return v
}

func wake(worker chan<- struct{}) {
	select {
	case worker <- struct{}{}:
	default:
	}
}

// run commits and cleans until ctx ends or the volume fails, and returns the failure.
func (v *logVolume) run(ctx context.Context) error {
	if !v.store.isProtected() {
		return v.runLoops(ctx, v.runCommitter, v.runCleaner)
	}
	return v.runLoops(ctx, v.runCommitter, v.runCleaner, v.runCopier, v.runDailySnapshots)
}

func (v *logVolume) runLoops(ctx context.Context, loops ...func(context.Context) error) error {
	group, ctx := errgroup.WithContext(ctx)
	for _, loop := range loops {
		group.Go(func() error {
			err := panics.Do("directory", func() error { return loop(ctx) })
			if ctx.Err() != nil {
				err = errStopped
			}
			return v.fail(err)
		})
	}
	return group.Wait()
}

// fail ends the storing of changes, and returns the first failure. Changes and syncs then wait until refuseRequests
// instead of failing, because some programs acknowledge a write without looking at its error.
func (v *logVolume) fail(err error) error {
	v.mu.Lock()
	defer v.mu.Unlock()
	v.failLocked(err)
	return v.failure
}

func (v *logVolume) failLocked(err error) {
	if v.failure == nil {
		v.failure = err
	}
	v.progress.Broadcast()
	wake(v.wakeCommitter)
}

// refuseRequests makes waiting and later requests fail.
func (v *logVolume) refuseRequests() {
	v.mu.Lock()
	defer v.mu.Unlock()
	v.refusing = true
	v.progress.Broadcast()
}

func (v *logVolume) openSegmentLocked() *logSegment { return v.pending[len(v.pending)-1] }

// admitLocked waits until the log has room for a change, and reports whether the change may be made. It may release
// the lock, so it comes before any look at the tree.
func (v *logVolume) admitLocked() bool {
	for !v.refusing && (v.failure != nil || v.congestedLocked()) {
		v.progress.Wait()
	}
	return !v.refusing
}

func (v *logVolume) congestedLocked() bool {
	size := v.pendingBytesLocked()
	return size >= v.pendingLimit || size > 0 && time.Since(v.pending[0].since) > v.limits.maxLag
}

func (v *logVolume) pendingBytesLocked() (size int) {
	for _, segment := range v.pending {
		size += segment.size()
	}
	return size
}

func (v *logVolume) hasPendingChanges() bool {
	v.mu.Lock()
	defer v.mu.Unlock()
	return v.pendingBytesLocked() > 0
}

// changeLocked applies records to the tree and logs them. They go into one segment, so they are stored all or none.
func (v *logVolume) changeLocked(records ...record) {
	segment := v.openSegmentLocked()
	if segment.since.IsZero() {
		segment.since = time.Now()
		wake(v.wakeCommitter)
	}
	for i := range records {
		if err := v.tree.apply(&records[i]); err != nil {
			v.failLocked(err) // before the lock is released, so that half a change is never stored
			panic(err)
		}
		segment.records.add(records[i])
	}
	if segment.size() >= min(v.limits.segmentBytes, v.pendingLimit/2) {
		v.sealLocked()
	}
}

// writeLocked logs a write of data, which must not be empty, to a regular file.
func (v *logVolume) writeLocked(number, offset uint64, data []byte) {
	segment := v.openSegmentLocked()
	e := extent{offset: offset, object: segment.id(), position: uint32(len(segment.content)), length: uint32(len(data))}
	segment.content = append(segment.content, data...)
	v.changeLocked(record{kind: recordWrite, inode: number, extent: e, time: time.Now().UnixNano()})
}

// lastChangeLocked returns the number of the segment that holds the latest change.
func (v *logVolume) lastChangeLocked() uint64 {
	segment := v.openSegmentLocked()
	if segment.size() == 0 {
		return segment.number - 1
	}
	return segment.number
}

// sealLocked closes the open segment unless it is empty.
func (v *logVolume) sealLocked() {
	segment := v.openSegmentLocked()
	if segment.size() > 0 {
		v.pending = append(v.pending, &logSegment{number: segment.number + 1})
		wake(v.wakeCommitter)
	}
}

// requestCommitLocked has all changes so far stored without delay, and returns the number of their last segment.
func (v *logVolume) requestCommitLocked() uint64 {
	v.syncWanted = v.lastChangeLocked()
	wake(v.wakeCommitter)
	return v.syncWanted
}

// syncLocked is fsync. It waits until all changes so far are stored, or reports false when requests are refused.
func (v *logVolume) syncLocked() bool {
	number := v.requestCommitLocked()
	for !v.refusing && (v.committed < number || v.failure != nil) {
		v.progress.Wait()
	}
	return !v.refusing
}

// flush stores all changes so far, even while requests are refused, or returns the volume's failure.
func (v *logVolume) flush() error {
	v.mu.Lock()
	defer v.mu.Unlock()
	return v.flushLocked()
}

func (v *logVolume) flushLocked() error {
	number := v.requestCommitLocked()
	for v.committed < number {
		if v.failure != nil {
			return v.failure
		}
		v.progress.Wait()
	}
	return nil
}

// runCommitter stores the segments in order. One PUT at a time leaves no gap in the log after a crash.
func (v *logVolume) runCommitter(ctx context.Context) error {
	for {
		segment, due, err := v.nextSegment()
		if err != nil {
			return err
		}
		if segment == nil {
			select {
			case <-v.wakeCommitter:
			case <-due:
			case <-ctx.Done():
				return ctx.Err()
			}
			continue
		}
		if err := v.commit(ctx, segment); err != nil {
			return err
		}
	}
}

// commit stores the first pending segment, which must be sealed.
func (v *logVolume) commit(ctx context.Context, segment *logSegment) error {
	object := encodeObject(segment.id(), segment.content, segment.records.bytes)
	began := time.Now()
	if err := v.store.create(ctx, segment.id().key(), object); err != nil {
		return fmt.Errorf("store changes: %w", err)
	}
	v.cacheSmallObject(segment.id(), object)
	v.markCommitted(segment, int64(len(object)), time.Since(began))
	return nil
}

// storeObject stores an object other than a segment.
func (v *logVolume) storeObject(ctx context.Context, id objectID, content, records []byte) error {
	object := encodeObject(id, content, records)
	if err := v.store.create(ctx, id.key(), object); err != nil {
		return err
	}
	v.mu.Lock()
	defer v.mu.Unlock()
	v.objects[id] = int64(len(object))
	v.storedBytes += int64(len(object))
	return nil
}

// nextSegment returns the sealed segment to store next. If there is none, due says when the open segment is due.
func (v *logVolume) nextSegment() (segment *logSegment, due <-chan time.Time, err error) {
	v.mu.Lock()
	defer v.mu.Unlock()
	segment = v.pending[0]
	switch {
	case v.failure != nil:
		return nil, nil, v.failure
	case segment.size() == 0:
		return nil, nil, nil
	case len(v.pending) > 1:
		return segment, nil, nil
	}
	delay := v.limits.commitDelay - time.Since(segment.since)
	if delay > 0 && v.syncWanted < segment.number {
		return nil, time.After(delay), nil
	}
	v.sealLocked()
	return segment, nil, nil
}

func (v *logVolume) markCommitted(segment *logSegment, size int64, took time.Duration) {
	v.mu.Lock()
	defer v.mu.Unlock()
	v.objects[segment.id()] = size
	v.storedBytes += size
	v.quota.uncheckedBytes += size
	v.committed = segment.number
	v.keepForCopyLocked(segment.id(), segment.records.bytes)
	// A short backlog keeps fsync and a planned stop short on a slow uplink. A small segment shows only the latency.
	if size >= int64(v.limits.minPendingBytes/4) {
		limit := float64(size) * 2 * float64(v.limits.maxLag) / float64(max(took, 1))
		v.pendingLimit = int(min(max(limit, float64(v.limits.minPendingBytes)), float64(v.limits.maxPendingBytes)))
	}
	v.pending[0] = nil
	v.pending = v.pending[1:]
	v.progress.Broadcast()
	if v.cleaningDueLocked() || v.quota.uncheckedBytes >= int64(v.limits.segmentBytes) {
		wake(v.wakeCleaner)
	}
}
