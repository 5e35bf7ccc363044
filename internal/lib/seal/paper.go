package seal

import (
	"bytes"
	"crypto/sha256"
	"encoding/base32"
	"errors"
	"fmt"
	"slices"
	"strings"
	"unicode"
)

// A key on paper is PaperLines lines. Each holds 8 bytes and a check of 2 bytes in Crockford's base 32, so that a
// typing error is found in its line. The first four have the key, the last the beginning of its SHA-256, which finds
// lines of different keys and the errors that a line's check lets through. docs/formats/sealed.md has the details.
const (
	PaperLines = 5

	paperAlphabet  = "0123456789ABCDEFGHJKMNPQRSTVWXYZ"
	paperDataBytes = 8
	paperLineChars = 16
)

var paperEncoding = base32.NewEncoding(paperAlphabet).WithPadding(base32.NoPadding)

// ErrPaper reports lines that are not those of a key.
var ErrPaper = errors.New("seal: not a key's paper copy")

func paperCheck(number int, data []byte) []byte {
	sum := sha256.Sum256(append([]byte{byte(number)}, data...))
	return sum[:2]
}

// PaperText writes bytes in groups of four characters that are hard to confuse.
func PaperText(raw []byte) string {
	groups := slices.Collect(slices.Chunk([]byte(paperEncoding.EncodeToString(raw)), 4))
	return string(bytes.Join(groups, []byte("-")))
}

// Paper returns the lines of each key of the ring, in its order.
func (r *Ring) Paper() (keys [][]string) {
	for _, k := range r.keys {
		sum := sha256.Sum256(k[:])
		var lines []string
		for data := range slices.Chunk(slices.Concat(k[:], sum[:paperDataBytes]), paperDataBytes) {
			number := len(lines) + 1
			lines = append(lines, fmt.Sprintf("%d: %s", number, PaperText(slices.Concat(data, paperCheck(number, data)))))
		}
		keys = append(keys, lines)
	}
	return keys
}

// ParsePaperLine returns the bytes of the line with a number from 1 to PaperLines. The number in front may be left out.
// Case, spaces and hyphens do not count, O is 0, and I and L are 1.
func ParsePaperLine(number int, line string) ([]byte, error) {
	if _, rest, numbered := strings.Cut(line, ":"); numbered {
		line = rest
	}
	text := strings.Map(func(r rune) rune {
		if unicode.IsSpace(r) || unicode.Is(unicode.Dash, r) {
			return -1
		}
		return unicode.ToUpper(r)
	}, line)
	text = strings.NewReplacer("O", "0", "I", "1", "L", "1").Replace(text)
	if strings.Trim(text, paperAlphabet) != "" {
		return nil, fmt.Errorf("line %d has a character that no paper copy has", number)
	}
	if len(text) != paperLineChars {
		return nil, fmt.Errorf("line %d has %d characters, not %d", number, len(text), paperLineChars)
	}
	raw, err := paperEncoding.DecodeString(text)
	if err != nil || !bytes.Equal(raw[paperDataBytes:], paperCheck(number, raw[:paperDataBytes])) {
		return nil, fmt.Errorf("line %d has a typing error, or is another line", number)
	}
	return raw[:paperDataBytes], nil
}

// KeyFromPaper makes a key of what ParsePaperLine returned for its lines, one after the other.
func KeyFromPaper(data []byte) (Key, error) {
	if len(data) != PaperLines*paperDataBytes {
		return Key{}, fmt.Errorf("%w: it has %d of %d lines", ErrPaper, len(data)/paperDataBytes, PaperLines)
	}
	sum := sha256.Sum256(data[:KeySize])
	if !bytes.Equal(data[KeySize:], sum[:paperDataBytes]) {
		return Key{}, fmt.Errorf("%w: the lines are not all of one key", ErrPaper)
	}
	return Key(data[:KeySize]), nil
}
