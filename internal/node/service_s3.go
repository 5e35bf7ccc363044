package node

import (
	"context"
	"log/slog"
	"net/http"
	"strconv"

	"github.com/prometheus/client_golang/prometheus"

	"grange/internal/ops/timeseries"
	"grange/internal/s3"
	"grange/internal/s3/sts"
)

// s3Service is the S3 API, and STS at the same address.
func (n *node) s3Service() service {
	return service{
		name: "s3", address: n.c.S3Listen, scheme: "http", tls: true,
		connections: n.budget.connections, strangers: n.budget.strangers,
		start: func(f *frontend) server { return newHTTPServer(f, n.membership.only(n.objectsAPI())) },
	}
}

// newObjectsAPI makes the S3 API, and STS beside it. All listeners share one: see [node.objectsAPI].
func (n *node) newObjectsAPI() http.Handler {
	objects := s3.New(s3.Options{
		Begin: s3.On(n.store), Region: n.c.Region, StrictRegion: n.c.StrictRegion, RootDomains: n.c.S3RootDomains,
		SignatureV2: n.c.SignatureV2,
		Logger:      n.log, RequestsMax: n.budget.requests, DocumentMemory: n.budget.documents, HostID: n.dir.Node.Short(),
		Events:       n.s3Events(),
		LifecycleDay: n.o.Loaded.LifecycleDay, Tracer: n.tracer, AccessLog: n.accessLog,
	})
	return sts.New(sts.Options{
		Begin: sts.On(n.store), Next: objects, Region: n.c.Region, StrictRegion: n.c.StrictRegion, Logger: n.log,
	})
}

// s3Events makes metrics and logs of what the S3 API tells.
func (n *node) s3Events() s3.Events {
	inFlight := prometheus.NewGauge(prometheus.GaugeOpts{
		Name: "grange_s3_requests_in_flight", Help: "S3 requests that are being answered.",
	})
	requests := prometheus.NewCounterVec(prometheus.CounterOpts{
		Name: "grange_s3_requests_total", Help: "S3 requests that were answered, by operation, status and error code.",
	}, []string{"operation", "status", "code"})
	seconds := prometheus.NewHistogramVec(prometheus.HistogramOpts{
		Name: "grange_s3_request_seconds", Help: "Time from the request to the end of the answer, by operation.",
		Buckets: prometheus.ExponentialBuckets(0.0005, 2.5, 12),
	}, []string{"operation"})
	bodyBytes := prometheus.NewCounterVec(prometheus.CounterOpts{
		Name: "grange_s3_body_bytes_total", Help: "Bytes of S3 bodies, received and sent.",
	}, []string{"direction"})
	n.metrics.registry.MustRegister(inFlight, requests, seconds, bodyBytes)
	return s3.Events{
		RequestBegan: inFlight.Inc,
		RequestEnded: func(e s3.RequestEnd) {
			inFlight.Dec()
			n.history.Observe(timeseries.Request{Status: e.Status, Bytes: e.Received + e.Sent, Took: e.Duration})
			operation := e.Operation
			if operation == "" {
				operation = "unknown"
			}
			requests.WithLabelValues(operation, strconv.Itoa(e.Status), string(e.Code)).Inc()
			seconds.WithLabelValues(operation).Observe(e.Duration.Seconds())
			bodyBytes.WithLabelValues("received").Add(float64(e.Received))
			bodyBytes.WithLabelValues("sent").Add(float64(e.Sent))
			n.log.LogAttrs(context.Background(), slog.LevelDebug, "s3 request",
				slog.String("request_id", e.ID), slog.String("operation", e.Operation), slog.Int("status", e.Status),
				slog.String("code", string(e.Code)), slog.String("access_key", e.AccessKey), slog.String("bucket", e.Bucket),
				slog.Int64("received_bytes", e.Received), slog.Int64("sent_bytes", e.Sent), slog.Duration("took", e.Duration))
		},
	}
}
