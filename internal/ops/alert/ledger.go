package alert

import (
	"cmp"
	"crypto/sha256"
	"encoding/hex"
	"fmt"
	"maps"
	"slices"
	"time"

	"grange/internal/lib/phrase"
)

const (
	// settleLooks is how many looks a delay has.
	settleLooks = 10
	// slowLooks is how long a finding may last that mends itself: six hours by default.
	slowLooks = 72 * settleLooks
	// flapLooks is an hour by default. A trouble that is back within that time is over only after as long again.
	flapLooks = 12 * settleLooks

	openMax    = 100 // troubles at a time; further ones wait
	entriesMax = 300
	keepFor    = 30 * 24 * time.Hour // after the end
)

// Finding is something that the status says.
type Finding struct {
	// Kind, Node and Subject together say which trouble it is.
	Kind     string `json:"kind"`
	Node     string `json:"node,omitempty"`
	Subject  string `json:"subject,omitempty"`
	Critical bool   `json:"critical,omitempty"`
	// Text and Remedy are English. They are used where the phrases are missing or unknown.
	Text         string         `json:"text"`
	Remedy       string         `json:"remedy,omitempty"`
	TextPhrase   *phrase.Phrase `json:"text_phrase,omitempty"`
	RemedyPhrase *phrase.Phrase `json:"remedy_phrase,omitempty"`
}

func (f Finding) key() string { return digest(f.Kind, f.Node, f.Subject) }

func digest(parts ...string) string {
	sum := sha256.Sum256(fmt.Appendf(nil, "%q", parts))
	return hex.EncodeToString(sum[:12])
}

// Report is how the cluster is, as one node sees it.
type Report struct {
	// Urgent findings are troubles after one delay, Slow ones after many. Explained ones follow from another finding:
	// they begin no trouble, but keep one open.
	Urgent, Slow, Explained []Finding
	// Majority tells that the node reaches most of the cluster. Without it, the node itself may be the one that is away.
	Majority bool
	// Hidden tells of a finding that it could not be in this report, since those who know it did not answer.
	Hidden func(Finding) bool
	// Warnings begin no trouble. They keep the weekly letter from saying that all is well.
	Warnings []Finding
	// Facts are for the weekly letter.
	Facts []phrase.Phrase
}

// Stage is how far a trouble is. It only rises; 0 is before its beginning.
type Stage int

// The stages.
const (
	Open Stage = iota + 1
	Over
)

// Entry is a trouble in the ledger, or the letter of one week.
type Entry struct {
	Finding Finding `json:"finding"`
	// Round counts how often it has begun.
	Round int       `json:"round"`
	Stage Stage     `json:"stage"`
	Began time.Time `json:"began"`
	Ended time.Time `json:"ended,omitzero"`
	// Confirmed: a node saw it that had a majority for a while.
	Confirmed bool `json:"confirmed,omitempty"`
	Flapping  bool `json:"flapping,omitempty"`
	// Told is the stage that each target knows, by id. Copies of an entry share the map: see withTold.
	Told map[string]Stage `json:"told,omitempty"`
}

// withTold returns the entry with more that targets know, in a map of its own.
func (e Entry) withTold(more map[string]Stage) Entry {
	told := make(map[string]Stage)
	maps.Copy(told, e.Told)
	for target, stage := range more {
		told[target] = max(told[target], stage)
	}
	e.Told = told
	return e
}

// ledger has entries by the keys of their findings.
type ledger map[string]Entry

// merge takes over what other entries are ahead in.
func (l ledger) merge(entries ...Entry) {
	for _, ahead := range entries {
		key := ahead.Finding.key()
		behind := l[key]
		if cmp.Or(ahead.Round-behind.Round, int(ahead.Stage-behind.Stage), behind.Began.Compare(ahead.Began)) <= 0 {
			ahead, behind = behind, ahead
		}
		if ahead.Round == behind.Round {
			ahead = ahead.withTold(behind.Told)
			ahead.Confirmed = ahead.Confirmed || behind.Confirmed
		}
		l[key] = ahead
	}
}

// sorted lists the open entries and then those that are over, the latest first.
func (l ledger) sorted() []Entry {
	return slices.SortedFunc(maps.Values(l), func(a, b Entry) int {
		return cmp.Or(int(a.Stage-b.Stage), b.Ended.Compare(a.Ended), b.Began.Compare(a.Began),
			cmp.Compare(a.Finding.Text, b.Finding.Text))
	})
}

