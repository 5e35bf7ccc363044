package volume

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"maps"
	"slices"
	"time"

	"grange/internal/apps/lease"
)

const (
	dailySnapshotsKept = 7
	// dailyCheckInterval is how often the holder looks whether today's snapshot exists.
	dailyCheckInterval = 10 * time.Minute
	// minDailyInterval is measured on the monotonic clock, so that a date that jumps cannot push out the older snapshots.
	minDailyInterval = 20 * time.Hour
)

var errNoSnapshots = errors.New("snapshots need a start of the program after the cluster's upgrade was finished")

// volumeSnapshot is a snapshot as its holder knows it. The tree itself stays in the bucket.
type volumeSnapshot struct {
	lease.Snapshot
	// size is that of the object, and 0 while it is being stored.
	size int64
	// pins are the objects that the snapshot's files refer to, which the cleaner keeps.
	pins []objectID
}

// encodeSnapshot returns an object whose content is the tree as a checkpoint, and whose records are the pins. So a
// mount reads only its end.
func encodeSnapshot(s *volumeSnapshot, tree []byte) []byte {
	var pins recordEncoder
	for i := range s.pins {
		pins.unsigned((*uint64)(&s.pins[i]))
	}
	return encodeObject(objectID(s.Number), encodeObject(objectID(s.Number), nil, tree), pins.bytes)
}

// readPins reads what a snapshot refers to. It also returns where the snapshot's tree ends.
func (v *logVolume) readPins(ctx context.Context, s *volumeSnapshot) (pins []objectID, treeEnd int64, err error) {
	encoded, _, err := v.readTail(ctx, s.Key(), objectID(s.Number), s.size)
	if err != nil {
		return nil, 0, err
	}
	for d := (recordDecoder{rest: encoded}); len(d.rest) > 0; {
		var id objectID
		d.unsigned((*uint64)(&id))
		if d.malformed {
			return nil, 0, fmt.Errorf("%w: malformed list of objects", errCorrupt)
		}
		pins = append(pins, id)
	}
	return pins, s.size - footerBytes - int64(len(encoded)), nil
}

// loadSnapshots reads the pins of all snapshots. A damaged one keeps every present object until it is deleted.
func (v *logVolume) loadSnapshots(ctx context.Context) error {
	err := inParallel(v.snapshots, func(s *volumeSnapshot) (err error) {
		s.pins, _, err = v.readPins(ctx, s)
		if !isDamage(err) {
			return err
		}
		v.log.LogAttrs(ctx, slog.LevelError, "a snapshot is damaged, and holds space until it is deleted",
			slog.String("snapshot", s.Name), slog.Any("error", err))
		s.pins = slices.Collect(maps.Keys(v.objects))
		return nil
	})
	for _, s := range v.snapshots {
		for _, id := range s.pins {
			v.noteNumber(id)
		}
	}
	return err
}

func (v *logVolume) pinnedLocked(by func(*volumeSnapshot) bool) map[objectID]bool {
	pinned := map[objectID]bool{}
	for _, s := range v.snapshots {
		if !by(s) {
			continue
		}
		for _, id := range s.pins {
			pinned[id] = true
		}
	}
	return pinned
}

func anySnapshot(*volumeSnapshot) bool { return true }

func (v *logVolume) findSnapshot(name string) *volumeSnapshot {
	v.mu.Lock()
	defer v.mu.Unlock()
	i := slices.IndexFunc(v.snapshots, func(s *volumeSnapshot) bool { return s.Name == name })
	if i < 0 {
		return nil
	}
	return v.snapshots[i]
}

func (v *logVolume) listSnapshots() (all []lease.Snapshot) {
	v.mu.Lock()
	defer v.mu.Unlock()
	for _, s := range v.snapshots {
		if s.size > 0 {
			all = append(all, s.Snapshot)
		}
	}
	return all
}

func (v *logVolume) dailySnapshots() []lease.Snapshot {
	return slices.DeleteFunc(v.listSnapshots(), func(s lease.Snapshot) bool { return !s.IsDaily() })
}

