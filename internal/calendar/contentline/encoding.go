package contentline

import (
	"bytes"
	"cmp"
	"io"
	"mime/quotedprintable"
	"strings"
	"unicode/utf8"

	"golang.org/x/text/encoding/htmlindex"
	"golang.org/x/text/encoding/unicode"
)

// FromUTF16 converts a file that Windows saved as "Unicode" to UTF-8. Any other file is returned as it is. Without a
// byte order mark, the zero byte in the first character tells the byte order: these formats begin with ASCII.
func FromUTF16(file []byte) []byte {
	var order unicode.Endianness
	switch {
	case len(file) < 2:
		return file
	case bytes.HasPrefix(file, []byte{0xff, 0xfe}), file[0] != 0 && file[1] == 0:
		order = unicode.LittleEndian
	case bytes.HasPrefix(file, []byte{0xfe, 0xff}), file[0] == 0 && file[1] != 0:
		order = unicode.BigEndian
	default:
		return file
	}
	text, _ := unicode.UTF16(order, unicode.UseBOM).NewDecoder().Bytes(file) // it replaces what it cannot read
	return text
}

// Decoded returns the line with its value and parameters in UTF-8, without quoted-printable and CHARSET. Bytes that
// are not UTF-8 are read by CHARSET, or else as Windows-1252. The result shares Params with l, and has no Raw.
func (l Line) Decoded() Line {
	l.Raw = nil
	if l.QuotedPrintable() {
		l.Value = fromQuotedPrintable(l.Value)
		delete(l.Params, "ENCODING")
	}
	charset := cmp.Or(l.Params["CHARSET"]...)
	delete(l.Params, "CHARSET")
	l.Value = toUTF8(l.Value, charset)
	for _, values := range l.Params {
		for i := range values {
			values[i] = toUTF8(values[i], charset)
		}
	}
	return l
}

func fromQuotedPrintable(value string) string {
	var text []byte
	for rest := value; rest != ""; { // in pieces: the reader takes no long lines
		n := min(len(rest), 1000)
		if i := strings.LastIndexByte(rest[:n], '='); n < len(rest) && i >= n-2 {
			n = i
		}
		piece, err := io.ReadAll(quotedprintable.NewReader(strings.NewReader(rest[:n] + "=\n")))
		if err != nil {
			piece = []byte(rest[:n])
		}
		text = append(text, piece...)
		rest = rest[n:]
	}
	return strings.ReplaceAll(string(text), "\r", "")
}

func toUTF8(text, charset string) string {
	if utf8.ValidString(text) {
		return text
	}
	encoding, err := htmlindex.Get(charset)
	if err != nil || encoding == unicode.UTF8 { // programs claim UTF-8 for what an editor saved otherwise
		encoding, _ = htmlindex.Get("windows-1252") // the name is known
	}
	text, _ = encoding.NewDecoder().String(text) // decoders replace what they cannot read
	return text
}

// WithCRLF returns data with CRLF after each line and without empty lines. XML parsers and editors change line
// endings, so two copies of an object are compared in this form.
func WithCRLF(data []byte) []byte {
	out := make([]byte, 0, len(data)+len(data)/32+2)
	for rest := bytes.TrimPrefix(data, []byte("\uFEFF")); len(rest) > 0; {
		var line []byte
		line, rest = cut(rest)
		if len(line) > 0 {
			out = append(append(out, line...), "\r\n"...)
		}
	}
	return out
}
