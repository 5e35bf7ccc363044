// Package telemetry turns the events of a node's parts into logs and Prometheus metrics, and reads their gauges.
//
// Metric names begin with "grange_"; times are in seconds and sizes in bytes.
package telemetry

import (
	"context"
	"log/slog"
	"net/http"
	"strings"
	"sync/atomic"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	"github.com/prometheus/client_golang/prometheus/collectors"
	"github.com/prometheus/client_golang/prometheus/promhttp"

	"grange/internal/lib/panics"
	"grange/internal/ops/health"
	"grange/internal/ops/timeseries"
)

// Observer holds a node's metrics, log and recent events. Its methods are safe for concurrent use. Each method that
// returns a part's event hooks registers their metrics, and so may be called only once.
type Observer struct {
	Registry *prometheus.Registry
	// Log writes the names of nodes beside their ids.
	Log   *slog.Logger
	Names NameBook
	// History counts requests for the console's graphs.
	History timeseries.Recorder

	commits     prometheus.Histogram
	committed   prometheus.Counter
	trouble     *prometheus.CounterVec
	troubles    health.RecentEvents
	newestPanic atomic.Pointer[recoveredPanic]
}

// Kinds of trouble, the label of grange_trouble_total.
const (
	TroubleCorruptBlock = health.CorruptBlockEvent
	TroubleCorruptMeta  = health.CorruptMetadataEvent
	TroubleDiskReadOnly = "disk_read_only"
	TroubleMetaFailed   = "metadata_failed"
	TroubleDiskStall    = health.DiskStallEvent
	TroubleWriteStall   = "write_stall"
	TroubleBackground   = health.BackgroundErrorEvent
	TroubleQuarantine   = "group_quarantined"
	TroubleRolledBack   = "disk_rolled_back"
	TroubleBadMessage   = health.BadMessageEvent
	TroubleWorker       = "worker_failed"
	TroublePanic        = "panic"
	TroubleHint         = "hint_not_written"
	TroubleOwed         = "owed_copy_not_noted" // the old name of TroubleHint
	TroubleLost         = "block_lost"
)

// New returns an Observer whose Log writes to h.
func New(version string, h slog.Handler) *Observer {
	o := &Observer{
		Registry: prometheus.NewRegistry(),
		commits: prometheus.NewHistogram(prometheus.HistogramOpts{
			Name: "grange_commit_seconds", Help: "Time of one synced write of all groups' logs.",
			Buckets: prometheus.ExponentialBuckets(0.0001, 2.5, 12),
		}),
		committed: prometheus.NewCounter(prometheus.CounterOpts{
			Name: "grange_commit_bytes_total", Help: "Bytes that the groups wrote to the metadata store.",
		}),
		trouble: prometheus.NewCounterVec(prometheus.CounterOpts{
			Name: "grange_trouble_total", Help: "Events that an operator should look at, by kind; the log has the details.",
		}, []string{"kind"}),
	}
	o.Registry.MustRegister(o.commits, o.committed, o.trouble,
		collectors.NewGoCollector(), collectors.NewProcessCollector(collectors.ProcessCollectorOpts{}),
		prometheus.NewGaugeFunc(prometheus.GaugeOpts{
			Name: "grange_info", Help: "1, with the version of the program as a label.",
			ConstLabels: prometheus.Labels{"version": version},
		}, func() float64 { return 1 }))
	for _, kind := range []string{
		TroubleCorruptBlock, TroubleCorruptMeta, TroubleDiskReadOnly, TroubleMetaFailed, TroubleDiskStall,
		TroubleWriteStall, TroubleBackground, TroubleQuarantine, TroubleRolledBack, TroubleBadMessage, TroubleWorker,
		TroubleHint, TroubleOwed, TroubleLost, TroublePanic,
	} {
		o.trouble.WithLabelValues(kind) // shown from the start, so that an alarm sees the step from 0
	}
	o.Log = slog.New(namedLog{h, &o.Names})
	return o
}

// Handler serves /metrics.
func (o *Observer) Handler() http.Handler {
	return promhttp.HandlerFor(o.Registry, promhttp.HandlerOpts{MaxRequestsInFlight: 4, Timeout: 30 * time.Second})
}

// Tell logs what an operator must know, and counts it.
func (o *Observer) Tell(kind, text string, attrs ...slog.Attr) {
	o.Count(kind)
	words := []string{text}
	for _, a := range attrs {
		words = append(words, a.Key+" "+a.Value.String())
	}
	o.troubles.Add(kind, strings.Join(words, ", "), time.Now())
	//nolint:sloglint // each caller passes a constant
	o.Log.LogAttrs(context.Background(), slog.LevelError, text, attrs...)
}

// Count counts an event of a kind without logging it.
func (o *Observer) Count(kind string) { o.trouble.WithLabelValues(kind).Inc() }

// EventFindings report the events of the last hour that went through Tell.
func (o *Observer) EventFindings(now time.Time) []health.Finding { return o.troubles.Check(now) }

// Committed records one write of the groups' logs.
func (o *Observer) Committed(bytes int, synced bool, took time.Duration) {
	o.committed.Add(float64(bytes))
	if synced {
		o.commits.Observe(took.Seconds())
	}
}

// panicShownFor is how long the status mentions a recovered panic.
const panicShownFor = time.Hour

type recoveredPanic struct {
	task string
	at   time.Time
}

// ObservePanic logs and counts a panic that a frontend or a service has recovered from.
func (o *Observer) ObservePanic(e *panics.Error) {
	e.Log(o.Log)
	o.trouble.WithLabelValues(TroublePanic).Inc()
	o.newestPanic.Store(&recoveredPanic{e.Task, time.Now()})
}

// PanicFindings report a recent panic.
func (o *Observer) PanicFindings(now time.Time) []health.Finding {
	p := o.newestPanic.Load()
	if p == nil || now.Sub(p.at) > panicShownFor {
		return nil
	}
	return []health.Finding{health.Found(health.Healthy, "panic", p.task).Advise("do.report-bug")}
}
