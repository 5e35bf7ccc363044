package timeseries

import (
	"slices"
	"testing"
	"time"
)

var noon = time.Date(2026, 6, 1, 12, 0, 0, 0, time.UTC)

func TestNodesAreAddedUpAndTheirLatenciesWeighed(t *testing.T) {
	var a, b Recorder
	a.Record(Reading{At: noon})
	b.Record(Reading{At: noon})
	for range 98 {
		a.Observe(Request{Status: 404, Took: 3 * time.Millisecond})
	}
	b.Observe(Request{Status: 503, Took: time.Hour})
	b.Observe(Request{Status: 501, Took: time.Second})
	for range 100 {
		b.Observe(Request{Status: 200, Bytes: 1e7, Took: time.Minute}) // films on a slow line
	}
	now := noon.Add(10 * time.Second)
	a.Record(Reading{At: now, CPU: 5 * time.Second, UsedBytes: 7})
	b.Record(Reading{At: now, CPU: time.Second, UsedBytes: 9})
	for _, span := range Spans {
		points := Merge(span, now, a.Slots(span), b.Slots(span))
		got := points[len(points)-1]
		want := Point{
			Start: noon, Nodes: 2, RequestsPerSecond: 20, BytesPerSecond: 1e8, Errors: 1, Cores: 0.5, UsedBytes: 9,
			LatencySeconds: min(max(got.LatencySeconds, 0.002), 0.004),
		}
		if got != want || points[len(points)-2].Nodes != 0 {
			t.Errorf("%s: got %+v, want %+v after a gap", span, got, want)
		}
	}
}

func TestTheHistoryStaysSmallAndOutlivesAWrongClockAndARestart(t *testing.T) {
	var before, after Recorder
	now := noon
	for range 70 * 24 * 60 {
		now = now.Add(time.Minute)
		before.Observe(Request{Status: 500, Bytes: 1e6, Took: time.Second})
		before.Record(Reading{At: now, UsedBytes: 1e13})
	}
	before.Record(Reading{At: now.AddDate(10, 0, 0)})
	raw, err := before.Encode(Spans...)
	if err != nil || len(raw) > 64<<10 {
		t.Fatalf("%d bytes, %v", len(raw), err)
	}
	if err := after.Decode(raw); err != nil {
		t.Fatal(err)
	}
	if after.Decode([]byte(`{"version":2}`)) == nil {
		t.Error("a newer version was read")
	}
	for _, span := range Spans {
		if slices.ContainsFunc(Merge(span, now, after.Slots(span))[1:], func(p Point) bool { return p.Errors == 0 }) {
			t.Errorf("%s has a gap", span)
		}
	}
}
