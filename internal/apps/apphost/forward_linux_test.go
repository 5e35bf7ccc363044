package apphost

import (
	"io"
	"net"
	"path/filepath"
	"sync"
	"syscall"
	"testing"
	"time"
)

// listenLikeSlirp greets each connection on a port with a backlog of 1, and is slower to accept than clients connect.
func listenLikeSlirp(t *testing.T) (port int) {
	t.Helper()
	listener, err := net.ListenTCP("tcp", &net.TCPAddr{IP: net.IPv4(127, 0, 0, 1)})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { listener.Close() })
	raw, err := listener.SyscallConn()
	if err != nil {
		t.Fatal(err)
	}
	if failure := raw.Control(func(fd uintptr) { err = syscall.Listen(int(fd), 1) }); failure != nil || err != nil {
		t.Fatal(failure, err)
	}
	go func() {
		for {
			conn, err := listener.Accept()
			if err != nil {
				return
			}
			io.WriteString(conn, "hello")
			conn.Close()
			time.Sleep(time.Millisecond)
		}
	}()
	return listener.Addr().(*net.TCPAddr).Port
}

func TestABurstOfConnectionsPassesAShortAcceptQueue(t *testing.T) {
	f := newForwarder(t.Context())
	defer f.close()
	socket := filepath.Join(t.TempDir(), "s")
	if err := f.listen("unix", socket, listenLikeSlirp(t)); err != nil {
		t.Fatal(err)
	}
	var clients sync.WaitGroup
	for range 100 {
		clients.Go(func() {
			conn, err := new(net.Dialer).DialContext(t.Context(), "unix", socket)
			if err != nil {
				t.Error(err)
				return
			}
			defer conn.Close()
			conn.SetDeadline(time.Now().Add(10 * time.Second)) // the kernel's own retries take longer
			if greeting, err := io.ReadAll(conn); string(greeting) != "hello" {
				t.Errorf("got %q, %v", greeting, err)
			}
		})
	}
	clients.Wait()
}
