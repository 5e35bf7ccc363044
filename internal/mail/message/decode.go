package message

import (
	"bytes"
	"encoding/hex"
	"strings"
	"unicode/utf8"

	"golang.org/x/text/encoding"
	"golang.org/x/text/encoding/charmap"
	"golang.org/x/text/encoding/htmlindex"
	"golang.org/x/text/transform"
)

// The decoders of the standard library stop at the first fault. Those here go on, as RFC 2045, 6.7 and 6.8 ask.

// Charset gives what turns a charset into valid UTF-8, and says whether the name is known. Text in an unknown one, in
// ASCII or in UTF-8 is read as UTF-8 where it is valid, and as Windows-1252 elsewhere.
func Charset(name string) (decoder transform.Transformer, known bool) {
	switch name = strings.ToLower(name); name {
	case "", "us-ascii", "ascii", "utf-8", "utf8":
		return guessed{}, true
	}
	if e, err := htmlindex.Get(name); err == nil && e != encoding.Replacement {
		return e.NewDecoder(), true
	}
	return guessed{}, false
}

func fromCharset(name string, text []byte) string {
	decoder, _ := Charset(name)
	decoded, _, _ := transform.Bytes(decoder, text) // decoders replace what is faulty
	return string(decoded)
}

func toUTF8(s string) string {
	if utf8.ValidString(s) {
		return s
	}
	return fromCharset("", []byte(s))
}

type guessed struct{ transform.NopResetter }

func (guessed) Transform(dst, src []byte, atEOF bool) (written, read int, _ error) {
	if len(src) <= len(dst) && utf8.Valid(src) {
		return copy(dst, src), len(src), nil
	}
	for read < len(src) {
		r, size := utf8.DecodeRune(src[read:])
		if r == utf8.RuneError && size == 1 {
			if !atEOF && !utf8.FullRune(src[read:]) {
				return written, read, transform.ErrShortSrc
			}
			r = charmap.Windows1252.DecodeByte(src[read])
		}
		if written+utf8.RuneLen(r) > len(dst) {
			return written, read, transform.ErrShortDst
		}
		written += utf8.EncodeRune(dst[written:], r)
		read += size
	}
	return written, read, nil
}

// DecodeWords decodes the encoded words (RFC 2047) in a value. The result is valid UTF-8 without CR, LF and NUL.
func DecodeWords(value string) string {
	var text strings.Builder
	var run []byte // of neighbouring words in one charset: senders split characters between them
	charset, afterWord := "", false
	flush := func() {
		if len(run) > 0 {
			text.WriteString(fromCharset(charset, run))
			run = run[:0]
		}
	}
	for {
		before, after, found := strings.Cut(value, "=?")
		if !found {
			break
		}
		next, word, rest, ok := encodedWord(after)
		if !ok {
			before, rest = before+"=?", after
		}
		if !afterWord || strings.Trim(before, " \t") != "" {
			flush()
			text.WriteString(toUTF8(before))
		} else if !strings.EqualFold(next, charset) {
			flush()
		}
		run, charset, value, afterWord = append(run, word...), next, rest, ok
	}
	flush()
	return strings.Map(func(r rune) rune {
		if r == 0 || r == '\r' || r == '\n' {
			return ' '
		}
		return r
	}, text.String()+toUTF8(value))
}

// encodedWord reads what follows "=?".
func encodedWord(s string) (charset string, word []byte, rest string, ok bool) {
	pieces := strings.SplitN(s, "?", 4)
	if len(pieces) < 4 || !strings.HasPrefix(pieces[3], "=") {
		return "", nil, "", false
	}
	switch pieces[1] {
	case "q", "Q":
		word = appendUnescaped(nil, strings.ReplaceAll(pieces[2], "_", " "), '=')
	case "b", "B":
		word, _, _ = transform.Bytes(&fromBase64{}, []byte(pieces[2]))
	default:
		return "", nil, "", false
	}
	charset, _, _ = strings.Cut(pieces[0], "*") // a language may follow: RFC 2231, 5
	return charset, word, pieces[3][1:], true
}

func appendUnescaped(to []byte, s string, escape byte) []byte {
	for i := 0; i < len(s); i++ {
		if s[i] == escape && i+2 < len(s) {
			if longer, err := hex.AppendDecode(to, []byte(s[i+1:i+3])); err == nil {
				to, i = longer, i+2
				continue
			}
		}
		to = append(to, s[i])
	}
	return to
}

type fromBase64 struct{ bits, count uint }

// base64Values has for each character its value plus one.
var base64Values = func() (values [256]byte) {
	for i, c := range "ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789+/" {
		values[c] = byte(i + 1)
	}
	return values
}()

func (d *fromBase64) Reset() { d.count = 0 }

func (d *fromBase64) Transform(dst, src []byte, _ bool) (written, _ int, _ error) {
	for read, c := range src {
		if written == len(dst) {
			return written, read, transform.ErrShortDst
		}
		if value := base64Values[c]; value > 0 {
			d.bits, d.count = d.bits<<6|uint(value-1), d.count+6
		} else if c == '=' {
			d.count = 0
		}
		if d.count >= 8 {
			d.count -= 8
			dst[written] = byte(d.bits >> d.count)
			written++
		}
	}
	return written, len(src), nil
}

type fromQuotedPrintable struct{ transform.NopResetter }

func (fromQuotedPrintable) Transform(dst, src []byte, atEOF bool) (written, read int, _ error) {
	const lookahead = 32 // for white space that a gateway added to the end of a line
	for read < len(src) {
		if written == len(dst) {
			return written, read, transform.ErrShortDst
		}
		c := src[read]
		if c == '=' || c == ' ' || c == '\t' {
			if len(src)-read < lookahead && !atEOF {
				return written, read, transform.ErrShortSrc
			}
			ahead := src[read+1 : min(len(src), read+lookahead)]
			rest := bytes.TrimPrefix(bytes.TrimLeft(ahead, " \t"), []byte("\r"))
			if len(rest) > 0 && rest[0] == '\n' || c == '=' && len(ahead) == 0 {
				if c == '=' { // a soft line break
					read += min(len(ahead), len(ahead)-len(rest)+1)
				}
				read++
				continue
			}
			if c == '=' && len(ahead) >= 2 {
				if _, err := hex.Decode(dst[written:], ahead[:2]); err == nil {
					written, read = written+1, read+3
					continue
				}
			}
		}
		dst[written] = c
		written, read = written+1, read+1
	}
	return written, read, nil
}
