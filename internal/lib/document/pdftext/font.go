package pdftext

import "strings"

// font turns the codes in a string into text and widths (9.5 to 9.10).
type font struct {
	codeBytes    int
	text         map[int]string
	isUTF16      bool            // a code that text lacks is a UTF-16 unit
	widths       map[int]float64 // in units of the font size
	defaultWidth float64
}

const (
	maxCode    = 0xffff
	glyphBytes = 48
)

// loadFont returns nil for what is no font.
func (f *file) loadFont(object any) *font {
	ref, isShared := object.(reference)
	if known := f.fonts[ref]; isShared && known != nil {
		return known
	}
	d := f.dictionary(object)
	if d == nil || !f.budget.keep(dictionaryBytes) {
		return nil
	}
	loaded := &font{codeBytes: 1, text: map[int]string{}, widths: map[int]float64{}}
	if f.name(d["Subtype"]) == "Type0" {
		f.readCompositeFont(loaded, d)
	} else {
		f.readSimpleEncoding(loaded, d)
		f.readSimpleWidths(loaded, d)
	}
	if _, ok := f.resolve(d["ToUnicode"]).(*stream); ok {
		f.readToUnicode(loaded, d["ToUnicode"])
	}
	if isShared {
		f.fonts[ref] = loaded
	}
	return loaded
}

func (f *file) readSimpleEncoding(loaded *font, d dictionary) {
	encoding := f.dictionary(d["Encoding"])
	base := f.name(d["Encoding"])
	if encoding != nil {
		base = f.name(encoding["BaseEncoding"])
	}
	if base == "" && f.name(d["Subtype"]) == "TrueType" {
		base = "WinAnsiEncoding"
	}
	if !f.budget.keep(256 * glyphBytes) {
		return
	}
	if !strings.Contains(string(f.name(d["BaseFont"])), "Dingbats") {
		for code := range 256 {
			loaded.text[code] = baseCharacter(base, byte(code))
		}
	}
	differences := f.list(encoding["Differences"])
	f.budget.scan(len(differences))
	code := 0
	for _, item := range differences {
		glyph := f.name(item)
		if glyph == "" {
			code = f.integer(item)
			continue
		}
		if text := glyphText(string(glyph)); text != "" && 0 <= code && code < 256 && f.budget.keep(len(text)) {
			loaded.text[code] = text
		}
		code++
	}
}

func (f *file) readSimpleWidths(loaded *font, d dictionary) {
	unit := 0.001
	if matrix := f.list(d["FontMatrix"]); len(matrix) > 0 {
		unit = f.number(matrix[0])
	}
	first, widths := f.integer(d["FirstChar"]), f.list(d["Widths"])
	for i, width := range widths[:min(len(widths), 256)] {
		loaded.widths[first+i] = f.number(width) * unit
	}
	f.budget.keep(len(loaded.widths) * glyphBytes)
	if len(widths) == 0 { // one of the 14 standard fonts, whose average must do
		loaded.defaultWidth = 0.5
		if strings.HasPrefix(string(f.name(d["BaseFont"])), "Courier") {
			loaded.defaultWidth = 0.6
		}
	}
}

// readCompositeFont assumes codes of two bytes, as the encodings Identity, UCS2 and UTF16 have them.
func (f *file) readCompositeFont(loaded *font, d dictionary) {
	encoding := string(f.name(d["Encoding"]))
	loaded.codeBytes = 2
	loaded.isUTF16 = strings.Contains(encoding, "UCS2") || strings.Contains(encoding, "UTF16")
	loaded.defaultWidth = 1
	descendants := f.list(d["DescendantFonts"])
	if len(descendants) == 0 {
		return
	}
	descendant := f.dictionary(descendants[0])
	if descendant["DW"] != nil {
		loaded.defaultWidth = f.number(descendant["DW"]) / 1000
	}
	for w := f.list(descendant["W"]); len(w) >= 2 && f.budget.scan(1); { // 9.7.4.3
		first := f.integer(w[0])
		if each, ok := f.resolve(w[1]).([]any); ok {
			for i := 0; i < len(each) && f.budget.keep(glyphBytes); i++ {
				loaded.widths[first+i] = f.number(each[i]) / 1000
			}
			w = w[2:]
			continue
		}
		if len(w) < 3 {
			return
		}
		for code := max(0, first); code <= min(f.integer(w[1]), maxCode) && f.budget.keep(glyphBytes); code++ {
			loaded.widths[code] = f.number(w[2]) / 1000
		}
		w = w[3:]
	}
}

// readToUnicode reads the CMap of 9.10.3.
func (f *file) readToUnicode(loaded *font, object any) {
	r := f.openStream(object)
	if r == nil {
		return
	}
	l := newLexer(r, f.budget)
	for {
		operands, operator := l.until()
		switch operator {
		case endOfInput:
			return
		case "endbfchar":
			for ; len(operands) >= 2; operands = operands[2:] {
				f.mapCode(loaded, bigEndian(f.text(operands[0])), decodeUTF16(f.text(operands[1])))
			}
		case "endbfrange":
			for ; len(operands) >= 3; operands = operands[3:] {
				f.mapRange(loaded, bigEndian(f.text(operands[0])), bigEndian(f.text(operands[1])), operands[2])
			}
		}
	}
}

func (f *file) mapCode(loaded *font, code int, text string) {
	if text != "" && f.budget.keep(glyphBytes+len(text)) {
		loaded.text[code] = text
	}
}

func (f *file) mapRange(loaded *font, first, last int, target any) {
	if first < 0 || last < first || last > maxCode {
		return
	}
	if each, ok := target.([]any); ok {
		for i, text := range each[:min(len(each), last-first+1)] {
			f.mapCode(loaded, first+i, decodeUTF16(f.text(text)))
		}
		return
	}
	text := []rune(decodeUTF16(f.text(target)))
	if len(text) == 1 && text[0] == 0 && first == 0 && last == maxCode {
		loaded.isUTF16 = true
		return
	}
	for code := first; code <= last && len(text) > 0 && f.budget.err == nil; code++ {
		f.mapCode(loaded, code, string(text))
		text[len(text)-1]++
	}
}

func (t *font) glyph(code int) (text string, width float64) {
	text, ok := t.text[code]
	if !ok && t.isUTF16 {
		text = string(rune(code))
	}
	width, ok = t.widths[code]
	if !ok {
		width = t.defaultWidth
	}
	return text, width
}
