package health

import (
	"sync"
	"time"
)

// The kinds of events that [RecentEvents] reports, since no other check does. They are also metric labels.
const (
	CorruptMetadataEvent = "corrupt_metadata"
	CorruptBlockEvent    = "corrupt_block"
	BadMessageEvent      = "bad_message"
	DiskStallEvent       = "disk_stall"
	BackgroundErrorEvent = "background_error"
)

const (
	// eventLifetime is how long an event is reported.
	eventLifetime = time.Hour
	// transientLifetime is how long an event that passes by itself, such as a disk stall, degrades the node.
	transientLifetime = 30 * time.Second
)

var eventRules = []struct {
	kind         string
	text, remedy string // keys of phrases
	transient    bool
}{
	{CorruptMetadataEvent, "corrupt-metadata", "do.check-disk", false},
	{CorruptBlockEvent, "corrupt-block", "do.check-disk", false},
	{BadMessageEvent, "bad-message", "do.same-program", false},
	{DiskStallEvent, "disk-slow", "do.check-disk", true},
	{BackgroundErrorEvent, "cleanup-failed", "do.check-disk", true},
}

// RecentEvents keeps the latest event of each kind: an operator must hear of these even if nothing is wrong any more.
// The zero value is ready, and the methods are safe for concurrent use.
type RecentEvents struct {
	mu struct {
		sync.Mutex
		byKind map[string]eventSeries
	}
}

// eventSeries is events of one kind without a gap of eventLifetime between them.
type eventSeries struct {
	text  string // of the last event
	last  time.Time
	count int
}

// Add records an event.
func (e *RecentEvents) Add(kind, text string, now time.Time) {
	e.mu.Lock()
	defer e.mu.Unlock()
	if e.mu.byKind == nil {
		e.mu.byKind = map[string]eventSeries{}
	}
	before := e.mu.byKind[kind]
	if now.Sub(before.last) > eventLifetime {
		before.count = 0
	}
	e.mu.byKind[kind] = eventSeries{text: text, last: now, count: before.count + 1}
}

// Check reports the events of the last hour.
func (e *RecentEvents) Check(now time.Time) (all []Finding) {
	e.mu.Lock()
	defer e.mu.Unlock()
	for _, rule := range eventRules {
		series := e.mu.byKind[rule.kind]
		age := now.Sub(series.last)
		if series.count == 0 || age > eventLifetime {
			continue
		}
		f := Found(Degraded, rule.text, series.text, age)
		if series.count > 1 {
			f = f.Extend("repeated", series.count)
		}
		if rule.transient && age > transientLifetime {
			f.State = Healthy
		} else {
			f = f.Advise(rule.remedy)
		}
		all = append(all, f)
	}
	return all
}
