package node

import (
	"context"
	"errors"
	"log/slog"
	"sync"
	"syscall"
	"time"

	"grange/internal/admin"
	"grange/internal/admin/clusteradmin"
	"grange/internal/cluster/catalog"
	"grange/internal/cluster/membership"
	"grange/internal/lib/cadence"
	"grange/internal/lib/id"
	"grange/internal/lib/kv"
	"grange/internal/lib/panics"
	"grange/internal/ops/health"
	"grange/internal/ops/timeseries"
)

const (
	methodHistory = "node/history"
	readingEvery  = 10 * time.Second
	// The history is saved so often while requests come, and so often while none do: an idle node lets its disks rest. A
	// crash loses what was not saved.
	historySaveBusy = 5 * time.Minute
	historySaveIdle = 6 * time.Hour
)

var historyKey = kv.NodeSpace().Key([]byte{'g'})

// keepHistory takes readings for the graphs until ctx ends.
func (n *node) keepHistory(ctx context.Context) error {
	raw, err := n.meta.Get(historyKey)
	if err == nil {
		err = n.observer.History.Decode(raw)
	}
	if err != nil && !errors.Is(err, kv.ErrNotFound) {
		n.log.LogAttrs(ctx, slog.LevelWarn, "the graphs begin anew", slog.Any("error", err))
	}
	recordHistory(ctx, &n.observer.History, n.reading, func() {
		if err := n.saveHistory(); err != nil {
			n.log.LogAttrs(ctx, slog.LevelWarn, "the graphs could not be saved", slog.Any("error", err))
		}
	})
	return nil
}

// recordHistory decides when to read and when to save.
func recordHistory(ctx context.Context, r *timeseries.Recorder, read func() timeseries.Reading, save func()) {
	tick := cadence.NewTicker(readingEvery)
	defer tick.Stop()
	r.Record(read())
	for saved, due := time.Now(), historySaveIdle; ; {
		select {
		case <-ctx.Done():
			r.Record(read())
			save()
			return
		case <-tick.C:
		}
		if r.Record(read()) > 0 {
			due = historySaveBusy
		}
		if time.Since(saved) >= due {
			save()
			saved, due = time.Now(), historySaveIdle
		}
	}
}

func (n *node) reading() timeseries.Reading {
	var usage syscall.Rusage
	_ = syscall.Getrusage(syscall.RUSAGE_SELF, &usage) // it fails only for wrong arguments
	cpu := time.Duration(usage.Utime.Nano() + usage.Stime.Nano())
	return timeseries.Reading{At: time.Now(), CPU: cpu, UsedBytes: n.storedHere()}
}

func (n *node) saveHistory() error {
	if n.room.IsFull() {
		return nil // the last room is for deletions
	}
	raw, err := n.observer.History.Encode(timeseries.Spans...)
	if err != nil {
		return err
	}
	b := n.meta.NewWriteBatch()
	return errors.Join(b.Set(historyKey, raw), b.Commit(true), b.Close())
}

// tellHistory answers another node, which names a span.
func (n *node) tellHistory(_ context.Context, _ id.Node, span []byte) ([]byte, error) {
	return n.observer.History.Encode(timeseries.Span(span))
}

// gatherHistory adds up the history of the node that is named, or of all.
func (n *node) gatherHistory(ctx context.Context, span timeseries.Span, name string) (h admin.History, err error) {
	nodes := membership.NodesByZone(n.members.State())
	if name != "" {
		one, err := clusteradmin.FindNode(n.members.State(), name)
		if err != nil {
			return h, err
		}
		nodes = []catalog.Node{one}
	}
	slots, told := make([][]timeseries.Slot, len(nodes)), make([]bool, len(nodes))
	var wait sync.WaitGroup
	for i, other := range nodes[:min(len(nodes), statusNodes)] {
		wait.Go(func() {
			defer panics.Recover("graphs", nil)
			var theirs timeseries.Recorder
			raw, err := n.callOverview(ctx, other.ID, methodHistory, []byte(span))
			told[i] = err == nil && theirs.Decode(raw) == nil
			slots[i] = theirs.Slots(span)
		})
	}
	wait.Wait()
	for i, other := range nodes {
		if !told[i] {
			h.Missing = append(h.Missing, health.Called(other.Name, other.ID.String()))
		}
	}
	h.Points = timeseries.Merge(span, time.Now(), slots...)
	return h, nil
}
