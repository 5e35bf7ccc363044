package backend

import (
	"context"
	"slices"
	"sync"
	"time"
)

// rateWindow allows so many requests in any span of time.
type rateWindow struct {
	requests int
	span     time.Duration
}

const (
	// maxLimiterWait is the longest that a request waits for its turn. Beyond it the caller gets a RateLimitError, so
	// that what is sent later is planned anew.
	maxLimiterWait = 10 * time.Second
	// windowMargin covers that requests arrive closer together than they were sent.
	windowMargin = 200 * time.Millisecond
)

// rateLimiter spaces requests by sliding windows, and by the pauses that the provider asks for.
type rateLimiter struct {
	windows []rateWindow // by rising number of requests
	mu      struct {
		sync.Mutex
		sent        []time.Time // the newest, as many as the last window counts
		pausedUntil time.Time
	}
}

func newRateLimiter(windows ...rateWindow) *rateLimiter { return &rateLimiter{windows: windows} }

// wait returns when a request may be sent, and counts it.
func (l *rateLimiter) wait(ctx context.Context) error {
	for {
		next, ok := l.take(time.Now())
		if ok {
			return nil
		}
		if time.Until(next) > maxLimiterWait {
			return &RateLimitError{RetryAt: next}
		}
		if err := sleep(ctx, time.Until(next)); err != nil {
			return err
		}
	}
}

// take counts a request at now, or tells when to ask again.
func (l *rateLimiter) take(now time.Time) (next time.Time, ok bool) {
	l.mu.Lock()
	defer l.mu.Unlock()
	next = l.mu.pausedUntil
	for _, w := range l.windows {
		if len(l.mu.sent) < w.requests {
			break
		}
		free := l.mu.sent[len(l.mu.sent)-w.requests].Add(w.span + windowMargin)
		if free.After(next) {
			next = free
		}
	}
	if next.After(now) {
		return next, false
	}
	if len(l.mu.sent) == l.windows[len(l.windows)-1].requests {
		l.mu.sent = slices.Delete(l.mu.sent, 0, 1)
	}
	l.mu.sent = append(l.mu.sent, now)
	return now, true
}

func (l *rateLimiter) pause(d time.Duration) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.mu.pausedUntil = time.Now().Add(d)
}

func sleep(ctx context.Context, d time.Duration) error {
	select {
	case <-time.After(d):
		return nil
	case <-ctx.Done():
		return ctx.Err()
	}
}
