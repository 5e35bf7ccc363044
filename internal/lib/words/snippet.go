package words

import (
	"html"
	"strings"
	"unicode"
	"unicode/utf8"
)

// Fragment is a piece of plain text, which is a match or lies between matches.
type Fragment struct {
	Text   string
	Marked bool
}

// Snippet is an extract of a text with the matches marked. It is nil if the text has no match.
type Snippet []Fragment

// Span is a range of bytes in a text.
type Span struct{ Start, End int }

// MaxSnippetBytes is the limit of RFC 8621, 5.
const MaxSnippetBytes = 255

// NewSnippet returns about 255 bytes of text, from at most lead bytes before the first match. The spans of the matches
// are ascending and do not overlap.
func NewSnippet(text string, spans []Span, lead int) Snippet {
	if len(spans) == 0 {
		return nil
	}
	done := runeStart(text, max(0, spans[0].Start-lead))
	if space := strings.IndexFunc(text[done:spans[0].Start], unicode.IsSpace); done > 0 && space >= 0 {
		done += space
	}
	end := runeStart(text, min(len(text), max(done+MaxSnippetBytes, spans[0].Start+MaxSnippetBytes/2)))
	var s Snippet
	add := func(upTo int, marked bool) {
		upTo = min(upTo, end)
		if upTo > done {
			s = append(s, Fragment{collapseSpace(text[done:upTo]), marked})
			done = upTo
		}
	}
	for _, span := range spans {
		add(span.Start, false)
		add(span.End, true)
	}
	add(end, false)
	s[0].Text = strings.TrimLeft(s[0].Text, " ")
	s[len(s)-1].Text = strings.TrimRight(s[len(s)-1].Text, " ")
	return s
}

func runeStart(text string, i int) int {
	for i > 0 && i < len(text) && !utf8.RuneStart(text[i]) {
		i--
	}
	return i
}

func collapseSpace(text string) string {
	afterSpace := false
	return strings.Map(func(r rune) rune {
		repeated := afterSpace
		afterSpace = unicode.IsSpace(r) || unicode.IsControl(r)
		switch {
		case !afterSpace:
			return r
		case repeated:
			return -1
		}
		return ' '
	}, text)
}

// HTML returns the escaped text with <mark> around each match, in at most 255 bytes (RFC 8621, 5).
func (s Snippet) HTML() string {
	var b strings.Builder
	for _, f := range s {
		open, shut := "", ""
		if f.Marked {
			open, shut = "<mark>", "</mark>"
		}
		escaped, whole := escapeWithin(f.Text, MaxSnippetBytes-b.Len()-len(open)-len(shut))
		if escaped != "" {
			b.WriteString(open + escaped + shut)
		}
		if !whole {
			break
		}
	}
	return b.String()
}

// escapeWithin escapes as many characters as fit, and reports whether those were all.
func escapeWithin(text string, maxBytes int) (escaped string, whole bool) {
	var b strings.Builder
	for _, r := range text {
		next := html.EscapeString(string(r))
		if b.Len()+len(next) > maxBytes {
			return b.String(), false
		}
		b.WriteString(next)
	}
	return b.String(), true
}
