package site

import (
	"context"
	"fmt"

	"grange/internal/lib/format"
)

// allowSettings is format.ErrNotYet while a node may run the first release, which shows sites and ignores their
// settings: it would show a site that has a password, or is frozen, to everybody.
func (s *Sites) allowSettings(ctx context.Context) error {
	if err := s.o.Catalog.Allow(ctx, format.Four); err != nil {
		return fmt.Errorf("change the settings of a site: %w", err)
	}
	return nil
}
