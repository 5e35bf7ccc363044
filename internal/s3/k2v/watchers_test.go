package k2v_test

import (
	"bufio"
	"fmt"
	"net"
	"net/http"
	"net/url"
	"runtime"
	"testing"
	"time"

	"grange/internal/netx/s3sign"
)

// TestWatchersTakeLittleMemory has many clients wait for the same item, and then tells them all: 10,000 take less than
// 100 MB, their own side of the connections included.
func TestWatchersTakeLittleMemory(t *testing.T) {
	const watchers, each, batch = 2000, 10_000, 20
	w := newWorld(t)
	w.insert("inbox", "a", "1")
	token := w.do("GET", "/box/inbox", "sort_key=a", "").token()
	before := inUse()
	host := w.server.Listener.Addr().String()
	query := s3sign.Query(url.Values{"sort_key": {"a"}, "causality_token": {token}, "timeout": {"300"}})
	conns := make([]net.Conn, watchers)
	defer func() {
		for _, c := range conns {
			if c != nil {
				_ = c.Close()
			}
		}
	}()
	for i := range conns {
		c, err := new(net.Dialer).DialContext(t.Context(), "tcp", host)
		if err != nil {
			t.Fatal(err)
		}
		authorization, date := w.signer.Header("GET", host, "/box/inbox", query, s3sign.UnsignedPayload, time.Now())
		_, err = fmt.Fprintf(c, "GET /box/inbox?%s HTTP/1.1\r\nHost: %s\r\nAuthorization: %s\r\nX-Amz-Date: %s\r\n"+
			"X-Amz-Content-Sha256: %s\r\n\r\n", query, host, authorization, date, s3sign.UnsignedPayload)
		if err != nil {
			t.Fatal(err)
		}
		conns[i] = c
		// The server sheds a burst of more requests than it has places for, so each batch waits for the one before.
		if (i+1)%batch == 0 {
			w.awaitWaiters(i + 1)
		}
		if t.Failed() {
			return
		}
	}
	after := inUse()
	t.Logf("%d bytes for each of %d watchers", (after-before)/watchers, watchers)
	if after > before+watchers*each {
		t.Errorf("%d watchers take %d MiB, want less than %d", watchers, (after-before)>>20, watchers*each>>20)
	}
	began := time.Now()
	w.insert("inbox", "a", "2", token)
	for _, c := range conns {
		r, err := http.ReadResponse(bufio.NewReader(c), nil)
		if err != nil || r.StatusCode != http.StatusOK {
			t.Fatalf("a watcher got %+v, %v", r, err)
		}
		_ = r.Body.Close()
	}
	t.Logf("all were told after %v", time.Since(began))
}

func inUse() uint64 {
	for range 5 { // each gives back half of a stack that is not needed any more
		runtime.GC()
	}
	var m runtime.MemStats
	runtime.ReadMemStats(&m)
	return m.HeapAlloc + m.StackInuse
}
