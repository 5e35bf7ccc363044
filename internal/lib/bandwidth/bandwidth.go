// Package bandwidth limits the rate of background transfers in some hours of the day.
package bandwidth

import (
	"context"
	"time"

	"golang.org/x/time/rate"
)

// Limiter holds transfers to a rate. A nil Limiter has no limit.
type Limiter struct {
	applies func(time.Time) bool
	limiter *rate.Limiter
}

// New returns a Limiter for the times at which applies is true; nil if the rate is 0.
func New(bytesPerSecond int64, applies func(time.Time) bool) *Limiter {
	if bytesPerSecond == 0 {
		return nil
	}
	return &Limiter{applies, rate.NewLimiter(rate.Limit(bytesPerSecond), int(bytesPerSecond))}
}

// Wait returns when so many bytes may be moved. It spends the rate in pieces, since a block may be larger than that of
// a second.
func (p *Limiter) Wait(ctx context.Context, bytes int) error {
	if p == nil {
		return nil
	}
	for bytes > 0 && p.applies(time.Now()) {
		piece := min(bytes, p.limiter.Burst())
		if err := p.limiter.WaitN(ctx, piece); err != nil {
			return err
		}
		bytes -= piece
	}
	return nil
}
