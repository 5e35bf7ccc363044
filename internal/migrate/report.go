package migrate

import (
	"slices"
	"sync"
)

// Outcome is what happened to an item, or in a preview what would happen.
type Outcome int

// The outcomes.
const (
	// Created is an item that the cluster lacked, or that an export wrote.
	Created Outcome = iota
	// Updated is an item that an earlier run made and that has since changed at the source.
	Updated
	// Removed is an item that an earlier run made and that is gone from the source.
	Removed
	// Unchanged is an item that is equal on both sides.
	Unchanged
)

// Severity classifies a finding.
type Severity string

// The severities. All but Notice make the run incomplete.
const (
	Notice    Severity = "notice"
	Omitted   Severity = "omitted"
	Conflict  Severity = "conflict"
	Different Severity = "different"
	Failed    Severity = "failed"
)

// Finding names one item that needs the operator's attention.
type Finding struct {
	Severity Severity `json:"severity"`
	Source   string   `json:"source"`
	Item     string   `json:"item,omitempty"`
	Reason   string   `json:"reason"`
}

// Tally counts the items of one kind from one source.
type Tally struct {
	Source    string `json:"source"`
	Kind      string `json:"kind"`
	Created   int64  `json:"created"`
	Updated   int64  `json:"updated"`
	Removed   int64  `json:"removed"`
	Unchanged int64  `json:"unchanged"`
	Bytes     int64  `json:"bytes"`
}

// Summary is the state of a report.
type Summary struct {
	Tallies []Tally `json:"tallies"`
	// Problems counts the findings that make the run incomplete.
	Problems int64 `json:"problems"`
}

// Report counts items and passes findings on. It keeps no finding, so its memory does not grow with their number.
type Report struct {
	emit func(Finding)

	mu      sync.Mutex
	source  string
	summary Summary
}

// NewReport returns a report that calls emit for each finding, one call at a time.
func NewReport(emit func(Finding)) *Report { return &Report{emit: emit} }

// Count adds items of a kind, which is a plural noun such as "messages". bytes is the content that was, or would be,
// copied or compared.
func (r *Report) Count(kind string, outcome Outcome, items, bytes int64) {
	r.mu.Lock()
	defer r.mu.Unlock()
	i := slices.IndexFunc(r.summary.Tallies, func(t Tally) bool { return t.Source == r.source && t.Kind == kind })
	if i < 0 {
		i = len(r.summary.Tallies)
		r.summary.Tallies = append(r.summary.Tallies, Tally{Source: r.source, Kind: kind})
	}
	tally := &r.summary.Tallies[i]
	tally.Bytes += bytes
	switch outcome {
	case Created:
		tally.Created += items
	case Updated:
		tally.Updated += items
	case Removed:
		tally.Removed += items
	case Unchanged:
		tally.Unchanged += items
	}
}

// Omit names an item that is left out, such as "alice: INBOX: UID 7", with the reason.
func (r *Report) Omit(item, reason string) { r.add(Omitted, item, reason) }

// Conflict names an item that is not moved because the cluster has something else in its place.
func (r *Report) Conflict(item, reason string) { r.add(Conflict, item, reason) }

// Differ names an item that a verification found missing or unequal.
func (r *Report) Differ(item, reason string) { r.add(Different, item, reason) }

// Notice tells the operator something about an item of which nothing is lost, such as its new name.
func (r *Report) Notice(item, text string) { r.add(Notice, item, text) }

// Summary returns the counts so far.
func (r *Report) Summary() Summary {
	r.mu.Lock()
	defer r.mu.Unlock()
	return Summary{Tallies: append([]Tally{}, r.summary.Tallies...), Problems: r.summary.Problems}
}

func (r *Report) begin(source string) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.source = source
}

func (r *Report) add(severity Severity, item, reason string) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if severity != Notice {
		r.summary.Problems++
	}
	r.emit(Finding{Severity: severity, Source: r.source, Item: item, Reason: reason})
}
