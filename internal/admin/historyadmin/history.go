// Package historyadmin records and stores a node's load for the console's graphs, and collects that of all nodes.
package historyadmin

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
	// Method is the call by which nodes ask each other for their history.
	Method       = "node/history"
	readingEvery = 10 * time.Second
	// The history is saved so often while requests come, and so often while none do: an idle node lets its disks rest. A
	// crash loses what was not saved.
	historySaveBusy = 5 * time.Minute
	historySaveIdle = 6 * time.Hour
)

var historyKey = kv.NodeSpace().Key([]byte{'g'})

// Service keeps one node's history, and adds up those of all.
type Service struct {
	Recorder *timeseries.Recorder
	Store    *kv.DB
	// StoredBytes is the size of the blocks on this node, and DiskFull reports that Store has no free space.
	StoredBytes func() int64
	DiskFull    func() bool
	Members     *membership.Directory
	Cluster     *clusteradmin.Service
	Logger      *slog.Logger
}

// Run takes readings for the graphs until ctx ends.
func (s *Service) Run(ctx context.Context) error {
	raw, err := s.Store.Get(historyKey)
	if err == nil {
		err = s.Recorder.Decode(raw)
	}
	if err != nil && !errors.Is(err, kv.ErrNotFound) {
		s.Logger.LogAttrs(ctx, slog.LevelWarn, "the graphs begin anew", slog.Any("error", err))
	}
	recordHistory(ctx, s.Recorder, s.reading, func() {
		if err := s.saveHistory(); err != nil {
			s.Logger.LogAttrs(ctx, slog.LevelWarn, "the graphs could not be saved", slog.Any("error", err))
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

func (s *Service) reading() timeseries.Reading {
	var usage syscall.Rusage
	_ = syscall.Getrusage(syscall.RUSAGE_SELF, &usage) // it fails only for wrong arguments
	cpu := time.Duration(usage.Utime.Nano() + usage.Stime.Nano())
	return timeseries.Reading{At: time.Now(), CPU: cpu, UsedBytes: s.StoredBytes()}
}

func (s *Service) saveHistory() error {
	if s.DiskFull() {
		return nil // the last room is for deletions
	}
	raw, err := s.Recorder.Encode(timeseries.Spans...)
	if err != nil {
		return err
	}
	b := s.Store.NewWriteBatch()
	return errors.Join(b.Set(historyKey, raw), b.Commit(true), b.Close())
}

// Handle answers another node, which names a span.
func (s *Service) Handle(_ context.Context, _ id.Node, span []byte) ([]byte, error) {
	return s.Recorder.Encode(timeseries.Span(span))
}

// Gather adds up the history of the node that is named, or of all.
func (s *Service) Gather(ctx context.Context, span timeseries.Span, name string) (h admin.History, err error) {
	nodes := membership.NodesByZone(s.Members.State())
	if name != "" {
		one, err := clusteradmin.FindNode(s.Members.State(), name)
		if err != nil {
			return h, err
		}
		nodes = []catalog.Node{one}
	}
	slots, told := make([][]timeseries.Slot, len(nodes)), make([]bool, len(nodes))
	var wait sync.WaitGroup
	for i, other := range nodes[:min(len(nodes), clusteradmin.MaxAsked)] {
		wait.Go(func() {
			defer panics.Recover("graphs", nil)
			var theirs timeseries.Recorder
			raw, err := s.Cluster.Caller(Method, s.Handle)(ctx, other.ID, []byte(span))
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
