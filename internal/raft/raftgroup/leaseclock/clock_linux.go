package leaseclock

import (
	"os"
	"runtime"
	"time"

	"golang.org/x/sys/unix"
)

func bootTime() time.Duration {
	var t unix.Timespec
	if err := unix.ClockGettime(unix.CLOCK_BOOTTIME, &t); err != nil {
		panic("leaseclock: read CLOCK_BOOTTIME: " + err.Error())
	}
	return time.Duration(t.Nano())
}

// PauseRisk says why this machine might be paused together with its clock. It is empty only for a machine that is
// recognisably physical.
func PauseRisk() string { return pauseRisk(os.DirFS("/"), runtime.GOARCH) }
