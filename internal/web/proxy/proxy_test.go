package proxy_test

import (
	"bufio"
	"context"
	"crypto/tls"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/http/httptest"
	"net/netip"
	"runtime"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"grange/internal/netx/route"
	"grange/internal/web/proxy"
)

const host = "chat.example.org"

func dial(ctx context.Context, _ *route.Route, b route.Backend) (net.Conn, error) {
	_, host, port := b.Address()
	return new(net.Dialer).DialContext(ctx, "tcp", net.JoinHostPort(host, port))
}

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// front is a proxy behind a real server, with one route.
type front struct {
	*httptest.Server
	*proxy.Proxy
	answers chan proxy.Answer
}

// serve makes a front for programs. Each URL may have a zone before it: "lyon http://…".
func serve(t *testing.T, o proxy.Options, programs ...string) *front {
	t.Helper()
	f := &front{answers: make(chan proxy.Answer, 10_000)}
	o.Answered = func(a proxy.Answer) { f.answers <- a }
	if o.Dial == nil {
		o.Dial = dial
	}
	if o.Restart == 0 {
		o.Restart = time.Nanosecond
	}
	f.Proxy = proxy.New(o)
	r := &route.Route{Host: host}
	for _, text := range programs {
		zone, url, ok := strings.Cut(text, " ")
		if !ok {
			zone, url = "", text
		}
		r.Backends = append(r.Backends, route.Backend{URL: url, Zone: zone})
	}
	f.Set([]*route.Route{r})
	f.Server = httptest.NewUnstartedServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		h, ok := f.Handler(r.Host)
		if !ok {
			http.NotFound(w, r)
			return
		}
		h.ServeHTTP(w, r)
	}))
	f.EnableHTTP2 = true
	f.StartTLS()
	t.Cleanup(f.Close)
	return f
}

func (f *front) request(t *testing.T, method, path string, body io.Reader) *http.Request {
	t.Helper()
	r, err := http.NewRequestWithContext(t.Context(), method, f.URL+path, body)
	must(t, err)
	r.Host = host
	return r
}

// reply is an answer without its body.
type reply struct {
	StatusCode int
	Header     http.Header
}

func (f *front) do(t *testing.T, r *http.Request) (reply, string) {
	t.Helper()
	answer, err := f.Client().Do(r)
	must(t, err)
	defer answer.Body.Close()
	text, err := io.ReadAll(answer.Body)
	must(t, err)
	return reply{answer.StatusCode, answer.Header}, string(text)
}

// connect opens a connection for HTTP/1.1 by hand.
func (f *front) connect(t *testing.T) (net.Conn, *bufio.Reader) {
	t.Helper()
	c, err := tls.Dial("tcp", f.Listener.Addr().String(), &tls.Config{InsecureSkipVerify: true})
	must(t, err)
	t.Cleanup(func() { c.Close() })
	must(t, c.SetDeadline(time.Now().Add(30*time.Second)))
	return c, bufio.NewReader(c)
}

func program(t *testing.T, h http.HandlerFunc) *httptest.Server {
	t.Helper()
	s := httptest.NewServer(h)
	t.Cleanup(s.Close)
	return s
}

