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
)

// The range lies below Linux's ephemeral ports, which begin at 32768.
const (
	first = 10000
	count = 20000
)

var picked atomic.Int64

// Pick returns an address of ip that is free for TCP and UDP. A process gets a port again only after all others.
func Pick(ctx context.Context, ip netip.Addr) (netip.AddrPort, error) {
	var err error
	for range count {
		offset := (int64(os.Getpid())*97 + picked.Add(1)) % count // processes start in different places
		address := netip.AddrPortFrom(ip, uint16(first+offset))   //nolint:gosec // below 30000
		if err = probe(ctx, address.String()); err == nil {
			return address, nil
		}
	}
	return netip.AddrPort{}, fmt.Errorf("no free port: %w", err)
}

func probe(ctx context.Context, address string) error {
	var config net.ListenConfig
	listener, err := config.Listen(ctx, "tcp", address)
	if err != nil {
		return err
	}
	socket, err := config.ListenPacket(ctx, "udp", address)
	if err == nil {
		err = socket.Close()
	}
	return errors.Join(err, listener.Close())
}
