package trace_test

import (
	"bytes"
	"context"
	"errors"
	"log/slog"
	"net/http"
	"net/http/httptest"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"
	tracepb "go.opentelemetry.io/proto/otlp/trace/v1"

	"grange/internal/lib/trace"
	"grange/internal/lib/trace/tracetest"
)

// tracer runs a tracer; stop ends it and waits until all was sent.
func tracer(t *testing.T, o trace.Options) (tr *trace.Tracer, stop func()) {
	t.Helper()
	tr = trace.New(o)
	ctx, cancel := context.WithCancel(context.Background())
	done := make(chan error, 1)
	go func() { done <- tr.Run(ctx) }()
	stop = sync.OnceFunc(func() {
		cancel()
		if err := <-done; err != nil {
			t.Errorf("run: %v", err)
		}
	})
	t.Cleanup(stop)
	return tr, stop
}

func TestTheStepsOfTwoNodesBecomeOneTree(t *testing.T) {
	c := tracetest.NewCollector(t)
	a, stopA := tracer(t, trace.Options{Endpoint: c.URL, Ratio: 1, Node: "a", Zone: "here", Version: "v1"})
	b, stopB := tracer(t, trace.Options{Endpoint: c.URL + "/", Ratio: 0, Node: "b"})

	ctx, request := a.Begin(t.Context(), "request")
	inner, step := trace.Start(ctx, "step")
	called, call := trace.StartCall(inner, "call")
	served, serve := b.Continue(t.Context(), []string{trace.Parent(called)}, "serve")
	_, work := trace.Start(served, "work")
	work.Number("bytes", 7)
	work.Text("zones", strings.Repeat("z", 1000))
	work.Flag("held", true)
	work.End(errors.New("broken"))
	work.End(nil)
	serve.End(nil)
	call.End(nil)
	step.End(nil)
	_, next := trace.Start(ctx, "next")
	next.Fail("slow")
	next.End(nil)
	request.Name("renamed")
	request.End(nil)
	stopA()
	stopB()

	spans := map[string]tracetest.Span{}
	names := map[string]string{"": ""}
	for _, s := range c.Spans() {
		spans[s.Name] = s
		names[s.ID] = s.Name
	}
	got := map[string]string{}
	for name, s := range spans {
		got[name] = s.Node + " under " + names[s.Parent]
		if s.Trace != spans["renamed"].Trace {
			t.Errorf("%s is of another trace", name)
		}
	}
	want := map[string]string{
		"renamed": "a under ", "step": "a under renamed", "call": "a under step", "serve": "b under call",
		"work": "b under serve",
		"next": "a under renamed",
	}
	if diff := cmp.Diff(want, got); diff != "" {
		t.Errorf("(-want +got)\n%s", diff)
	}
	kinds := map[string]tracepb.Span_SpanKind{
		"renamed": tracepb.Span_SPAN_KIND_SERVER, "step": tracepb.Span_SPAN_KIND_INTERNAL,
		"call":  tracepb.Span_SPAN_KIND_CLIENT,
		"serve": tracepb.Span_SPAN_KIND_SERVER,
	}
	for name, kind := range kinds {
		if spans[name].Kind != kind {
			t.Errorf("%s: got kind %v, want %v", name, spans[name].Kind, kind)
		}
	}
	if s := spans["work"]; !s.Failed || s.Status != "broken" || s.Attributes["bytes"] != "7" ||
		s.Attributes["held"] != "true" ||
		len(s.Attributes["zones"]) != 256 {
		t.Errorf("work: got %+v", s)
	}
	if s := spans["next"]; !s.Failed || s.Status != "slow" {
		t.Errorf("next: got %+v", s)
	}
}

func TestWhatIsMutedOrNotSampledTellsNothingAnywhere(t *testing.T) {
	c := tracetest.NewCollector(t)
	never, stop := tracer(t, trace.Options{Endpoint: c.URL, Ratio: 0})
	ctx, request := never.Begin(t.Context(), "request")
	if request.Recording() || trace.Parent(ctx) != "" {
		t.Errorf("a request outside of the sample: got parent %q", trace.Parent(ctx))
	}
	always, stopAlways := tracer(t, trace.Options{Endpoint: c.URL, Ratio: 1})
	ctx, request = always.Begin(t.Context(), "request")
	muted := trace.Mute(ctx)
	if _, s := trace.Start(muted, "piece"); s.Recording() || trace.Parent(muted) != "" {
		t.Error("a muted step is told")
	}
	request.End(nil)
	stop()
	stopAlways()
	if got := c.Spans(); len(got) != 1 || got[0].Name != "request" {
		t.Errorf("got %+v, want the one request", got)
	}
}

