package transporttest

import (
	"bytes"
	"context"
	"errors"
	"io"
	"math/rand/v2"
	"sync"
	"sync/atomic"
	"testing"

	"grange/internal/lib/id"
	"grange/internal/raft/transport"
)

// streams are the handlers that the tests of streaming calls use: "echo" sends the body back, "break" sends a little
// and fails, "deaf" answers without reading anything.
func streams() Config {
	return Config{Streams: map[string]transport.StreamHandler{
		"echo": func(_ context.Context, _ id.Node, head []byte, body io.Reader) ([]byte, io.ReadCloser, error) {
			return head, io.NopCloser(body), nil
		},
		"break": func(context.Context, id.Node, []byte, io.Reader) ([]byte, io.ReadCloser, error) {
			out := io.MultiReader(bytes.NewReader(make([]byte, 1000)), failingReader{})
			return []byte("head"), io.NopCloser(out), nil
		},
		"deaf": func(context.Context, id.Node, []byte, io.Reader) ([]byte, io.ReadCloser, error) {
			return []byte("heard nothing"), nil, nil
		},
	}}
}

var errBroken = errors.New("transporttest: the source broke")

type failingReader struct{}

func (failingReader) Read([]byte) (int, error) { return 0, errBroken }

func streamsBothWays(t *testing.T, network Network) {
	ends, _ := start(t, network, 2, streams())
	var wg sync.WaitGroup
	for i, size := range []int{0, 1, 5000, 1 << 20, 8 << 20, 3<<20 + 7} {
		wg.Go(func() {
			body := make([]byte, size)
			for j := range body {
				body[j] = byte(rand.Uint32())
			}
			head := numbered(i)
			got, out, err := ends[0].CallStream(withTimeout(t), ends[1].ID, "echo", head, bytes.NewReader(body))
			if err != nil || !bytes.Equal(got, head) {
				t.Errorf("%d bytes: got %x, %v, want the head back", size, got, err)
				return
			}
			back, err := io.ReadAll(out)
			if err != nil || !bytes.Equal(back, body) {
				t.Errorf("%d bytes: got %d back, %v", size, len(back), err)
			}
			if err := out.Close(); err != nil {
				t.Error(err)
			}
		})
	}
	wg.Wait()
}

func brokenBody(t *testing.T, network Network) {
	ends, _ := start(t, network, 2, streams())
	head, out, err := ends[0].CallStream(withTimeout(t), ends[1].ID, "break", nil, nil)
	if err == nil { // the failure may overtake the beginning of the answer
		defer out.Close()
		if string(head) != "head" {
			t.Errorf("got head %q", head)
		}
		_, err = io.ReadAll(out)
	}
	if err == nil {
		t.Error("half a body looked like a whole one")
	}
}

// countingReader gives bytes without end, and notes whether it is read.
type countingReader struct{ reads atomic.Int64 }

func (r *countingReader) Read(p []byte) (int, error) {
	r.reads.Add(1)
	return len(p), nil
}

func streamClosedEarly(t *testing.T, network Network) {
	ends, _ := start(t, network, 2, streams())
	source := new(countingReader)
	answer, out, err := ends[0].CallStream(withTimeout(t), ends[1].ID, "deaf", nil, source)
	if err != nil || string(answer) != "heard nothing" {
		t.Fatalf("got %q, %v", answer, err)
	}
	if err := out.Close(); err != nil {
		t.Error(err)
	}
	before := source.reads.Load()
	if _, _, err := ends[0].CallStream(withTimeout(t), ends[1].ID, "deaf", nil, nil); err != nil {
		t.Errorf("the next call: %v", err)
	}
	if after := source.reads.Load(); after != before {
		t.Errorf("the source was read %d times after the stream was closed", after-before)
	}
}

// streamsAtOnce talks to the other end a byte at a time: each must be there before the next one is sent.
func streamsAtOnce(t *testing.T, network Network) {
	ends, _ := start(t, network, 2, streams())
	for name, call := range map[string]func(context.Context, id.Node, string, []byte, io.Reader) (
		[]byte, io.ReadCloser, error){
		"CallStream": ends[0].CallStream, "Connect": ends[0].Connect,
	} {
		body, mouth := io.Pipe()
		_, out, err := call(withTimeout(t), ends[1].ID, "echo", nil, body)
		if err != nil {
			t.Fatalf("%s: %v", name, err)
		}
		ear := make([]byte, 1)
		for _, said := range []byte("hello") {
			go func() { _, _ = mouth.Write([]byte{said}) }() // may wait for the reader
			if _, err := io.ReadFull(out, ear); err != nil || ear[0] != said {
				t.Fatalf("%s: heard %q, %v, want %q", name, ear, err, said)
			}
		}
		_ = mouth.Close()
		if err := out.Close(); err != nil {
			t.Errorf("%s: %v", name, err)
		}
	}
}

// slowConnections has many readers who read nothing: neither a call that lasts nor an ordinary one may wait for them.
func slowConnections(t *testing.T, network Network) {
	ends, _ := start(t, network, 2, streams())
	for range 40 {
		_, out, err := ends[0].Connect(withTimeout(t), ends[1].ID, "echo", nil, new(countingReader))
		if err != nil {
			t.Fatal(err)
		}
		defer out.Close()
	}
	body := make([]byte, 2<<20)
	for range 3 {
		_, out, err := ends[0].Connect(withTimeout(t), ends[1].ID, "echo", nil, bytes.NewReader(body))
		if err != nil {
			t.Fatal(err)
		}
		if back, err := io.ReadAll(out); err != nil || len(back) != len(body) {
			t.Errorf("got %d bytes back, %v", len(back), err)
		}
		_ = out.Close()
		if _, _, err := ends[0].CallStream(withTimeout(t), ends[1].ID, "deaf", nil, nil); err != nil {
			t.Error(err)
		}
	}
}
