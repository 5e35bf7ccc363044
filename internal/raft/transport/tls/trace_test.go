package tlsnet_test

import (
	"context"
	"errors"
	"io"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"grange/internal/lib/id"
	"grange/internal/lib/trace"
	"grange/internal/lib/trace/tracetest"
	"grange/internal/raft/transport"
)

func TestACallGoesOnWithTheTraceOfItsCaller(t *testing.T) {
	collector := tracetest.NewCollector(t)
	tracers := map[string]*trace.Tracer{}
	told, cancel := context.WithCancel(context.Background())
	done := make(chan error, 2)
	for _, name := range []string{"one", "two"} {
		tracer := trace.New(trace.Options{Endpoint: collector.URL, Ratio: 1, Node: name})
		tracers[name] = tracer
		go func() { done <- tracer.Run(told) }()
	}
	traced := make(chan bool, 4)
	step := func(ctx context.Context) {
		_, s := trace.Start(ctx, "work")
		traced <- s.Recording()
		s.End(nil)
	}
	w := newWorld(t)
	o := w.options(2)
	o.Tracer = tracers["two"]
	o.Handlers = map[string]transport.Handler{
		"good": func(ctx context.Context, _ id.Node, _ []byte) ([]byte, error) { step(ctx); return nil, nil },
		"bad": func(ctx context.Context, _ id.Node, _ []byte) ([]byte, error) {
			step(ctx)
			return nil, errors.New("no")
		},
	}
	o.Streams = map[string]transport.StreamHandler{
		"flow": func(ctx context.Context, _ id.Node, _ []byte, body io.Reader) ([]byte, io.ReadCloser, error) {
			step(ctx)
			_, err := io.Copy(io.Discard, body)
			return nil, io.NopCloser(strings.NewReader("answer")), err
		},
	}
	w.run(2, o, nil)
	o = w.options(1)
	o.Tracer = tracers["one"]
	one := w.run(1, o, nil)

	if _, err := one.Call(withTimeout(t), nodeID(2), "good", nil); err != nil || <-traced {
		t.Errorf("a call outside of a trace: got %v, or it was traced", err)
	}
	ctx, request := tracers["one"].Begin(withTimeout(t), "request")
	if _, err := one.Call(ctx, nodeID(2), "good", nil); err != nil || !<-traced {
		t.Errorf("a call: got %v, or it was not traced", err)
	}
	if _, err := one.Call(ctx, nodeID(2), "bad", nil); err == nil || !<-traced {
		t.Errorf("a call that fails: got %v, or it was not traced", err)
	}
	_, out, err := one.CallStream(ctx, nodeID(2), "flow", nil, strings.NewReader("content"))
	if err != nil || !<-traced {
		t.Fatalf("a streaming call: got %v, or it was not traced", err)
	}
	if _, err := io.Copy(io.Discard, out); err != nil {
		t.Error(err)
	}
	out.Close()
	request.End(nil)
	one.stop()
	w.nodes[2].stop()
	cancel()
	for range 2 {
		if err := <-done; err != nil {
			t.Error(err)
		}
	}

	spans := map[string]tracetest.Span{}
	for _, s := range collector.Spans() {
		spans[s.ID] = s
	}
	got := map[string]int{}
	for _, s := range spans {
		above := spans[s.Parent]
		line := s.Node + " " + s.Name + " under " + above.Node + " " + above.Name
		if s.Failed {
			line += ", failed"
		}
		got[line]++
	}
	want := map[string]int{
		"one request under  ":        1,
		"one good under one request": 1, "two good under one good": 1, "two work under two good": 1,
		"one bad under one request, failed": 1, "two bad under one bad, failed": 1, "two work under two bad": 1,
		"one flow under one request": 1, "two flow under one flow": 1, "two work under two flow": 1,
	}
	if diff := cmp.Diff(want, got); diff != "" {
		t.Errorf("(-want +got)\n%s", diff)
	}
}
