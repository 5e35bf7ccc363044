package analysis

import (
	"cmp"
	"slices"

	"grange/internal/lib/words"
	"grange/internal/mail/message"
)

// phraseTracker follows one term through a sequence of words.
type phraseTracker struct {
	Term
	// partial has, for each match that has begun, how many words it has so far and where it began.
	partial []partialMatch
}

type partialMatch struct{ words, start int }

// next takes the next word of the text, and reports the start of a match that ends with it.
func (t *phraseTracker) next(w words.Word) (start int, found bool) {
	if len(t.Words) == 0 || len(t.partial) == 0 && t.Words[0][0] != w.Folded[0] {
		return 0, false
	}
	begun := append(t.partial, partialMatch{start: w.Start}) // filtered in place below
	t.partial = begun[:0]
	for _, m := range begun {
		wanted, got, isLast := t.Words[m.words], w.Folded, m.words == len(t.Words)-1
		if isLast && t.Prefix {
			got = got[:min(len(got), len(wanted))]
		}
		switch {
		case string(got) != wanted:
		case isLast:
			start, found = m.start, true
		default:
			t.partial = append(t.partial, partialMatch{m.words + 1, m.start})
		}
	}
	return start, found
}

// Matcher finds out which of some terms occur in a message, from its passages. It is for one message and one goroutine.
type Matcher struct {
	trackers []phraseTracker
	found    []bool
	missing  int
}

// NewMatcher returns a Matcher that has seen no text yet.
func NewMatcher(terms []Term) *Matcher {
	m := &Matcher{trackers: make([]phraseTracker, len(terms)), found: make([]bool, len(terms)), missing: len(terms)}
	for i, t := range terms {
		m.trackers[i].Term = t
	}
	return m
}

// Add reads a passage, and reports whether more text could change the result. It can be passed to Walk.
func (m *Matcher) Add(p Passage) bool {
	var active []int
	for i := range m.trackers {
		t := &m.trackers[i]
		if !p.Continued {
			t.partial = t.partial[:0]
		}
		if t.Fields&p.Field != 0 && !m.found[i] {
			active = append(active, i)
		}
	}
	if len(active) == 0 {
		return m.missing > 0
	}
	for w := range words.Split(p.Text) {
		for _, i := range active {
			if _, found := m.trackers[i].next(w); found && !m.found[i] {
				m.found[i] = true
				m.missing--
			}
		}
		if m.missing == 0 {
			return false
		}
	}
	return true
}

// Found reports whether the term at an index has occurred, whether or not it is Excluded.
func (m *Matcher) Found(i int) bool { return m.found[i] }

// Matches reports whether all wanted terms have occurred, and no excluded one.
func (m *Matcher) Matches() bool {
	for i := range m.trackers {
		if m.found[i] == m.trackers[i].Excluded {
			return false
		}
	}
	return true
}

// Match reports whether a message has all wanted terms, and no excluded one.
func Match(root *message.Part, terms []Term) (bool, error) {
	m := NewMatcher(terms)
	err := Walk(root, m.Add)
	return m.Matches(), err
}

// firstMatches returns the first match of any wanted term in text, and those that end within so many bytes after its
// start. The spans are ascending and do not overlap.
func firstMatches(text string, field Fields, terms []Term, within int) []words.Span {
	var trackers []phraseTracker
	for _, t := range terms {
		if t.Fields&field != 0 && !t.Excluded {
			trackers = append(trackers, phraseTracker{Term: t})
		}
	}
	if len(trackers) == 0 {
		return nil
	}
	var spans, merged []words.Span
	for w := range words.Split(text) {
		if len(spans) > 0 && w.Start > spans[0].Start+within {
			break
		}
		for i := range trackers {
			if start, found := trackers[i].next(w); found {
				spans = append(spans, words.Span{Start: start, End: w.End})
			}
		}
	}
	slices.SortFunc(spans, func(a, b words.Span) int { return cmp.Compare(a.Start, b.Start) })
	for _, s := range spans {
		if last := len(merged) - 1; last >= 0 && s.Start <= merged[last].End {
			merged[last].End = max(merged[last].End, s.End)
		} else {
			merged = append(merged, s)
		}
	}
	return merged
}
