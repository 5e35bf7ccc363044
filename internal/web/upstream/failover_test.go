package upstream

import (
	"context"
	"io"
	"net/http"
	"net/http/httptest"
	"sync/atomic"
	"testing"
	"time"

	"grange/internal/netx/route"
)

func (s *testSite) setHTTP(r route.Route) {
	r.Host = chat
	for _, site := range s.catalog.sites {
		site.Set([]*route.Route{&r})
	}
}

// request sends a request to the site's route. The channel gets the body of a 200, or else the status.
func (s *testSite) request(ctx context.Context, method, path string) <-chan string {
	outcome := make(chan string, 1)
	go func() {
		ctx, cancel := context.WithTimeout(ctx, testTimeout)
		defer cancel()
		h, _ := s.Handler(chat)
		w := httptest.NewRecorder()
		text := "aborted"
		defer func() {
			recover() // http.ErrAbortHandler
			outcome <- text
		}()
		h.ServeHTTP(w, httptest.NewRequestWithContext(ctx, method, "http://"+chat+path, http.NoBody))
		text = w.Body.String()
		if w.Code != http.StatusOK {
			text = http.StatusText(w.Code)
		}
	}()
	return outcome
}

func namedServer(t *testing.T, name string) *httptest.Server {
	s := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) { io.WriteString(w, name) }))
	t.Cleanup(s.Close)
	return s
}

func TestATunnelThatFailsToOpenDoesNotHoldUpTheRequest(t *testing.T) {
	t.Parallel()
	a, _, c := newSites(t, nil)
	live, stopped := namedServer(t, "b"), namedServer(t, "a")
	stopped.Close()
	a.setHTTP(route.Route{Backends: []route.Backend{{URL: stopped.URL, Zone: "a"}, {URL: live.URL, Zone: "b"}}})
	if got := <-c.request(t.Context(), http.MethodPost, "/"); got != "b" {
		t.Errorf("got %q", got)
	}
}

// The transport returns from a failed call only after the read of its body, to which nobody has written yet.
func TestATunnelThatGetsAnErrorReturns(t *testing.T) {
	t.Parallel()
	a, _, c := newSites(t, nil)
	ctx, cancel := context.WithTimeout(t.Context(), 200*time.Millisecond)
	defer cancel()
	body, w := io.Pipe()
	watchdog := time.AfterFunc(testTimeout, func() { w.Close() })
	_, _, err := c.openTunnel(ctx, c.pathTo(a.o.Self), methodProgram, programRequest{}, body)
	if !watchdog.Stop() || err == nil {
		t.Errorf("the call has waited for its body, and got %v", err)
	}
}

func TestAReadLeavesAPausedUpstream(t *testing.T) {
	t.Parallel()
	a, _, c := newSites(t, func(o *Options) { o.Proxy.CheckTimeout = 500 * time.Millisecond })
	paused := "http://" + listenLocally(t).Addr().String() // the kernel accepts, and nobody reads
	a.setHTTP(route.Route{Backends: []route.Backend{{URL: paused, Zone: "a"}, {URL: namedServer(t, "b").URL, Zone: "b"}}})
	go c.Run(t.Context())
	if got := <-c.request(t.Context(), http.MethodGet, "/"); got != "b" {
		t.Errorf("a read: got %q", got)
	}
	if got := <-c.request(t.Context(), http.MethodPost, "/"); got != "b" {
		t.Errorf("a write, once the pause is known: got %q", got)
	}
	if known := a.Health(t.Context()); len(known) != 1 || !known[0].Silent {
		t.Errorf("the node beside the upstream finds %+v", known)
	}
}

func TestALongPollIsNotTakenForAPause(t *testing.T) {
	t.Parallel()
	a, _, c := newSites(t, nil)
	var pings atomic.Int64
	pinged := make(chan struct{})
	slow := httptest.NewUnstartedServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if r.Method == http.MethodOptions {
			if pings.Add(1) == 1 {
				close(pinged)
			}
			w.WriteHeader(http.StatusBadRequest)
			return
		}
		select {
		case <-pinged:
		case <-r.Context().Done():
		}
		select { // leaves the proxy the time to give up
		case <-time.After(200 * time.Millisecond):
		case <-r.Context().Done():
		}
		io.WriteString(w, "a")
	}))
	slow.Config.DisableGeneralOptionsHandler = true
	slow.Start()
	t.Cleanup(slow.Close)
	other := namedServer(t, "b")
	a.setHTTP(route.Route{Backends: []route.Backend{{URL: slow.URL, Zone: "a"}, {URL: other.URL, Zone: "b"}}})
	go c.Run(t.Context())
	if got := <-c.request(t.Context(), http.MethodGet, "/"); got != "a" {
		t.Errorf("got %q", got)
	}
}

func TestAnHTTPRouteFollowsItsLease(t *testing.T) {
	t.Parallel()
	a, b, c := newSites(t, nil)
	var polls, requests atomic.Int64
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		requests.Add(1)
		if r.URL.Path == "/poll" && polls.Add(1) <= 2 {
			<-r.Context().Done()
		}
		io.WriteString(w, "ok")
	}))
	t.Cleanup(server.Close)
	a.setHTTP(route.Route{Backends: []route.Backend{{URL: server.URL}}, Lease: "app"})
	early := c.request(t.Context(), http.MethodPost, "/")
	a.acquire()
	if got := <-early; got != "ok" {
		t.Fatalf("a request before there is a holder: got %q", got)
	}

	read, write := c.request(t.Context(), http.MethodGet, "/poll"), a.request(t.Context(), http.MethodPost, "/poll")
	eventually(t, "both polls have arrived", func() bool { return polls.Load() == 2 })
	b.acquire()
	if got := <-read; got != "ok" {
		t.Errorf("a read is sent again: got %q", got)
	}
	if got := <-write; got != http.StatusText(http.StatusBadGateway) {
		t.Errorf("a write is not sent again: got %q", got)
	}

	// The holder's site is paused and replaced. It has a pooled connection to its own program.
	if got := <-b.request(t.Context(), http.MethodGet, "/"); got != "ok" {
		t.Fatalf("at the holder's site: got %q", got)
	}
	b.isolate()
	a.acquire()
	before, refusals := requests.Load(), b.refusals.Load()
	held := b.request(t.Context(), http.MethodGet, "/")
	eventually(t, "the site has tried for a while", func() bool { return b.refusals.Load() > refusals+5 })
	if got := requests.Load(); got != before {
		t.Errorf("the former holder got %d requests", got-before)
	}
	b.isolated.Store(false)
	if got := <-held; got != "ok" {
		t.Errorf("once the site has caught up: got %q", got)
	}
}

func TestIdleTunnelsEndWithTheirLink(t *testing.T) {
	t.Parallel()
	a, b, _ := newSites(t, nil)
	a.setTCP(route.TCP{Upstreams: upstreams(newServer(t, "a", 200))})
	client := b.connect()
	client.expectServer("a")
	arrived := make(chan struct{})
	server := httptest.NewServer(http.HandlerFunc(func(_ http.ResponseWriter, r *http.Request) {
		close(arrived)
		<-r.Context().Done()
	}))
	t.Cleanup(server.Close)
	a.setHTTP(route.Route{Backends: []route.Backend{{URL: server.URL, Zone: "a"}}})
	poll := b.request(t.Context(), http.MethodPost, "/")
	<-arrived
	b.o.Links.Down(a.o.Self)
	client.expectReset()
	if got := <-poll; got != http.StatusText(http.StatusBadGateway) {
		t.Errorf("got %q", got)
	}
	b.connect().expectServer("a")
}
