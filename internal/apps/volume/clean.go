package volume

import (
	"cmp"
	"context"
	"fmt"
	"log/slog"
	"maps"
	"slices"
	"time"
)

// maxPacksPerRound bounds the time between two checkpoints while much content is being moved.
const maxPacksPerRound = 16

// fileExtent is an extent with the file that it belongs to.
type fileExtent struct {
	inode uint64
	extent
}

func (v *logVolume) cleaningDueLocked() bool {
	// A large tree makes a large checkpoint, so it waits for up to four times as many segments.
	segments := v.limits.checkpointSegments * uint64(1+3*v.tree.memoryBytes/v.limits.maxTreeBytes)
	// The program's own objects share the quota, and their writes cannot ask for room.
	freed := min(v.limits.cleanFreedBytes, max(v.quota.capacity/8, v.limits.smallObjectBytes))
	return v.committed >= v.lastCheckpoint+segments || v.tree.freedBytes >= freed || v.cleaningWanted
}

// runCleaner bounds the log that the next holder must replay, frees the space of dead content, and follows the quota.
func (v *logVolume) runCleaner(ctx context.Context) error {
	ticker := time.NewTicker(v.limits.cleanInterval)
	defer ticker.Stop()
	for {
		periodic := false
		select {
		case <-v.wakeCleaner:
		case <-time.After(quotaInterval):
		case <-ticker.C:
			periodic = true
		case <-ctx.Done():
			return ctx.Err()
		}
		if err := v.updateCapacity(ctx); err != nil {
			return err
		}
		v.mu.Lock()
		full := v.quota.wantedBytes > 0
		due := v.cleaningDueLocked() || periodic && v.committed > v.lastCheckpoint
		v.mu.Unlock()
		var err error
		if full {
			err = v.reclaim(ctx)
		} else if due {
			err = v.clean(ctx)
		}
		if err != nil {
			return err
		}
	}
}

// clean moves live content into packs, stores a checkpoint, and deletes what the checkpoint does not need. Only one
// call may run at a time: a pack that no record refers to yet would look like garbage to another.
func (v *logVolume) clean(ctx context.Context) error {
	for _, extents := range v.planPacks() {
		if err := v.writePack(ctx, extents); err != nil {
			return fmt.Errorf("compact: %w", err)
		}
	}
	garbage, err := v.writeCheckpoint(ctx)
	if err != nil {
		return fmt.Errorf("store a checkpoint: %w", err)
	}
	return inParallel(garbage, func(id objectID) error {
		if err := v.store.remove(ctx, id.key()); err != nil {
			return fmt.Errorf("delete an unused object: %w", err)
		}
		v.mu.Lock()
		defer v.mu.Unlock()
		v.storedBytes -= v.objects[id]
		delete(v.objects, id)
		return nil
	})
}

// sparseObjectsLocked returns the objects to compact: those that are small, or more than half dead. Near the quota it
// leaves out those that a snapshot would keep anyway.
func (v *logVolume) sparseObjectsLocked(live map[objectID]int64) (sparse []objectID) {
	pinned := v.pinnedLocked(anySnapshot)
	var growth int64
	for _, id := range slices.Sorted(maps.Keys(live)) {
		size, stored := v.objects[id]
		if !stored || v.unreadable[id] || size >= v.limits.smallObjectBytes && 2*live[id] >= size {
			continue
		}
		if pinned[id] {
			if v.shortfallLocked(growth+live[id]) > 0 {
				continue
			}
			growth += live[id]
		}
		sparse = append(sparse, id)
	}
	return sparse
}

// emptiestObjectsLocked returns the objects whose compaction makes room for the waiting writes at the least cost.
func (v *logVolume) emptiestObjectsLocked(live map[objectID]int64) []objectID {
	pinned := v.pinnedLocked(anySnapshot)
	wanted := v.shortfallLocked(v.quota.wantedBytes)
	var candidates []objectID
	for id, size := range v.objects {
		switch {
		case pinned[id]:
		case live[id] == 0:
			wanted -= size
		case !v.unreadable[id] && isWorthCompacting(size, live[id]):
			candidates = append(candidates, id)
		}
	}
	slices.SortFunc(candidates, func(a, b objectID) int {
		return cmp.Or(cmp.Compare(live[a]*v.objects[b], live[b]*v.objects[a]), cmp.Compare(a, b))
	})
	for i, id := range candidates {
		dead := v.objects[id] - live[id]
		isCheap := 4*dead >= v.objects[id] // then some more room is made, for the writes that follow
		if wanted <= 0 && !isCheap || wanted <= -v.limits.packBytes {
			return candidates[:i]
		}
		wanted -= dead
	}
	return candidates
}

// planPacks returns the extents of each pack to write.
func (v *logVolume) planPacks() [][]fileExtent {
	v.mu.Lock()
	defer v.mu.Unlock()
	v.tree.freedBytes = 0
	v.cleaningWanted = false
	live := v.tree.liveBytes()
	choose := v.sparseObjectsLocked
	if v.quota.wantedBytes > 0 {
		choose = v.emptiestObjectsLocked
	}
	packOf := map[objectID]int{}
	var packSizes []int64
	for _, id := range choose(live) {
		if len(packSizes) == 0 || packSizes[len(packSizes)-1]+live[id] > v.limits.packBytes {
			if len(packSizes) == maxPacksPerRound {
				v.cleaningWanted = true // another round follows
				break
			}
			packSizes = append(packSizes, 0)
		}
		packOf[id] = len(packSizes) - 1
		packSizes[packOf[id]] += live[id]
	}
	packs := make([][]fileExtent, len(packSizes))
	for _, n := range v.tree.inodes {
		for _, e := range n.extents {
			if i, ok := packOf[e.object]; ok {
				packs[i] = append(packs[i], fileExtent{n.number, e})
			}
		}
	}
	return packs
}

