package node

import (
	"context"
	"log/slog"
	"net/http"
	"strconv"

	"github.com/prometheus/client_golang/prometheus"

	"grange/internal/netx/longpoll"
	"grange/internal/ops/timeseries"
	"grange/internal/s3/k2v"
)

// k2vService is the key-value API.
func (n *node) k2vService() service {
	return service{
		name: "k2v", address: n.c.K2VListen, scheme: "http", tls: true,
		connections: n.budget.connections, strangers: n.budget.strangers / 2,
		start: func(f *frontend) server { return newHTTPServer(f, n.membership.only(n.itemsAPI(f.waiters))) },
	}
}

// itemsAPI is the K2V API for one listener.
func (n *node) itemsAPI(waiters *longpoll.Waiters) http.Handler {
	return k2v.New(k2v.Options{
		Store: n.store, Region: n.c.Region, StrictRegion: n.c.StrictRegion, Logger: n.log,
		RequestsMax: n.budget.requests, WatchersMax: n.budget.connections, Memory: n.budget.documents,
		Events: n.itemEvents(), Waiters: waiters, Tracer: n.tracer,
	})
}

// k2vEvents makes metrics and logs of what the K2V API tells.
func (n *node) k2vEvents() k2v.Events {
	requests := prometheus.NewCounterVec(prometheus.CounterOpts{
		Name: "grange_k2v_requests_total", Help: "K2V requests that were answered, by operation, status and error code.",
	}, []string{"operation", "status", "code"})
	seconds := prometheus.NewHistogramVec(prometheus.HistogramOpts{
		Name: "grange_k2v_request_seconds", Help: "Time from the request to the end of the answer, by operation.",
		Buckets: prometheus.ExponentialBuckets(0.0005, 2.5, 12),
	}, []string{"operation"})
	n.metrics.registry.MustRegister(requests, seconds)
	return k2v.Events{
		RequestEnded: func(e k2v.RequestEnd) {
			n.history.Observe(timeseries.Request{Status: e.Status}) // not timed: many wait for a change
			operation := e.Operation
			if operation == "" {
				operation = "unknown"
			}
			requests.WithLabelValues(operation, strconv.Itoa(e.Status), string(e.Code)).Inc()
			seconds.WithLabelValues(operation).Observe(e.Duration.Seconds())
			n.log.LogAttrs(context.Background(), slog.LevelDebug, "k2v request",
				slog.String("request_id", e.ID), slog.String("operation", e.Operation), slog.Int("status", e.Status),
				slog.String("code", string(e.Code)), slog.String("access_key", e.AccessKey), slog.String("bucket", e.Bucket),
				slog.Duration("took", e.Duration))
		},
	}
}
