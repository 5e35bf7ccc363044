package thumbnail

import (
	"context"
	"time"

	"grange/internal/store"
)

// Taken reads when a picture was taken, as in DatedFile, and remembers nothing.
func (s *Service) Taken(ctx context.Context, o *store.Object) (time.Time, error) {
	seconds, err := s.readTaken(ctx, o)
	return timeOf(seconds), err
}
