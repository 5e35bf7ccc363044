package runner

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"time"

	"grange/internal/lib/panics"
)

// DefaultStartTimeout is the default of Attachment.StartTimeout and Options.StartTimeout.
const DefaultStartTimeout = 10 * time.Minute

// A hang is noticed after 63 s at most, and the command is gone 5 s later.
const (
	probeInterval = 3 * time.Second
	probeTimeout  = 10 * time.Second
	// minProbeInterval is the interval at the very start. It grows with the time that the command takes.
	minProbeInterval = 25 * time.Millisecond
	// unhealthyAfter is how long probes must fail without a break. It outlasts a failover of the command's database.
	unhealthyAfter = 55 * time.Second
	// unhealthyStopTimeout bounds the time between SIGTERM and SIGKILL for a command that fails its probes.
	unhealthyStopTimeout = 5 * time.Second
	// minRestartTimeout is the least time that a restart gets to bring a command back: see runner.startTimeout.
	minRestartTimeout = 20 * time.Second
)

// errProbeChanged is how a probe says that its earlier results no longer count.
var errProbeChanged = errors.New("the health checks have changed")

// unhealthyError reports a command that has failed its probes for too long.
type unhealthyError struct {
	last error
	// wasHealthy means that the command had passed a probe.
	wasHealthy bool
	// startTime is how long that had taken.
	startTime time.Duration
}

func (e *unhealthyError) Error() string {
	if e.wasHealthy {
		return fmt.Sprintf("health probe failed: %v", e.last)
	}
	return fmt.Sprintf("health probe failed since the start: %v", e.last)
}

func (e *unhealthyError) Unwrap() error { return e.last }

// startTimeout is how long a command that starts now may take to pass its first probe. Just after a healthy one has
// failed here, it is three times what that one took, so that the program moves soon if a restart does not help.
func (r *runner) startTimeout(a *Attachment) time.Duration {
	timeout := cmp.Or(a.StartTimeout, r.StartTimeout, DefaultStartTimeout)
	if r.lastHang != nil {
		return min(timeout, max(3*r.lastHang.startTime, minRestartTimeout))
	}
	return timeout
}

// healthMonitor probes one run of a command.
type healthMonitor struct {
	probe        func(context.Context) error
	startTimeout time.Duration
	healthy      func() // may be nil
	// suspended reports whether a signal has stopped the command. That is a hang, not a slow start.
	suspended func() bool
}

// run returns nil when ctx ends, and else the reason to stop the command.
func (m *healthMonitor) run(ctx context.Context) *unhealthyError {
	started := time.Now()
	passed := false
	var startTime time.Duration
	var failingSince time.Time
	for {
		began := time.Now()
		err := m.probeOnce(ctx)
		switch {
		case ctx.Err() != nil:
			return nil //nolint:nilerr // a probe that was cancelled says nothing
		case errors.Is(err, errProbeChanged):
			started = began
			passed = false
			failingSince = time.Time{}
		case err == nil:
			if !passed {
				startTime = time.Since(started)
			}
			passed = true
			failingSince = time.Time{}
			m.reportHealthy()
		case !passed && time.Since(started) >= m.startTimeout:
			return &unhealthyError{last: err}
		case !passed && (time.Since(started) < probeInterval || !m.suspended()):
			failingSince = time.Time{}
		case failingSince.IsZero():
			failingSince = began
		case time.Since(failingSince) >= unhealthyAfter:
			return &unhealthyError{last: err, wasHealthy: passed, startTime: startTime}
		}
		interval := probeInterval
		if !passed {
			interval = min(max(time.Since(started)/20, minProbeInterval), probeInterval)
		}
		if !sleep(ctx, interval-time.Since(began)) {
			return nil
		}
	}
}

func (m *healthMonitor) reportHealthy() {
	if m.healthy != nil {
		m.healthy()
		m.healthy = nil
	}
}

// probeOnce gives up after probeTimeout even on a probe that ignores its context, as one that waits for a disk does.
func (m *healthMonitor) probeOnce(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(ctx, probeTimeout)
	defer cancel()
	result := make(chan error, 1)
	go func() { result <- panics.Do("health probe", func() error { return m.probe(ctx) }) }()
	select {
	case err := <-result:
		return err
	case <-ctx.Done():
	}
	select {
	case err := <-result: // which says more
		return err
	case <-time.After(checkInterval):
		return fmt.Errorf("no answer in %v", probeTimeout)
	}
}
