package admission_test

import (
	"bufio"
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"os"
	"strings"
	"testing"
	"time"

	"grange/internal/lib/admission"
)

const patience = 300 * time.Millisecond

// server answers at a gate: /open permits before it reads the body, /closed after, and everything else never.
type server struct {
	t       *testing.T
	gate    *admission.Gate
	address string
}

func serve(t *testing.T, o admission.Options) *server {
	t.Helper()
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	o.Patience = patience
	g := admission.New(o)
	s := &http.Server{
		ConnContext: g.ConnContext, ConnState: g.ConnState, ReadHeaderTimeout: time.Minute,
		Handler: g.Handler(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
			if r.URL.Path == "/open" {
				admission.Permit(r.Context())
			}
			n, err := io.Copy(io.Discard, r.Body)
			if r.URL.Path == "/closed" {
				admission.Permit(r.Context())
			}
			if err != nil {
				w.WriteHeader(http.StatusRequestTimeout)
			}
			fmt.Fprint(w, n)
		})),
	}
	done := make(chan struct{})
	go func() { _ = s.Serve(g.Listener(l)); close(done) }()
	t.Cleanup(func() { _ = s.Close(); <-done })
	return &server{t, g, l.Addr().String()}
}

// client is a connection from an address of its own.
type client struct {
	net.Conn
	t *testing.T
	r *bufio.Reader
}

func (s *server) from(address string) *client {
	s.t.Helper()
	d := net.Dialer{LocalAddr: &net.TCPAddr{IP: net.ParseIP(address)}}
	c, err := d.DialContext(s.t.Context(), "tcp", s.address)
	if err != nil {
		s.t.Fatal(err)
	}
	s.t.Cleanup(func() { _ = c.Close() })
	return &client{c, s.t, bufio.NewReader(c)}
}

func (c *client) say(text string) { _, _ = io.WriteString(c, text) }

// status is that of the next answer; 0: the connection has ended.
func (c *client) status() int {
	c.t.Helper()
	_ = c.SetReadDeadline(time.Now().Add(10 * time.Second))
	resp, err := http.ReadResponse(c.r, nil)
	if err != nil {
		if errors.Is(err, os.ErrDeadlineExceeded) {
			c.t.Fatal("neither an answer nor an end")
		}
		return 0
	}
	_, _ = io.Copy(io.Discard, resp.Body)
	_ = resp.Body.Close()
	return resp.StatusCode
}

func get(path string) string { return "GET " + path + " HTTP/1.1\r\nHost: a\r\n\r\n" }

func post(path string, length int) string {
	return fmt.Sprintf("POST %s HTTP/1.1\r\nHost: a\r\nContent-Length: %d\r\n\r\n", path, length)
}

func (s *server) await(what string, ok func(admission.Stats) bool) {
	s.t.Helper()
	for range 2000 {
		if ok(s.gate.Stats()) {
			return
		}
		time.Sleep(5 * time.Millisecond)
	}
	s.t.Fatalf("waited in vain for %s: %+v", what, s.gate.Stats())
}

func TestSilentStrangersGiveWayToNewcomers(t *testing.T) {
	s := serve(t, admission.Options{Bytes: 16 * admission.ConnectionBytes})
	var silent []*client
	for i := range 100 {
		silent = append(silent, s.from(fmt.Sprintf("127.0.1.%d", i+1)))
	}
	honest := s.from("127.0.0.2")
	honest.say(get("/open"))
	if got := honest.status(); got != 200 {
		t.Errorf("got %d", got)
	}
	if got := silent[0].status(); got != 0 {
		t.Errorf("the oldest stranger got %d", got)
	}
	if n := s.gate.Stats().Strangers; n > 2*16 {
		t.Errorf("%d strangers", n)
	}
}

func TestAGreedyAddressLosesItsOwnConnections(t *testing.T) {
	s := serve(t, admission.Options{Bytes: 16 * admission.ConnectionBytes})
	older := s.from("127.0.0.2")
	for range 100 {
		s.from("127.0.0.3")
	}
	older.say(get("/open"))
	if got := older.status(); got != 200 {
		t.Errorf("an older stranger from another address got %d", got)
	}
}

