package node

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"grange/internal/admin"
	"grange/internal/cluster/block/disk"
	"grange/internal/lib/format"
	"grange/internal/lib/worker"
)

// drain moves blocks away from disks that are to be taken out, and remembers when one is empty.
func (n *node) drain(ctx context.Context) (worker.Progress, error) {
	more, err := n.blocks.DrainStep(ctx)
	for _, d := range n.blocks.Stats() {
		err = errors.Join(err, n.dir.changeDisk(d.Disk.ID, func(r *diskRecord) { r.Drained = d.Drained }))
	}
	return worker.Progress{Idle: !more}, err
}

// changeDisk changes what is remembered of a disk, if that is something new.
func (d *dataDir) changeDisk(diskID disk.ID, change func(*diskRecord)) error {
	d.changes.Lock()
	defer d.changes.Unlock()
	i := slices.IndexFunc(d.identity.Disks, func(r diskRecord) bool { return r.ID == diskID.String() })
	if i < 0 {
		return nil // before the end of the first start
	}
	before := d.identity.Disks[i]
	if change(&d.identity.Disks[i]); d.identity.Disks[i] == before {
		return nil
	}
	return d.save()
}

// goOnDraining lets the disks that were being drained before the start give on.
func (n *node) goOnDraining() error {
	for _, r := range n.dir.identity.Disks {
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

// drainDisk is for admin.Options.DrainDisk.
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
		return d, n.dir.changeDisk(diskID, func(r *diskRecord) { r.Draining, r.Drained = on, false })
	}
	return admin.Disk{}, &admin.Error{
		Code:    admin.NotFound,
		Message: fmt.Sprintf("this node has no disk %q: \"grange status\" names them", name),
	}
}
