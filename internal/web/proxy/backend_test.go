package proxy_test

import (
	"context"
	"errors"
	"io"
	"net"
	"net/http"
	"net/http/httptest"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"grange/internal/netx/route"
	"grange/internal/web/proxy"
)

// restartable is a program at one address that can be stopped and started.
type restartable struct {
	address string
	handler http.HandlerFunc
	server  *httptest.Server
}

func (p *restartable) start(t *testing.T) {
	t.Helper()
	l, err := net.Listen("tcp", p.address)
	must(t, err)
	p.server = httptest.NewUnstartedServer(p.handler)
	p.server.Listener.Close()
	p.server.Listener = l
	p.server.Start()
}

func (p *restartable) kill() {
	p.server.Listener.Close()
	p.server.CloseClientConnections()
	p.server.Close()
}

func newRestartable(t *testing.T, h http.HandlerFunc) *restartable {
	p := &restartable{address: "127.0.0.1:0", handler: h}
	p.start(t)
	p.address = p.server.Listener.Addr().String()
	t.Cleanup(func() { p.server.Close() })
	return p
}

func TestRequestsWaitForAProgramThatRestarts(t *testing.T) {
	var posts atomic.Int32
	p := newRestartable(t, func(w http.ResponseWriter, r *http.Request) {
		if r.Method == http.MethodPost {
			posts.Add(1)
		}
		body, _ := io.ReadAll(r.Body)
		w.Write(body)
	})
	f := serve(t, proxy.Options{Restart: 20 * time.Second}, "http://"+p.address)
	for range 3 { // leaves idle connections
		f.do(t, f.request(t, http.MethodGet, "/", nil))
	}
	for _, method := range []string{http.MethodGet, http.MethodPost} {
		p.kill()
		go func() {
			time.Sleep(500 * time.Millisecond)
			p.start(t)
		}()
		var body io.Reader
		if method == http.MethodPost {
			body = strings.NewReader("once")
		}
		answer, text := f.do(t, f.request(t, method, "/", body))
		if answer.StatusCode != http.StatusOK || method == http.MethodPost && text != "once" {
			t.Errorf("%s: got %d %q", method, answer.StatusCode, text)
		}
	}
	if posts.Load() != 1 {
		t.Errorf("the program got the post %d times", posts.Load())
	}
}

// Who closes idle connections early, as many programs do, closes some just as the next request is on its way.
func TestOnlySafeRequestsShareConnections(t *testing.T) {
	var connections atomic.Int32
	p := httptest.NewUnstartedServer(http.HandlerFunc(func(_ http.ResponseWriter, r *http.Request) {
		io.Copy(io.Discard, r.Body)
	}))
	p.Config.ConnState = func(_ net.Conn, s http.ConnState) {
		if s == http.StateNew {
			connections.Add(1)
		}
	}
	p.Start()
	defer p.Close()
	f := serve(t, proxy.Options{}, p.URL)
	for range 5 {
		f.do(t, f.request(t, http.MethodGet, "/", nil))
	}
	if got := connections.Load(); got != 1 {
		t.Errorf("5 times GET: %d connections, want one", got)
	}
	for range 5 {
		f.do(t, f.request(t, http.MethodPost, "/", strings.NewReader("x")))
	}
	if got := connections.Load(); got != 6 {
		t.Errorf("5 times POST: %d connections more, want one for each", got-1)
	}
}

// A program that got the request may have done what it asks for.
func TestARequestThatWasSentIsRepeatedOnlyIfItIsSafe(t *testing.T) {
	for method, want := range map[string]int32{http.MethodGet: 2, http.MethodDelete: 1, http.MethodPost: 1} {
		var got atomic.Int32
		broken := func(http.ResponseWriter, *http.Request) {
			got.Add(1)
			panic(http.ErrAbortHandler)
		}
		f := serve(t, proxy.Options{Restart: time.Minute}, program(t, broken).URL, program(t, broken).URL)
		if answer, _ := f.do(t, f.request(t, method, "/", nil)); answer.StatusCode != http.StatusBadGateway {
			t.Errorf("%s: got %d", method, answer.StatusCode)
		}
		if got.Load() != want {
			t.Errorf("%s: sent %d times, want %d", method, got.Load(), want)
		}
	}
}

func TestTheNearestProgramThatLivesAnswers(t *testing.T) {
	named := func(name string) *restartable {
		return newRestartable(t, func(w http.ResponseWriter, _ *http.Request) { io.WriteString(w, name) })
	}
	lyon, berlin, spare := named("lyon"), named("berlin"), named("spare")
	f := serve(t, proxy.Options{Zone: func() string { return "berlin" }},
		"lyon http://"+lyon.address, "berlin http://"+berlin.address, "berlin http://"+spare.address)
	expect := func(want string) {
		t.Helper()
		if _, got := f.do(t, f.request(t, http.MethodGet, "/", nil)); got != want {
			t.Errorf("got %q, want %q", got, want)
		}
	}
	expect("berlin")
	berlin.kill()
	expect("spare")
	spare.kill()
	expect("lyon")
	berlin.start(t)
	ctx, cancel := context.WithCancel(t.Context())
	done := make(chan error)
	go func() { done <- f.Run(ctx) }()
	for deadline := time.Now().Add(20 * time.Second); ; time.Sleep(50 * time.Millisecond) {
		if _, got := f.do(t, f.request(t, http.MethodGet, "/", nil)); got == "berlin" {
			break
		}
		if time.Now().After(deadline) {
			t.Fatal("the program that came back is not asked again")
		}
	}
	cancel()
	must(t, <-done)
}

