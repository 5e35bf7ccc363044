package handover

import (
	"os"
	"strconv"
	"time"

	"golang.org/x/sys/unix"
)

// Notify tells systemd a state such as "READY=1" (sd_notify(3)), with file descriptors for its store. Without systemd
// it does nothing.
func Notify(state string, files ...int) error {
	name := os.Getenv("NOTIFY_SOCKET")
	if name == "" {
		return nil
	}
	socket, err := unix.Socket(unix.AF_UNIX, unix.SOCK_DGRAM|unix.SOCK_CLOEXEC, 0)
	if err != nil {
		return err
	}
	defer func() { _ = unix.Close(socket) }() // what was sent is sent
	var rights []byte
	if len(files) > 0 {
		rights = unix.UnixRights(files...)
	}
	return unix.Sendmsg(socket, []byte(state), rights, &unix.SockaddrUnix{Name: name}, 0)
}

// Reloading is the state of a service that goes on as another process (Type=notify-reload in systemd.service(5)).
func Reloading() string {
	var now unix.Timespec
	if err := unix.ClockGettime(unix.CLOCK_MONOTONIC, &now); err != nil {
		panic("handover: no monotonic clock: " + err.Error()) // every Linux has one
	}
	return "RELOADING=1\nMONOTONIC_USEC=" + strconv.FormatInt(now.Nano()/1000, 10)
}

// Supervised reports whether systemd listens to [Notify].
func Supervised() bool { return os.Getenv("NOTIFY_SOCKET") != "" }

// WatchdogTimeout is how long systemd waits for "WATCHDOG=1" before it ends this process (sd_watchdog_enabled(3)); 0 if
// it does not.
func WatchdogTimeout() time.Duration {
	microseconds, err := strconv.ParseInt(os.Getenv("WATCHDOG_USEC"), 10, 53)
	watched := os.Getenv("WATCHDOG_PID")
	if err != nil || microseconds <= 0 || watched != "" && watched != strconv.Itoa(os.Getpid()) {
		return 0
	}
	return time.Duration(microseconds) * time.Microsecond
}
