// Package diskspace keeps full disks from stopping a cluster. A [Monitor] watches the disk that holds a node's
// metadata, a [Cluster] exchanges its level with the other nodes and decides when writes are refused, and [Growth]
// forecasts when the block directories will be full.
package diskspace

import (
	"context"
	"log/slog"
	"path/filepath"
	"sync"
	"sync/atomic"
	"time"

	"github.com/cockroachdb/pebble/v2/vfs"
	"github.com/dustin/go-humanize"

	"grange/internal/lib/ballast"
	"grange/internal/lib/cadence"
	"grange/internal/lib/id"
)

const (
	// roomEvery is the time between looks at the free space of the metadata's disk. A look takes a microsecond or two;
	// content that shares the disk comes at hundreds of megabytes a second.
	roomEvery = 50 * time.Millisecond
	roomBytes = 4 << 20 // of writes to the metadata, after which it is looked at sooner
	// IdleInterval is the time between looks while nothing is written.
	IdleInterval = time.Second

	// What the database needs is counted in its tables in memory, of which it holds four at most.
	roomReserve    = 6 // is kept from whatever adds to the metadata, so that deletions can still be recorded
	roomFloor      = 3 // is kept from the log too: enough to start again, when all that is in memory becomes tables
	roomBallast    = 5 // is given up when something else has filled the disk: enough for the same
	roomReserveMax = 1 << 30

	// MinMemTable and memTableShare make the tables smaller on a small disk, and with them all that is kept of it.
	MinMemTable   = 4 << 20
	memTableShare = 64

	// trickleBytes is what a node whose disk is at its floor still takes of the logs: the first words of new leaders.
	// Without them nobody could read while a majority of the disks is full, and then nothing else comes.
	trickleBytes = 1 << 20

	// What was taken of a log lately is on its way to the disk, several times: to the log, to the state, and to tables of
	// both.
	takenTimes = 4
	takenFor   = time.Second
)

// Level is how little room there is for metadata.
type Level int32

// The levels, from the best to the worst.
const (
	Enough Level = iota
	Full         // only the reserve is left: nothing is added, deletions go on
	Halted       // only the floor is left: no command begins here, so that the node can start again
	Deaf         // and the logs of the others have taken what they may: the node does not follow them any more
)

// Monitor watches the free space on the disk that holds the metadata.
type Monitor struct {
	path     string
	reserve  int64 // bytes; 0: a tenth of the disk, within roomReserve tables and roomReserveMax
	MemTable int64
	Ballast  *ballast.File
	log      *slog.Logger
	usage    func(path string) (vfs.DiskUsage, error)

	written  atomic.Int64 // since the last look, in bytes
	looked   atomic.Int64 // time of the last look, in Unix nanoseconds
	free     atomic.Int64 // then
	short    atomic.Int32 // a shortage
	trickled atomic.Int64 // bytes taken of logs since the node halted
	taken    struct {
		mu             sync.Mutex
		since          time.Time
		before, lately int64 // bytes taken of logs, in the last two spans of takenFor
	}
}

// NewMonitor watches the disk that holds path. reserve is the space in bytes that is kept free; 0: the default.
func NewMonitor(path string, reserve int64, memTable uint64, log *slog.Logger) *Monitor {
	return &Monitor{
		path: path, reserve: reserve, MemTable: int64(memTable), log: log, usage: vfs.Default.GetDiskUsage,
		Ballast: ballast.New(filepath.Join(path, ballastName), roomBallast*int64(memTable)),
	}
}

// ballastName is the file that holds reserved space.
const ballastName = "ballast"

// DatabaseReserve is how many bytes block directories on the same disk must leave to the metadata.
func (r *Monitor) DatabaseReserve() int64 { return roomReserve * r.MemTable }

// MemTableFor is the size of the tables in memory for a disk of that size.
func MemTableFor(wanted uint64, total uint64) uint64 {
	return min(wanted, max(MinMemTable, total/memTableShare))
}

// Wrote counts bytes that were written.
func (r *Monitor) Wrote(n int) { r.written.Add(int64(n)) }

// Level tells how little room is left. It looks at the disk every roomEvery, and after roomBytes of writes.
func (r *Monitor) Level() Level {
	now, last := time.Now().UnixNano(), r.looked.Load()
	due := now-last >= int64(roomEvery) || now < last || r.written.Load() >= roomBytes
	if due && r.looked.CompareAndSwap(last, now) {
		r.written.Store(0)
		r.look()
	}
	if s := Level(r.short.Load()); s < Halted || r.trickled.Load() <= trickleBytes {
		return s
	}
	return Deaf
}

// IsFull tells whether only the reserve is left, or less.
func (r *Monitor) IsFull() bool { return r.Level() >= Full }

// IsTight tells whether the reserve is near: what was deleted is then worth some work.
func (r *Monitor) IsTight() bool {
	u, err := r.usage(r.path)
	return err == nil && int64(u.AvailBytes) < 2*r.kept(u)
}

