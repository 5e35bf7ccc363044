package node

import (
	"context"
	"log/slog"
	"sync"
	"sync/atomic"
	"time"

	"github.com/cockroachdb/pebble/v2/vfs"
	"github.com/dustin/go-humanize"

	"grange/internal/lib/ballast"
	"grange/internal/lib/id"
)

const (
	// roomEvery is the time between looks at the free space of the metadata's disk. A look takes a microsecond or two;
	// content that shares the disk comes at hundreds of megabytes a second.
	roomEvery = 50 * time.Millisecond
	roomBytes = 4 << 20 // of writes to the metadata, after which it is looked at sooner
	roomIdle  = time.Second

	// What the database needs is counted in its tables in memory, of which it holds four at most.
	roomReserve    = 6 // is kept from whatever adds to the metadata, so that deletions can still be recorded
	roomFloor      = 3 // is kept from the log too: enough to start again, when all that is in memory becomes tables
	roomBallast    = 5 // is given up when something else has filled the disk: enough for the same
	roomReserveMax = 1 << 30

	// memTableMin and memTableShare make the tables smaller on a small disk, and with them all that is kept of it.
	memTableMin   = 4 << 20
	memTableShare = 64

	// trickleBytes is what a node whose disk is at its floor still takes of the logs: the first words of new leaders.
	// Without them nobody could read while a majority of the disks is full, and then nothing else comes.
	trickleBytes = 1 << 20

	// What was taken of a log lately is on its way to the disk, several times: to the log, to the state, and to tables of
	// both.
	takenTimes = 4
	takenFor   = time.Second
)

// shortage is how little room there is for metadata.
type shortage int32

const (
	roomy  shortage = iota
	full            // only the reserve is left: nothing is added, deletions go on
	halted          // only the floor is left: no command begins here, so that the node can start again
	deaf            // and the logs of the others have taken what they may: the node does not follow them any more
)

