package lan_test

import (
	"bytes"
	"context"
	"net"
	"net/netip"
	"testing"
	"time"

	"grange/internal/raft/transport/lan"
)

// listen opens an ear on loopback, which nothing leaves.
func listen(t *testing.T, heard func([]byte)) *lan.Ear {
	t.Helper()
	ctx, cancel := context.WithCancel(context.Background())
	e, err := lan.Listen(ctx, netip.MustParseAddr("127.0.0.1"))
	if err != nil {
		t.Fatal(err)
	}
	done := make(chan error, 1)
	go func() { done <- e.Run(ctx, heard) }()
	t.Cleanup(func() {
		cancel()
		if err := <-done; err != nil {
			t.Error(err)
		}
	})
	return e
}

func TestAllNodesOfOneMachineHearACall(t *testing.T) {
	heard := make(chan []byte, 100)
	var caller *lan.Ear
	for range 3 {
		caller = listen(t, func(m []byte) { heard <- m })
	}
	message := bytes.Repeat([]byte{0, 1, 2, 3}, lan.MessageMax/4)
	if err := caller.Call(message); err != nil {
		t.Fatal(err)
	}
	deadline := time.After(10 * time.Second)
	for ears := 0; ears < 3; {
		select {
		case m := <-heard:
			if bytes.Equal(m, message) { // somebody else on this machine may call too
				ears++
			}
		case <-deadline:
			t.Fatalf("%d of 3 heard it", ears)
		}
	}
}

// Somebody who calls without end costs a bounded number of looks.
func TestAFloodOfCallsIsNotReadFasterThanItsBound(t *testing.T) {
	heard := make(chan []byte, 1<<20)
	listen(t, func(m []byte) { heard <- m })
	c, err := net.Dial("udp", "127.255.255.255:3901")
	if err != nil {
		t.Fatal(err)
	}
	defer c.Close()
	const seconds = 1
	for end := time.Now().Add(seconds * time.Second); time.Now().Before(end); {
		_, _ = c.Write([]byte("grange-here/1\nflood"))
	}
	if n := len(heard); n == 0 || n > 250*seconds {
		t.Errorf("%d calls were read in %d s, want some and at most 250", n, seconds)
	}
}
