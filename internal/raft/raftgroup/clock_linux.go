package raftgroup

import (
	"golang.org/x/sys/unix"

	"grange/internal/raft/raftgroup/core"
)

// readClock reads the clock that leases are measured with. Unlike Go's, it goes on while the machine sleeps.
func readClock() core.Instant { return clockOf(unix.CLOCK_BOOTTIME) }

// readWallClock reads what the machine thinks the time is. Nothing is decided by it but to distrust the other clock.
func readWallClock() core.Instant { return clockOf(unix.CLOCK_REALTIME) }

func clockOf(which int32) core.Instant {
	var t unix.Timespec
	if err := unix.ClockGettime(which, &t); err != nil {
		panic("raftgroup: the system has no clock that goes on while it sleeps: " + err.Error())
	}
	return core.Instant(t.Nano())
}
