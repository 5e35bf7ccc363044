package admission

import (
	"net"
	"syscall"
	"time"

	"golang.org/x/sys/unix"
)

// unread tells whether the client has sent something that nobody has read yet: on a busy machine that is not the
// client's fault.
func unread(c net.Conn) bool {
	s, ok := c.(syscall.Conn)
	if !ok {
		return false
	}
	raw, err := s.SyscallConn()
	if err != nil {
		return false
	}
	bytes := 0
	err = raw.Control(func(fd uintptr) { bytes, _ = unix.IoctlGetInt(int(fd), unix.TIOCINQ) })
	return err == nil && bytes > 0
}

// silentFor is how long a connection that was just accepted has waited in the listen queue without sending anything.
func silentFor(c net.Conn) (silence time.Duration) {
	s, ok := c.(syscall.Conn)
	if !ok {
		return 0
	}
	raw, err := s.SyscallConn()
	if err != nil {
		return 0
	}
	_ = raw.Control(func(fd uintptr) { // a closed connection has no silence
		info, err := unix.GetsockoptTCPInfo(int(fd), unix.IPPROTO_TCP, unix.TCP_INFO)
		if err == nil && info.Bytes_received == 0 {
			silence = time.Duration(info.Last_data_recv) * time.Millisecond
		}
	})
	return silence
}
