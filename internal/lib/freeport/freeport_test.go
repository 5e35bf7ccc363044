package freeport

import (
	"net"
	"net/netip"
	"testing"
)

var loopback = netip.MustParseAddr("127.0.200.1")

func pick(t *testing.T) netip.AddrPort {
	t.Helper()
	address, err := Pick(t.Context(), loopback)
	if err != nil {
		t.Fatal(err)
	}
	return address
}

func TestNoPortIsPickedTwice(t *testing.T) {
	seen := map[netip.AddrPort]bool{}
	for range 1000 {
		address := pick(t)
		if seen[address] {
			t.Fatalf("%s was picked twice", address)
		}
		seen[address] = true
	}
}

func TestPortInUseIsSkipped(t *testing.T) {
	taken := pick(t)
	listener, err := new(net.ListenConfig).Listen(t.Context(), "tcp", taken.String())
	if err != nil {
		t.Fatal(err)
	}
	defer listener.Close()
	picked.Add(-1) // the same port is next
	if got := pick(t); got == taken {
		t.Errorf("got %s, which is in use", got)
	}
}
