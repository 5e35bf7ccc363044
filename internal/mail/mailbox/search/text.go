package search

import (
	"bytes"
	"errors"
	"io"
	"strings"
	"unicode"
	"unicode/utf8"

	"golang.org/x/text/unicode/norm"
)

// Fold gives the form in which texts are compared and ordered: that of i;unicode-casemap (RFC 5051).
func Fold(s string) string { return norm.NFKD.String(strings.Map(unicode.ToTitle, s)) }

// streamContains looks for a folded text in valid UTF-8 of any length.
func streamContains(r io.Reader, folded string) (bool, error) {
	buffer := make([]byte, 8<<10)
	var window []byte
	for kept := 0; ; {
		n, err := r.Read(buffer[kept:])
		n += kept
		whole := n
		for i := max(0, n-utf8.UTFMax); i < n; i++ {
			if utf8.RuneStart(buffer[i]) && !utf8.FullRune(buffer[i:n]) {
				whole = i
			}
		}
		window = append(window[:0], window[max(0, len(window)-len(folded)):]...)
		window = append(window, Fold(string(buffer[:whole]))...)
		kept = copy(buffer, buffer[whole:n])
		if found := bytes.Contains(window, []byte(folded)); found || errors.Is(err, io.EOF) {
			return found, nil
		} else if err != nil {
			return false, err
		}
	}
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