// HasSpace tells whether so many bytes more would leave the reserve alone.
func (r *Monitor) HasSpace(bytes int64) bool {
	u, err := r.usage(r.path)
	return err != nil || int64(u.AvailBytes)-bytes >= r.kept(u)
}

// kept is the size of the reserve.
func (r *Monitor) kept(u vfs.DiskUsage) int64 {
	reserve := r.reserve
	if reserve == 0 {
		reserve = min(int64(u.TotalBytes/10), roomReserveMax)
	}
	return max(reserve, roomReserve*r.MemTable)
}

// Floor is the free space in bytes that the node needs to start again.
func (r *Monitor) Floor() int64 { return roomFloor * r.MemTable }

// takes tells whether the log of a group may grow here by so many bytes. The catalog's always may: it grows little, and
// without it the node could not serve by way of the others.
func (r *Monitor) takes(g id.Group, bytes int) bool {
	switch {
	case g == id.SystemGroup:
		return true
	case r.Level() >= Halted:
		return r.trickled.Add(int64(bytes)) <= trickleBytes
	}
	r.taken.mu.Lock()
	defer r.taken.mu.Unlock()
	if now := time.Now(); now.Sub(r.taken.since) > takenFor {
		r.taken.since, r.taken.before, r.taken.lately = now, r.taken.lately, 0
	}
	if r.free.Load() < r.Floor()+takenTimes*(r.taken.before+r.taken.lately) {
		return false // it comes again
	}
	r.taken.lately += int64(bytes)
	return true
}

// look compares what is free with what is kept. A shortage ends a little above where it began, lest it come and go.
func (r *Monitor) look() {
	u, err := r.usage(r.path)
	if err != nil {
		// An unknown amount of room is no reason to refuse writes: the database reports a full disk itself.
		r.log.LogAttrs(context.Background(), slog.LevelWarn, "free space of the disk cannot be read", slog.String("path",
			r.path),
			slog.Any("error", err))
		return
	}
	was, reserve, floor := Level(r.short.Load()), r.kept(u), r.Floor()
	if was >= Full {
		reserve += reserve / 8
	}
	if was == Halted {
		floor += r.MemTable
	}
	free, now := int64(u.AvailBytes), Enough
	switch {
	case free < floor:
		now = Halted
	case free < reserve:
		now = Full
	}
	r.free.Store(free)
	if !r.short.CompareAndSwap(int32(was), int32(now)) || was == now {
		return
	}
	if now == Halted {
		r.trickled.Store(0)
	}
	r.log.LogAttrs(context.Background(), slog.LevelWarn, map[Level]string{ //nolint:sloglint // one of three constants
		Enough: "metadata disk has room again: writes are accepted",
		Full:   "metadata disk is nearly full: only deletions are accepted",
		Halted: "metadata disk is full: this node takes no changes until there is room, and then goes on by itself",
	}[now], slog.String("path", r.path), slog.Int64("free_bytes", free), slog.Int64("wanted_bytes", max(reserve, floor)))
}

// Wanted is how many bytes must become free before the shortage ends.
func (r *Monitor) Wanted() int64 {
	u, err := r.usage(r.path)
	if err != nil {
		return 0
	}
	reserve := r.kept(u)
	return max(0, reserve+reserve/8-int64(u.AvailBytes))
}

// FS is the file system for databases on this disk, until stop is closed.
func (r *Monitor) FS(stop <-chan struct{}) vfs.FS {
	return ballast.FS(vfs.Default, ballast.FullOptions{
		GiveUp: r.giveUp, Stop: stop,
		Spare: func() bool { u, err := r.usage(r.path); return err != nil || int64(u.AvailBytes) >= r.Floor()/2 },
	})
}

// giveUp gives the ballast up: something has filled the disk to the last byte.
func (r *Monitor) giveUp() {
	if r.Ballast.Whole() && r.Ballast.GiveUp() {
		r.log.LogAttrs(context.Background(), slog.LevelError,
			"disk is completely full: the reserve file was deleted, so that the node can go on",
			slog.String("path", r.path), slog.String("freed", humanize.IBytes(uint64(r.Ballast.Size()))))
	}
	r.look()
}

// Run looks while nobody asks, and makes the ballast whole when there is room for it beside the reserve.
func (r *Monitor) Run(ctx context.Context) error {
	tick := cadence.NewTicker(IdleInterval)
	defer tick.Stop()
	for {
		r.Level()
		if !r.Ballast.Whole() && r.HasSpace(r.Ballast.Size()) {
			if err := r.Ballast.Fill(); err != nil {
				r.log.LogAttrs(ctx, slog.LevelWarn, "the reserve file for a full disk cannot be written",
					slog.Any("error", err))
				return nil // a file system that cannot do it; the rest goes on when somebody asks
			}
		}
		select {
		case <-ctx.Done():
			return nil
		case <-tick.C:
		}
	}
}
