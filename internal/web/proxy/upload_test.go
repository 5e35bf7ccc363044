package proxy_test

import (
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/http/httputil"
	"os"
	"sync"
	"testing"
	"time"

	"grange/internal/web/proxy"
)

// A program may begin its answer, such as a list of progress, while the upload goes on.
func TestAnUploadOverHTTP1ArrivesWholeThoughItsAnswerHasBegun(t *testing.T) {
	p := program(t, func(w http.ResponseWriter, r *http.Request) {
		control := http.NewResponseController(w)
		control.EnableFullDuplex()
		control.Flush()
		size, err := io.Copy(io.Discard, r.Body)
		fmt.Fprint(w, size, err)
	})
	f := serve(t, proxy.Options{}, p.URL)
	for _, size := range []int64{100_000, 4 << 20} {
		for _, length := range []string{fmt.Sprint("Content-Length: ", size), "Transfer-Encoding: chunked"} {
			t.Run(fmt.Sprint(size, " ", length), func(t *testing.T) {
				c, answers := f.connect(t)
				fmt.Fprintf(c, "PUT /film HTTP/1.1\r\nHost: %s\r\n%s\r\n\r\n", host, length)
				time.Sleep(100 * time.Millisecond) // the answer begins; this client sends all before it reads
				if length == "Transfer-Encoding: chunked" {
					chunks := httputil.NewChunkedWriter(c)
					io.CopyN(chunks, zeros{}, size)
					chunks.Close()
					io.WriteString(c, "\r\n")
				} else {
					io.CopyN(c, zeros{}, size)
				}
				answer, err := http.ReadResponse(answers, nil)
				must(t, err)
				defer answer.Body.Close()
				if text, err := io.ReadAll(answer.Body); string(text) != fmt.Sprint(size, nil) || err != nil {
					t.Errorf("the program says %q (%v), want %d bytes and no error", text, err, size)
				}
			})
		}
	}
}

// refuser answers before it has read anything.
func refuser(w http.ResponseWriter, _ *http.Request) {
	http.Error(w, "too large", http.StatusRequestEntityTooLarge)
}

// The upload is read by a goroutine of net/http, which must not touch a request that is over: over HTTP/2 that would
// end the whole process.
func TestAnUploadOverHTTP2ThatIsRefusedHarmsNobodyElse(t *testing.T) {
	f := serve(t, proxy.Options{}, program(t, refuser).URL)
	for range 20 {
		body, mouth := io.Pipe()
		go io.WriteString(mouth, "the beginning")
		if got, text := f.do(t, f.request(t, http.MethodPut, "/", body)); text != "too large\n" {
			t.Errorf("got %d %q", got.StatusCode, text)
		}
		mouth.Close()
	}
}

func TestAnEarlyAnswerOverHTTP1ComesAtOnceAndEndsTheConnection(t *testing.T) {
	nobody := program(t, refuser)
	nobody.Close()
	const second = "GET /smuggled HTTP/1.1\r\nHost: " + host + "\r\n\r\n"
	for who, url := range map[string]string{"a program": program(t, refuser).URL, "nobody": nobody.URL} {
		f := serve(t, proxy.Options{Stall: time.Second}, url)
		for what, c := range map[string]struct{ length, rest string }{
			"the rest never comes": {"Content-Length: 100", ""},
			"the rest comes":       {"Content-Length: 3", "abc" + second},
			"the rest is broken":   {"Transfer-Encoding: chunked", "no number\r\n" + second},
		} {
			t.Run(who+" answers and "+what, func(t *testing.T) {
				t.Parallel()
				client, answers := f.connect(t)
				must(t, client.SetDeadline(time.Now().Add(10*time.Second)))
				fmt.Fprintf(client, "PUT / HTTP/1.1\r\nHost: %s\r\n%s\r\n\r\n", host, c.length)
				answer, err := http.ReadResponse(answers, nil)
				must(t, err)
				defer answer.Body.Close()
				_, err = io.Copy(io.Discard, answer.Body)
				must(t, err)
				io.WriteString(client, c.rest)
				if more, err := io.ReadAll(answers); len(more) > 0 || errors.Is(err, os.ErrDeadlineExceeded) {
					t.Errorf("after %s: got %q, %v, want the end of the connection", answer.Status, more, err)
				}
			})
		}
	}
}

func TestAConnectionServesOnAfterAWholeUpload(t *testing.T) {
	f := serve(t, proxy.Options{Stall: 200 * time.Millisecond}, program(t, func(w http.ResponseWriter, r *http.Request) {
		body, _ := io.ReadAll(r.Body)
		w.Write(body)
	}).URL)
	c, answers := f.connect(t)
	for _, said := range []string{"one", "two"} {
		fmt.Fprintf(c, "POST / HTTP/1.1\r\nHost: %s\r\nContent-Length: 3\r\n\r\n%s", host, said)
		answer, err := http.ReadResponse(answers, nil)
		must(t, err)
		text, err := io.ReadAll(answer.Body)
		if answer.Body.Close(); string(text) != said || err != nil {
			t.Fatalf("got %q, %v, want %q", text, err, said)
		}
		time.Sleep(300 * time.Millisecond) // no time of the upload runs on
	}
}

// Whoever gives up first, and whenever: the process lives, and every request gives its place back.
func TestUploadsThatEndAtAnyMomentLeaveNothingBehind(t *testing.T) {
	arrived := make(chan bool, 1)
	f := serve(t, proxy.Options{}, program(t, func(w http.ResponseWriter, r *http.Request) {
		arrived <- true
		switch r.URL.Path {
		case "/refuse":
			refuser(w, r)
		case "/read":
			io.Copy(io.Discard, r.Body)
		default:
			c, _, err := http.NewResponseController(w).Hijack()
			if err != nil {
				return
			}
			defer c.Close()
			if r.URL.Path == "/switch" {
				io.WriteString(c, "HTTP/1.1 101 Switching Protocols\r\nConnection: Upgrade\r\nUpgrade: websocket\r\n\r\n")
				io.Copy(io.Discard, c)
			}
		}
	}).URL)
	awaitEnd := func(what string) {
		select {
		case <-f.answers:
		case <-time.After(20 * time.Second):
			t.Fatalf("%s: the request outlives its client", what)
		}
	}
	for _, path := range []string{"/refuse", "/read", "/switch", "/hang-up"} {
		for _, patience := range []time.Duration{0, time.Millisecond, 10 * time.Millisecond} {
			for _, header := range []string{"A: b", "Expect: 100-continue", "Connection: Upgrade\r\nUpgrade: websocket"} {
				c, _ := f.connect(t)
				fmt.Fprintf(c, "PUT %s HTTP/1.1\r\nHost: %s\r\nContent-Length: 9\r\n%s\r\n\r\nabc", path, host, header)
				<-arrived
				time.Sleep(patience)
				c.Close()
				awaitEnd(path + " with " + header)
			}
			body, mouth := io.Pipe()
			var sending sync.WaitGroup
			sending.Go(func() {
				<-arrived
				io.WriteString(mouth, "abc")
				time.Sleep(patience)
				mouth.CloseWithError(io.ErrUnexpectedEOF)
			})
			if answer, err := f.Client().Do(f.request(t, http.MethodPut, path, body)); err == nil {
				answer.Body.Close()
			}
			sending.Wait()
			awaitEnd(path + " over HTTP/2")
		}
	}
}
