package runner

import (
	"context"
	"errors"
	"log/slog"
	"sync"
	"sync/atomic"
	"time"

	"grange/internal/apps/lease"
	"grange/internal/lib/panics"
)

var (
	errLeaseLost  = errors.New("the lease has expired")
	errNotRenewed = errors.New("the lease could not be renewed in time")
)

// deadlinesAfter are the deadlines that follow from a renewal. The margin behind Kill allows for clocks that run at
// different rates and for the killing itself. With a TTL of 25 s, they are 19.8 s and 22.9 s.
func deadlinesAfter(sent, ttl time.Duration) deadlines {
	kill := sent + ttl - max(ttl/12, time.Second)
	return deadlines{Term: kill - ttl/8, Kill: kill}
}

// tenure keeps one acquisition of a lease alive.
type tenure struct {
	r     *runner
	token uint64

	// held ends when nothing may run any more. wanted ends before that, when the command should stop.
	held, wanted   context.Context //nolint:containedctx // they are the state of the tenure
	lose, windDown context.CancelCauseFunc

	// renewedAt is the bootTime from before the last successful renewal was sent, or of the grant until there is one.
	renewedAt atomic.Int64
	// renewed gets a value after each successful renewal.
	renewed  chan struct{}
	started  atomic.Bool
	renewNow chan struct{}
	loops    sync.WaitGroup

	// latest is the result of the last successful renewal.
	latest atomic.Pointer[lease.RenewalResult]
	// drainsFirst means that serveHandovers decides when a hand-over stops the command.
	drainsFirst atomic.Bool
	// declined and snapshotResult are answers that the renewals carry.
	declined       atomic.Pointer[string]
	snapshotResult atomic.Pointer[lease.SnapshotResult]
}

// beginTenure starts renewing. When ctx ends, so does wanted; renewals go on until end is called.
func (r *runner) beginTenure(ctx context.Context, token uint64) *tenure {
	t := &tenure{r: r, token: token, renewed: make(chan struct{}, 1), renewNow: make(chan struct{}, 1)}
	t.held, t.lose = context.WithCancelCause(context.WithoutCancel(ctx))
	t.wanted, t.windDown = context.WithCancelCause(ctx)
	t.renewedAt.Store(int64(bootTime()))
	for _, loop := range []func(){t.renewLoop, t.watchClock} {
		t.loops.Go(func() {
			defer panics.Recover("lease renewal", nil)
			defer t.giveUp(errLeaseLost)
			loop()
		})
	}
	return t
}

func (t *tenure) giveUp(cause error) {
	t.lose(cause)
	t.windDown(cause)
}

func (t *tenure) end() {
	t.giveUp(context.Canceled)
	t.loops.Wait()
}

// deadlines are those that hold now. They have passed once the lease is lost.
func (t *tenure) deadlines() deadlines {
	if t.held.Err() != nil {
		return deadlines{}
	}
	return deadlinesAfter(time.Duration(t.renewedAt.Load()), t.r.TTL)
}

// overdue reports whether the lease has run out or is about to.
func (t *tenure) overdue() bool { return bootTime() >= t.deadlines().Term }

// reportStarted tells the cluster at once that the command runs, which a hand-over waits for.
func (t *tenure) reportStarted() {
	t.started.Store(true)
	notify(t.renewNow)
}

func (t *tenure) renewLoop() {
	failing := false
	for {
		pause := t.r.TTL / 12
		err := t.renew()
		switch {
		case t.held.Err() != nil:
			return
		case err != nil && !failing:
			t.r.log.LogAttrs(t.held, slog.LevelWarn, "lease renewal failed, retrying", slog.Any("error", err))
		case err == nil && failing:
			t.r.log.LogAttrs(t.held, slog.LevelInfo, "lease renewed again")
		}
		failing = err != nil
		if failing {
			pause = retryInterval
		}
		select {
		case <-t.held.Done():
			return
		case <-t.renewNow:
		case <-time.After(pause):
		}
	}
}

func (t *tenure) renew() error {
	ctx, cancel := context.WithTimeout(t.held, t.r.TTL/3)
	defer cancel()
	sent := bootTime()
	request := lease.RenewalRequest{Token: t.token, Started: t.started.Load(), Snapshot: t.snapshotResult.Load()}
	declined := t.declined.Load()
	if declined != nil {
		request.Declined = *declined
	}
	result, err := t.r.Leases.Renew(ctx, t.r.Name, request)
	if err != nil {
		return err
	}
	if !result.Held {
		t.giveUp(errLeaseLost)
		return nil
	}
	if result.Stop != "" && (result.Handover == "" || !t.drainsFirst.Load()) {
		t.windDown(errors.New(result.Stop))
	}
	t.latest.Store(&result)
	t.renewedAt.Store(int64(sent))
	notify(t.renewed)
	return nil
}

// watchClock ends the contexts at their deadlines, whatever a renewal is doing.
func (t *tenure) watchClock() {
	for sleep(t.held, checkInterval) {
		now, d := bootTime(), t.deadlines()
		if now >= d.Kill {
			t.giveUp(errNotRenewed)
		} else if now >= d.Term {
			t.windDown(errNotRenewed)
		}
	}
}

func notify(c chan<- struct{}) {
	select {
	case c <- struct{}{}:
	default:
	}
}

// sleep waits for d, and reports false if ctx ended first.
func sleep(ctx context.Context, d time.Duration) bool {
	select {
	case <-ctx.Done():
		return false
	case <-time.After(d):
		return true
	}
}
