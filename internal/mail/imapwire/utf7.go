package imapwire

import (
	"encoding/base64"
	"encoding/binary"
	"strings"
	"unicode/utf16"
)

var utf7 = base64.NewEncoding("ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789+,").
	WithPadding(base64.NoPadding)

// EncodeUTF7 writes the name of a mailbox in modified UTF-7 (RFC 3501, 5.1.3).
func EncodeUTF7(name string) string {
	var out, run []byte
	for _, unit := range utf16.Encode([]rune(name + " ")) { // the space ends the last run
		if unit < ' ' || unit > '~' {
			run = binary.BigEndian.AppendUint16(run, unit)
			continue
		}
		if len(run) > 0 {
			out, run = append(utf7.AppendEncode(append(out, '&'), run), '-'), run[:0]
		}
		if out = append(out, byte(unit)); unit == '&' {
			out = append(out, '-')
		}
	}
	return string(out[:len(out)-1])
}

// DecodeUTF7 is the reverse. A name has only one valid encoding; any other is given back unchanged, with false.
func DecodeUTF7(encoded string) (string, bool) {
	var name strings.Builder
	for rest := encoded; rest != ""; {
		plain, run, shifted := strings.Cut(rest, "&")
		name.WriteString(plain)
		if run, rest, _ = strings.Cut(run, "-"); shifted && run == "" {
			name.WriteByte('&')
		}
		raw, _ := utf7.DecodeString(run) // a fault shows in the comparison below
		units := make([]uint16, len(raw)/2)
		for i := range units {
			units[i] = binary.BigEndian.Uint16(raw[2*i:])
		}
		name.WriteString(string(utf16.Decode(units)))
	}
	if EncodeUTF7(name.String()) != encoded {
		return encoded, false
	}
	return name.String(), true
}
