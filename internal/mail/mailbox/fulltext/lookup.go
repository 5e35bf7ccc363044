package fulltext

import (
	"bytes"
	"cmp"
	"slices"
	"unicode/utf8"

	"grange/internal/lib/inverted"
	"grange/internal/lib/words"
	"grange/internal/mail/message/analysis"
)

// Segment is a segment of a mailbox's index. It is for one goroutine.
type Segment struct {
	*inverted.Segment
	unindexed *inverted.Set // nil: not read yet
}

// Condition adds what one segment knows about it to hits. After an error, hits is unchanged.
type Condition func(s *Segment, hits *Hits) error

// HasTerm holds for the messages in which an analysis.Matcher finds the term.
func HasTerm(t analysis.Term) Condition {
	return func(s *Segment, hits *Hits) error {
		var found inverted.Set
		for i := range t.Words {
			next, err := s.withWord(t, i)
			if err != nil {
				return err
			}
			if i > 0 {
				next.Intersect(found)
			}
			found = next
		}
		if len(t.Words) > 1 { // they may be in another order, or in different fields
			return s.record(hits, nil, found)
		}
		return s.record(hits, found)
	}
}

// withWord returns the messages that have a word of a term, and may have it right behind the word before.
func (s *Segment) withWord(t analysis.Term, i int) (inverted.Set, error) {
	prefix, isWhole := []byte(t.Words[i]), !t.Prefix || i < len(t.Words)-1
	if isWhole {
		prefix = append(prefix, 0)
	}
	found, err := s.Find(prefix, func(key []byte) bool { return fieldOf(key)&t.Fields != 0 })
	if err != nil || i == 0 || !isWhole || len(found) == 0 {
		return found, err
	}
	paired, err := s.withPair(pairHash(wordHash(t.Words[i-1])|1, wordHash(t.Words[i])|1))
	found.Intersect(paired)
	return found, err
}

// withPair returns the messages that have two neighbouring words with a hash.
func (s *Segment) withPair(hash uint32) (found inverted.Set, _ error) {
	c := s.Scan(inverted.TaggedKey(uint16(hash>>fingerprintBits)), nil)
	if !c.Next() {
		return nil, c.Err()
	}
	postings, err := c.AppendPostings(nil)
	for _, posting := range slices.Backward(postings) {
		if uint32(posting)&fingerprintMask == hash&fingerprintMask {
			found.Add(uint32(posting >> fingerprintBits))
		}
	}
	return found, err
}

// HasAttachment holds for the messages whose summary says so.
func HasAttachment(s *Segment, hits *Hits) error {
	found, err := s.Find([]byte(attachmentKey), nil)
	if err != nil {
		return err
	}
	return s.record(hits, found)
}

// BodyContains holds for the messages whose folded body has a folded substring. It reads all words of a segment. It is
// nil if the index cannot help, which takes three ASCII letters or digits in a row.
func BodyContains(folded string) Condition {
	runs := asciiRuns(folded)
	if len(runs) == 0 {
		return nil
	}
	run := []byte(slices.MaxFunc(runs, func(a, b string) int { return cmp.Compare(len(a), len(b)) }))
	return func(s *Segment, hits *Hits) error {
		unsure, err := s.Find([]byte(irregularKey), nil)
		if err != nil {
			return err
		}
		var found inverted.Set
		c := s.Scan(nil, []byte(firstWordKey))
		for c.Next() {
			key := c.Key()
			if fieldOf(key)&(analysis.Body|substringField) == 0 {
				continue
			}
			word := key[:max(0, len(key)-2)]
			contains, mayBeCut := bytes.Contains(word, run), len(word) > words.MaxBytes-utf8.UTFMax
			if !contains && !mayBeCut {
				continue
			}
			to := &unsure
			if contains && len(run) == len(folded) {
				to = &found
			}
			if err := c.AddTo(to); err != nil {
				return err
			}
		}
		if c.Err() != nil {
			return c.Err()
		}
		return s.record(hits, found, unsure)
	}
}

// record is Hits.record for the segment's range, without the messages that it has not indexed.
func (s *Segment) record(hits *Hits, found inverted.Set, unsure ...inverted.Set) error {
	if s.unindexed == nil {
		unindexed, err := s.Find([]byte(unindexedKey), nil)
		if err != nil {
			return err
		}
		s.unindexed = &unindexed
	}
	hits.record(s.Range(), found, append(unsure, *s.unindexed)...)
	return nil
}