// All clients of a reverse proxy come from one address.
func TestOneAddressMayHaveAllConnectionsThatArePermitted(t *testing.T) {
	s := serve(t, admission.Options{Bytes: 16 * admission.ConnectionBytes, Connections: 200})
	var all []*client
	for i := range 100 {
		c := s.from("127.0.0.2")
		c.say(post("/open", 2) + "a")
		all = append(all, c)
		s.await("the permission", func(st admission.Stats) bool { return st.Strangers == 0 && st.Open == i+1 })
	}
	time.Sleep(2 * patience)
	for _, c := range all {
		c.say("b")
		if got := c.status(); got != 200 {
			t.Fatalf("got %d", got)
		}
	}
}

func TestTricklingStrangersAreEndedInTime(t *testing.T) {
	s := serve(t, admission.Options{Bytes: 64 * admission.ConnectionBytes})
	cases := map[string]struct {
		begin string
		want  int
	}{
		"a header":                         {"GET /open HTTP/1.1\r\na: ", 0},
		"a body before the permission":     {post("/closed", 1000), 408},
		"the rest of what nobody permits":  {post("/", 1000), 408},
		"a body after the permission":      {post("/open", 30), 200},
		"a header of a second request":     {get("/") + "GET /open HTTP/1.1\r\na: ", 200},
		"a header after one was permitted": {get("/open") + "GET /open HTTP/1.1\r\na: ", 200},
	}
	for name, c := range cases {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			began := time.Now()
			own := *s
			own.t = t
			conn := own.from("127.0.0.2")
			conn.say(c.begin)
			stop := make(chan struct{})
			go func() {
				for {
					select {
					case <-stop:
						return
					case <-time.After(patience / 15):
						conn.say("x")
					}
				}
			}()
			defer close(stop)
			if got := conn.status(); got != c.want {
				t.Errorf("got %d, want %d", got, c.want)
			}
			if strings.HasPrefix(c.begin, "POST /open") {
				if took := time.Since(began); took < patience {
					t.Errorf("it took %s only", took)
				}
				return
			}
			if c.want == 200 {
				if got := conn.status(); got != 0 {
					t.Errorf("the second one got %d", got)
				}
			}
			if took := time.Since(began); took > 10*patience {
				t.Errorf("it took %s", took)
			}
		})
	}
}

func TestWhatHeadersBecomeIsCounted(t *testing.T) {
	s := serve(t, admission.Options{Bytes: 16 << 20, HeaderBytesMax: 64 << 10})
	lines := strings.Repeat("a:\r\n", 10_000)
	var endless []*client
	for i := range 50 {
		endless = append(endless, s.from(fmt.Sprintf("127.0.1.%d", i+1)))
		endless[i].say("GET / HTTP/1.1\r\n" + lines)
	}
	for _, c := range endless { // the gate's counts are low before it has accepted them, too
		if got := c.status(); got == http.StatusOK {
			t.Errorf("a header without an end: got %d", got)
		}
	}
	s.await("their end", func(st admission.Stats) bool { return st.Strangers < 10 })
	c := s.from("127.0.0.2")
	var many strings.Builder
	for i := range 1000 {
		fmt.Fprintf(&many, "a%d:\r\n", i)
	}
	c.say("GET / HTTP/1.1\r\nHost: a\r\n" + many.String() + "\r\n")
	if got := c.status(); got != http.StatusRequestHeaderFieldsTooLarge {
		t.Errorf("a thousand fields: got %d", got)
	}
}

func TestIdleClientsGiveWayWhenThereAreTooMany(t *testing.T) {
	s := serve(t, admission.Options{Bytes: 64 * admission.ConnectionBytes, Connections: 10})
	var all []*client
	for range 30 {
		c := s.from("127.0.0.2")
		c.say(get("/open"))
		if got := c.status(); got != 200 {
			t.Fatalf("got %d", got)
		}
		all = append(all, c)
	}
	s.await("the end of the others", func(st admission.Stats) bool { return st.Open <= 10 })
	last := all[len(all)-1]
	last.say(get("/open"))
	if got := last.status(); got != 200 {
		t.Errorf("the youngest got %d", got)
	}
	for _, c := range all {
		_ = c.Close()
	}
	s.await("the end of all", func(st admission.Stats) bool { return st.Open == 0 && st.Strangers == 0 })
}

