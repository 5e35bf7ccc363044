//go:build !linux

package admission

import "net"

// unread is not known here.
func unread(net.Conn) bool { return false }
