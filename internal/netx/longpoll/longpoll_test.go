package longpoll

import (
	"bufio"
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/http/httptest"
	"os"
	"runtime"
	"strings"
	"testing"
	"time"
)

// bell is a request that waits until somebody rings, twice: the first time it was nothing.
type bell struct {
	rung   chan func() // who waits
	rings  int
	answer func(http.ResponseWriter)
}

func (b *bell) Wait(wake func()) { b.rung <- wake }

func (b *bell) Ready(context.Context) bool {
	b.rings++
	return b.rings == 2
}

func (b *bell) Answer(w http.ResponseWriter) { b.answer(w) }

// house is a server whose requests to /wait wait for the bell. Others are answered at once, with their path.
type house struct {
	*httptest.Server
	t       *testing.T
	waiters *Waiters
	rung    chan func()
	answer  func(w http.ResponseWriter, rings int)
	ended   chan int // rings that were heard, for each request that waited
}

func newHouse(t *testing.T, start func(*httptest.Server)) *house {
	t.Helper()
	h := &house{t: t, waiters: New(), rung: make(chan func(), 10), ended: make(chan int, 10)}
	h.answer = func(w http.ResponseWriter, rings int) {
		w.Header().Set("X-Rings", fmt.Sprint(rings))
		_, _ = io.WriteString(w, "rung")
	}
	before := runtime.NumGoroutine()
	h.Server = httptest.NewUnstartedServer(h.waiters.Handler(http.HandlerFunc(h.serve)))
	h.Config.ConnContext = h.waiters.ConnContext(nil)
	start(h.Server)
	t.Cleanup(func() {
		h.Close()
		h.waiters.Close()
		h.until("all goroutines have ended", func() bool { return runtime.NumGoroutine() <= before })
	})
	return h
}

func (h *house) serve(w http.ResponseWriter, r *http.Request) {
	_, _ = io.Copy(io.Discard, r.Body)
	if r.URL.Path != "/wait" {
		_, _ = fmt.Fprintf(w, "%s over TLS: %t", r.URL.Path, r.TLS != nil)
		return
	}
	b := &bell{rung: h.rung}
	b.answer = func(w http.ResponseWriter) {
		defer func() { h.ended <- b.rings }()
		h.answer(w, b.rings)
	}
	h.waiters.Wait(r.Context(), w, r, b)
}

func (h *house) until(what string, over func() bool) {
	h.t.Helper()
	for end := time.Now().Add(10 * time.Second); !over(); time.Sleep(time.Millisecond) {
		if time.Now().After(end) {
			h.t.Fatalf("waited in vain until %s", what)
		}
	}
}

// client is a connection on which requests are written by hand.
type client struct {
	net.Conn
	*bufio.Reader
	t *testing.T
}

func (h *house) dial() *client {
	h.t.Helper()
	c, err := new(net.Dialer).DialContext(h.t.Context(), "tcp", h.Listener.Addr().String())
	if err != nil {
		h.t.Fatal(err)
	}
	if h.TLS != nil {
		trusted := h.Client().Transport.(*http.Transport).TLSClientConfig.RootCAs
		c = tls.Client(c, &tls.Config{RootCAs: trusted, ServerName: "example.com"})
	}
	h.t.Cleanup(func() { _ = c.Close() })
	_ = c.SetDeadline(time.Now().Add(10 * time.Second))
	return &client{c, bufio.NewReader(c), h.t}
}

func (c *client) Read(p []byte) (int, error) { return c.Reader.Read(p) }

// ask sends requests, each on a line of its own without the version.
func (c *client) ask(requests ...string) {
	c.t.Helper()
	var all strings.Builder
	for _, r := range requests {
		fmt.Fprintf(&all, "%s HTTP/1.1\r\nHost: here\r\n\r\n", r)
	}
	if _, err := io.WriteString(c, all.String()); err != nil {
		c.t.Fatal(err)
	}
}

// reply is an answer that was read to its end.
type reply struct {
	text   string
	header http.Header
	length int64 // as it was announced
	close  bool  // the server ends the connection
}

