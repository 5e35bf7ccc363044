package node

import (
	"context"
	"errors"
	"log/slog"
	"time"

	"grange/internal/lib/worker"
	"grange/internal/store"
	"grange/internal/store/accesslog"
)

const (
	accessLogWorker = "access-logs"
	accessLogEvery  = 5 * time.Minute // that lines wait, unless there are enough for an object before
	lastLogsTimeout = 5 * time.Second // for what is left when the node stops
)

func (n *node) accessLogTask() worker.Spec {
	return worker.Spec{
		Name: accessLogWorker, Description: "Writes the logs that buckets keep of their requests",
		Step: n.writeAccessLogs, Interval: accessLogEvery, Tranquility: 0,
	}
}

// writeAccessLogs writes all lines that wait, an object for each bucket and day. What cannot be written now waits on.
func (n *node) writeAccessLogs(ctx context.Context) (worker.Progress, error) {
	var errs []error
	for _, b := range n.accessLog.Take() {
		err := n.store.WriteLog(ctx, b)
		switch {
		case err == nil:
		case errors.Is(err, store.ErrUnavailable), ctx.Err() != nil:
			n.accessLog.Return(b)
			errs = append(errs, err)
		default:
			n.log.LogAttrs(ctx, slog.LevelWarn, "lines of an access log were dropped: their bucket does not take them",
				slog.String("bucket", b.Source.Bucket), slog.Int("bytes", len(b.Lines)), slog.Any("error", err))
		}
	}
	return worker.Progress{Idle: true}, errors.Join(errs...)
}

// writeLastAccessLogs does so once more when no request comes any more.
func (n *node) writeLastAccessLogs() {
	ctx, cancel := context.WithTimeout(context.WithoutCancel(n.ended), lastLogsTimeout)
	defer cancel()
	if _, err := n.writeAccessLogs(ctx); err != nil {
		n.log.LogAttrs(ctx, slog.LevelWarn, "the last lines of access logs were not written", slog.Any("error", err))
	}
}

func (n *node) newAccessLog() *accesslog.Log {
	return accesslog.New(n.c.Region, func() { n.runWorker(accessLogWorker) })
}