// prune forgets what is long over, and keeps the ledger within its bound.
func (l ledger) prune(now time.Time) {
	for i, e := range l.sorted() {
		if i >= entriesMax || e.Stage == Over && now.Sub(e.Ended).Abs() > keepFor {
			delete(l, e.Finding.key())
		}
	}
}

// detector decides when troubles begin and end. It counts looks, so a clock that jumps changes nothing.
type detector struct {
	interval time.Duration      // between looks
	present  map[string]Finding // at the last look
	// rising goes up with each look that finds something new and down with each that does not, so that what is there
	// most of the time is told too. absent counts the looks in a row that did not find an open trouble.
	rising, absent map[string]int
	// majority counts the looks in a row with one. Just after it is back, the status still shows what its loss did.
	majority int
}

func newDetector(interval time.Duration) *detector {
	return &detector{interval: interval, present: map[string]Finding{}, rising: map[string]int{}}
}

// observe brings the ledger up to date with a report.
func (d *detector) observe(l ledger, r Report, now time.Time) {
	if d.majority++; !r.Majority {
		d.majority = 0
	}
	clear(d.present)
	for _, f := range slices.Concat(r.Explained, r.Slow, r.Urgent) {
		if !d.present[f.key()].Critical {
			d.present[f.key()] = f
		}
	}
	d.begin(l, r, now)
	d.end(l, r, now)
}

func (d *detector) begin(l ledger, r Report, now time.Time) {
	left := map[string]int{} // looks until it is told
	for looks, findings := range map[int][]Finding{settleLooks: r.Urgent, slowLooks: r.Slow} {
		for _, f := range findings {
			if l[f.key()].Stage != Open {
				left[f.key()] = looks
			}
		}
	}
	for key := range d.rising {
		if left[key] == 0 {
			d.rising[key]--
		}
	}
	maps.DeleteFunc(d.rising, func(_ string, looks int) bool { return looks <= 0 })
	for key := range left {
		d.rising[key]++
		left[key] -= d.rising[key]
	}
	open := 0
	for _, e := range l {
		if e.Stage != Over {
			open++
		}
	}
	for _, key := range due(left) {
		last, f := l[key], d.present[key]
		if open++; open > openMax && !f.Critical {
			continue
		}
		began := now.Add(-time.Duration(d.rising[key]) * d.interval)
		l[key] = Entry{
			Finding: f, Round: last.Round + 1, Stage: Open, Began: began,
			Flapping: last.Confirmed && began.Sub(last.Ended) < flapLooks*d.interval,
		}
		delete(d.rising, key)
	}
}

func (d *detector) end(l ledger, r Report, now time.Time) {
	absent, left := map[string]int{}, map[string]int{}
	for key, e := range l {
		switch _, present := d.present[key]; {
		case e.Stage == Over || !r.Majority:
		case present:
			e.Confirmed = e.Confirmed || d.majority >= settleLooks/2
			l[key] = e
		case !r.Hidden(e.Finding):
			absent[key] = d.absent[key] + 1
			left[key] = settleLooks - absent[key]
			if e.Flapping {
				left[key] = flapLooks - absent[key]
			}
		}
	}
	d.absent = absent
	for _, key := range due(left) {
		e := l[key]
		e.Stage, e.Ended = Over, now.Add(-time.Duration(absent[key])*d.interval)
		l[key] = e
	}
}

// due lists the keys that have no looks left. They take those along that are nearly due: one cause makes one message.
func due(left map[string]int) (keys []string) {
	reached := false
	for key, looks := range left {
		reached = reached || looks <= 0
		if looks <= settleLooks/2 {
			keys = append(keys, key)
		}
	}
	if !reached {
		return nil
	}
	return keys
}

// news is what a target has not been told: troubles that are open, with their latest words, and those that are over.
func (d *detector) news(l ledger, t *Target) (open, over []Entry) {
	for _, e := range l.sorted() {
		f, present := d.present[e.Finding.key()]
		switch told := e.Told[t.ID]; {
		case told >= e.Stage, e.Finding.Kind == letterKind:
		case e.Finding.Kind == FailingKind && e.Finding.Subject == t.Name:
		case e.Stage != Over && present && (e.Confirmed || d.majority == 0):
			e.Finding = f
			open = append(open, e)
		case e.Stage == Over && (told > 0 || e.Confirmed && e.Ended.After(t.Created)):
			// What a node believed while its own line was cut is no news afterwards.
			over = append(over, e)
		}
	}
	return open, over
}
