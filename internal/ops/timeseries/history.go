// Package timeseries remembers how a node was in the last hour, day and month: load, latency, space and errors.
//
// Each [Span] is a fixed number of slots, which begin at the same times on all nodes, so that [Merge] can add them up.
// A time in which a node did not run has no slot: it is a gap, not a zero. The package has no clock and no file.
// docs/formats/node.md describes what [Recorder.Encode] writes.
package timeseries

import (
	"encoding/json"
	"fmt"
	"math"
	"math/bits"
	"slices"
	"sync"
	"time"
)

// Span is how far one looks back.
type Span string

// The spans.
const (
	Hour  Span = "hour"
	Day   Span = "day"
	Month Span = "month"
)

// Spans are all that there are, the shortest first.
var Spans = []Span{Hour, Day, Month}

var shapes = map[Span]struct {
	step  time.Duration
	slots int
}{Hour: {time.Minute, 60}, Day: {15 * time.Minute, 96}, Month: {6 * time.Hour, 120}}

// Step is how long one slot is; 0: there is no such span.
func (s Span) Step() time.Duration { return shapes[s].step }

// latencies counts requests by how long they took: under 1 ms, under 2 ms, under 4 ms, and so on. The last has all
// that took longer.
type latencies [16]int64

// Slot is what happened on one node in one step.
type Slot struct {
	Start      int64     `json:"start"`   // Unix seconds
	Seconds    float64   `json:"seconds"` // of the step, in which the node ran
	Requests   int64     `json:"requests,omitempty"`
	Errors     int64     `json:"errors,omitempty"`
	Bytes      int64     `json:"bytes,omitempty"`
	Latencies  latencies `json:"latencies,omitzero"`
	CPUSeconds float64   `json:"cpu_seconds,omitempty"`
	UsedBytes  int64     `json:"used_bytes,omitempty"` // at its end
}

// Request is one that was answered.
type Request struct {
	Status int           // of HTTP
	Bytes  int64         // received and sent
	Took   time.Duration // 0: it says nothing about the node, as that of a request which waits for a change
}

// timedBytesMax is the largest request whose time counts: beyond it one measures the line of the client.
const timedBytesMax = 1 << 20

// Reading is how a node is at one moment.
type Reading struct {
	At        time.Time
	CPU       time.Duration // that the process has used since its start
	UsedBytes int64
}

// Recorder keeps the slots of one node. The zero value is ready, and its methods may be called concurrently.
type Recorder struct {
	mu struct {
		sync.Mutex
		open  Slot // the requests since the last reading
		last  Reading
		slots map[Span][]Slot // in the order in which they were begun
	}
}

// Observe counts a request.
func (r *Recorder) Observe(q Request) {
	r.mu.Lock()
	defer r.mu.Unlock()
	s := &r.mu.open
	s.Requests, s.Bytes = s.Requests+1, s.Bytes+q.Bytes
	if q.Status >= 500 && q.Status != 501 { // "not implemented" is an answer to a client that tries what there is
		s.Errors++
	}
	if q.Took > 0 && q.Bytes <= timedBytesMax {
		s.Latencies[min(bits.Len64(uint64(q.Took.Milliseconds())), len(s.Latencies)-1)]++
	}
}

// Record books what happened since the last reading, and returns how many requests that were. The first reading only
// begins the count.
func (r *Recorder) Record(now Reading) (requests int64) {
	r.mu.Lock()
	defer r.mu.Unlock()
	last, open := r.mu.last, r.mu.open
	r.mu.last = now
	if last.At.IsZero() || !now.At.After(last.At) {
		return 0
	}
	r.mu.open = Slot{}
	if r.mu.slots == nil {
		r.mu.slots = map[Span][]Slot{}
	}
	for span, shape := range shapes {
		// Slots go by their number and not by their age, so that a clock which is wrong for a while wipes nothing out.
		slots, start := r.mu.slots[span], now.At.Truncate(shape.step).Unix()
		i := slices.IndexFunc(slots, func(s Slot) bool { return s.Start == start })
		if i < 0 {
			slots = append(slices.Delete(slots, 0, max(0, len(slots)+1-shape.slots)), Slot{Start: start})
			r.mu.slots[span], i = slots, len(slots)-1
		}
		s := &slots[i]
		s.Seconds += now.At.Sub(last.At).Seconds()
		s.CPUSeconds += (now.CPU - last.CPU).Seconds()
		s.Requests, s.Errors, s.Bytes = s.Requests+open.Requests, s.Errors+open.Errors, s.Bytes+open.Bytes
		s.Latencies.add(&open.Latencies)
		s.UsedBytes = now.UsedBytes
	}
	return open.Requests
}

