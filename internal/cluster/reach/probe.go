package reach

import (
	"context"
	"errors"
	"net"
	"net/netip"
	"syscall"
	"time"
)

const (
	// probeTimeout leaves room for a lost SYN or datagram, which is sent again after a second.
	probeTimeout   = 3 * time.Second
	resendDatagram = time.Second
	// maxGreetingBytes is how much a server may send before the answer.
	maxGreetingBytes = 4096
)

// DialFunc connects as net.Dialer.DialContext does.
type DialFunc func(ctx context.Context, network, address string) (net.Conn, error)

// sendProbe probes a target once. The outcome is Answered if any node of the cluster has answered.
func sendProbe(ctx context.Context, dial DialFunc, key ProbeKey, t Target) (probeAnswer, Outcome) {
	ctx, cancel := context.WithTimeout(ctx, probeTimeout)
	defer cancel()
	network := "tcp"
	if t.UDP {
		network = "udp"
	}
	c, err := dial(ctx, network, netip.AddrPortFrom(t.IP, t.Port).String())
	if err != nil {
		return probeAnswer{}, outcomeOf(err)
	}
	defer func() { _ = c.Close() }()
	defer context.AfterFunc(ctx, func() { _ = c.Close() })()
	if t.UDP {
		return probeDatagrams(c, key)
	}
	return probeStream(c, key)
}

func probeStream(c net.Conn, key ProbeKey) (probeAnswer, Outcome) {
	nonce, line := key.newProbe()
	_, err := c.Write(line)
	received := make([]byte, 0, maxGreetingBytes)
	for err == nil && len(received) < cap(received) {
		var n int
		n, err = c.Read(received[len(received):cap(received)])
		received = received[:len(received)+n]
		if answer, ok := key.findAnswer(received, nonce); ok {
			return answer, Answered
		}
	}
	if len(received) == 0 && errors.Is(err, net.ErrClosed) {
		return probeAnswer{}, TimedOut
	}
	return probeAnswer{}, Foreign
}

// probeDatagrams sends the probe again and again until something comes back or the socket is closed.
func probeDatagrams(c net.Conn, key ProbeKey) (probeAnswer, Outcome) {
	nonce, line := key.newProbe()
	received := make([]byte, probeBytes)
	for {
		if _, err := c.Write(line); err != nil {
			return probeAnswer{}, outcomeOf(err)
		}
		_ = c.SetReadDeadline(time.Now().Add(resendDatagram)) // a closed socket fails below
		n, err := c.Read(received)
		if answer, ok := key.findAnswer(received[:n], nonce); ok {
			return answer, Answered
		}
		if err == nil {
			return probeAnswer{}, Foreign
		}
		if failure, ok := errors.AsType[net.Error](err); !ok || !failure.Timeout() {
			return probeAnswer{}, outcomeOf(err)
		}
	}
}

// outcomeOf tells a target's failure from one of this machine, such as a missing route or no free file descriptor.
func outcomeOf(err error) Outcome {
	failure, isNet := errors.AsType[net.Error](err)
	switch {
	case errors.Is(err, syscall.ECONNREFUSED), errors.Is(err, syscall.ECONNRESET):
		return Refused
	case errors.Is(err, syscall.EHOSTUNREACH), errors.Is(err, syscall.EACCES): // ICMP from a firewall on the way
		return Refused
	case isNet && failure.Timeout(), errors.Is(err, net.ErrClosed):
		return TimedOut
	}
	return Unable
}
