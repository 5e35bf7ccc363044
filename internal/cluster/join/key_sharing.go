package join

import (
	"context"
	"log/slog"

	"grange/internal/cluster/membership"
	"grange/internal/lib/id"
	"grange/internal/lib/runstate"
	"grange/internal/lib/seal"
)

// KeySharing hands the encryption keys to accepted nodes.
type KeySharing struct {
	Ring  *seal.Ring
	State *runstate.State
	// Audit writes to the audit log that a node gets the keys. It is called only while the node serves.
	Audit  func(ctx context.Context, to id.Node, a membership.Applicant) error
	Logger *slog.Logger
}

// ReleaseKeys returns the text of the key file, once the audit log says who gets it.
func (k KeySharing) ReleaseKeys(ctx context.Context, to id.Node, a membership.Applicant) ([]byte, error) {
	if k.State.Err() != nil {
		return nil, membership.ErrWaiting // the audit log is not open, and the applicant asks again
	}
	if err := k.Audit(ctx, to, a); err != nil {
		k.Logger.LogAttrs(ctx, slog.LevelWarn, "the encryption keys are not sent yet: the audit log cannot be written",
			slog.String("node", to.Short()), slog.Any("error", err))
		return nil, membership.ErrWaiting
	}
	k.Logger.LogAttrs(ctx, slog.LevelWarn, "the encryption keys were sent to a node that was accepted",
		slog.String("node", to.Short()), slog.String("address", a.Address))
	return k.Ring.FileText(), nil
}
