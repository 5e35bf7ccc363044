package admission

import (
	"io"
	"net"
	"testing"
	"testing/synctest"
	"time"
)

func TestLongHeadersWithoutAnEndKeepNobodyWaiting(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		g, began := New(Options{Bytes: 12 << 20, HeaderBytesMax: 64 << 10}), time.Now()
		for range 400 {
			g.AwaitRoom(nil)
			client, server := net.Pipe()
			defer client.Close()
			go func() { _, _ = io.CopyN(io.Discard, g.Add(server), 60_000) }() // net/http stops reading, and lingers
			_, _ = client.Write(make([]byte, 60_000))
			synctest.Wait()
		}
		if waited := time.Since(began); waited > grace {
			t.Errorf("who came after 400 of them has waited %s", waited)
		}
	})
}
