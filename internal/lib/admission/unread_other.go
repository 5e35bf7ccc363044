//go:build !linux

package admission

import (
	"net"
	"time"
)

// unread is not known here.
func unread(net.Conn) bool { return false }

// silentFor is not known here.
func silentFor(net.Conn) time.Duration { return 0 }
