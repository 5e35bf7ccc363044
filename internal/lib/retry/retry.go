// Package retry repeats an optimistic write that has lost a race, a bounded number of times and with random pauses.
package retry

import (
	"context"
	"math/rand/v2"
	"time"
)

const (
	maxAttempts = 100
	maxPause    = time.Second
)

// OnConflict calls attempt until it reports no conflict, at most 100 times, and returns the last result. It pauses for
// a random part of the time that the attempt took, so that pauses scale with the distance between sites. The pause
// grows a little with each attempt, for attempts that take no time.
func OnConflict(ctx context.Context, attempt func() (conflict bool, err error)) (conflict bool, err error) {
	for n := time.Duration(1); ; n++ {
		began := time.Now()
		conflict, err = attempt()
		if !conflict || n == maxAttempts {
			return conflict, err
		}
		limit := min(time.Since(began), maxPause) + n*time.Millisecond/2
		select {
		case <-ctx.Done():
			return false, ctx.Err()
		case <-time.After(rand.N(limit)): //nolint:gosec // jitter is no secret
		}
	}
}