func TestAHeaderThatNoNodeSendsBeginsNothing(t *testing.T) {
	tr := trace.New(trace.Options{Endpoint: "http://127.0.0.1:1", Ratio: 1})
	good := "00-4bf92f3577b34da6a3ce929d0e0e4736-00f067aa0ba902b7-01"
	if _, s := tr.Continue(t.Context(), []string{good}, "serve"); !s.Recording() {
		t.Error("the good header was not followed")
	}
	cases := map[string][]string{
		"none":           nil,
		"empty":          {""},
		"two":            {good, good},
		"no trace":       {"00-00000000000000000000000000000000-00f067aa0ba902b7-01"},
		"no parent":      {"00-4bf92f3577b34da6a3ce929d0e0e4736-0000000000000000-01"},
		"cut short":      {good[:40]},
		"not sampled":    {good[:len(good)-1] + "0"},
		"no hexadecimal": {strings.Replace(good, "4bf", "4bg", 1)},
	}
	for name, header := range cases {
		t.Run(name, func(t *testing.T) {
			if _, s := tr.Continue(t.Context(), header, "serve"); s.Recording() {
				t.Errorf("%q was followed", header)
			}
		})
	}
}

func TestACollectorThatTakesNothingHoldsNobodyUpAndIsLoggedOnce(t *testing.T) {
	var asked atomic.Int64
	hang := make(chan struct{})
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		if asked.Add(1) == 1 {
			http.Error(w, "no", http.StatusServiceUnavailable)
			return
		}
		<-hang
	}))
	defer server.Close()
	defer close(hang)
	var log bytes.Buffer
	tr, stop := tracer(t, trace.Options{Endpoint: server.URL, Ratio: 1, Logger: slog.New(slog.NewTextHandler(&log, nil))})
	began := time.Now()
	for asked.Load() < 2 || began.After(time.Now().Add(-100*time.Millisecond)) { // until it hangs, and some more
		_, s := tr.Begin(t.Context(), "request")
		s.End(nil)
		if time.Since(began) > 10*time.Second {
			t.Fatal("nothing was sent")
		}
	}
	for range 2 * trace.QueueMax {
		_, s := tr.Begin(t.Context(), "request")
		s.End(nil)
	}
	stopped := time.Now()
	stop()
	if took := time.Since(stopped); took > 5*time.Second {
		t.Errorf("the stop took %v", took)
	}
	if lines := strings.Count(log.String(), "\n"); lines != 1 || !strings.Contains(log.String(), "503") {
		t.Errorf("got %d lines, want one with the answer:\n%s", lines, &log)
	}
}

type layer int

// deep is a context like that of a request, in so many layers.
func deep(layers layer) context.Context {
	if layers == 0 {
		return context.Background()
	}
	return context.WithValue(deep(layers-1), layers, true)
}

func steps(ctx context.Context) {
	ctx, s := trace.Start(ctx, "step")
	s.Number("bytes", 1)
	s.Text("zone", "a")
	ctx, call := trace.StartCall(trace.Mute(ctx), "call")
	if trace.Parent(ctx) == "" {
		call.End(nil)
	}
	s.End(nil)
}

func TestTracingThatIsOffAllocatesNothing(t *testing.T) {
	var off *trace.Tracer
	header := []string{"00-4bf92f3577b34da6a3ce929d0e0e4736-00f067aa0ba902b7-01"}
	ctx := deep(6)
	got := testing.AllocsPerRun(100, func() {
		began, request := off.Begin(ctx, "request")
		steps(began)
		request.End(nil)
		served, serve := off.Continue(ctx, header, "serve")
		steps(served)
		serve.End(nil)
	})
	if got != 0 {
		t.Errorf("got %v allocations", got)
	}
}

func BenchmarkOff(b *testing.B) {
	ctx := deep(6)
	b.ReportAllocs()
	for b.Loop() {
		steps(ctx)
	}
}

func BenchmarkOn(b *testing.B) {
	tr := trace.New(trace.Options{Endpoint: "http://127.0.0.1:1", Ratio: 1})
	ctx, request := tr.Begin(deep(6), "request")
	defer request.End(nil)
	b.ReportAllocs()
	for b.Loop() {
		steps(ctx)
	}
}

func FuzzContinue(f *testing.F) {
	f.Add("00-4bf92f3577b34da6a3ce929d0e0e4736-00f067aa0ba902b7-01")
	f.Add("ff-4bf92f3577b34da6a3ce929d0e0e4736-00f067aa0ba902b7-01-x")
	f.Add("--")
	tr := trace.New(trace.Options{Endpoint: "http://127.0.0.1:1", Ratio: 1})
	f.Fuzz(func(t *testing.T, header string) {
		ctx, s := tr.Continue(t.Context(), []string{header}, "serve")
		if s.Recording() && !strings.Contains(header, trace.Parent(ctx)[3:35]) {
			t.Errorf("%q goes on as %q", header, trace.Parent(ctx))
		}
		s.End(nil)
	})
}
