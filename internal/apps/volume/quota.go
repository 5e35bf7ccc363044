package volume

import (
	"context"
	"fmt"
	"log/slog"
	"math"
	"time"
)

// The volume enforces the bucket's quota itself, and the store lets it exceed that. A write is refused before it is
// accepted, so whatever was accepted can be stored, and deleting and compacting work in a full bucket.

const (
	// unlimited is the capacity, and the free space, of a bucket without a quota.
	unlimited = math.MaxInt64
	// quotaInterval is how often the store is asked for the free space. It is also asked after each segment's worth.
	quotaInterval = 5 * time.Second
	// maxReclaims bounds how often one write waits for the cleaner.
	maxReclaims = 2
)

// quotaState is guarded by logVolume.mu.
type quotaState struct {
	// capacity is how many bytes the volume's objects may have.
	capacity int64
	// uncheckedBytes were committed since the capacity was last updated.
	uncheckedBytes int64
	// wantedBytes is the largest write that waits for the cleaner to make room; 0: none.
	wantedBytes int64
	// reclaims counts how often the cleaner has tried that.
	reclaims uint64
}

// shortfallLocked is how many bytes must be freed before size more fit. It is not positive if they do.
func (v *logVolume) shortfallLocked(size int64) int64 {
	return v.storedBytes + int64(v.pendingBytesLocked()) + size - v.quota.capacity
}

func (v *logVolume) isOverQuota() bool {
	v.mu.Lock()
	defer v.mu.Unlock()
	return v.shortfallLocked(0) > 0
}

// makeRoomLocked reports whether size more bytes fit into the quota. If cleaning may help, it waits for that, and
// releases the lock meanwhile.
func (v *logVolume) makeRoomLocked(size int64) bool {
	for range maxReclaims {
		if v.shortfallLocked(size) <= 0 || !v.tree.mayFreeSpace && v.quota.wantedBytes == 0 {
			break
		}
		v.quota.wantedBytes = max(v.quota.wantedBytes, size)
		wake(v.wakeCleaner)
		for before := v.quota.reclaims; v.quota.reclaims == before && !v.refusing; {
			v.progress.Wait()
		}
	}
	return v.shortfallLocked(size) <= 0
}

// updateCapacity asks the store for the free space. It must not run beside the cleaner.
func (v *logVolume) updateCapacity(ctx context.Context) error {
	v.mu.Lock()
	storedBefore := v.storedBytes
	v.quota.uncheckedBytes = 0
	v.mu.Unlock()
	free, err := v.store.free(ctx)
	if err != nil {
		return fmt.Errorf("ask for the free space: %w", err)
	}
	v.mu.Lock()
	defer v.mu.Unlock()
	if free == unlimited {
		v.quota.capacity = unlimited
		return nil
	}
	// The store may or may not have counted what was on its way meanwhile.
	lowest := free + storedBefore
	highest := free + v.storedBytes + int64(v.pendingBytesLocked())
	v.quota.capacity = min(max(v.quota.capacity, lowest), highest)
	return nil
}

// reclaim makes room for the waiting writes: it compacts, and then deletes daily snapshots, the oldest first.
func (v *logVolume) reclaim(ctx context.Context) error {
	for {
		v.mu.Lock()
		v.tree.mayFreeSpace = false
		v.mu.Unlock()
		if err := v.clean(ctx); err != nil {
			return err
		}
		if err := v.updateCapacity(ctx); err != nil {
			return err
		}
		snapshot, done := v.nextReclaimStep()
		if done {
			return nil
		}
		if snapshot == "" {
			continue
		}
		v.log.LogAttrs(ctx, slog.LevelWarn, "the quota is full: deleting a daily snapshot", slog.String("name", snapshot))
		if err := v.deleteSnapshot(ctx, snapshot); err != nil {
			return err
		}
	}
}

// nextReclaimStep wakes the waiting writes if they fit or nothing more can be freed. Otherwise it may name a snapshot
// to delete before the next round of cleaning.
func (v *logVolume) nextReclaimStep() (snapshot string, done bool) {
	v.mu.Lock()
	defer v.mu.Unlock()
	shortfall := v.shortfallLocked(v.quota.wantedBytes)
	switch {
	case shortfall <= 0:
		v.tree.mayFreeSpace = true // there may be more
	case v.cleaningWanted:
		return "", false
	default:
		oldest, held := v.heldByDailySnapshotsLocked()
		if held >= shortfall {
			return oldest, false
		}
	}
	v.quota.wantedBytes = 0
	v.quota.reclaims++
	v.progress.Broadcast()
	return "", true
}

// heldByDailySnapshotsLocked returns how much content the deletion of all daily snapshots would free.
func (v *logVolume) heldByDailySnapshotsLocked() (oldest string, held int64) {
	isExpendable := func(s *volumeSnapshot) bool { return s.IsDaily() && s.size > 0 }
	kept := v.pinnedLocked(func(s *volumeSnapshot) bool { return !isExpendable(s) })
	live := v.tree.liveBytes()
	for id := range v.pinnedLocked(isExpendable) {
		if !kept[id] && isWorthCompacting(v.objects[id], live[id]) {
			held += v.objects[id] - live[id]
		}
	}
	for _, s := range v.snapshots {
		if isExpendable(s) {
			return s.Name, held
		}
	}
	return "", 0
}

// isWorthCompacting reports whether an object has enough dead content to be rewritten when the quota is full.
func isWorthCompacting(size, live int64) bool { return size-live > size/32 }