// Where all others are busy, the client that was served last has to go. It still gets its answer.
func TestAnswerIsSentBeforeItsConnectionMakesRoom(t *testing.T) {
	s := serve(t, admission.Options{Bytes: 64 * admission.ConnectionBytes, Connections: 1})
	busy := s.from("127.0.0.2")
	busy.say(post("/open", 2) + "a")
	s.await("the permission", func(st admission.Stats) bool { return st.Strangers == 0 && st.Open == 1 })
	for range 10 {
		c := s.from("127.0.0.2")
		c.say(get("/open"))
		if got := c.status(); got != 200 {
			t.Errorf("got %d", got)
		}
		s.await("its end", func(st admission.Stats) bool { return st.Open == 1 })
	}
}

func TestAnAnswerThatTakesLongIsNoFaultOfTheClient(t *testing.T) {
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	g := admission.New(admission.Options{Bytes: admission.ConnectionBytes, Patience: patience, HeaderBytesMax: 1000})
	began := make(chan struct{})
	s := &http.Server{
		ConnContext: g.ConnContext, ConnState: g.ConnState, ReadHeaderTimeout: time.Minute,
		Handler: g.Handler(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
			close(began)
			select {
			case <-r.Context().Done():
				t.Errorf("the request was ended: %v", context.Cause(r.Context()))
			case <-time.After(3 * patience):
			}
		})),
	}
	go func() { _ = s.Serve(g.Listener(l)) }()
	defer s.Close()
	w := &server{t, g, l.Addr().String()}
	c := w.from("127.0.0.2")
	c.say(get("/"))
	select {
	case <-began:
	case <-time.After(20 * time.Second):
		t.Fatal("the request is not served")
	}
	for range 10 {
		w.from("127.0.0.3")
	}
	if got := c.status(); got != 200 {
		t.Errorf("got %d", got)
	}
}

// Over HTTP/2 a client has several requests on one connection: the end of one is not that of the others.
func TestRequestsShareAConnection(t *testing.T) {
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	g := admission.New(admission.Options{Bytes: admission.ConnectionBytes, Patience: patience, HeaderBytesMax: 1000})
	began, two := make(chan struct{}), new(http.Protocols)
	two.SetUnencryptedHTTP2(true)
	s := &http.Server{
		ConnContext: g.ConnContext, ConnState: g.ConnState, Protocols: two,
		Handler: g.Handler(http.HandlerFunc(func(_ http.ResponseWriter, r *http.Request) {
			if r.URL.Path == "/open" {
				admission.Permit(r.Context())
			}
			if r.URL.Path == "/slow" {
				close(began)
				time.Sleep(4 * patience)
			}
		})),
	}
	go func() { _ = s.Serve(g.Listener(l)) }()
	defer s.Close()
	client := &http.Client{Transport: &http.Transport{Protocols: two}}
	defer client.CloseIdleConnections()
	ask := func(path string) error {
		r, err := http.NewRequestWithContext(t.Context(), http.MethodGet, "http://"+l.Addr().String()+path, nil)
		if err != nil {
			return err
		}
		answer, err := client.Do(r)
		if err != nil {
			return err
		}
		return answer.Body.Close()
	}
	slow := make(chan error, 1)
	go func() { slow <- ask("/slow") }()
	<-began
	for _, path := range []string{"/", "/open", "/"} {
		if err := ask(path); err != nil {
			t.Error(err)
		}
	}
	if n := g.Stats().Open; n != 1 {
		t.Errorf("%d connections", n)
	}
	if err := <-slow; err != nil {
		t.Errorf("the slow request was ended with the quick ones: %v", err)
	}
}
