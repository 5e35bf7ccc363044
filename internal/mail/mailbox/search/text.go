package search

import (
	"bytes"
	"strings"
	"unicode"

	"golang.org/x/text/unicode/norm"

	"grange/internal/lib/words"
	"grange/internal/mail/message"
	"grange/internal/mail/message/analysis"
)

// Fold gives the form in which header fields are compared and ordered: that of i;unicode-casemap (RFC 5051).
func Fold(s string) string { return norm.NFKD.String(strings.Map(unicode.ToTitle, s)) }

// partContains looks for a text, in the form of words.Fold, in a part of any length.
func partContains(p *message.Part, folded string) (bool, error) {
	var window []byte
	found := folded == ""
	err := analysis.PartText(p, func(text string) bool {
		window = append(window[:0], window[max(0, len(window)-len(folded)):]...)
		window = words.AppendFold(window, text)
		found = bytes.Contains(window, []byte(folded))
		return !found
	})
	return found, err
}

// baseSubject is a subject without "Re:", "[list]" and the like (RFC 5256, 2.1), folded. It also says whether the
// message is a reply or was forwarded.
func baseSubject(subject string) (s string, reply bool) {
	s = strings.Join(strings.Fields(Fold(subject[:min(len(subject), 1000)])), " ")
	for {
		s = strings.Trim(s, " ")
		if rest, ok := strings.CutSuffix(s, "(FWD)"); ok {
			s, reply = rest, true
		} else if rest, ok := cutReply(s); ok {
			s, reply = rest, true
		} else if rest, ok := cutBlob(s); ok && rest != "" {
			s = rest
		} else if strings.HasPrefix(s, "[FWD:") && strings.HasSuffix(s, "]") {
			s, reply = s[len("[FWD:"):len(s)-1], true
		} else {
			return s, reply
		}
	}
}

// cutReply removes a subj-refwd such as "RE [2]:".
func cutReply(s string) (string, bool) {
	for _, word := range []string{"RE", "FWD", "FW"} {
		if rest, ok := strings.CutPrefix(s, word); ok {
			rest, _ = cutBlob(strings.TrimLeft(rest, " "))
			return strings.CutPrefix(rest, ":")
		}
	}
	return s, false
}

// cutBlob removes a subj-blob such as "[LIST] ".
func cutBlob(s string) (string, bool) {
	if inner, ok := strings.CutPrefix(s, "["); ok {
		if end := strings.IndexAny(inner, "[]"); end >= 0 && inner[end] == ']' {
			return strings.TrimLeft(inner[end+1:], " "), true
		}
	}
	return s, false
}
