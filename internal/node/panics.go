package node

import (
	"context"
	"net/http"
	"sync/atomic"
	"time"

	"grange/internal/lib/panics"
	"grange/internal/ops/health"
)

// panicShownFor is how long the status mentions a recovered panic.
const panicShownFor = time.Hour

// panicRecord holds the newest panic that the node has recovered from.
type panicRecord struct {
	newest atomic.Pointer[recoveredPanic]
}

type recoveredPanic struct {
	task string
	at   time.Time
}

// observePanic logs and counts a panic that a frontend or a service has recovered from.
func (n *node) observePanic(e *panics.Error) {
	e.Log(n.log)
	n.metrics.trouble.WithLabelValues(troublePanic).Inc()
	n.panics.newest.Store(&recoveredPanic{e.Task, time.Now()})
}

func (n *node) panicFindings(now time.Time) []health.Finding {
	p := n.panics.newest.Load()
	if p == nil || now.Sub(p.at) > panicShownFor {
		return nil
	}
	return []health.Finding{health.Found(health.Healthy, "panic", p.task).Advise("do.report-bug")}
}

// restartAfterPanic wraps a loop that runs until ctx ends, so that it starts again a while after a panic.
func restartAfterPanic(task string, loop func(context.Context) error) func(context.Context) error {
	return func(ctx context.Context) error {
		for {
			if err := panics.Do(task, func() error { return loop(ctx) }); !panics.Is(err) {
				return err
			}
			select {
			case <-ctx.Done():
				return nil
			case <-time.After(10 * time.Second):
			}
		}
	}
}

// reportPanics reports the panics that a handler does not recover itself; net/http would log them at debug level only.
// The connection is closed, since a part of the response may have been sent.
func reportPanics(task string, h http.Handler) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		defer func() {
			value := recover()
			if value == nil {
				return
			}
			if value != http.ErrAbortHandler { //nolint:errorlint // the value itself is the signal of net/http
				_ = panics.Report(task, value)
			}
			panic(http.ErrAbortHandler)
		}()
		h.ServeHTTP(w, r)
	})
}