func TestAProgramThatIsNotWellIsAskedLast(t *testing.T) {
	sick := program(t, func(w http.ResponseWriter, r *http.Request) {
		if r.URL.Path == "/health" {
			http.Error(w, "no database", http.StatusServiceUnavailable)
		}
	})
	well := program(t, func(w http.ResponseWriter, _ *http.Request) { io.WriteString(w, "well") })
	f := serve(t, proxy.Options{}, sick.URL, well.URL)
	f.Set([]*route.Route{{Host: host, Health: "/health", Backends: []route.Backend{{URL: sick.URL}, {URL: well.URL}}}})
	known := f.Health(t.Context())
	if len(known) != 2 || known[0].Err == nil || !strings.Contains(known[0].Err.Error(), "503") || known[1].Err != nil {
		t.Fatalf("got %+v", known)
	}
	if _, got := f.do(t, f.request(t, http.MethodGet, "/", nil)); got != "well" {
		t.Errorf("got %q", got)
	}
}

func TestWithoutAProgramPeopleGetAPage(t *testing.T) {
	for want, err := range map[int]error{
		http.StatusBadGateway: errors.New("refused"), http.StatusGatewayTimeout: context.DeadlineExceeded,
	} {
		f := serve(t, proxy.Options{Dial: func(context.Context, *route.Route, route.Backend) (net.Conn, error) {
			return nil, err
		}}, "http://127.0.0.1:1")
		answer, page := f.do(t, f.request(t, http.MethodPost, "/", strings.NewReader("x")))
		id := answer.Header.Get("X-Request-Id")
		if answer.StatusCode != want || id == "" || !strings.Contains(page, id) || !strings.Contains(page, host) {
			t.Errorf("got %d %q", answer.StatusCode, page)
		}
		if strings.Contains(page, "://") || strings.Contains(page, "refused") || len(page) > 2000 {
			t.Errorf("the page has more than people need:\n%s", page)
		}
		if a := <-f.answers; a.ID != id || a.Status != want || !errors.Is(a.Err, err) {
			t.Errorf("got %+v", a)
		}
	}
}

func TestARouteInACircleEnds(t *testing.T) {
	var f *front
	f = serve(t, proxy.Options{Dial: func(ctx context.Context, _ *route.Route, _ route.Backend) (net.Conn, error) {
		return new(net.Dialer).DialContext(ctx, "tcp", f.Listener.Addr().String())
	}}, "https://127.0.0.1:443")
	f.Set([]*route.Route{{Host: host, Backends: []route.Backend{{URL: "https://127.0.0.1:443"}}, AnyCertificate: true}})
	if answer, _ := f.do(t, f.request(t, http.MethodGet, "/", nil)); answer.StatusCode != http.StatusLoopDetected {
		t.Errorf("got %d", answer.StatusCode)
	}
}

func TestTheCertificateOfAProgramCounts(t *testing.T) {
	p := httptest.NewTLSServer(http.HandlerFunc(func(http.ResponseWriter, *http.Request) {}))
	defer p.Close()
	f := serve(t, proxy.Options{}, p.URL)
	if answer, _ := f.do(t, f.request(t, http.MethodGet, "/", nil)); answer.StatusCode != http.StatusBadGateway {
		t.Errorf("with a certificate that nobody knows: got %d", answer.StatusCode)
	}
	f.Set([]*route.Route{{Host: host, Backends: []route.Backend{{URL: p.URL}}, AnyCertificate: true}})
	if answer, _ := f.do(t, f.request(t, http.MethodGet, "/", nil)); answer.StatusCode != http.StatusOK {
		t.Errorf("with any certificate: got %d", answer.StatusCode)
	}
}

func TestOneClientCannotTakeAllPlaces(t *testing.T) {
	hold := make(chan bool)
	p := program(t, func(http.ResponseWriter, *http.Request) { <-hold })
	f := serve(t, proxy.Options{RequestsMax: 16}, p.URL)
	statuses := make(chan int)
	for range 3 {
		r := f.request(t, http.MethodGet, "/", nil)
		go func() {
			answer, err := f.Client().Do(r)
			if err != nil {
				statuses <- 0
				return
			}
			answer.Body.Close()
			statuses <- answer.StatusCode
		}()
	}
	if got := <-statuses; got != http.StatusServiceUnavailable { // the third: an eighth is two
		t.Errorf("got %d", got)
	}
	close(hold)
	for range 2 {
		if got := <-statuses; got != http.StatusOK {
			t.Errorf("got %d", got)
		}
	}
}

func TestAClientThatStallsIsGivenUp(t *testing.T) {
	ended := make(chan bool, 2)
	p := program(t, func(w http.ResponseWriter, r *http.Request) {
		if r.Method == http.MethodGet {
			io.Copy(w, zeros{})
		} else {
			io.Copy(io.Discard, r.Body)
		}
		ended <- true
	})
	f := serve(t, proxy.Options{Stall: 200 * time.Millisecond}, p.URL)
	for _, head := range []string{"GET / HTTP/1.1", "POST / HTTP/1.1\r\nContent-Length: 5"} {
		c, answers := f.connect(t)
		io.WriteString(c, head+"\r\nHost: "+host+"\r\n\r\n")
		select {
		case <-ended:
		case <-time.After(20 * time.Second):
			t.Fatalf("%s: the program still waits for a client that does nothing", head)
		}
		if answer, err := http.ReadResponse(answers, nil); err == nil {
			_, err = io.Copy(io.Discard, answer.Body)
			if answer.Body.Close(); err == nil {
				t.Errorf("%s: the answer looks whole: %v", head, answer)
			}
		}
	}
}
