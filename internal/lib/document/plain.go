package document

import (
	"bytes"
	"fmt"
	"strings"
	"unicode/utf8"

	"grange/internal/lib/table"
)

// readPlain decodes enough of a text file for maxBytes of UTF-8. more reports that the file goes on.
func readPlain(src *source, maxBytes int) (text string, more bool, err error) {
	length := 2*min(maxBytes, maxTextBytes)&^3 + 8 // UTF-16 takes up to twice the space
	data, err := src.head(length)
	if err != nil {
		return "", false, err
	}
	more = int64(length) < src.size
	if more {
		data = trimPartialCharacter(data)
	}
	text, err = table.DecodeText(data)
	if err != nil || isBinary(text) {
		return "", false, fmt.Errorf("%w: it is not text", ErrDamaged)
	}
	return strings.ReplaceAll(text, "\x00", ""), more, nil
}

// isBinary tolerates the few control characters that editors and exports leave in a text.
func isBinary(text string) bool {
	controls := 0
	for _, c := range []byte(text) {
		if c < '\t' || '\r' < c && c < '\x1b' {
			controls++
		}
	}
	return controls > max(2, len(text)/50)
}

// trimPartialCharacter removes the character that a cut may have split, which would make the encoding look wrong.
func trimPartialCharacter(data []byte) []byte {
	isLeadingSurrogate := func(high byte) bool { return high&0xfc == 0xd8 }
	last := len(data) - 1
	switch {
	case bytes.HasPrefix(data, []byte("\xff\xfe")) && isLeadingSurrogate(data[last]),
		bytes.HasPrefix(data, []byte("\xfe\xff")) && isLeadingSurrogate(data[last-1]):
		return data[:last-1]
	case bytes.IndexByte(data, 0) >= 0, data[0] >= 0xfe:
		return data
	}
	for last > len(data)-utf8.UTFMax && !utf8.RuneStart(data[last]) {
		last--
	}
	return data[:last]
}

func looksNumeric(text string) bool {
	const digits = "0123456789"
	return strings.ContainsAny(text, digits) && strings.Trim(text, digits+"+-.,/:%€$£ \u00a0\u202f") == ""
}

func readCSV(src *source, b *builder) error {
	text, more, err := readPlain(src, b.MaxBytes)
	if err != nil {
		return err
	}
	if end := strings.LastIndexByte(text, '\n'); more && end > 0 {
		text = text[:end]
	}
	rows, err := table.SplitCSV(text, b.MaxRows+1)
	if err != nil && len(rows) == 0 {
		return err
	}
	b.document.Truncated = more || err != nil
	sheet, err := b.addSheet("")
	for i := 0; err == nil && i < len(rows); i++ {
		var cells []SheetCell
		for column, text := range rows[i].Cells {
			cells = b.appendCell(sheet, cells, SheetCell{Column: column, Text: text, IsNumber: looksNumeric(text)})
		}
		err = b.addRow(sheet, rows[i].Line, cells)
	}
	return err
}
