//go:build !linux

package raftgroup

import (
	"time"

	"grange/internal/raft/raftgroup/core"
)

var processStart = time.Now()

// readClock reads the clock that leases are measured with. Here it may stand still while the machine sleeps: use
// ReadIndex on machines that do.
func readClock() core.Instant { return core.Instant(time.Since(processStart)) }

// readWallClock reads what the machine thinks the time is.
func readWallClock() core.Instant { return core.Instant(time.Now().UnixNano()) }
