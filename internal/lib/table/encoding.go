package table

import (
	"bytes"
	"strings"
	"unicode"
	"unicode/utf8"

	"golang.org/x/text/encoding/charmap"

	"grange/internal/lib/phrase"
	"grange/internal/lib/textfile"
)

// Encodings are the values of Choices.Encoding. Excel saves "CSV", "CSV (Macintosh)" and "CSV (MS-DOS)" in the first
// three in western Europe, and only those are guessed.
var Encodings = []string{"windows-1252", "macintosh", "cp850", "iso-8859-15", "windows-1250", "windows-1251"}

const guessedEncodings = 3

// charmaps are in the order of Encodings.
var charmaps = []*charmap.Charmap{
	charmap.Windows1252, charmap.Macintosh, charmap.CodePage850, charmap.ISO8859_15, charmap.Windows1250,
	charmap.Windows1251,
}

// commonCharacters are those beyond ASCII that western European lists have.
const commonCharacters = "éèêëàâäãåæçîïíìôöóòõøùûüúßñœÿÉÈÊÀÂÄÅÇÎÔÖØÜŒ€£’«»°–\u00a0"

// decodedText is a text file in UTF-8 with LF line endings.
type decodedText struct {
	text     string
	encoding string // one of Encodings; "": the file is Unicode
	doubtful bool   // the encoding is a guess that the user should check
}

// DecodeText returns a text file as UTF-8 with LF line endings. It guesses a legacy encoding.
func DecodeText(data []byte) (string, error) {
	decoded, err := decodeText(data, "")
	return decoded.text, err
}

func decodeText(data []byte, encoding string) (decodedText, error) {
	data, err := textfile.Decode(data)
	if err != nil {
		return decodedText{}, refuse(phrase.New("table.format"))
	}
	data = bytes.TrimRight(data, "\x1a\x00") // DOS ends a file with Ctrl-Z
	if utf8.Valid(data) {
		return decodedText{text: string(data)}, nil
	}
	index, doubtful := listIndex(encoding, strings.Join(Encodings, ",")), false
	if index < 0 {
		index, doubtful = guessEncoding(data)
	}
	var text strings.Builder
	for line := range bytes.Lines(data) {
		if utf8.Valid(line) { // a file that two programs wrote has lines of both kinds
			text.Write(line)
			continue
		}
		for _, b := range line {
			text.WriteRune(charmaps[index].DecodeByte(b))
		}
	}
	return decodedText{text: text.String(), encoding: Encodings[index], doubtful: doubtful}, nil
}

// guessEncoding returns the index of the encoding in which the fewest characters are unusual.
func guessEncoding(data []byte) (best int, doubtful bool) {
	var unusual [guessedEncodings]int
	for line := range bytes.Lines(data) {
		if utf8.Valid(line) {
			continue
		}
		for i, b := range line {
			if b < utf8.RuneSelf {
				continue
			}
			afterLower := i > 0 && 'a' <= line[i-1] && line[i-1] <= 'z'
			for e := range unusual {
				r := charmaps[e].DecodeByte(b)
				if !strings.ContainsRune(commonCharacters, r) || afterLower && unicode.IsUpper(r) {
					unusual[e]++
				}
			}
		}
	}
	for e := range unusual {
		if unusual[e] < unusual[best] {
			best = e
		}
	}
	return best, best != 0 || unusual[best] > 0
}
