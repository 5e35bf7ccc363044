package node

import (
	"context"
	"fmt"
	"log/slog"
	"net"
	"net/http"
	"testing"
	"time"

	"grange/internal/lib/admission"
)

// untilTheEnd is a request that waits for something that never comes.
type untilTheEnd struct{}

func (untilTheEnd) Wait(func())                  {}
func (untilTheEnd) Ready(context.Context) bool   { return false }
func (untilTheEnd) Answer(w http.ResponseWriter) { w.WriteHeader(http.StatusNotModified) }

// A node that stops does not keep those waiting who wait for a change, and does not wait for them either. Until then
// their connections count.
func TestWhoWaitsIsAnsweredWhenTheNodeStops(t *testing.T) {
	t.Parallel()
	l, err := new(net.ListenConfig).Listen(t.Context(), "tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	f := newFrontend(service{
		name: "test", scheme: "http", connections: 1, strangers: 1 << 20,
		start: func(f *frontend) server {
			return newHTTPServer(f, http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
				admission.Permit(r.Context())
				f.waiters.Wait(r.Context(), w, r, untilTheEnd{})
			}))
		},
	}, l, slog.New(slog.DiscardHandler))
	f.serve(nil)
	const clients = 3
	answers := make(chan string, clients)
	for range clients {
		go func() { answers <- get(t.Context(), f.url(nil)) }()
	}
	await(t.Context(), func() bool { return f.waiters.Count() == clients })
	if n := f.gate.Stats().Open; n != clients { // none is idle, though there are more than may be
		t.Errorf("%d connections count, want %d", n, clients)
	}
	began := time.Now()
	f.drain(t.Context(), time.Minute)
	if err := f.stop(t.Context()); err != nil {
		t.Error(err)
	}
	if took := time.Since(began); took > 10*time.Second {
		t.Errorf("it took %v", took)
	}
	for range clients {
		if got := <-answers; got != "304 Not Modified, close: true" {
			t.Errorf("a client got %s", got)
		}
	}
}

// get tells how a request was answered.
func get(ctx context.Context, url string) string {
	request, err := http.NewRequestWithContext(ctx, http.MethodGet, url, nil)
	if err != nil {
		return err.Error()
	}
	r, err := (&http.Client{Transport: new(http.Transport)}).Do(request)
	if err != nil {
		return err.Error()
	}
	_ = r.Body.Close()
	return fmt.Sprintf("%s, close: %t", r.Status, r.Close)
}
