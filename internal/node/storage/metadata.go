package storage

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"os"
	"path/filepath"
	"time"

	"github.com/cockroachdb/pebble/v2/vfs"
	"github.com/dustin/go-humanize"

	"grange/internal/cluster/diskspace"
	"grange/internal/lib/cadence"
	"grange/internal/lib/id"
	"grange/internal/lib/kv"
	"grange/internal/node/datadir"
)

const (
	// blocksToOpen is the room that the index of a block directory takes while it is opened.
	blocksToOpen = 8 << 20
	// openPatience is how long the metadata may take to open before it is looked whether the disk is full.
	openPatience = 2 * time.Second
)

// MetaOptions size the metadata store.
type MetaOptions struct {
	CacheBytes    int64
	MemTableBytes uint64
	Events        kv.Events
}

// OpenMeta opens the metadata, as soon as its disk has the room that this takes.
func (l *Local) OpenMeta(ctx context.Context, o MetaOptions) error {
	path := l.o.Dir.File(datadir.MetaName)
	if err := os.MkdirAll(path, 0o700); err != nil {
		return &datadir.Error{
			Path: path, Reason: "cannot be made (" + err.Error() + ")",
			Remedy: "check the disk and the rights of its directory",
		}
	}
	memTable := o.MemTableBytes
	if u, err := vfs.Default.GetDiskUsage(path); err == nil {
		memTable = diskspace.MemTableFor(memTable, u.TotalBytes)
	}
	if err := datadir.MakePrivate(path); err != nil {
		return err
	}
	l.Room = diskspace.NewMonitor(path, int64(l.o.Config.ReserveSpace), memTable, l.o.Logger)
	if err := l.awaitRoom(ctx, path, func() int64 { return metaToOpen(path) }); err != nil {
		return err
	}
	db, err := l.openStore(ctx, path, kv.Options{
		FS: l.Room.FS(l.o.Ended.Done()), CacheBytes: o.CacheBytes, MemTableBytes: memTable,
		MustExist: l.o.Dir.Identity.Ready || l.o.Dir.Identity.Replica > 0, Logger: l.o.Logger, Events: o.Events,
	})
	if errors.Is(err, kv.ErrMissing) {
		return &datadir.Error{
			Path: path, Reason: "is empty but held this node's metadata",
			Remedy: "mount the disk that holds it, or restore it from a backup",
		}
	}
	if err != nil {
		return fmt.Errorf("open the metadata in %s: %w", path, err)
	}
	l.Meta = db
	l.Growth = diskspace.NewGrowth(l.Meta, l.o.Logger)
	l.o.Later(l.Meta.Close)
	l.o.Go("room for metadata", l.Room.Run)
	return l.checkMeta()
}

// openStore opens the database. On a full disk Pebble tries again and again, without an end; then /health tells why,
// and the node can be stopped all the same.
func (l *Local) openStore(ctx context.Context, path string, o kv.Options) (*kv.DB, error) {
	type result struct {
		db  *kv.DB
		err error
	}
	opened := make(chan result, 1)
	go func() {
		db, err := kv.Open(path, o)
		opened <- result{db, err}
	}()
	look := time.NewTicker(openPatience)
	defer look.Stop()
	for {
		select {
		case r := <-opened:
			l.o.State.Start()
			return r.db, r.err
		case <-look.C:
			if l.Room.Level() >= diskspace.Halted {
				l.waitForRoom(ctx, path, l.Room.Floor())
			}
		case <-ctx.Done():
			l.o.Later(func() error {
				select {
				case r := <-opened:
					if r.err == nil {
						return r.db.Close()
					}
				case <-time.After(openPatience): // on a full disk it does not end
				}
				return nil
			})
			return nil, ctx.Err()
		}
	}
}

// metaToOpen is about how much room it takes to open the metadata: its logs become tables.
func metaToOpen(path string) int64 {
	need := int64(diskspace.MinMemTable)
	logs, err := filepath.Glob(filepath.Join(path, "*.log"))
	if err != nil {
		return need
	}
	for _, l := range logs {
		if info, err := os.Stat(l); err == nil {
			need += info.Size()
		}
	}
	return need
}

// awaitRoom waits until the disk of a directory has the room that it takes to open what is there. If something has
// filled it to the last byte, the ballast is given up first.
func (l *Local) awaitRoom(ctx context.Context, path string, need func() int64) error {
	tick := cadence.NewTicker(diskspace.IdleInterval)
	defer tick.Stop()
	for {
		u, err := vfs.Default.GetDiskUsage(path)
		if err != nil {
			return nil // it is not there yet; and what cannot be measured is tried
		}
		missing := need() - int64(u.AvailBytes)
		if missing <= 0 {
			l.o.State.Start()
			return nil
		}
		if l.Room.Ballast.Whole() && l.Room.Ballast.GiveUp() {
			continue
		}
		l.waitForRoom(ctx, path, missing)
		select {
		case <-ctx.Done():
			return ctx.Err()
		case <-tick.C:
		}
	}
}

// waitForRoom says, in the log and at /health, that the start waits for room.
func (l *Local) waitForRoom(ctx context.Context, path string, missing int64) {
	err := fmt.Errorf("the disk with %s is full: make %s free on it, and the node starts by itself", path,
		humanize.IBytes(uint64(missing)))
	if l.o.State.Wait(err) {
		l.o.Logger.LogAttrs(ctx, slog.LevelError,
			"the node cannot start yet, its disk is full: make room, and it goes on by itself",
			slog.String("path", path), slog.Int64("missing_bytes", missing))
	}
}

// ownerKey holds the id of the node whose metadata the store is.
var ownerKey = kv.NodeSpace().Key([]byte{'i'})

// checkMeta refuses the metadata of another node, which a mixed-up mount can bring.
func (l *Local) checkMeta() error {
	owner, err := l.Meta.Get(ownerKey)
	switch {
	case err == nil && id.Node(owner) == l.o.Dir.Node:
		return nil
	case err == nil:
		return &datadir.Error{
			Path: l.o.Dir.Path, Remedy: "mount the right disk",
			Reason: fmt.Sprintf("belongs to node %s, but its metadata to node %s", l.o.Dir.Node, id.Node(owner)),
		}
	case !errors.Is(err, kv.ErrNotFound):
		return err
	}
	b := l.Meta.NewWriteBatch()
	return errors.Join(b.Set(ownerKey, l.o.Dir.Node[:]), b.Commit(true), b.Close())
}
