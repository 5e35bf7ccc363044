// Package words splits text into words without case and accents, and cuts snippets out of it. The searches of mail and
// of files share it.
//
// Stored indexes depend on the exact output of [Split] and [Fold]. Whoever changes it raises [Version].
package words

import (
	"iter"
	"unicode"
	"unicode/utf8"

	uax29 "github.com/clipperhouse/uax29/v2/words"
	"golang.org/x/text/unicode/norm"
)

// Version identifies the rules of this package. An index that was made with other rules must be rebuilt.
const Version = 1

// MaxBytes is how much of a folded word counts. Longer words are cut, in texts and in queries alike.
const MaxBytes = 64

// Word is one word of a text.
type Word struct {
	// Folded is the word without case and accents. It is valid only until the next word.
	Folded []byte
	// Start and End are byte offsets in the original text.
	Start, End int
}

// Split splits text at the word boundaries of Unicode (UAX #29), and also at all punctuation inside a word, so that
// "l'école" and "ada@example.org" have parts that can be searched for. In scripts that are written without spaces, each
// character is a word.
func Split(text string) iter.Seq[Word] {
	return func(yield func(Word) bool) {
		s := wordSplitter{yield: yield, folded: make([]byte, 0, 2*MaxBytes)}
		for start := 0; start < len(text) && !s.stopped; {
			end, ascii := runEnd(text, start)
			switch {
			case end == start:
				end++
			case ascii:
				s.asciiWord(text[start:end], start)
			case isLatin(text[start:end]):
				s.segment(text[start:end], start)
			default:
				s.unicodeRun(text[start:end], start)
			}
			start = end
		}
	}
}

// runEnd finds the next ASCII character that is neither a letter nor a digit. A word never spans one.
func runEnd(text string, start int) (end int, ascii bool) {
	var seen byte
	for end = start; end < len(text); end++ {
		c := text[end]
		if c < utf8.RuneSelf && (c|0x20)-'a' >= 26 && c-'0' >= 10 {
			break
		}
		seen |= c
	}
	return end, seen < utf8.RuneSelf
}

// wordSplitter collects the runes of one word at a time.
type wordSplitter struct {
	yield      func(Word) bool
	stopped    bool
	folded     []byte
	start, end int
}

func (s *wordSplitter) asciiWord(word string, offset int) {
	folded := s.folded[:min(len(word), MaxBytes)]
	for i := range folded {
		folded[i] = word[i] | 0x20 // digits have this bit already
	}
	s.stopped = !s.yield(Word{Folded: folded, Start: offset, End: offset + len(word)})
}

// The Latin blocks of Unicode from À on. They hold only letters, but for × and ÷.
const firstLatin, lastLatin = 0xc0, 0x24f

// isLatin reports whether a run has only ASCII and Latin letters. UAX #29 puts no boundary between those.
func isLatin(run string) bool {
	for _, r := range run {
		if r >= utf8.RuneSelf && (r < firstLatin || r > lastLatin || r == '×' || r == '÷') {
			return false
		}
	}
	return true
}

func (s *wordSplitter) unicodeRun(run string, offset int) {
	for segments := uax29.FromString(run); segments.Next() && !s.stopped; {
		s.segment(segments.Value(), offset+segments.Start())
	}
}

// segment takes the text between two word boundaries.
func (s *wordSplitter) segment(text string, offset int) {
	for i, r := range text {
		s.addRune(r, offset+i)
	}
	s.flush()
}

func (s *wordSplitter) addRune(r rune, offset int) {
	switch {
	case isWordRune(r):
		if len(s.folded) > 0 && (isUnspaced(r) || IsUnspaced(s.folded)) {
			s.flush()
		}
		if len(s.folded) == 0 {
			s.start = offset
		}
	case unicode.Is(unicode.Cf, r): // such as a soft hyphen
		return
	case len(s.folded) == 0 || !isMark(r):
		s.flush()
		return
	}
	if len(s.folded) <= MaxBytes {
		s.folded = appendFolded(s.folded, r)
	}
	s.end = offset + utf8.RuneLen(r)
}

func (s *wordSplitter) flush() {
	n := min(len(s.folded), MaxBytes)
	for n < len(s.folded) && !utf8.RuneStart(s.folded[n]) {
		n--
	}
	if n > 0 && !s.stopped {
		s.stopped = !s.yield(Word{Folded: s.folded[:n], Start: s.start, End: s.end})
	}
	s.folded = s.folded[:0]
}

const modifierApostrophe = 'ʼ' // Unicode calls it a letter

