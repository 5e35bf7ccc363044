package runner

import (
	"context"
	"errors"
	"log/slog"
	"time"

	"grange/internal/apps/lease"
)

// This file carries out what operators ask of a holder. Their requests come with the renewals, and so do the answers.

// drainTimeout is how long a hand-over waits for Attachment.Sync before the holder declines it.
const drainTimeout = time.Minute

// awaitRenewal waits until the result of the latest renewal meets a condition. It returns nil if ctx ends first.
func (t *tenure) awaitRenewal(ctx context.Context, meets func(*lease.RenewalResult) bool) *lease.RenewalResult {
	for ctx.Err() == nil {
		latest := t.latest.Load()
		if meets(latest) {
			return latest
		}
		sleep(ctx, checkInterval)
	}
	return nil
}

// answerSnapshotRequest carries out a request, and waits until the cluster has stored the result or ctx ends.
func (t *tenure) answerSnapshotRequest(
	ctx context.Context, request lease.SnapshotRequest, do func(context.Context, lease.SnapshotRequest) error,
) {
	err := do(ctx, request)
	if ctx.Err() != nil {
		return
	}
	result := &lease.SnapshotResult{ID: request.ID}
	if err != nil {
		result.Failure = err.Error()
	}
	t.r.log.LogAttrs(ctx, slog.LevelInfo, "snapshot request ended", slog.String("action", string(request.Action)),
		slog.String("snapshot", request.Name), slog.String("failure", result.Failure))
	t.snapshotResult.Store(result)
	notify(t.renewNow)
	t.awaitRenewal(ctx, func(r *lease.RenewalResult) bool { return r.Snapshot == nil || r.Snapshot.ID != request.ID })
	t.snapshotResult.Store(nil)
}

// answerWaitingRequests carries out the snapshot requests that wait at the start of a tenure. The command must not
// start before their results are stored, or the next holder would revert again, and undo its work.
func (t *tenure) answerWaitingRequests(ctx context.Context, grant Grant) {
	for t.r.Directory != nil && ctx.Err() == nil {
		request := t.latest.Load().Snapshot
		if request == nil {
			return
		}
		t.answerSnapshotRequest(ctx, *request, func(ctx context.Context, request lease.SnapshotRequest) error {
			return t.r.Directory(ctx, grant, request)
		})
	}
}

// serveSnapshotRequests answers requests while the command runs. For a revert, the node stops the command instead.
func (t *tenure) serveSnapshotRequests(ctx context.Context, do func(context.Context, lease.SnapshotRequest) error) {
	for {
		latest := t.awaitRenewal(ctx, func(r *lease.RenewalResult) bool {
			return r.Snapshot != nil && r.Snapshot.Action != lease.RevertToSnapshot
		})
		if latest == nil {
			return
		}
		t.answerSnapshotRequest(ctx, *latest.Snapshot, do)
	}
}

// serveHandovers stops the command for a hand-over only after its changes so far are stored, and else declines.
func (t *tenure) serveHandovers(ctx context.Context, sync func(context.Context) error) {
	for {
		latest := t.awaitRenewal(ctx, func(r *lease.RenewalResult) bool { return r.Handover != "" })
		if latest == nil {
			return
		}
		drain, cancel := context.WithTimeout(ctx, drainTimeout)
		err := sync(drain)
		cancel()
		if err == nil || ctx.Err() != nil {
			t.windDown(errors.New(latest.Stop))
			return
		}
		t.r.log.LogAttrs(ctx, slog.LevelWarn, "hand-over declined", slog.Any("error", err))
		t.declined.Store(&latest.Handover)
		notify(t.renewNow)
		t.awaitRenewal(ctx, func(r *lease.RenewalResult) bool { return r.Handover != latest.Handover })
		t.declined.Store(nil)
	}
}