// hear reads the answer to a request of the method.
func (c *client) hear(method string) reply {
	c.t.Helper()
	r, err := http.ReadResponse(c.Reader, &http.Request{Method: method})
	if err != nil {
		c.t.Fatal(err)
	}
	defer r.Body.Close()
	text, err := io.ReadAll(r.Body)
	if err != nil {
		c.t.Fatal(err)
	}
	return reply{string(text), r.Header, r.ContentLength, r.Close}
}

// ring wakes a request until it is ready.
func (h *house) ring() {
	for range 2 {
		wake := <-h.rung
		wake()
		wake() // which changes nothing
	}
}

func (h *house) awaitWaiting() {
	h.t.Helper()
	h.until("the request waits", func() bool { return h.waiters.Count() > 0 })
}

func TestConnectionGoesOnAfterTheAnswer(t *testing.T) {
	for name, c := range map[string]struct {
		start func(*httptest.Server)
		next  string
	}{
		"plain": {(*httptest.Server).Start, "/next over TLS: false"},
		"TLS":   {(*httptest.Server).StartTLS, "/next over TLS: true"},
	} {
		t.Run(name, func(t *testing.T) {
			h := newHouse(t, c.start)
			client := h.dial()
			for range 3 { // on the same connection
				client.ask("GET /wait")
				h.awaitWaiting()
				h.ring()
				if r := client.hear("GET"); r.text != "rung" || r.header.Get("X-Rings") != "2" || r.close ||
					r.length != 4 || r.header.Get("Date") == "" {
					t.Errorf("got %+v", r)
				}
				client.ask("GET /next")
				if r := client.hear("GET"); r.text != c.next {
					t.Errorf("the next request got %q", r.text)
				}
			}
		})
	}
}

// A client may send its next requests before it has the answer (RFC 9112, section 9.3.2).
func TestNothingOfTheNextRequestsIsLost(t *testing.T) {
	for name, start := range map[string]func(*httptest.Server){
		"plain": (*httptest.Server).Start, "TLS": (*httptest.Server).StartTLS,
	} {
		t.Run(name, func(t *testing.T) {
			h := newHouse(t, start)
			at := h.dial()
			at.ask("GET /wait", "GET /buffered", "GET /wait")
			h.awaitWaiting()
			at.ask("GET /later")
			for _, want := range []string{"rung", "/buffered", "rung", "/later"} {
				if want == "rung" {
					h.ring()
				}
				if r := at.hear("GET"); !strings.HasPrefix(r.text, want) {
					t.Errorf("got %q, want %q", r.text, want)
				}
			}
			at.ask("GET /wait")
			h.awaitWaiting()
			at.ask("GET /while-it-waits", "GET /last")
			h.ring()
			for _, want := range []string{"rung", "/while-it-waits", "/last"} {
				if r := at.hear("GET"); !strings.HasPrefix(r.text, want) {
					t.Errorf("got %q, want %q", r.text, want)
				}
			}
		})
	}
}

// The answer is in the form that the request asked for.
func TestAnswerFitsTheRequest(t *testing.T) {
	for request, want := range map[string]struct {
		text   string
		length int64
		close  bool
	}{
		"GET /wait HTTP/1.1\r\nHost: here\r\nConnection: close\r\n\r\n":     {"rung", 4, true},
		"GET /wait HTTP/1.0\r\n\r\n":                                        {"rung", 4, true},
		"GET /wait HTTP/1.0\r\nConnection: keep-alive\r\n\r\n":              {"rung", 4, false},
		"HEAD /wait HTTP/1.1\r\nHost: here\r\n\r\n":                         {"", 4, false},
		"POST /wait HTTP/1.1\r\nHost: here\r\nContent-Length: 3\r\n\r\nask": {"rung", 4, false},
		"SEARCH /wait HTTP/1.1\r\nHost: here\r\nTransfer-Encoding: chunked\r\n" +
			"\r\n3\r\nask\r\n0\r\n\r\n": {"rung", 4, false},
	} {
		h := newHouse(t, (*httptest.Server).Start)
		c := h.dial()
		if _, err := io.WriteString(c, request); err != nil {
			t.Fatal(err)
		}
		h.awaitWaiting()
		h.ring()
		method, _, _ := strings.Cut(request, " ")
		if r := c.hear(method); r.text != want.text || r.length != want.length || r.close != want.close {
			t.Errorf("%q: got %+v", request, r)
		}
		if want.close {
			if _, err := c.ReadByte(); !errors.Is(err, io.EOF) {
				t.Errorf("%q: the connection stays open: %v", request, err)
			}
		} else {
			c.ask("GET /next")
			if r := c.hear("GET"); !strings.HasPrefix(r.text, "/next") {
				t.Errorf("%q: the next request got %q", request, r.text)
			}
		}
	}
}

