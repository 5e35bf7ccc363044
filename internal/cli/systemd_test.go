package cli

import (
	"net"
	"path/filepath"
	"strings"
	"testing"
	"time"
)

func TestANodeThatWaitsToBeAcceptedTellsSystemdThatItIsUp(t *testing.T) {
	first := newServer(t)
	first.start(nil)
	first.ready()
	defer first.stop()
	out, _ := runCommand(t, first.env, "node", "invite")
	socket := &net.UnixAddr{Name: filepath.Join(t.TempDir(), "notify"), Net: "unixgram"}
	systemd, err := net.ListenUnixgram("unixgram", socket)
	if err != nil {
		t.Fatal(err)
	}
	defer systemd.Close()
	second := newServer(t)
	second.env = append(second.env, "NOTIFY_SOCKET="+socket.Name, "WATCHDOG_USEC=8000000",
		"GRANGE_JOIN="+strings.Fields(out[strings.Index(out, "grange1_"):])[0])
	second.start(nil)
	defer second.stop()
	_ = systemd.SetReadDeadline(time.Now().Add(time.Minute))
	heard, message := "", make([]byte, 4096)
	for {
		_, since, ready := strings.Cut(heard, "READY=1")
		if ready && strings.Contains(since, "waits to be accepted") && strings.Contains(since, "WATCHDOG=1") {
			return
		}
		n, err := systemd.Read(message)
		if err != nil {
			t.Fatalf("systemd has heard only %q: %v", heard, err)
		}
		heard += string(message[:n]) + "\n"
	}
}
