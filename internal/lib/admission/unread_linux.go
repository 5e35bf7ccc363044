package admission

import (
	"net"
	"syscall"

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