// What is sent, and only that, arrives.
func TestARequestArrivesAsItWasSent(t *testing.T) {
	var seen *http.Request
	p := program(t, func(w http.ResponseWriter, r *http.Request) {
		seen = r.Clone(r.Context())
		w.Header().Set("X-Program", "yes")
		w.WriteHeader(http.StatusTeapot)
		io.WriteString(w, "hello")
	})
	f := serve(t, proxy.Options{}, p.URL)
	r := f.request(t, http.MethodGet, "/a%2Fb//c?x=1;y&z=%zz", nil)
	r.Header = http.Header{
		"X-Forwarded-For": {"192.0.2.66"}, "X-Forwarded-Proto": {"gopher"}, "X-Forwarded-Host": {"evil.example"},
		"X-Forwarded-Prefix": {"/evil"}, "Forwarded": {"for=192.0.2.66"}, "X-Real-Ip": {"192.0.2.66"},
		"X_forwarded_for": {"192.0.2.66"}, "X_Real_IP": {"192.0.2.66"}, "Cf-Connecting-Ip": {"192.0.2.66"},
		"Remote-User": {"admin"}, "Remote_user": {"admin"}, "REMOTE-GROUPS": {"admins"}, "Remote_Email": {"x@evil.example"},
		"X-Webauth-User": {"admin"}, "X_Remote_User": {"admin"}, "Remote-Name": {"admin"},
		"Cookie": {"__Host-grange-session=secret; grange-host=secret"},
		"Proxy":  {"http://evil.example"}, "User-Agent": {"test"}, "X-Own": {"kept"}, "Accept-Encoding": {"br"},
	}
	answer, body := f.do(t, r)
	if answer.StatusCode != http.StatusTeapot || body != "hello" || answer.Header.Get("X-Program") != "yes" {
		t.Errorf("got %v %q", answer, body)
	}
	if seen.Host != host || seen.RequestURI != "/a%2Fb//c?x=1;y&z=%zz" {
		t.Errorf("got %s %s", seen.Host, seen.RequestURI)
	}
	want := http.Header{
		"X-Forwarded-For": {"127.0.0.1"}, "X-Forwarded-Proto": {"https"}, "X-Forwarded-Host": {host},
		"X-Real-Ip": {"127.0.0.1"}, "Grange-Passed": {"1"}, "Forwarded": {`for=127.0.0.1;host="` + host + `";proto=https`},
		"User-Agent": {"test"}, "X-Own": {"kept"}, "Accept-Encoding": {"br"},
	}
	if diff := cmp.Diff(want, seen.Header); diff != "" {
		t.Errorf("headers (-want +got):\n%s", diff)
	}
}

func TestATrustedProxyTellsForWhomItAsks(t *testing.T) {
	var seen http.Header
	p := program(t, func(_ http.ResponseWriter, r *http.Request) { seen = r.Header.Clone() })
	f := serve(t, proxy.Options{Trusted: func(a netip.Addr) bool {
		return a.IsLoopback() || a == netip.MustParseAddr("10.0.0.1")
	}}, p.URL)
	r := f.request(t, http.MethodGet, "/", nil)
	r.Header = http.Header{
		"X-Forwarded-For":   {"192.0.2.66, 2001:db8::7", "10.0.0.1"}, // the first one is invented
		"X-Forwarded-Proto": {"http"}, "X-Forwarded-Host": {"old.example.org"}, "Forwarded": {`for="[2001:db8::7]"`},
	}
	f.do(t, r)
	for name, want := range map[string]string{
		"X-Forwarded-For": "192.0.2.66, 2001:db8::7, 10.0.0.1, 127.0.0.1", "X-Real-Ip": "2001:db8::7",
		"X-Forwarded-Proto": "http", "X-Forwarded-Host": "old.example.org",
		"Forwarded": `for="[2001:db8::7]", for=127.0.0.1;host="` + host + `";proto=https`,
	} {
		if got := seen.Get(name); got != want {
			t.Errorf("%s: got %q, want %q", name, got, want)
		}
	}
}

