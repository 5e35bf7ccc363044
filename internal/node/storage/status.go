package storage

import (
	"time"

	"grange/internal/admin"
	"grange/internal/cluster/block/disk"
	"grange/internal/cluster/catalog"
	"grange/internal/cluster/diskspace"
	"grange/internal/ops/health"
)

// Disks describes the block directories.
func (l *Local) Disks() []admin.Disk {
	all := []admin.Disk{}
	for _, d := range l.Blocks.Stats() {
		all = append(all, admin.Disk{
			ID: d.Disk.ID.String(), Path: d.Disk.Path, State: string(d.State), Capacity: d.Space.Capacity,
			Used: d.Space.Used, Live: d.Live, Garbage: d.Garbage, Free: d.Space.Free, Segments: d.Segments,
			Draining: d.Draining, Drained: d.Drained,
		})
	}
	return all
}

// Space is how full this node is with content.
func (l *Local) Space(own catalog.Node, now time.Time) admin.NodeSpace {
	s := admin.NodeSpace{Node: l.o.Dir.Node.String(), Disks: l.Capacity()}
	for _, d := range l.Blocks.Stats() {
		s.Used += d.Live
		s.Room += max(0, d.Space.Free-d.Reserve+d.Garbage)
	}
	if given := own.Capacity; given > 0 && given-s.Used < s.Room {
		s.Room, s.Capped = max(0, given-s.Used), true
	}
	s.Full = l.Growth.FullAt(now, s.Used, s.Room)
	return s
}

// Trust is what this node keeps in trust; nil unless it is a witness.
func (l *Local) Trust(own catalog.Node) *admin.Trust {
	if !own.Witness {
		return nil
	}
	out := &admin.Trust{Node: l.o.Dir.Node.String()}
	for _, d := range l.Blocks.Stats() {
		out.Bytes += d.Live
		out.Free += max(d.Space.Free-d.Space.Reserve, 0)
	}
	return out
}

// RoomFindings report disks that are full.
func (l *Local) RoomFindings() []health.Finding {
	space := health.FreeSpace{DataDir: l.o.Dir.Path, Level: l.Room.Level(), NeededBytes: l.Room.Wanted()}
	for _, d := range l.Blocks.Stats() {
		if d.State == disk.StateFull {
			shared := diskspace.FileSystemOf(d.Disk.Path) == diskspace.FileSystemOf(l.o.Dir.Path)
			space.FullDisks = append(space.FullDisks, health.FullDisk{Path: d.Disk.Path, SharesDataDir: shared})
		}
	}
	return health.CheckFreeSpace(space)
}