// answer takes or deletes a snapshot for an operator or an application.
func (v *logVolume) answer(ctx context.Context, request lease.SnapshotRequest) error {
	switch request.Action {
	case lease.DeleteSnapshot:
		return v.deleteSnapshot(ctx, request.Name)
	case lease.TakeSnapshot:
		if err := lease.ValidSnapshotName(request.Name); err != nil {
			return err
		}
		if v.findSnapshot(request.Name) == nil && len(v.listSnapshots())-len(v.dailySnapshots()) >= lease.MaxSnapshots {
			return fmt.Errorf("the directory has %d snapshots already: delete one first", lease.MaxSnapshots)
		}
		return v.takeSnapshot(ctx, request.Name)
	default:
		return fmt.Errorf("cannot %s a snapshot here", request.Action)
	}
}

// takeSnapshot stores the present tree, unless the name exists. ctx must be that of the running volume: an upload that
// was abandoned could land after the cleaner has deleted what it refers to.
func (v *logVolume) takeSnapshot(ctx context.Context, name string) error {
	if !v.store.isProtected() {
		return errNoSnapshots
	}
	if err := v.snapshotSlot.Acquire(ctx, 1); err != nil {
		return err
	}
	defer v.snapshotSlot.Release(1)
	if v.findSnapshot(name) != nil {
		return nil
	}
	s := &volumeSnapshot{Snapshot: lease.Snapshot{Name: name, Time: time.Unix(time.Now().Unix(), 0).UTC()}}
	state, err := v.captureTree(func(live map[objectID]int64) { // under the lock, or the cleaner could come between
		v.lastSnapshot++
		s.Number = v.lastSnapshot
		s.pins = slices.Sorted(maps.Keys(live))
		v.snapshots = append(v.snapshots, s)
	})
	var object []byte
	if err == nil {
		object = encodeSnapshot(s, state.records)
		err = v.store.create(ctx, s.Key(), object)
	}
	v.mu.Lock()
	defer v.mu.Unlock()
	if err != nil {
		v.forgetSnapshotLocked(s)
		return fmt.Errorf("take the snapshot %s: %w", name, err)
	}
	s.size = int64(len(object))
	v.storedBytes += s.size
	return nil
}

// deleteSnapshot deletes a snapshot if it exists, and has the cleaner free what only that needed.
func (v *logVolume) deleteSnapshot(ctx context.Context, name string) error {
	if err := v.snapshotSlot.Acquire(ctx, 1); err != nil {
		return err
	}
	defer v.snapshotSlot.Release(1)
	s := v.findSnapshot(name)
	if s == nil {
		return nil
	}
	if err := v.store.remove(ctx, s.Key()); err != nil {
		return fmt.Errorf("delete the snapshot %s: %w", name, err)
	}
	v.mu.Lock()
	defer v.mu.Unlock()
	v.forgetSnapshotLocked(s)
	v.tree.mayFreeSpace = true
	v.cleaningWanted = true
	wake(v.wakeCleaner)
	return nil
}

func (v *logVolume) forgetSnapshotLocked(s *volumeSnapshot) {
	v.storedBytes -= s.size
	v.snapshots = slices.DeleteFunc(v.snapshots, func(other *volumeSnapshot) bool { return other == s })
}

// runDailySnapshots takes a snapshot for each date, and keeps the last ones by number. No date decides a deletion.
func (v *logVolume) runDailySnapshots(ctx context.Context) error {
	for pause := dailyCheckInterval; ; {
		select {
		case <-time.After(pause):
		case <-ctx.Done():
			return ctx.Err()
		}
		pause = dailyCheckInterval
		taken, err := v.rotateDailySnapshots(ctx, time.Now())
		if taken {
			pause = minDailyInterval
		}
		if err != nil && ctx.Err() == nil { // the command can run without
			v.log.LogAttrs(ctx, slog.LevelError, "the daily snapshot failed", slog.Any("error", err))
		}
	}
}

func (v *logVolume) rotateDailySnapshots(ctx context.Context, now time.Time) (taken bool, _ error) {
	name := lease.DailyPrefix + now.UTC().Format(time.DateOnly)
	if v.findSnapshot(name) != nil || v.isOverQuota() {
		return false, nil
	}
	if err := v.takeSnapshot(ctx, name); err != nil {
		return false, err
	}
	daily := v.dailySnapshots()
	for _, old := range daily[:max(0, len(daily)-dailySnapshotsKept)] {
		if err := v.deleteSnapshot(ctx, old.Name); err != nil {
			return true, err
		}
	}
	return true, nil
}
