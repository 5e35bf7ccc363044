// Package leaseclock reads the clock that read leases are measured with, and says when that clock cannot be trusted.
//
// A lease is safe while the holder's clock keeps running. A stopped process and a suspended machine do no harm, because
// CLOCK_BOOTTIME counts both. A virtual machine that is paused together with its clock cannot tell from inside, so
// [PauseRisk] looks for anything that could pause this machine, and [Reading.JumpSince] compares the machine's clocks
// with each other.
package leaseclock

import "time"

const (
	// MaxSkew is how far the clocks of one machine may drift apart between two readings.
	MaxSkew = 200 * time.Millisecond

	maxReadTime = 10 * time.Millisecond // a reading that took longer was interrupted
	maxReads    = 4
)

var processStart = time.Now()

// Reading is what the machine's clocks show at one moment. Only differences between readings mean anything.
type Reading struct {
	Boot      time.Duration // counts suspension; leases are measured with it
	Monotonic time.Duration // stands still during suspension
	Wall      time.Duration // can be set
}

// Read reads all clocks. It reads again when the process lost the processor in between, which would look like a jump.
func Read() Reading {
	var r Reading
	for range maxReads {
		before := time.Now()
		r = Reading{Boot: bootTime(), Monotonic: before.Sub(processStart), Wall: time.Duration(before.UnixNano())}
		if took := time.Duration(time.Now().UnixNano()) - r.Wall; took.Abs() <= maxReadTime {
			break
		}
	}
	return r
}

// JumpSince is by how much the clocks disagree about the time since an earlier reading, or 0 when that is within
// MaxSkew. They disagree when the wall clock was set, when a process was restored from a checkpoint, and after a
// suspension, whose length the kernel may know only to the second.
func (r Reading) JumpSince(earlier Reading) time.Duration {
	passed := r.Boot - earlier.Boot
	jump := max((r.Wall - earlier.Wall - passed).Abs(), (r.Monotonic - earlier.Monotonic - passed).Abs(), -passed)
	if jump <= MaxSkew {
		return 0
	}
	return jump
}
