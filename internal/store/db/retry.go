package db

import (
	"context"
	"errors"
	"fmt"
	"time"

	"grange/internal/cluster/catalog"
	"grange/internal/lib/retry"
	"grange/internal/store"
)

// ErrContention reports that a write lost every one of its races. Nothing was changed. It is a store.ErrUnavailable.
var ErrContention = fmt.Errorf("%w: too many concurrent changes", store.ErrUnavailable)

// IsConflict reports whether a conditional write to items, objects or the catalog lost a race.
func IsConflict(err error) bool {
	return errors.Is(err, store.ErrPrecondition) || errors.Is(err, catalog.ErrConflict)
}

// Retry calls attempt until its result is not a conflict (see IsConflict), or fails with ErrContention. It is for
// compare-and-swap on things that are neither a Table nor a Setting, such as objects and catalog batches.
func Retry(ctx context.Context, attempt func() error) error {
	return retryConflicts(ctx, func() (bool, error) {
		err := attempt()
		return IsConflict(err), err
	})
}

func retryConflicts(ctx context.Context, attempt func() (again bool, err error)) error {
	conflict, err := retry.OnConflict(ctx, attempt)
	if conflict {
		return ErrContention
	}
	return err
}

func sleep(ctx context.Context, d time.Duration) error {
	select {
	case <-ctx.Done():
		return ctx.Err()
	case <-time.After(d):
		return nil
	}
}
