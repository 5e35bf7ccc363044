package node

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

// drain moves blocks away from disks that are to be taken out, and remembers when one is empty.
func (n *node) drain(ctx context.Context) (worker.Progress, error) {
	more, err := n.blocks.DrainStep(ctx)
	for _, d := range n.blocks.Stats() {
		err = errors.Join(err, n.dir.ChangeDisk(d.Disk.ID, func(r *datadir.DiskRecord) { r.Drained = d.Drained }))
	}
	return worker.Progress{Idle: !more}, err
}

// goOnDraining lets the disks that were being drained before the start give on.
func (n *node) goOnDraining() error {
	for _, r := range n.dir.Identity.Disks {
		diskID, err := disk.ParseID(r.ID)
		if err != nil || !r.Draining {
			continue
		}
		if err := n.blocks.Drain(diskID, true); err != nil && !errors.Is(err, disk.ErrUnknownDisk) {
			return err
		}
	}
	return nil
}

// drainDisk is for adminserver.Options.DrainDisk.
func (n *node) drainDisk(name string, on bool) (admin.Disk, error) {
	for _, d := range n.diskStatus() {
		if d.ID != name && d.Path != name {
			continue
		}
		diskID, err := disk.ParseID(d.ID)
		if err != nil {
			return d, err
		}
		// The first release would not start without a disk that was drained and taken out.
		if err := format.Check(n.members.State().Cluster.Format, format.Four); err != nil && on {
			return d, fmt.Errorf("drain a disk: %w", err)
		}
		if err := n.blocks.Drain(diskID, on); err != nil {
			return d, &admin.Error{Code: admin.Invalid, Message: err.Error()}
		}
		d.Draining, d.Drained = on, false
		return d, n.dir.ChangeDisk(diskID, func(r *datadir.DiskRecord) { r.Draining, r.Drained = on, false })
	}
	return admin.Disk{}, &admin.Error{
		Code:    admin.NotFound,
		Message: fmt.Sprintf("this node has no disk %q: \"grange status\" names them", name),
	}
}