func isWordRune(r rune) bool {
	return r < utf8.RuneSelf ||
		unicode.IsLetter(r) && r != modifierApostrophe && !isHalfwidthVoicing(r) || unicode.In(r, unicode.Nd, unicode.Nl)
}

func isMark(r rune) bool { return unicode.IsMark(r) || isHalfwidthVoicing(r) }

// isHalfwidthVoicing reports the two letters that are marks in their normal form.
func isHalfwidthVoicing(r rune) bool { return r == 0xff9e || r == 0xff9f }

func isUnspaced(r rune) bool {
	return r >= 0x0e00 && (r == 'ー' || r == 'ｰ' ||
		unicode.In(r, unicode.Han, unicode.Hiragana, unicode.Katakana, unicode.Thai, unicode.Lao, unicode.Khmer,
			unicode.Myanmar))
}

// IsUnspaced reports whether a folded word is one character of a script without spaces, such as Chinese or Thai.
func IsUnspaced(folded []byte) bool {
	if len(folded) < 3 || folded[0] < 0xe0 {
		return false
	}
	r, _ := utf8.DecodeRune(folded)
	return isUnspaced(r)
}

// Fold removes case, accents and invisible characters from text, and gives ligatures, apostrophes and compatibility
// forms one spelling. It maps each character on its own, so a substring stays a substring.
func Fold(text string) string { return string(AppendFold(make([]byte, 0, len(text)), text)) }

// AppendFold appends Fold(text) to a buffer.
func AppendFold(to []byte, text string) []byte {
	for _, r := range text {
		to = appendFolded(to, r)
	}
	return to
}

func appendFolded(to []byte, r rune) []byte {
	switch {
	case r >= 'A' && r <= 'Z':
		return append(to, byte(r)|0x20)
	case r < utf8.RuneSelf:
		return append(to, byte(r))
	case r >= firstLatin && r <= lastLatin:
		return append(to, foldedLatin[r-firstLatin]...)
	case r >= 0xac00 && r <= 0xd7a3: // Hangul syllables are decomposed by rule, and are in no table
		return norm.NFKD.AppendString(to, string(r))
	case r == '´': // typed for an apostrophe; its normal form is a space with an accent
		return append(to, '\'')
	}
	return appendDecomposed(to, r)
}

// foldedLatin saves the lookups for the accented letters that most texts have.
var foldedLatin = func() (folded [lastLatin - firstLatin + 1]string) {
	for i := range folded {
		folded[i] = string(appendDecomposed(nil, firstLatin+rune(i)))
	}
	return folded
}()

func appendDecomposed(to []byte, r rune) []byte {
	decomposed := norm.NFKD.PropertiesString(string(r)).Decomposition()
	if decomposed == nil {
		return appendBase(to, r)
	}
	for _, part := range string(decomposed) {
		to = appendBase(to, part)
	}
	return to
}

// appendBase folds a character that has no decomposition.
func appendBase(to []byte, r rune) []byte {
	if isAccent(r) || r > unicode.MaxASCII && unicode.Is(unicode.Cf, r) {
		return to
	}
	r = unicode.ToLower(unicode.ToUpper(r))
	if plain := plainSpelling(r); plain != "" {
		return append(to, plain...)
	}
	return utf8.AppendRune(to, r)
}

// isAccent reports the marks that people leave out. Vowel signs of Indic scripts and the voicing marks of Japanese make
// other words, and stay.
func isAccent(r rune) bool {
	switch {
	case r < 0x0300:
		return false
	case r >= 0x0591 && r <= 0x05c7: // Hebrew points, among punctuation
		return unicode.IsMark(r)
	}
	return r <= 0x036f || r >= 0x1ab0 && r <= 0x1aff || r >= 0x1dc0 && r <= 0x1dff || // Latin, Greek and Cyrillic
		r >= 0x064b && r <= 0x065f || r == 0x0670 || r == 0x0640 || // Arabic vowels and tatweel
		r >= 0xfe00 && r <= 0xfe0f || r >= 0xe0100 && r <= 0xe01ef // variation selectors
}

// plainSpelling is how people type the lower-case characters that Unicode does not decompose; "" for all others.
func plainSpelling(r rune) string {
	switch r {
	case 'ß':
		return "ss"
	case 'œ':
		return "oe"
	case 'æ':
		return "ae"
	case 'þ':
		return "th"
	case 'ø':
		return "o"
	case 'đ', 'ð':
		return "d"
	case 'ł':
		return "l"
	case 'ħ':
		return "h"
	case 'ŧ':
		return "t"
	case '’', '‘', modifierApostrophe:
		return "'"
	}
	return ""
}
