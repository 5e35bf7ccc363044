//go:build !linux

package leaseclock

import "time"

// bootTime may stand still while the machine is suspended.
func bootTime() time.Duration { return time.Since(processStart) }

// PauseRisk says why this machine might be paused together with its clock.
func PauseRisk() string {
	return "this operating system has no clock that is known to count suspension"
}
