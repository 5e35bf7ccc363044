package searchindex

import (
	"slices"
	"strings"
	"unicode"
	"unicode/utf8"

	"grange/internal/lib/phrase"
	"grange/internal/lib/words"
)

const (
	maxQueryBytes = 500
	maxTerms      = 16
	// minPrefixRunes is the length from which a word also finds the words that begin with it.
	minPrefixRunes = 3
	// snippetLead is how many bytes of a snippet may stand before its first match.
	snippetLead = 60
)

// ErrQueryTooLong reports a query with too many bytes or terms.
var ErrQueryTooLong = &phrase.Error{Kind: phrase.Invalid, Phrase: phrase.New("search.too-long")}

// Query is what somebody has typed. A file must have all of its terms.
type Query []term

// term is in a name that has part, and in a text that has all words.
type term struct {
	part  string // folded
	words []string
}

// ParseQuery splits a text at spaces, slashes and quotation marks. The error is ErrQueryTooLong.
func ParseQuery(text string) (q Query, _ error) {
	if len(text) > maxQueryBytes {
		return nil, ErrQueryTooLong
	}
	isBreak := func(r rune) bool { return unicode.IsSpace(r) || strings.ContainsRune(`/"“”«»`, r) }
	for part := range strings.FieldsFuncSeq(words.Fold(text), isBreak) {
		t := term{part: part}
		for w := range words.Split(part) {
			t.words = append(t.words, string(w.Folded))
		}
		if len(t.words) > 1 && strings.HasPrefix(part, t.words[0]+"'") && len(t.words[0]) <= 2 {
			t.words = t.words[1:] // so that "l'école" also finds "une école"
		}
		q = append(q, t)
	}
	if len(q) > maxTerms {
		return nil, ErrQueryTooLong
	}
	return q, nil
}

func isPrefix(word string) bool { return utf8.RuneCountInString(word) >= minPrefixRunes }

// IsIn reports whether a name or a path has all terms.
func (q Query) IsIn(name string) bool {
	name = words.Fold(name)
	return !slices.ContainsFunc(q, func(t term) bool { return !strings.Contains(name, t.part) })
}

// IsPartlyIn reports whether a name has any term.
func (q Query) IsPartlyIn(name string) bool {
	name = words.Fold(name)
	return slices.ContainsFunc(q, func(t term) bool { return strings.Contains(name, t.part) })
}

// Snippet returns the surroundings of the first match in a file's text. It is nil unless the text has all terms that
// the name lacks.
func (q Query) Snippet(name, text string) words.Snippet {
	name = words.Fold(name)
	var wanted []string
	for _, t := range q {
		if strings.Contains(name, t.part) {
			continue
		}
		if len(t.words) == 0 {
			return nil
		}
		wanted = append(wanted, t.words...)
	}
	missing := slices.Clone(wanted)
	var spans []words.Span
	for w := range words.Split(text) {
		isNear := len(spans) == 0 || w.Start < spans[0].Start+words.MaxSnippetBytes
		if !isNear && len(missing) == 0 {
			break
		}
		matches := func(word string) bool {
			return len(w.Folded) >= len(word) && string(w.Folded[:len(word)]) == word &&
				(len(w.Folded) == len(word) || isPrefix(word))
		}
		if isNear && slices.ContainsFunc(wanted, matches) {
			spans = append(spans, words.Span{Start: w.Start, End: w.End})
		}
		missing = slices.DeleteFunc(missing, matches)
	}
	if len(missing) > 0 {
		return nil
	}
	return words.NewSnippet(text, spans, snippetLead)
}
