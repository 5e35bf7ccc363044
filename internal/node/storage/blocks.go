package storage

import (
	"cmp"
	"context"
	"errors"
	"io/fs"
	"slices"
	"time"

	"grange/internal/cluster/block/disk"
	"grange/internal/cluster/catalog"
	"grange/internal/cluster/diskspace"
	"grange/internal/cluster/layout"
	"grange/internal/node/config"
	"grange/internal/node/datadir"
)

// BlockOptions are those of OpenBlocks.
type BlockOptions struct {
	Cluster [16]byte
	// QueueBytes bounds the blocks that wait to be written to one directory.
	QueueBytes int64
	Events     disk.Events
}

// OpenBlocks opens the block directories, as soon as their disks have the room that this takes. It follows OpenMeta.
func (l *Local) OpenBlocks(ctx context.Context, b BlockOptions) (err error) {
	expected, err := l.o.Dir.ExpectedDisks()
	if err != nil {
		return err
	}
	o := disk.Options{
		FS: l.Room.FS(l.o.Ended.Done()), Node: l.o.Dir.Node, Cluster: b.Cluster, Expected: expected,
		ReserveBytes: int64(l.o.Config.ReserveSpace), QueueBytes: b.QueueBytes,
		Compression: disk.Compression(l.o.Config.Compression),
		Logger:      l.o.Logger, Events: b.Events,
	}
	for _, d := range l.o.Config.BlockDirs {
		o.Dirs = append(o.Dirs, disk.DirOptions{Path: d.Path, CapacityBytes: int64(d.Capacity)})
	}
	if len(o.Dirs) == 0 {
		o.Dirs = []disk.DirOptions{{Path: l.o.Dir.File(datadir.BlocksName), CapacityBytes: l.roomInTrust()}}
	}
	for i, d := range o.Dirs {
		if err := datadir.MakePrivate(d.Path); err != nil && !errors.Is(err, fs.ErrNotExist) {
			return err
		}
		if err := l.awaitRoom(ctx, d.Path, func() int64 { return blocksToOpen }); err != nil {
			return err
		}
		if diskspace.FileSystemOf(d.Path) == diskspace.FileSystemOf(l.o.Dir.Path) {
			o.Dirs[i].OthersBytes = l.Room.DatabaseReserve()
		}
	}
	if l.Blocks, err = disk.Open(o); err != nil {
		return err
	}
	l.opened.Store(l.Blocks)
	l.o.Later(l.Blocks.Close)
	if err := l.goOnDraining(); err != nil {
		return err
	}
	l.o.Go("block directories", l.Blocks.Run)
	return nil
}

// IsShort tells that a disk keeps its last room.
func (l *Local) IsShort() bool {
	if l.Room.IsFull() {
		return true
	}
	for _, d := range l.Blocks.Stats() {
		if d.State == disk.StateFull {
			return true
		}
	}
	return false
}

// TakesNoContent tells whether this node stores blocks and has no disk that takes more. It may be called while the
// block directories are being opened.
func (l *Local) TakesNoContent() bool {
	blocks := l.opened.Load()
	if blocks == nil {
		return false
	}
	disks := blocks.Stats()
	return len(disks) > 0 && !slices.ContainsFunc(disks, func(d disk.DirStats) bool { return d.State == disk.StateOK })
}

// StoredBytes is how many bytes of blocks this node keeps: a measure for how full partitions are.
func (l *Local) StoredBytes() (total int64) {
	for _, d := range l.Blocks.Stats() {
		total += d.Live
	}
	return total
}

// Capacity is how much the block directories can hold.
func (l *Local) Capacity() (total int64) {
	dirs := l.o.Config.BlockDirs
	if len(dirs) == 0 {
		dirs = []config.BlockDir{{Path: l.o.Dir.Path}}
	}
	for _, d := range dirs {
		total += cmp.Or(int64(d.Capacity), diskspace.FileSystemSize(d.Path))
	}
	return total
}

// Role is the one that the settings propose for this node.
func (l *Local) Role() layout.Role {
	r := layout.Role{Zone: l.o.Config.Zone, Witness: l.o.Config.Witness}
	if !l.o.Config.Witness && !l.o.Config.Gateway { // the capacity of a witness is for copies in trust
		r.Capacity = int64(l.o.Config.Capacity)
		if r.Capacity == 0 {
			r.Capacity = l.Capacity()
		}
	}
	return r
}

// trustShare is the part of its disk, one in so many, that a witness fills with copies in trust unless its settings say
// more or less.
const trustShare = 4

// roomInTrust is how much a witness keeps for homes that are away; 0 on other nodes, whose directories have no such
// bound.
func (l *Local) roomInTrust() int64 {
	if !l.o.Config.Witness {
		return 0
	}
	return cmp.Or(int64(l.o.Config.Capacity), diskspace.FileSystemSize(l.o.Dir.Path)/trustShare)
}

// amplePart is the part of a disk, one in so many, that must be free for copies to stay that others have taken over.
const amplePart = 5

// ExcessDelay is how long this node keeps copies that others have taken over: the layout may change back. With little
// room they go at once.
func (l *Local) ExcessDelay(own catalog.Node) time.Duration {
	if l.IsShort() || own.Witness {
		return 0 // a witness keeps copies in trust, and needs its little room for the next ones
	}
	for _, d := range l.Blocks.Stats() {
		if d.Space.Free < d.Space.Capacity/amplePart {
			return 0
		}
	}
	return l.o.Config.GCGrace
}
