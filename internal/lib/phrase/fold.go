package phrase

import (
	"strings"
	"unicode"

	"golang.org/x/text/unicode/norm"
)

// Fold is a text without capitals and accents, as people type what they look for.
func Fold(text string) string {
	return strings.Map(func(r rune) rune {
		if r > unicode.MaxASCII && unicode.Is(unicode.Mn, r) {
			return -1
		}
		return unicode.ToLower(r)
	}, norm.NFD.String(text))
}

// keyboardSpellings are the characters without a decomposition, as people type them on other keyboards.
var keyboardSpellings = strings.NewReplacer(
	"œ", "oe", "æ", "ae", "ß", "ss", "ø", "o", "ł", "l", "đ", "d", "ı", "i", "’", "'", "‘", "'",
)

// FoldForSearch is Fold for what people type to find something: "choeur" is then "Chœur". Names that are stored must
// not be derived from it, since it may learn more spellings.
func FoldForSearch(text string) string { return keyboardSpellings.Replace(Fold(text)) }