// A request whose length can be read in two ways must not hide a second one. What the program sees is written anew.
func TestNoSecondRequestIsSmuggledIn(t *testing.T) {
	var mu sync.Mutex
	var seen []string
	p := program(t, func(_ http.ResponseWriter, r *http.Request) {
		body, _ := io.ReadAll(r.Body)
		mu.Lock()
		defer mu.Unlock()
		seen = append(seen, fmt.Sprintf("%s %s %d %q %q", r.Method, r.URL.Path, r.ContentLength, r.TransferEncoding, body))
	})
	f := serve(t, proxy.Options{}, p.URL)
	for what, c := range map[string]struct {
		headers, body string
		want          []string
	}{
		"both lengths": {
			"Content-Length: 4\r\nTransfer-Encoding: chunked", "0\r\n\r\nGET /smuggled HTTP/1.1\r\nHost: evil.example\r\n\r\n",
			[]string{`POST / -1 ["chunked"] ""`},
		},
		"two lengths":            {"Content-Length: 4\r\nContent-Length: 40", "GET /smuggled HTTP/1.1\r\n\r\n", nil},
		"an unknown encoding":    {"Transfer-Encoding: xchunked\r\nContent-Length: 3", "abc", nil},
		"a blank before a colon": {"Transfer-Encoding : chunked\r\nContent-Length: 3", "abc", nil},
		"an encoding on two rows": {
			"Transfer-Encoding:\r\n chunked\r\nContent-Length: 3", "0\r\n\r\nGET /smuggled HTTP/1.1\r\n\r\n",
			[]string{`POST / -1 ["chunked"] ""`},
		},
		"a length with a sign": {"Content-Length: +3", "abc", nil},
	} {
		mu.Lock()
		seen = nil
		mu.Unlock()
		client, answers := f.connect(t)
		fmt.Fprintf(client, "POST / HTTP/1.1\r\nHost: %s\r\n%s\r\n\r\n%s", host, c.headers, c.body)
		answer, err := http.ReadResponse(answers, nil)
		must(t, err)
		io.Copy(io.Discard, answer.Body)
		answer.Body.Close()
		client.Close()
		mu.Lock()
		if diff := cmp.Diff(c.want, seen); diff != "" {
			t.Errorf("%s: status %d (-want +got):\n%s", what, answer.StatusCode, diff)
		}
		mu.Unlock()
	}
}

func TestWebSocketsPassBothWaysUntilTheNodeDrains(t *testing.T) {
	p := program(t, func(w http.ResponseWriter, r *http.Request) {
		if r.Header.Get("Sec-Websocket-Key") == "" || !strings.EqualFold(r.Header.Get("Upgrade"), "websocket") {
			http.Error(w, "no handshake", http.StatusBadRequest)
			return
		}
		c, both, err := http.NewResponseController(w).Hijack()
		if err != nil {
			return
		}
		defer c.Close()
		io.WriteString(c, "HTTP/1.1 101 Switching Protocols\r\nConnection: Upgrade\r\nUpgrade: websocket\r\n\r\n")
		io.Copy(c, both) // each frame comes back
	})
	f := serve(t, proxy.Options{Stall: 50 * time.Millisecond}, p.URL)
	c, answers := f.connect(t)
	fmt.Fprintf(c, "GET /live HTTP/1.1\r\nHost: %s\r\nConnection: keep-alive, Upgrade\r\nUpgrade: websocket\r\n"+
		"Sec-WebSocket-Key: x\r\nSec-WebSocket-Version: 13\r\n\r\n", host)
	answer, err := http.ReadResponse(answers, nil)
	must(t, err)
	defer answer.Body.Close()
	if answer.StatusCode != http.StatusSwitchingProtocols {
		t.Fatalf("got %v", answer)
	}
	for _, frame := range []string{"\x81\x02hi", "\x81\x05there"} {
		io.WriteString(c, frame)
		back := make([]byte, len(frame))
		if _, err := io.ReadFull(answers, back); err != nil || string(back) != frame {
			t.Fatalf("got %q, %v, want %q", back, err, frame)
		}
		time.Sleep(100 * time.Millisecond) // longer than a client may stall: who has nothing to say does not
	}
	f.Drain()
	if _, err := answers.ReadByte(); err == nil {
		t.Error("the socket is open after the node has drained")
	}
	if a := <-f.answers; a.Status != http.StatusSwitchingProtocols || a.Route != host {
		t.Errorf("got %+v", a)
	}
}

func TestLongPollIsAskedToComeAgainWhenTheNodeStops(t *testing.T) {
	var f *front
	ready := make(chan struct{})
	p := program(t, func(_ http.ResponseWriter, r *http.Request) {
		<-ready
		f.Drain()
		<-r.Context().Done()
	})
	f = serve(t, proxy.Options{}, p.URL)
	close(ready)
	answer, err := f.Client().Do(f.request(t, http.MethodGet, "/sync", nil))
	must(t, err)
	defer answer.Body.Close()
	if answer.StatusCode != http.StatusServiceUnavailable || answer.Header.Get("Retry-After") != "1" {
		t.Errorf("got %s, %v", answer.Status, answer.Header)
	}
}

