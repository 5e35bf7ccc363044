package node

import (
	"context"
	"log/slog"
	"strings"
	"sync/atomic"
	"time"

	"grange/internal/cluster/block/disk"
	"grange/internal/lib/id"
	"grange/internal/lib/kv"
	"grange/internal/raft/raftgroup"
)

// tell logs what an operator must know, and counts it.
func (n *node) tell(kind, text string, attrs ...slog.Attr) {
	n.metrics.trouble.WithLabelValues(kind).Inc()
	words := []string{text}
	for _, a := range attrs {
		words = append(words, a.Key+" "+a.Value.String())
	}
	n.troubles.Add(kind, strings.Join(words, ", "), time.Now())
	//nolint:sloglint // each caller passes a constant
	n.log.LogAttrs(context.Background(), slog.LevelError, text, attrs...)
}

// troublePause is the time between two reports of something that is tried again and again.
const troublePause = 10 * time.Second

// seldom lets one report through in each troublePause.
type seldom struct{ last atomic.Int64 } // in Unix nanoseconds

func (s *seldom) due() bool {
	now, last := time.Now().UnixNano(), s.last.Load()
	return now-last >= int64(troublePause) && s.last.CompareAndSwap(last, now)
}

func (n *node) metaEvents() kv.Events {
	var background seldom
	return kv.Events{
		Failed: func(err error) {
			n.tell(troubleMetaFailed, "metadata store failed: no write is acknowledged any more",
				slog.String("error", err.Error()))
		},
		BackgroundError: func(err error) {
			if background.due() {
				n.tell(troubleBackground, "metadata store cannot clean up its files: it tries again", slog.String("error",
					err.Error()))
			}
		},
		Corruption: func(path string, err error) {
			n.tell(troubleCorruptMeta, "metadata file is corrupt", slog.String("path", path), slog.String("error", err.Error()))
		},
		DiskSlow: func(path string, pending time.Duration) {
			n.tell(troubleDiskStall, "disk is slow", slog.String("path", path), slog.Duration("pending", pending))
		},
		WriteStall: func(reason string) {
			n.metrics.trouble.WithLabelValues(troubleWriteStall).Inc()
			n.log.LogAttrs(context.Background(), slog.LevelWarn, "writes wait for the metadata store",
				slog.String("reason", reason))
		},
	}
}

func (n *node) groupEvents() raftgroup.Events {
	var refused seldom
	return raftgroup.Events{
		LeaderChanged: func(g id.Group, leader id.Replica, term uint64) {
			n.log.LogAttrs(context.Background(), slog.LevelDebug, "group has a leader",
				slog.Uint64("group", uint64(g)), slog.Uint64("leader", uint64(leader)), slog.Uint64("term", term))
		},
		Applied: func(g id.Group, index uint64) {
			if g == id.SystemGroup {
				n.catalog.Applied()
				n.members.Wake()
			}
			n.changes.Applied(g, index)
		},
		SnapshotReceived: n.changes.Replaced,
		Removed: func(g id.Group) {
			n.log.LogAttrs(context.Background(), slog.LevelInfo, "this node is no member of the group any more",
				slog.Uint64("group", uint64(g)))
			if g == id.SystemGroup {
				n.catalog.Applied() // there is nothing to read until the next replica has it
			}
			n.changes.Wake(g, nil, true) // who watches has to ask another node from now on
			n.rolledBack.Remove(g)
			n.members.Again()
		},
		RolledBack: func(g id.Group, r id.Replica, why string) {
			n.tell(troubleRolledBack, "the disk of this node went back in time: its replica of a group is replaced by a new one",
				slog.Uint64("group", uint64(g)), slog.Uint64("replica", uint64(r)), slog.String("reason", why))
			n.rolledBack.Add(g, r)
		},
		Quarantined: func(g id.Group, err error) {
			n.changes.Wake(g, nil, true)
			n.tell(troubleQuarantine, "group was stopped on this node, since its data cannot be used", slog.Uint64("group",
				uint64(g)), slog.String("error", err.Error()))
		},
		SnapshotRefused: func(g id.Group, err error) {
			if refused.due() {
				n.log.LogAttrs(context.Background(), slog.LevelWarn,
					"disk is too full for the state of a group: it is sent again later",
					slog.Uint64("group", uint64(g)), slog.Any("error", err))
			}
		},
		DiskStall: func(pending time.Duration) {
			n.tell(troubleDiskStall, "disk is slow: a write of the logs has not ended yet", slog.Duration("pending", pending))
		},
		BadMessage: func(from id.Node, err error) {
			n.tell(troubleBadMessage, "node sent a bad message", slog.String("node", from.String()),
				slog.String("error", err.Error()))
		},
		Committed: func(bytes int, sync bool, took time.Duration) {
			n.metrics.committed.Add(float64(bytes))
			n.room.Wrote(bytes)
			if sync {
				n.metrics.commits.Observe(took.Seconds())
				n.syncs.Observe(took)
			}
		},
	}
}

func (n *node) diskEvents() disk.Events {
	return disk.Events{
		Corrupt: func(e *disk.CorruptError) {
			n.tell(troubleCorruptBlock, "block is corrupt", slog.Any("error", e))
			n.suspect(n.dir.Node, e.Address)
		},
		ReadOnly: func(d disk.Disk, err error) {
			n.tell(troubleDiskReadOnly, "block directory takes no more writes",
				slog.String("path", d.Path), slog.String("error", err.Error()))
		},
		Recovered: func(d disk.Disk, r disk.Recovery) {
			n.log.LogAttrs(context.Background(), slog.LevelInfo, "block directory was not stopped cleanly and was repaired",
				slog.String("path", d.Path), slog.Bool("index_rebuilt", r.Rebuilt), slog.Int("records", r.Records),
				slog.Int64("bytes_read", r.Bytes), slog.Int64("torn_bytes", r.Torn), slog.Int("missing_segments", r.Missing))
		},
		Compacted: func(d disk.Disk, c disk.Compacted) {
			n.log.LogAttrs(context.Background(), slog.LevelDebug, "segment was rewritten",
				slog.String("path", d.Path), slog.Uint64("segment", c.Segment),
				slog.Int64("freed_bytes", c.FreedSize), slog.Int64("moved_bytes", c.Moved))
		},
	}
}
