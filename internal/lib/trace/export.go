package trace

import (
	"bytes"
	"compress/gzip"
	"context"
	"fmt"
	"io"
	"log/slog"
	"net/http"
	"strings"
	"sync/atomic"
	"time"

	"go.opentelemetry.io/otel/exporters/otlp/otlptrace"
	sdk "go.opentelemetry.io/otel/sdk/trace"
	tracepb "go.opentelemetry.io/proto/otlp/trace/v1"
	"google.golang.org/protobuf/proto"
)

// QueueMax is how many finished spans wait for the collector: some 4 MiB.
const QueueMax = 4096

const (
	batchMax      = 512
	batchEvery    = time.Second // and as often what is there is sent
	exportTimeout = 10 * time.Second
	lastTimeout   = 2 * time.Second // for all that is under way or left at the end
	complainEvery = time.Minute
)

// exporter takes finished spans from whoever ends them, and sends them in batches.
type exporter struct {
	queue  chan sdk.ReadOnlySpan
	spans  *otlptrace.Exporter
	client *collector
	log    *slog.Logger
	lost   atomic.Int64 // spans since the last complaint
	// The rest belongs to run.
	failure    error     // of the last batch that was lost since the last complaint
	complained time.Time // when the last loss was logged
}

func newExporter(endpoint string, log *slog.Logger) *exporter {
	c := &collector{
		url:  strings.TrimRight(endpoint, "/") + "/v1/traces",
		http: &http.Client{Transport: &http.Transport{Proxy: http.ProxyFromEnvironment, ForceAttemptHTTP2: true}},
	}
	return &exporter{queue: make(chan sdk.ReadOnlySpan, QueueMax), spans: otlptrace.NewUnstarted(c), client: c, log: log}
}

// OnStart implements sdk.SpanProcessor.
func (e *exporter) OnStart(context.Context, sdk.ReadWriteSpan) {}

// OnEnd implements sdk.SpanProcessor. It never waits.
func (e *exporter) OnEnd(s sdk.ReadOnlySpan) {
	select {
	case e.queue <- s:
	default:
		e.lost.Add(1)
	}
}

// ForceFlush implements sdk.SpanProcessor; nobody asks for it.
func (e *exporter) ForceFlush(context.Context) error { return nil }

// Shutdown implements sdk.SpanProcessor; the end of run's context does it.
func (e *exporter) Shutdown(context.Context) error { return nil }

// run sends until ctx ends, and once more.
func (e *exporter) run(ctx context.Context) {
	defer e.client.http.CloseIdleConnections()
	sending, cancel := context.WithCancel(context.WithoutCancel(ctx))
	defer cancel()
	defer context.AfterFunc(ctx, func() { time.AfterFunc(lastTimeout, cancel) })()
	tick := time.NewTicker(batchEvery)
	defer tick.Stop()
	batch := make([]sdk.ReadOnlySpan, 0, batchMax)
	for {
		select {
		case s := <-e.queue:
			if batch = append(batch, s); len(batch) < batchMax {
				continue
			}
		case <-tick.C:
		case <-ctx.Done():
			e.finish(sending, batch)
			return
		}
		batch = e.send(sending, batch)
		e.complain(ctx)
	}
}

// finish sends what is left, as long as it may.
func (e *exporter) finish(ctx context.Context, batch []sdk.ReadOnlySpan) {
	for ctx.Err() == nil {
		select {
		case s := <-e.queue:
			if batch = append(batch, s); len(batch) == batchMax {
				batch = e.send(ctx, batch)
			}
		default:
			e.send(ctx, batch)
			return
		}
	}
}

// send sends a batch, and returns it empty.
func (e *exporter) send(ctx context.Context, batch []sdk.ReadOnlySpan) []sdk.ReadOnlySpan {
	ctx, cancel := context.WithTimeout(ctx, exportTimeout)
	defer cancel()
	if err := e.spans.ExportSpans(ctx, batch); err != nil {
		e.lost.Add(int64(len(batch)))
		e.failure = err
	}
	clear(batch)
	return batch[:0]
}

// complain logs what was lost, from time to time.
func (e *exporter) complain(ctx context.Context) {
	if e.lost.Load() == 0 || time.Since(e.complained) < complainEvery {
		return
	}
	e.complained = time.Now()
	attrs := []slog.Attr{slog.String("collector", e.client.url), slog.Int64("spans", e.lost.Swap(0))}
	if e.failure != nil {
		attrs = append(attrs, slog.Any("error", e.failure))
		e.failure = nil
	}
	e.log.LogAttrs(ctx, slog.LevelWarn, "spans of traces were lost", attrs...)
}

// collector posts spans: OTLP/HTTP with protobuf (OTLP specification, "OTLP/HTTP"). It is the client of
// otlptrace.Exporter; the ready-made one brings gRPC along.
type collector struct {
	url  string
	http *http.Client
}

// Start implements otlptrace.Client.
func (c *collector) Start(context.Context) error { return nil }

// Stop implements otlptrace.Client.
func (c *collector) Stop(context.Context) error { return nil }

// UploadTraces implements otlptrace.Client.
func (c *collector) UploadTraces(ctx context.Context, spans []*tracepb.ResourceSpans) error {
	// The same bytes as an ExportTraceServiceRequest, whose package brings gRPC along.
	raw, err := proto.Marshal(&tracepb.TracesData{ResourceSpans: spans})
	if err != nil {
		return err
	}
	var body bytes.Buffer
	z := gzip.NewWriter(&body)
	_, _ = z.Write(raw) // to memory: it does not fail
	_ = z.Close()
	request, err := http.NewRequestWithContext(ctx, http.MethodPost, c.url, &body)
	if err != nil {
		return err
	}
	request.Header.Set("Content-Type", "application/x-protobuf")
	request.Header.Set("Content-Encoding", "gzip")
	response, err := c.http.Do(request)
	if err != nil {
		return err
	}
	defer response.Body.Close()
	_, _ = io.CopyN(io.Discard, response.Body, 64<<10) // so that the connection can be used again
	if response.StatusCode/100 != 2 {
		return fmt.Errorf("the collector answered %s", response.Status)
	}
	return nil
}