func TestClientThatLeavesIsNoticed(t *testing.T) {
	for name, start := range map[string]func(*httptest.Server){
		"plain": (*httptest.Server).Start, "TLS": (*httptest.Server).StartTLS,
	} {
		t.Run(name, func(t *testing.T) {
			h := newHouse(t, start)
			c := h.dial()
			c.ask("GET /wait")
			h.awaitWaiting()
			_ = c.Close()
			if rings := <-h.ended; rings != 0 {
				t.Errorf("the request ended after %d rings", rings)
			}
			h.until("nobody waits", func() bool { return h.waiters.Count() == 0 })
		})
	}
}

func TestWaitsThatAreEndedAreAnswered(t *testing.T) {
	h := newHouse(t, (*httptest.Server).Start)
	c := h.dial()
	c.ask("GET /wait")
	h.awaitWaiting()
	h.waiters.End()
	if r := c.hear("GET"); r.text != "rung" || r.header.Get("X-Rings") != "0" {
		t.Errorf("got %+v", r)
	}
}

// A server that stops takes no connections back. The request still ends, once.
func TestRequestEndsWithItsServer(t *testing.T) {
	shutDown := func(h *house) {
		_ = h.Config.Shutdown(t.Context())
		h.ring()
	}
	closed := func(h *house) { h.waiters.Close() }
	for name, c := range map[string]struct {
		requests []string
		end      func(*house)
	}{
		"shut down":                     {[]string{"GET /wait"}, shutDown},
		"closed":                        {[]string{"GET /wait"}, closed},
		"closed, with the next request": {[]string{"GET /wait", "GET /next"}, closed},
	} {
		t.Run(name, func(t *testing.T) {
			h := newHouse(t, (*httptest.Server).Start)
			at := h.dial()
			at.ask(c.requests...)
			h.awaitWaiting()
			c.end(h)
			if _, err := at.ReadByte(); err == nil {
				t.Error("the client got something")
			}
			<-h.ended
			h.until("nobody waits", func() bool { return h.waiters.Count() == 0 })
			if len(h.ended) > 0 {
				t.Error("the request ended twice")
			}
		})
	}
}

// A frontend sets a deadline for its answer, and a client that takes nothing does not get more time.
func TestSlowReaderHasOnlyTheTimeThatTheFrontendGives(t *testing.T) {
	h := newHouse(t, (*httptest.Server).Start)
	failed := make(chan error, 1)
	h.answer = func(w http.ResponseWriter, _ int) {
		_ = http.NewResponseController(w).SetWriteDeadline(time.Now().Add(50 * time.Millisecond))
		_, err := w.Write(make([]byte, 64<<20))
		failed <- err
	}
	c := h.dial()
	c.ask("GET /wait")
	h.awaitWaiting()
	h.ring()
	if err := <-failed; !errors.Is(err, os.ErrDeadlineExceeded) {
		t.Errorf("got %v", err)
	}
}

// What cannot give up its connection waits in its handler, and is answered the same.
func TestRequestsOfHTTP2Wait(t *testing.T) {
	h := newHouse(t, func(s *httptest.Server) {
		s.EnableHTTP2 = true
		s.StartTLS()
	})
	go h.ring()
	request, err := http.NewRequestWithContext(t.Context(), http.MethodGet, h.URL+"/wait", nil)
	if err != nil {
		t.Fatal(err)
	}
	r, err := h.Client().Do(request)
	if err != nil {
		t.Fatal(err)
	}
	defer r.Body.Close()
	if text, _ := io.ReadAll(r.Body); string(text) != "rung" || r.ProtoMajor != 2 {
		t.Errorf("got %q over %s", text, r.Proto)
	}
}
