// Package freeport picks ports for tests that must name a server's address before the server listens.
//
// Listening at port 0 and closing again does not do: the kernel may give the same port to the next caller, or to an
// outgoing connection. A client that retries while the server is down can even get it, and be connected to itself.
package freeport

import (
	"context"
	"errors"
	"fmt"
	"net"
	"net/netip"
	"os"
	"sync/atomic"
	"syscall"
)

// The range lies below Linux's ephemeral ports, which begin at 32768.
const (
	first = 10000
	count = 20000
)

var picked atomic.Int64

// Pick returns an address of ip, which is on loopback, at which nobody listens. A process gets a port again only after
// all others.
//
// It tries to connect, and not to listen: a process that another test starts at that moment would hold a copy of the
// socket until its exec, and keep the port taken.
func Pick(ctx context.Context, ip netip.Addr) (netip.AddrPort, error) {
	for range count {
		offset := (int64(os.Getpid())*97 + picked.Add(1)) % count // processes start in different places
		address := netip.AddrPortFrom(ip, uint16(first+offset))   //nolint:gosec // below 30000
		conn, err := new(net.Dialer).DialContext(ctx, "tcp", address.String())
		if errors.Is(err, syscall.ECONNREFUSED) {
			return address, nil
		}
		if err != nil {
			return netip.AddrPort{}, fmt.Errorf("look for a free port: %w", err)
		}
		_ = conn.Close() // nothing was sent
	}
	return netip.AddrPort{}, errors.New("no free port")
}
