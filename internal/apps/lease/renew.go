package lease

import (
	"context"
	"crypto/rand"
	"errors"
	"log/slog"

	"grange/internal/cluster/catalog"
	"grange/internal/store/db"
)

// RenewalRequest is a holder's sign of life.
type RenewalRequest struct {
	Token uint64 `json:"token"`
	// Started means that the command has been started.
	Started bool `json:"started,omitempty"`
	// Declined is a RenewalResult.Handover that the holder refuses, because it cannot store the program's changes.
	Declined string `json:"declined,omitempty"`
	// Snapshot answers a RenewalResult.Snapshot.
	Snapshot *SnapshotResult `json:"snapshot,omitempty"`
}

// RenewalResult is the answer to a RenewalRequest.
type RenewalResult struct {
	// Held means that nobody else gets the lease within one TTL from when the request was sent. If it is false, the lease
	// is lost for good.
	Held bool `json:"held"`
	// Stop, if not empty, is why the holder should stop the program and release the lease.
	Stop string `json:"stop,omitempty"`
	// Handover identifies the hand-over that is the reason to stop, if it is one.
	Handover string `json:"handover,omitempty"`
	// Snapshot is the first request that waits for the holder.
	Snapshot     *SnapshotRequest `json:"snapshot,omitempty"`
	HealthChecks []HealthCheck    `json:"health_checks,omitempty"`
}

// ReleaseRequest says that a runner has stopped the program, or has stopped waiting.
type ReleaseRequest struct {
	Runner string `json:"runner"`
	// Token is that of the grant. 0 means that the runner is leaving, and gives up a grant that it did not receive, too.
	Token uint64 `json:"token,omitempty"`
	// Failure tells how the command failed, if it did. After the first failure in a row, a runner that is not leaving
	// gets the lease again; after further ones, another node does.
	Failure string `json:"failure,omitempty"`
}

// Renew extends a lease.
func (s *Service) Renew(ctx context.Context, name string, r RenewalRequest) (result RenewalResult, err error) {
	if err := s.storeAnswers(ctx, name, r); err != nil {
		return result, err
	}
	err = db.Retry(ctx, func() (err error) {
		result, err = s.tryRenew(ctx, name, r)
		return err
	})
	return result, err
}

// storeAnswers removes the requests of operators that a holder has answered.
func (s *Service) storeAnswers(ctx context.Context, name string, r RenewalRequest) error {
	if r.Declined == "" && r.Snapshot == nil {
		return nil
	}
	return s.update(ctx, name, func(l *leaseState) error {
		switch {
		case !l.heldWith(r.Token):
		case l.Handover != nil && l.Handover.ID == r.Declined:
			l.Handover = nil
			return nil
		case r.Snapshot != nil:
			return l.finishSnapshotRequest(r.Snapshot)
		}
		return db.SkipWrite
	})
}

func (s *Service) tryRenew(ctx context.Context, name string, r RenewalRequest) (RenewalResult, error) {
	l, err := s.read(ctx, name)
	if err != nil || !l.heldWith(r.Token) {
		return RenewalResult{}, err
	}
	p, err := s.partition(ctx, name)
	if err != nil {
		return RenewalResult{}, err
	}
	last, err := readRenewal(ctx, p)
	if err != nil || last.Value.ends(r.Token) {
		return RenewalResult{}, err
	}
	next := &renewal{Token: r.Token, Count: last.Value.Count + 1, Started: r.Started}
	if err := writeRenewal(ctx, p, next, last.Revision); err != nil {
		return RenewalResult{}, err
	}
	// A missing item proves nothing: the lease may have expired and been removed since the record was read.
	if last.Revision == 0 {
		if l, err = s.read(ctx, name); err != nil || !l.heldWith(r.Token) {
			return RenewalResult{}, err
		}
	}
	return l.instructions(r.Started), nil
}

// instructions are what a holder is told with a successful renewal.
func (l *leaseState) instructions(started bool) RenewalResult {
	result := RenewalResult{Held: true, HealthChecks: l.healthChecks()}
	if len(l.SnapshotRequests) > 0 {
		result.Snapshot = &l.SnapshotRequests[0]
	}
	key, err := l.view.AccessKey(l.Holder.AccessKeyID)
	switch {
	case l.Stopped:
		result.Stop = "an operator stopped the program"
	case errors.Is(err, catalog.ErrNotFound) || err == nil && key.Disabled:
		result.Stop = "the program's access key was revoked"
	case l.Handover != nil && l.Handover.Runner != "":
		result.Stop = "an operator is handing the program over"
		result.Handover = l.Handover.ID
	case started && result.Snapshot != nil && result.Snapshot.Action == RevertToSnapshot:
		result.Stop = "an operator is reverting the directory to a snapshot"
	}
	return result
}

// Release frees a lease at once, and deletes its access key. The runner must have stopped the program. Release may be
// repeated, and does nothing to a lease that has passed to another holder.
func (s *Service) Release(ctx context.Context, name string, r ReleaseRequest) error {
	var exists bool
	err := db.Retry(ctx, func() error {
		l, err := s.read(ctx, name)
		if err != nil {
			return err
		}
		exists = l.revision != 0
		holder := l.Holder
		if holder == nil || holder.Runner != r.Runner || r.Token != 0 && r.Token != holder.Token {
			return nil
		}
		if r.Failure != "" {
			l.countFailure(r.Failure)
		}
		if r.Failure != "" && r.Token != 0 && l.Failures == 1 && l.Handover == nil {
			l.Handover = &handover{ID: rand.Text(), Runner: r.Runner} // to itself
		}
		if err := s.clearHolder(ctx, l); err != nil {
			return err
		}
		s.log.LogAttrs(ctx, slog.LevelInfo, "lease released", slog.String("lease", name),
			slog.Uint64("token", holder.Token), slog.String("failure", r.Failure))
		return nil
	})
	if err != nil || r.Token != 0 || !exists || !runnerPattern.MatchString(r.Runner) {
		return err
	}
	p, err := s.partition(ctx, name)
	if err != nil {
		return err
	}
	return s.deleteHeartbeat(ctx, p, r.Runner)
}
