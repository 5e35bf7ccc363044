package storage

import (
	"context"
	"errors"
	"fmt"

	"grange/internal/admin"
	"grange/internal/cluster/block/disk"
	"grange/internal/lib/format"
	"grange/internal/lib/worker"
	"grange/internal/node/datadir"
)

// DrainStep moves blocks away from disks that are to be taken out, and remembers when one is empty.
func (l *Local) DrainStep(ctx context.Context) (worker.Progress, error) {
	more, err := l.Blocks.DrainStep(ctx)
	for _, d := range l.Blocks.Stats() {
		err = errors.Join(err, l.o.Dir.ChangeDisk(d.Disk.ID, func(r *datadir.DiskRecord) { r.Drained = d.Drained }))
	}
	return worker.Progress{Idle: !more}, err
}

// goOnDraining lets the disks that were being drained before the start give on.
func (l *Local) goOnDraining() error {
	for _, r := range l.o.Dir.Identity.Disks {
		diskID, err := disk.ParseID(r.ID)
		if err != nil || !r.Draining {
			continue
		}
		if err := l.Blocks.Drain(diskID, true); err != nil && !errors.Is(err, disk.ErrUnknownDisk) {
			return err
		}
	}
	return nil
}

// DrainDisk is for adminserver.Options.DrainDisk.
func (l *Local) DrainDisk(name string, on bool, clusterFormat uint32) (admin.Disk, error) {
	for _, d := range l.Disks() {
		if d.ID != name && d.Path != name {
			continue
		}
		diskID, err := disk.ParseID(d.ID)
		if err != nil {
			return d, err
		}
		// The first release would not start without a disk that was drained and taken out.
		if err := format.Check(clusterFormat, format.Four); err != nil && on {
			return d, fmt.Errorf("drain a disk: %w", err)
		}
		if err := l.Blocks.Drain(diskID, on); err != nil {
			return d, &admin.Error{Code: admin.Invalid, Message: err.Error()}
		}
		d.Draining, d.Drained = on, false
		return d, l.o.Dir.ChangeDisk(diskID, func(r *datadir.DiskRecord) { r.Draining, r.Drained = on, false })
	}
	return admin.Disk{}, &admin.Error{
		Code:    admin.NotFound,
		Message: fmt.Sprintf("this node has no disk %q: \"grange status\" names them", name),
	}
}
