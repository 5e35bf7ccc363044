package db

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"time"

	"grange/internal/cluster/catalog"
	"grange/internal/store"
)

const (
	maxAttempts = 100
	maxPause    = time.Second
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
	return retry(ctx, func() (bool, error) {
		err := attempt()
		return IsConflict(err), err
	})
}

// retry pauses for a random part of the time that the attempt took, so that pauses scale with the distance between
// sites. The pause grows a little with each attempt, for attempts that take no time.
func retry(ctx context.Context, attempt func() (again bool, err error)) error {
	for n := range time.Duration(maxAttempts) {
		began := time.Now()
		if again, err := attempt(); !again {
			return err
		}
		limit := min(time.Since(began), maxPause) + (n+1)*time.Millisecond/2
		if err := sleep(ctx, rand.N(limit)); err != nil { //nolint:gosec // jitter is no secret
			return err
		}
	}
	return ErrContention
}

func sleep(ctx context.Context, d time.Duration) error {
	select {
	case <-ctx.Done():
		return ctx.Err()
	case <-time.After(d):
		return nil
	}
}
