//go:build cluster

package cluster

import (
	"testing"
	"time"

	"golang.org/x/sync/semaphore"
)

// How much of the machine a test takes, of machineSlots.
const (
	lightLoad    = 0 // long and mostly waiting: starts at once
	normalLoad   = 1
	heavyLoad    = 2 // many nodes and clients, or a bound on latency
	machineSlots = 3
)

var freeSlots = semaphore.NewWeighted(machineSlots)

func runsAlone() bool { return *full || *geo || *soak > 0 }

// sideBySide lets a test of the short form run beside others, as soon as the machine has room for it. The long forms
// measure, and run one test at a time; so does a test that does not call this.
func sideBySide(t *testing.T, slots int64) {
	t.Helper()
	if runsAlone() {
		return
	}
	t.Parallel()
	if slots == lightLoad {
		return
	}
	must(t, freeSlots.Acquire(t.Context(), slots))
	began := time.Now()
	t.Cleanup(func() {
		freeSlots.Release(slots)
		t.Logf("took %.0f s after the wait for its turn", time.Since(began).Seconds())
	})
}

// longFormOnly skips a test in the short form. A skip's reason begins with the make target that runs the test, so that
// the summary counts it as left out.
func longFormOnly(t *testing.T, reason string) {
	t.Helper()
	if !*full {
		t.Skip("make test-long: " + reason)
	}
}

// runsLongPart tells whether a part of a test runs, and reports it as left out if not.
func runsLongPart(t *testing.T, name string) bool {
	t.Helper()
	if !*full {
		t.Run(name, func(t *testing.T) { longFormOnly(t, "a slow part of this test") })
	}
	return *full
}

// measurement skips a test unless its make target has asked for it.
func measurement(t *testing.T, target string, isWanted bool) {
	t.Helper()
	if !isWanted {
		t.Skipf("make %s: a measurement", target)
	}
}

// thinkTime is a client's pause between requests. Without one, it would take the CPU from the tests beside it.
func thinkTime(pause time.Duration) time.Duration {
	if runsAlone() {
		return 0
	}
	return pause
}
