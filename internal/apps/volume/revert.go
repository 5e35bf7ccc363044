package volume

import (
	"context"
	"fmt"
	"log/slog"
	"sync"

	"grange/internal/apps/lease"
	"grange/internal/apps/runner"
)

// revert makes a snapshot the directory's present state, with one PUT: a checkpoint after the end of the log. It does
// not read the present state, which may be damaged. The volume must not be open.
func revert(ctx context.Context, store objectStore, log *slog.Logger, name string) error {
	v := newLogVolume(store, defaultLimits, log)
	if err := v.listObjects(ctx); err != nil {
		return err
	}
	s := v.findSnapshot(name)
	if s == nil {
		return fmt.Errorf("there is no snapshot %q", name)
	}
	records, err := v.readSnapshotTree(ctx, s)
	if err != nil {
		return fmt.Errorf("read the snapshot %s: %w", name, err)
	}
	if err := v.loadSnapshots(ctx); err != nil { // for the numbers of segments that are lost
		return err
	}
	if err := v.storeCheckpoint(ctx, v.committed+1, records); err != nil {
		return fmt.Errorf("revert to the snapshot %s: %w", name, err)
	}
	return nil
}

func (v *logVolume) readSnapshotTree(ctx context.Context, s *volumeSnapshot) ([]byte, error) {
	_, treeEnd, err := v.readPins(ctx, s)
	if err != nil {
		return nil, err
	}
	records, _, err := v.readTail(ctx, s.Key(), objectID(s.Number), treeEnd)
	if err != nil {
		return nil, err
	}
	return records, decodeRecords(records, newFileTree().apply)
}

// Unmounted returns a runner's hook that carries out an operator's request while the directory is not mounted.
func Unmounted(log *slog.Logger) func(context.Context, runner.Grant, lease.SnapshotRequest) error {
	return func(ctx context.Context, grant runner.Grant, request lease.SnapshotRequest) error {
		store, err := newS3Bucket(BucketOf(grant), log)
		if err != nil {
			return err
		}
		return answerUnmounted(ctx, store, log, request)
	}
}

func answerUnmounted(ctx context.Context, store objectStore, log *slog.Logger, request lease.SnapshotRequest) error {
	if request.Action != lease.RevertToSnapshot {
		return withVolume(ctx, store, log, func(v *logVolume) error { return v.answer(ctx, request) })
	}
	err := withVolume(ctx, store, log, func(v *logVolume) error { return v.takeSnapshot(ctx, request.Present) })
	if isDamage(err) {
		log.LogAttrs(ctx, slog.LevelWarn, "the directory is too damaged for a snapshot before the revert",
			slog.Any("error", err))
	} else if err != nil {
		return err
	}
	return revert(ctx, store, log, request.Name)
}

// withVolume opens a volume for one call. It runs only the committer and stores all changes, so no request is in
// flight when it returns nil, and the volume may be opened again with the same access key.
func withVolume(ctx context.Context, store objectStore, log *slog.Logger, do func(*logVolume) error) error {
	v, err := openVolume(ctx, store, defaultLimits, log)
	if err != nil {
		return err
	}
	var committer sync.WaitGroup
	defer committer.Wait()
	ctx, stop := context.WithCancel(ctx)
	defer stop()
	committer.Go(func() { _ = v.runLoops(ctx, v.runCommitter) }) // flush reports its failure
	if err := v.flush(); err != nil {
		return err
	}
	return do(v)
}
