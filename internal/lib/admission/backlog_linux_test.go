package admission

import (
	"net"
	"testing"
	"time"
)

// A connection that stayed silent in the listen queue has had its grace there. One that sent something has not.
func TestTimeInTheListenQueueCountsAsGrace(t *testing.T) {
	listener, err := new(net.ListenConfig).Listen(t.Context(), "tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	defer listener.Close()
	connect := func(text string) net.Conn {
		client, err := new(net.Dialer).DialContext(t.Context(), "tcp", listener.Addr().String())
		if err != nil {
			t.Fatal(err)
		}
		t.Cleanup(func() { _ = client.Close() })
		_, _ = client.Write([]byte(text))
		server, err := listener.Accept()
		if err != nil {
			t.Fatal(err)
		}
		t.Cleanup(func() { _ = server.Close() })
		return server
	}
	talking, waiting, silent := connect("GET"), connect(""), connect("")
	for deadline := time.Now().Add(time.Minute); silentFor(silent) < grace; time.Sleep(5 * time.Millisecond) {
		if time.Now().After(deadline) {
			t.Fatal("the kernel reports no silence")
		}
	}

	gate := New(Options{Bytes: ConnectionBytes, ClientSpeaksFirst: true})
	kept, dropped := gate.Add(talking), gate.Add(silent)
	if kept.displaced.Load() || !dropped.displaced.Load() {
		t.Errorf("displaced: the talking one %t, the silent one %t", kept.displaced.Load(), dropped.displaced.Load())
	}

	greeting := New(Options{Bytes: ConnectionBytes})
	greeting.Add(talking)
	if greeting.Add(waiting).displaced.Load() {
		t.Error("a client that waits for the server's greeting was displaced before it")
	}
}
