package pdftext

import (
	"strconv"
	"strings"
	"sync"
	"unicode/utf16"

	"golang.org/x/text/encoding/charmap"
)

// baseCharacter returns the text of a code in one of the encodings of annex D. The default is StandardEncoding, with
// the ligatures of TeX's fonts at codes that it leaves free.
func baseCharacter(encoding name, code byte) string {
	switch {
	case encoding == "MacRomanEncoding":
		return string(charmap.Macintosh.DecodeByte(code))
	case encoding == "WinAnsiEncoding":
		return string(charmap.Windows1252.DecodeByte(code))
	case 11 <= code && code <= 15:
		return []string{"ff", "fi", "fl", "ffi", "ffl"}[code-11]
	case code == 18, code == 19:
		return []string{"`", "´"}[code-18]
	case code < 0x80:
		return string(rune(code))
	}
	return standardEncoding[code]
}

var standardEncoding = map[byte]string{
	0xa3: "£", 0xa7: "§", 0xa9: "'", 0xaa: "“", 0xab: "«", 0xae: "fi", 0xaf: "fl", 0xb1: "–", 0xb7: "•", 0xba: "”",
	0xbb: "»", 0xbc: "…", 0xc1: "`", 0xc2: "´", 0xc3: "ˆ", 0xc4: "˜", 0xc8: "¨", 0xcb: "¸", 0xd0: "—", 0xe1: "Æ",
	0xe8: "Ł", 0xe9: "Ø", 0xea: "Œ", 0xf1: "æ", 0xf5: "ı", 0xf8: "ł", 0xf9: "ø", 0xfa: "œ", 0xfb: "ß",
}

// glyphNames are the names of Latin text that are not a letter with an accent.
var glyphNames = sync.OnceValue(func() map[string]string {
	fields := strings.Fields(`exclam ! quotedbl " numbersign # dollar $ percent % ampersand & quotesingle ' parenleft (
		parenright ) asterisk * plus + comma , hyphen - period . slash / zero 0 one 1 two 2 three 3 four 4 five 5 six 6
		seven 7 eight 8 nine 9 colon : semicolon ; less < equal = greater > question ? at @ bracketleft [ backslash \
		bracketright ] asciicircum ^ underscore _ braceleft { bar | braceright } asciitilde ~ quoteleft ‘ quoteright ’
		quotedblleft “ quotedblright ” quotedblbase „ guillemotleft « guillemotright » endash – emdash — minus −
		bullet • ellipsis … degree ° section § Euro € sterling £ copyright © registered ® multiply × periodcentered ·
		ff ff fi fi fl fl ffi ffi ffl ffl oe œ OE Œ ae æ AE Æ germandbls ß oslash ø Oslash Ø lslash ł Lslash Ł eth ð
		Eth Ð thorn þ Thorn Þ dotlessi ı acute ´ circumflex ˆ dieresis ¨ tilde ˜ cedilla ¸ caron ˇ ring ˚`)
	names := map[string]string{"space": " ", "nbspace": " ", "grave": "`"}
	for i := 0; i < len(fields); i += 2 {
		names[fields[i]] = fields[i+1]
	}
	return names
})

// accentNames gives the combining mark for the end of a name such as "eacute".
var accentNames = map[string]string{
	"grave": "\u0300", "acute": "\u0301", "circumflex": "\u0302", "tilde": "\u0303", "macron": "\u0304",
	"breve": "\u0306", "dotaccent": "\u0307", "dieresis": "\u0308", "ring": "\u030a", "hungarumlaut": "\u030b",
	"caron": "\u030c", "commaaccent": "\u0326", "cedilla": "\u0327", "ogonek": "\u0328",
}

// glyphText reads a glyph's name by the rules of the Adobe Glyph List. It returns "" for an unknown one.
func glyphText(glyph string) (text string) {
	const maxNameBytes = 63
	glyph, _, _ = strings.Cut(glyph[:min(len(glyph), maxNameBytes)], ".")
	for part := range strings.SplitSeq(glyph, "_") {
		digits := strings.TrimPrefix(strings.TrimPrefix(part, "uni"), "u")
		code, err := strconv.ParseUint(digits, 16, 21)
		switch {
		case len(part) <= 1:
			text += part
		case glyphNames()[part] != "":
			text += glyphNames()[part]
		case accentNames[part[1:]] != "":
			text += part[:1] + accentNames[part[1:]]
		case err == nil && digits != part && len(digits) >= 4:
			text += string(rune(code))
		}
	}
	return text
}

func decodeUTF16(bigEndianText string) string {
	if len(bigEndianText) == 1 {
		return string(rune(bigEndianText[0]))
	}
	units := make([]uint16, len(bigEndianText)/2)
	for i := range units {
		units[i] = uint16(bigEndian(bigEndianText[2*i : 2*i+2]))
	}
	return string(utf16.Decode(units))
}

// decodeTextString reads a string that is not drawn with a font (7.9.2.2).
func decodeTextString(s string) string {
	if rest, ok := strings.CutPrefix(s, "\xfe\xff"); ok {
		return decodeUTF16(rest)
	}
	if rest, ok := strings.CutPrefix(s, "\xef\xbb\xbf"); ok {
		return rest
	}
	beyondLatin1 := []rune("•†‡…—–ƒ⁄‹›−‰„“”‘’‚™ﬁﬂŁŒŠŸŽıłœšž €") // PDFDocEncoding from 0x80 on
	var text strings.Builder
	for _, b := range []byte(s) {
		if i := int(b) - 0x80; 0 <= i && i < len(beyondLatin1) {
			text.WriteRune(beyondLatin1[i])
		} else {
			text.WriteRune(rune(b))
		}
	}
	return text.String()
}