// The program sends its second event only when the first one has arrived.
func TestEventsArriveAtOnce(t *testing.T) {
	arrived := make(chan bool)
	p := program(t, func(w http.ResponseWriter, r *http.Request) {
		w.Header().Set("Content-Type", "text/event-stream")
		for range 3 {
			io.WriteString(w, "data: x\n\n")
			http.NewResponseController(w).Flush()
			select {
			case <-arrived:
			case <-r.Context().Done():
			}
		}
	})
	f := serve(t, proxy.Options{}, p.URL)
	answer, err := f.Client().Do(f.request(t, http.MethodGet, "/events", nil))
	must(t, err)
	defer answer.Body.Close()
	event := make([]byte, len("data: x\n\n"))
	for range 3 {
		_, err := io.ReadFull(answer.Body, event)
		must(t, err)
		arrived <- true
	}
}

// The client says the next word only when it has the answer to the last one.
func TestBodiesStreamBothWaysAtOnce(t *testing.T) {
	p := program(t, func(w http.ResponseWriter, r *http.Request) {
		control := http.NewResponseController(w)
		control.EnableFullDuplex()
		control.Flush()
		word := make([]byte, 4)
		for {
			if _, err := io.ReadFull(r.Body, word); err != nil {
				return
			}
			w.Write(word)
			control.Flush()
		}
	})
	f := serve(t, proxy.Options{}, p.URL)
	body, mouth := io.Pipe()
	answer, err := f.Client().Do(f.request(t, http.MethodPost, "/", body))
	must(t, err)
	defer answer.Body.Close()
	if answer.ProtoMajor != 2 {
		t.Errorf("got %s, want a client that speaks HTTP/2", answer.Proto)
	}
	word := make([]byte, 4)
	for _, said := range []string{"ping", "pong"} {
		io.WriteString(mouth, said)
		if _, err := io.ReadFull(answer.Body, word); err != nil || string(word) != said {
			t.Fatalf("got %q, %v, want %q", word, err, said)
		}
	}
	mouth.Close()
}

type zeros struct{}

func (zeros) Read(p []byte) (int, error) { clear(p); return len(p), nil }

func TestALargeUploadStreamsInLittleMemory(t *testing.T) {
	size := int64(1 << 30)
	if testing.Short() {
		size = 128 << 20
	}
	var most atomic.Uint64
	p := program(t, func(w http.ResponseWriter, r *http.Request) {
		buffer := make([]byte, 64<<10)
		var got int64
		for {
			n, err := r.Body.Read(buffer)
			if got/(64<<20) != (got+int64(n))/(64<<20) {
				var m runtime.MemStats
				runtime.ReadMemStats(&m)
				most.Store(max(most.Load(), m.HeapInuse))
			}
			if got += int64(n); err != nil {
				break
			}
		}
		fmt.Fprint(w, got)
	})
	f := serve(t, proxy.Options{}, p.URL)
	c, answers := f.connect(t)
	must(t, c.SetDeadline(time.Now().Add(5*time.Minute)))
	fmt.Fprintf(c, "PUT /film HTTP/1.1\r\nHost: %s\r\nContent-Length: %d\r\n\r\n", host, size)
	_, err := io.CopyN(c, zeros{}, size)
	must(t, err)
	answer, err := http.ReadResponse(answers, nil)
	must(t, err)
	defer answer.Body.Close()
	if text, _ := io.ReadAll(answer.Body); string(text) != fmt.Sprint(size) {
		t.Errorf("the program got %s bytes, want %d", text, size)
	}
	if most.Load() > 64<<20 {
		t.Errorf("%d MiB of memory for one upload", most.Load()>>20)
	}
}
