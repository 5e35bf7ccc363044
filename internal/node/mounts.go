package node

import (
	"context"
	"errors"
	"log/slog"
	"time"

	"grange/internal/lib/format"
)

// storeMountNames waits for format 6, and then stores the folder names of the members who have none yet, and
// gives ids to their files.
func (n *node) storeMountNames(ctx context.Context) error {
	for pause := time.Second; ; {
		select {
		case <-ctx.Done():
			return nil
		case <-time.After(pause):
		}
		if !n.people.HasFormat(format.Six) {
			continue
		}
		err := errors.Join(n.files.StoreMountNames(ctx), n.files.ConvertFolders(ctx))
		if err == nil {
			return nil
		}
		n.log.LogAttrs(ctx, slog.LevelDebug, "mount names cannot be stored yet", slog.Any("error", err))
		pause = min(2*pause, time.Minute)
	}
}
