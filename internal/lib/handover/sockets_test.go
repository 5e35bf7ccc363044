package handover

import (
	"net"
	"path/filepath"
	"slices"
	"testing"
	"time"
)

func listen(t *testing.T) net.Listener {
	t.Helper()
	l, err := new(net.ListenConfig).Listen(t.Context(), "tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { l.Close() })
	return l
}

// TestSocketOfAnOldAddressIsGivenUp has the settings name another address than before the restart: nobody would serve
// who connects to the old one.
func TestSocketOfAnOldAddressIsGivenUp(t *testing.T) {
	path := filepath.Join(t.TempDir(), "notify")
	systemd, err := net.ListenUnixgram("unixgram", &net.UnixAddr{Name: path, Net: "unixgram"})
	if err != nil {
		t.Fatal(err)
	}
	defer systemd.Close()
	t.Setenv("NOTIFY_SOCKET", path)

	s, old, stays := new(Sockets), listen(t), listen(t)
	s.mu.inherited = []inherited{{"s3", old}, {"web", stays}}
	if l, err := s.Listen(t.Context(), "s3", "127.0.0.1:0"); err != nil || l.Addr().String() == old.Addr().String() {
		t.Fatalf("got %v, %v, want a socket with another address", l, err)
	}
	if l, err := s.Listen(t.Context(), "web", stays.Addr().String()); err != nil || l != stays {
		t.Errorf("got %v, %v, want the socket that was inherited", l, err)
	}
	if c, err := new(net.Dialer).DialContext(t.Context(), "tcp", old.Addr().String()); err == nil {
		c.Close()
		t.Error("the old address still takes connections")
	}
	if err := s.Store(); err != nil {
		t.Fatal(err)
	}
	var said []string
	for range 3 {
		text := make([]byte, 100)
		_ = systemd.SetReadDeadline(time.Now().Add(5 * time.Second))
		n, err := systemd.Read(text)
		if err != nil {
			t.Fatal(err)
		}
		said = append(said, string(text[:n]))
	}
	want := []string{
		"FDSTOREREMOVE=1\nFDNAME=s3", "FDSTORE=1\nFDPOLL=0\nFDNAME=s3", "FDSTORE=1\nFDPOLL=0\nFDNAME=web",
	}
	if !slices.Equal(said, want) {
		t.Errorf("systemd was told %q, want %q", said, want)
	}
	s.Release()
}
