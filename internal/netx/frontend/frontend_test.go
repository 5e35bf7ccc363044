package frontend

import (
	"bufio"
	"context"
	"crypto/tls"
	"fmt"
	"io"
	"log/slog"
	"net"
	"net/http"
	"strings"
	"sync"
	"testing"
	"time"

	"grange/internal/lib/admission"
)

// untilTheEnd is a request that waits for something that never comes.
type untilTheEnd struct{}

func (untilTheEnd) Wait(func()) {}

func (untilTheEnd) Ready(context.Context) bool { return false }

func (untilTheEnd) Answer(w http.ResponseWriter) { w.WriteHeader(http.StatusNotModified) }

// A node that stops does not keep those waiting who wait for a change, and does not wait for them either. Until then
// their connections count.
func TestWhoWaitsIsAnsweredWhenTheNodeStops(t *testing.T) {
	t.Parallel()
	l, err := new(net.ListenConfig).Listen(t.Context(), "tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	f := New(Service{
		Name: "test", Scheme: "http", Connections: 1, Strangers: 1 << 20,
		Start: func(f *Frontend) Server {
			return NewHTTPServer(f, http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
				admission.Permit(r.Context())
				f.Waiters.Wait(r.Context(), w, r, untilTheEnd{})
			}))
		},
	}, l, slog.New(slog.DiscardHandler))
	f.Serve(nil)
	const clients = 3
	answers := make(chan string, clients)
	for range clients {
		go func() { answers <- get(t.Context(), f.URL(nil)) }()
	}
	await(t.Context(), func() bool { return f.Waiters.Count() == clients })
	if n := f.Gate.Stats().Open; n != clients { // none is idle, though there are more than may be
		t.Errorf("%d connections count, want %d", n, clients)
	}
	began := time.Now()
	f.Drain(t.Context(), time.Minute)
	if err := f.Stop(t.Context()); err != nil {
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

// parrot is a server of a protocol that is not HTTP: it says each line back, and "bye" when the node stops.
type parrot struct {
	quit    chan struct{}
	clients sync.WaitGroup
}

func (p *parrot) Serve(l net.Listener, _ *tls.Config) error {
	for {
		conn, err := l.Accept()
		if err != nil {
			return err
		}
		p.clients.Go(func() {
			defer conn.Close()
			lines := bufio.NewReader(conn)
			for {
				line, err := lines.ReadString('\n')
				if err != nil {
					return
				}
				select {
				case <-p.quit:
					io.WriteString(conn, line+"bye\n")
					return
				default:
					io.WriteString(conn, line)
				}
			}
		})
	}
}

func (p *parrot) Drain(context.Context) { close(p.quit) }

func (p *parrot) Shutdown(context.Context) error {
	p.clients.Wait()
	return nil
}

func (p *parrot) Close() error { return nil }

func TestAServiceNeedsNoHTTP(t *testing.T) {
	l, err := new(net.ListenConfig).Listen(t.Context(), "tcp", "127.0.0.1:0")
	must(t, err)
	f := New(Service{
		Name: "parrot", Scheme: "parrot", Connections: 4, Strangers: 1 << 20,
		Start: func(*Frontend) Server { return &parrot{quit: make(chan struct{})} },
	}, l, slog.New(slog.DiscardHandler))
	f.Serve(nil)
	if want := "parrot://" + l.Addr().String(); f.URL(nil) != want {
		t.Errorf("got %s, want %s", f.URL(nil), want)
	}
	conn, err := new(net.Dialer).DialContext(t.Context(), "tcp", l.Addr().String())
	must(t, err)
	defer conn.Close()
	lines := bufio.NewReader(conn)
	say := func(want string) {
		t.Helper()
		if line, err := lines.ReadString('\n'); err != nil || line != want {
			t.Errorf("got %q, %v, want %q", line, err, want)
		}
	}
	_, err = io.WriteString(conn, "hello\n")
	must(t, err)
	say("hello\n")

	drained := make(chan struct{})
	go func() { f.Drain(t.Context(), time.Second); close(drained) }()
	<-f.server.(*parrot).quit
	_, err = io.WriteString(conn, "one more\n")
	must(t, err)
	say("one more\n")
	say("bye\n")
	<-drained
	must(t, f.Stop(t.Context()))
}

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// Patroni gives up its role if it misses the etcd API while the node waits for the request of some client.
func TestServicesOfProgramsOutlastTheRequestsOfClients(t *testing.T) {
	t.Parallel()
	arrived, release := make(chan struct{}), make(chan struct{})
	var set Set
	for _, stage := range []StopStage{ClientStage, StorageStage, ConsensusStage} {
		l, err := new(net.ListenConfig).Listen(t.Context(), "tcp", "127.0.0.1:0")
		must(t, err)
		set = append(set, New(Service{
			Name: "test", Scheme: "http", Stage: stage, Connections: 10, Strangers: 1 << 20,
			Start: func(f *Frontend) Server {
				return NewHTTPServer(f, http.HandlerFunc(func(_ http.ResponseWriter, r *http.Request) {
					if r.URL.Path == "/slow" {
						close(arrived)
						<-release
					}
				}))
			},
		}, l, slog.New(slog.DiscardHandler)))
	}
	set.Serve(false, nil)
	answers := func(stage StopStage) bool { return strings.HasPrefix(get(t.Context(), set[stage].URL(nil)), "200") }
	go get(t.Context(), set[ClientStage].URL(nil)+"/slow")
	<-arrived
	ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
	defer cancel()
	stopped := make(chan error)
	go func() {
		stopped <- set.Stop(ctx, time.Millisecond, func(context.Context) {
			if !answers(ConsensusStage) {
				t.Error("the etcd API has ended before the TCP routes")
			}
		})
	}()
	await(ctx, func() bool { return !answers(ClientStage) })
	if !answers(StorageStage) || !answers(ConsensusStage) {
		t.Error("a service of programs has ended before the last request")
	}
	close(release)
	must(t, <-stopped)
}
