package pdftext

import (
	"bytes"
	"math"
	"strings"
	"unicode"
	"unicode/utf8"

	"golang.org/x/text/unicode/norm"
)

type point struct{ x, y float64 }

// placedGlyph is a glyph in the coordinates of its page.
type placedGlyph struct {
	text       string
	start, end point // on the baseline
	direction  point // of the baseline, with length 1
	size       float64
}

// textWriter makes words and lines of glyphs. Many files draw no spaces, so gaps count as such.
type textWriter struct {
	text     []byte
	maxBytes int
	previous placedGlyph
}

// Distances, in units of the font size.
const (
	minWordGap  = 0.15
	minLineStep = 0.6
	maxOverlap  = 1.0
)

// spacingAccents are drawn by TeX before the letter that they stand on.
var spacingAccents = map[string]string{
	"`": "\u0300", "´": "\u0301", "ˆ": "\u0302", "˜": "\u0303", "˚": "\u030a", "¨": "\u0308", "ˇ": "\u030c",
	"¸": "\u0327",
}

func (w *textWriter) isFull() bool { return len(w.text) > w.maxBytes }

func (w *textWriter) String() string { return norm.NFC.String(string(bytes.TrimSpace(w.text))) }

func (w *textWriter) place(g placedGlyph) {
	previous := w.previous
	w.previous = g
	dx, dy := g.start.x-previous.end.x, g.start.y-previous.end.y
	size := max(g.size, previous.size)
	along := (dx*g.direction.x + dy*g.direction.y) / size
	across := math.Abs(dx*g.direction.y-dy*g.direction.x) / size
	switch {
	case previous.size == 0:
	case across > minLineStep:
		if !w.joinHyphenated(g.text) {
			w.breakLine()
		}
	case along > minWordGap, along < -maxOverlap:
		w.write(" ")
	case along < -minWordGap && spacingAccents[previous.text] != "":
		w.text = bytes.TrimSuffix(w.text, []byte(previous.text))
		g.text = strings.ReplaceAll(g.text, "ı", "i") + spacingAccents[previous.text]
	}
	w.write(g.text)
}

// joinHyphenated removes a hyphen at the end of a line if it stands between lower-case letters.
func (w *textWriter) joinHyphenated(next string) bool {
	stem, hyphenated := bytes.CutSuffix(w.text, []byte("-"))
	before, _ := utf8.DecodeLastRune(stem)
	after, _ := utf8.DecodeRuneInString(next)
	if !hyphenated || !unicode.IsLower(before) || !unicode.IsLower(after) {
		return false
	}
	w.text = stem
	return true
}

func (w *textWriter) endsWord() bool {
	return len(w.text) == 0 || w.text[len(w.text)-1] == ' ' || w.text[len(w.text)-1] == '\n'
}

func (w *textWriter) write(text string) {
	for _, r := range text {
		switch {
		case unicode.IsSpace(r):
			if !w.endsWord() {
				w.text = append(w.text, ' ')
			}
		case r == '\u00ad': // a soft hyphen that is drawn
			w.text = append(w.text, '-')
		case 'ﬀ' <= r && r <= 'ﬆ':
			w.text = norm.NFKC.AppendString(w.text, string(r))
		case r != utf8.RuneError && !unicode.IsControl(r) && !unicode.Is(unicode.Co, r):
			w.text = utf8.AppendRune(w.text, r)
		}
	}
}

func (w *textWriter) breakLine() {
	w.text = bytes.TrimSuffix(w.text, []byte(" "))
	if !w.endsWord() {
		w.text = append(w.text, '\n')
	}
}