// writePack copies extents into a new pack, file by file, and points the files to it.
func (v *logVolume) writePack(ctx context.Context, extents []fileExtent) error {
	slices.SortFunc(extents, func(a, b fileExtent) int {
		return cmp.Or(cmp.Compare(a.inode, b.inode), cmp.Compare(a.offset, b.offset))
	})
	content, failures := v.readExtents(ctx, extents)
	if len(failures) > 0 && ctx.Err() != nil {
		return ctx.Err()
	}
	for id, err := range failures { // the content stays where it is
		v.log.LogAttrs(ctx, slog.LevelError, "cannot compact a part of the directory", slog.Any("error", err))
		v.unreadable[id] = true
	}
	if len(failures) > 0 {
		extents = slices.DeleteFunc(extents, func(e fileExtent) bool { return v.unreadable[e.object] })
		return v.writePack(ctx, extents)
	}
	if len(extents) == 0 {
		return nil
	}
	v.lastPack++ // only the cleaner uses it
	id := newObjectID(packObject, v.lastPack)
	if err := v.storeObject(ctx, id, content, nil); err != nil {
		return err
	}
	v.mu.Lock()
	defer v.mu.Unlock()
	var position uint32
	for _, e := range extents {
		v.relocateLocked(e, id, position)
		position += e.length
	}
	return nil
}

// readExtents returns the content of extents, one after the other.
func (v *logVolume) readExtents(ctx context.Context, extents []fileExtent) ([]byte, map[objectID]error) {
	size := 0
	for _, e := range extents {
		size += int(e.length)
	}
	content := make([]byte, size)
	reads := make([]rangeRead, len(extents))
	rest := content
	for i, e := range extents {
		reads[i] = rangeRead{e.objectRange(), rest[:e.length]}
		rest = rest[e.length:]
	}
	plan := new(readPlan)
	plan.addFetches(v.serveFromCache(plan, reads), new(2*v.limits.packBytes))
	return content, v.fetch(ctx, plan)
}

// relocateLocked points a file to the copy of an extent at position in a pack, except where the file has changed since.
func (v *logVolume) relocateLocked(old fileExtent, pack objectID, position uint32) {
	n := v.tree.inodes[old.inode]
	if n == nil {
		return
	}
	for _, e := range n.extents.within(old.offset, old.end()) {
		if e != old.clip(e.offset, e.end()) {
			continue
		}
		e.object = pack
		e.position = position + uint32(e.offset-old.offset)
		v.changeLocked(record{kind: recordWrite, inode: old.inode, extent: e})
	}
}

// writeCheckpoint stores the present tree, and returns the objects that neither it, nor a later record, nor a snapshot
// refers to.
func (v *logVolume) writeCheckpoint(ctx context.Context) (garbage []objectID, err error) {
	state, err := v.captureTree(nil)
	if err != nil {
		return nil, err
	}
	if err := v.storeCheckpoint(ctx, state.segment, state.records); err != nil {
		return nil, err
	}
	v.mu.Lock()
	defer v.mu.Unlock()
	v.lastCheckpoint = state.segment
	// New records refer only to their own segment or to a pack of a later round, so what is dead stays dead. A snapshot
	// that is taken later has the tree of then.
	checkpoint := newObjectID(checkpointObject, state.segment)
	pinned := v.pinnedLocked(anySnapshot)
	for id := range v.objects {
		original := id.original()
		isLater := original.kind() == segmentObject && original.number() > state.segment
		if original != checkpoint && !isLater && state.live[id] == 0 && !pinned[id] {
			garbage = append(garbage, id)
		}
	}
	return garbage, nil
}

// storeCheckpoint stores a checkpoint and its copy, as far as they do not exist.
func (v *logVolume) storeCheckpoint(ctx context.Context, number uint64, records []byte) error {
	id := newObjectID(checkpointObject, number)
	v.mu.Lock()
	_, isStored := v.objects[id]
	_, isCopied := v.objects[copyOf(id)]
	v.mu.Unlock()
	if !isStored {
		if err := v.storeObject(ctx, id, nil, records); err != nil {
			return err
		}
	}
	if isCopied || !v.store.isProtected() {
		return nil
	}
	var copies recordCopies
	copies.add(id, records)
	return v.storeCopies(ctx, &copies)
}

// treeState is the tree as it is after a segment.
type treeState struct {
	segment uint64
	records []byte
	live    map[objectID]int64
}

// captureTree returns the present tree once its last segment is stored. captured, if not nil, is called under the lock.
func (v *logVolume) captureTree(captured func(live map[objectID]int64)) (treeState, error) {
	v.mu.Lock()
	defer v.mu.Unlock()
	if v.failure != nil {
		return treeState{}, v.failure
	}
	v.sealLocked()
	state := treeState{segment: v.lastChangeLocked(), records: v.tree.encode(), live: v.tree.liveBytes()}
	if captured != nil {
		captured(state.live)
	}
	return state, v.flushLocked()
}
