package telemetry

import (
	"context"
	"errors"
	"log/slog"
	"sync/atomic"
	"time"

	"grange/internal/cluster/block"
	"grange/internal/cluster/block/disk"
	"grange/internal/cluster/repair"
	"grange/internal/lib/kv"
	"grange/internal/lib/worker"
)

// reportPause is the time between two reports of something that is tried again and again.
const reportPause = 10 * time.Second

// Throttle lets one report through in each reportPause. The zero value is ready.
type Throttle struct{ last atomic.Int64 } // in Unix nanoseconds

// Due reports whether a report may be made now.
func (t *Throttle) Due() bool {
	now, last := time.Now().UnixNano(), t.last.Load()
	return now-last >= int64(reportPause) && t.last.CompareAndSwap(last, now)
}

// MetaEvents reports the faults of the metadata store.
func (o *Observer) MetaEvents() kv.Events {
	var background Throttle
	return kv.Events{
		Failed: func(err error) {
			o.Tell(TroubleMetaFailed, "metadata store failed: no write is acknowledged any more",
				slog.String("error", err.Error()))
		},
		BackgroundError: func(err error) {
			if background.Due() {
				o.Tell(TroubleBackground, "metadata store cannot clean up its files: it tries again", slog.String("error",
					err.Error()))
			}
		},
		Corruption: func(path string, err error) {
			o.Tell(TroubleCorruptMeta, "metadata file is corrupt", slog.String("path", path), slog.String("error", err.Error()))
		},
		DiskSlow: func(path string, pending time.Duration) {
			o.Tell(TroubleDiskStall, "disk is slow", slog.String("path", path), slog.Duration("pending", pending))
		},
		WriteStall: func(reason string) {
			o.Count(TroubleWriteStall)
			o.Log.LogAttrs(context.Background(), slog.LevelWarn, "writes wait for the metadata store",
				slog.String("reason", reason))
		},
	}
}

// DiskEvents reports what happens in the block directories, and passes corrupt blocks on to suspect.
func (o *Observer) DiskEvents(suspect func(block.Address)) disk.Events {
	return disk.Events{
		Corrupt: func(e *disk.CorruptError) {
			o.Tell(TroubleCorruptBlock, "block is corrupt", slog.Any("error", e))
			suspect(e.Address)
		},
		ReadOnly: func(d disk.Disk, err error) {
			o.Tell(TroubleDiskReadOnly, "block directory takes no more writes",
				slog.String("path", d.Path), slog.String("error", err.Error()))
		},
		Recovered: func(d disk.Disk, r disk.Recovery) {
			o.Log.LogAttrs(context.Background(), slog.LevelInfo, "block directory was not stopped cleanly and was repaired",
				slog.String("path", d.Path), slog.Bool("index_rebuilt", r.Rebuilt), slog.Int("records", r.Records),
				slog.Int64("bytes_read", r.Bytes), slog.Int64("torn_bytes", r.Torn), slog.Int("missing_segments", r.Missing))
		},
		Compacted: func(d disk.Disk, c disk.Compacted) {
			o.Log.LogAttrs(context.Background(), slog.LevelDebug, "segment was rewritten",
				slog.String("path", d.Path), slog.Uint64("segment", c.Segment),
				slog.Int64("freed_bytes", c.FreedSize), slog.Int64("moved_bytes", c.Moved))
		},
	}
}

// WorkerEvents reports the failures of workers, until ended is over.
func (o *Observer) WorkerEvents(ended context.Context) worker.Events {
	return worker.Events{
		Failed: func(name string, err error, pause time.Duration) {
			if ended.Err() == nil && !errors.Is(err, context.Canceled) {
				o.Count(TroubleWorker)
				o.Log.LogAttrs(context.Background(), slog.LevelWarn, "worker failed, it tries again",
					slog.String("worker", name), slog.Any("error", err), slog.Duration("pause", pause))
			}
		},
		Recovered: func(name string) {
			o.Log.LogAttrs(context.Background(), slog.LevelInfo, "worker works again", slog.String("worker", name))
		},
	}
}

// RepairEvents reports what repair finds.
func (o *Observer) RepairEvents() repair.Events {
	var lost Throttle
	return repair.Events{
		RoundEnded: func(r repair.Report) {
			o.Log.LogAttrs(context.Background(), slog.LevelInfo, "blocks were compared with the index",
				slog.String("reason", r.Reason),
				slog.Bool("proven", r.Proven()), slog.Int64("missing_blocks", r.Missing.Blocks),
				slog.Int64("fetched_blocks", r.Fetched.Blocks))
		},
		Replaced: func(a block.Address) {
			o.Log.LogAttrs(context.Background(), slog.LevelWarn, "a bad or missing copy was replaced",
				slog.String("block", a.Hash.String()))
		},
		Lost: func(a block.Address) {
			if !lost.Due() { // a lost disk may have had millions
				o.Count(TroubleLost)
				return
			}
			o.Tell(TroubleLost, "no good copy of a block can be found: \"grange status\" tells how many there are",
				slog.String("block", a.Hash.String()), slog.Uint64("bucket_id", uint64(a.Bucket)))
		},
	}
}
