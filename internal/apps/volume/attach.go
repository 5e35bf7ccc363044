//go:build linux

package volume

import (
	"context"
	"errors"
	"fmt"

	"grange/internal/apps/lease"
	"grange/internal/apps/runner"
)

// Attach returns a runner's hook that mounts the volume of each grant. The grant supplies the bucket and the owner.
// The runner also needs [Unmounted] as its option Directory.
func Attach(options MountOptions) func(context.Context, runner.Grant) (*runner.Attachment, error) {
	return func(ctx context.Context, grant runner.Grant) (*runner.Attachment, error) {
		o := options
		o.UID = grant.UID
		o.GID = grant.GID
		o.Bucket = BucketOf(grant)
		m, err := Mount(ctx, o)
		if err != nil {
			return nil, err
		}
		return m.Attachment(), nil
	}
}

// Attachment hands the volume to a runner, which unmounts it.
func (m *MountedVolume) Attachment() *runner.Attachment {
	return &runner.Attachment{
		Env: []string{"GRANGE_RUN_DIR=" + m.givenPath}, Failed: m.Failed(), Interrupt: m.Interrupt, Detach: m.detach,
		Sync: m.Sync,
		Snapshot: func(ctx context.Context, request lease.SnapshotRequest) error {
			return m.await(ctx, func(life context.Context) error { return m.volume.answer(life, request) })
		},
	}
}

// detach stores the last changes if the lease is still held, and unmounts in any case.
func (m *MountedVolume) detach(ctx context.Context, held bool) error {
	var err error
	if held {
		err = m.Flush(ctx)
	} else if m.volume.hasPendingChanges() {
		err = fmt.Errorf("the last unsynced changes in %s are not stored: the lease is lost", m.path)
	}
	return errors.Join(err, m.Unmount())
}

// Snapshot stores the directory's present state under a name, as a power cut after an fsync would leave it. It does
// nothing if the name exists. If ctx ends first, the snapshot may still be taken.
func (m *MountedVolume) Snapshot(ctx context.Context, name string) error {
	request := lease.SnapshotRequest{Action: lease.TakeSnapshot, Name: name}
	return m.await(ctx, func(life context.Context) error { return m.volume.answer(life, request) })
}

// DeleteSnapshot deletes a snapshot if it exists. If ctx ends first, it may still be deleted.
func (m *MountedVolume) DeleteSnapshot(ctx context.Context, name string) error {
	return m.await(ctx, func(life context.Context) error { return m.volume.deleteSnapshot(life, name) })
}

// Snapshots lists the snapshots, oldest first.
func (m *MountedVolume) Snapshots() []lease.Snapshot { return m.volume.listSnapshots() }