// Slots are those of a span.
func (r *Recorder) Slots(span Span) []Slot {
	r.mu.Lock()
	defer r.mu.Unlock()
	return slices.Clone(r.mu.slots[span])
}

const version = 1

type stored struct {
	Version int             `json:"version"`
	Slots   map[Span][]Slot `json:"slots"`
}

// Encode writes the slots of some spans, to be stored or sent.
func (r *Recorder) Encode(spans ...Span) ([]byte, error) {
	s := stored{Version: version, Slots: map[Span][]Slot{}}
	for _, span := range spans {
		s.Slots[span] = r.Slots(span)
	}
	return json.Marshal(s)
}

// Decode replaces all slots by what Encode wrote.
func (r *Recorder) Decode(raw []byte) error {
	var s stored
	if err := json.Unmarshal(raw, &s); err != nil {
		return fmt.Errorf("history: %w", err)
	}
	if s.Version != version {
		return fmt.Errorf("history: version %d is not known to this program", s.Version)
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	r.mu.slots = s.Slots
	return nil
}

// Point is one step, of one node or of several together.
type Point struct {
	Start time.Time `json:"start"`
	// Nodes counts those that ran then; 0: nothing is known.
	Nodes             int     `json:"nodes"`
	RequestsPerSecond float64 `json:"requests_per_second"`
	BytesPerSecond    float64 `json:"bytes_per_second"`
	// Errors counts the requests that failed by the fault of the cluster.
	Errors int64 `json:"errors"`
	// LatencySeconds is within about what time 95 of 100 small requests were answered; 0: there were none.
	LatencySeconds float64 `json:"latency_seconds"`
	// Cores is the processor load of the busiest node, and UsedBytes the content of the node that holds most. Sums would
	// fall whenever a node is away.
	Cores     float64 `json:"cores"`
	UsedBytes int64   `json:"used_bytes"`
}

// Merge adds up the slots of nodes: one point for each step of the span that ends now, the oldest first.
func Merge(span Span, now time.Time, nodes ...[]Slot) []Point {
	shape := shapes[span]
	points, took := make([]Point, shape.slots), make([]latencies, shape.slots)
	at := map[int64]int{}
	for i := range points {
		points[i].Start = now.UTC().Truncate(shape.step).Add(time.Duration(i+1-shape.slots) * shape.step)
		at[points[i].Start.Unix()] = i
	}
	for _, slots := range nodes {
		for _, s := range slots {
			i, ok := at[s.Start]
			if !ok || s.Seconds <= 0 {
				continue
			}
			p := &points[i]
			p.Nodes, p.Errors = p.Nodes+1, p.Errors+s.Errors
			p.RequestsPerSecond += float64(s.Requests) / s.Seconds
			p.BytesPerSecond += float64(s.Bytes) / s.Seconds
			p.Cores, p.UsedBytes = max(p.Cores, s.CPUSeconds/s.Seconds), max(p.UsedBytes, s.UsedBytes)
			took[i].add(&s.Latencies)
		}
	}
	for i := range points {
		points[i].LatencySeconds = took[i].quantile(0.95)
	}
	return points
}

func (l *latencies) add(other *latencies) {
	for i, n := range other {
		l[i] += n
	}
}

// quantile is in seconds. It takes the requests of a class to be spread evenly.
func (l *latencies) quantile(q float64) float64 {
	var rank float64
	for _, n := range l {
		rank += q * float64(n)
	}
	for i, n := range l {
		if n > 0 && rank <= float64(n) {
			high := math.Ldexp(1, i)
			low := math.Floor(high / 2)
			return (low + (high-low)*rank/float64(n)) / 1000
		}
		rank -= float64(n)
	}
	return 0
}