// room watches the free space on the disk that holds the metadata.
type room struct {
	path     string
	reserve  int64 // bytes; 0: a tenth of the disk, within roomReserve tables and roomReserveMax
	memTable int64
	ballast  *ballast.File // nil: none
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

func newRoom(path string, reserve int64, memTable uint64, log *slog.Logger) *room {
	return &room{path: path, reserve: reserve, memTable: int64(memTable), log: log, usage: vfs.Default.GetDiskUsage}
}

// memTableFor is the size of the tables in memory for a disk of that size.
func memTableFor(wanted uint64, total uint64) uint64 {
	return min(wanted, max(memTableMin, total/memTableShare))
}

// wrote counts bytes that were written.
func (r *room) wrote(n int) { r.written.Add(int64(n)) }

// shortage tells how little room is left. It looks at the disk every roomEvery, and after roomBytes of writes.
func (r *room) shortage() shortage {
	now, last := time.Now().UnixNano(), r.looked.Load()
	due := now-last >= int64(roomEvery) || now < last || r.written.Load() >= roomBytes
	if due && r.looked.CompareAndSwap(last, now) {
		r.written.Store(0)
		r.look()
	}
	if s := shortage(r.short.Load()); s < halted || r.trickled.Load() <= trickleBytes {
		return s
	}
	return deaf
}

// isFull tells whether only the reserve is left, or less.
func (r *room) isFull() bool { return r.shortage() >= full }

// isTight tells whether the reserve is near: what was deleted is then worth some work.
func (r *room) isTight() bool {
	u, err := r.usage(r.path)
	return err == nil && int64(u.AvailBytes) < 2*r.kept(u)
}

// has tells whether so many bytes more would leave the reserve alone.
func (r *room) has(bytes int64) bool {
	u, err := r.usage(r.path)
	return err != nil || int64(u.AvailBytes)-bytes >= r.kept(u)
}

// kept is the size of the reserve.
func (r *room) kept(u vfs.DiskUsage) int64 {
	reserve := r.reserve
	if reserve == 0 {
		reserve = min(int64(u.TotalBytes/10), roomReserveMax)
	}
	return max(reserve, roomReserve*r.memTable)
}

func (r *room) floor() int64 { return roomFloor * r.memTable }

// takes tells whether the log of a group may grow here by so many bytes. The catalog's always may: it grows little, and
// without it the node could not serve by way of the others.
func (r *room) takes(g id.Group, bytes int) bool {
	switch {
	case g == id.SystemGroup:
		return true
	case r.shortage() >= halted:
		return r.trickled.Add(int64(bytes)) <= trickleBytes
	}
	r.taken.mu.Lock()
	defer r.taken.mu.Unlock()
	if now := time.Now(); now.Sub(r.taken.since) > takenFor {
		r.taken.since, r.taken.before, r.taken.lately = now, r.taken.lately, 0
	}
	if r.free.Load() < r.floor()+takenTimes*(r.taken.before+r.taken.lately) {
		return false // it comes again
	}
	r.taken.lately += int64(bytes)
	return true
}

// look compares what is free with what is kept. A shortage ends a little above where it began, lest it come and go.
func (r *room) look() {
	u, err := r.usage(r.path)
	if err != nil {
		// An unknown amount of room is no reason to refuse writes: the database reports a full disk itself.
		r.log.LogAttrs(context.Background(), slog.LevelWarn, "free space of the disk cannot be read", slog.String("path",
			r.path),
			slog.Any("error", err))
		return
	}
	was, reserve, floor := shortage(r.short.Load()), r.kept(u), r.floor()
	if was >= full {
		reserve += reserve / 8
	}
	if was == halted {
		floor += r.memTable
	}
	free, now := int64(u.AvailBytes), roomy
	switch {
	case free < floor:
		now = halted
	case free < reserve:
		now = full
	}
	r.free.Store(free)
	if !r.short.CompareAndSwap(int32(was), int32(now)) || was == now {
		return
	}
	if now == halted {
		r.trickled.Store(0)
	}
	r.log.LogAttrs(context.Background(), slog.LevelWarn, map[shortage]string{ //nolint:sloglint // one of three constants
		roomy:  "metadata disk has room again: writes are accepted",
		full:   "metadata disk is nearly full: only deletions are accepted",
		halted: "metadata disk is full: this node takes no changes until there is room, and then goes on by itself",
	}[now], slog.String("path", r.path), slog.Int64("free_bytes", free), slog.Int64("wanted_bytes", max(reserve, floor)))
}

// wanted is how many bytes must become free before the shortage ends.
func (r *room) wanted() int64 {
	u, err := r.usage(r.path)
	if err != nil {
		return 0
	}
	reserve := r.kept(u)
	return max(0, reserve+reserve/8-int64(u.AvailBytes))
}

// fs is the file system for databases on this disk, until stop is closed.
func (r *room) fs(stop <-chan struct{}) vfs.FS {
	return ballast.FS(vfs.Default, ballast.FullOptions{
		GiveUp: r.giveUp, Stop: stop,
		Spare: func() bool { u, err := r.usage(r.path); return err != nil || int64(u.AvailBytes) >= r.floor()/2 },
	})
}

// giveUp gives the ballast up: something has filled the disk to the last byte.
func (r *room) giveUp() {
	if r.ballast.Whole() && r.ballast.GiveUp() {
		r.log.LogAttrs(context.Background(), slog.LevelError,
			"disk is completely full: the reserve file was deleted, so that the node can go on",
			slog.String("path", r.path), slog.String("freed", humanize.IBytes(uint64(r.ballast.Size()))))
	}
	r.look()
}

// run looks while nobody asks, and makes the ballast whole when there is room for it beside the reserve.
func (r *room) run(ctx context.Context) error {
	tick := time.NewTicker(roomIdle)
	defer tick.Stop()
	for {
		r.shortage()
		if !r.ballast.Whole() && r.has(r.ballast.Size()) {
			if err := r.ballast.Fill(); err != nil {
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
