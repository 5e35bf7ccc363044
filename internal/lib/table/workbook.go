package table

import (
	"archive/zip"
	"bufio"
	"bytes"
	"encoding/xml"
	"errors"
	"io"
	"slices"
	"strconv"
	"strings"

	"grange/internal/lib/phrase"
)

// oleSignature begins an Excel 97-2003 file, and an xlsx file that has a password ([MS-CFB] 2.2).
const oleSignature = "\xd0\xcf\x11\xe0\xa1\xb1\x1a\xe1"

const (
	maxXMLBytes   = 48 << 20  // of all parts that are read, unpacked
	maxTokenBytes = 256 << 10 // of one tag or text; Excel allows 32,767 characters in a cell
)

// workbook is the ZIP archive of an xlsx or ods file.
type workbook struct {
	cellBudget
	parts    map[string]*zip.File // by name in lower case
	xmlBytes int
}

func readWorkbook(data []byte) ([]sheet, error) {
	if bytes.HasPrefix(data, []byte(oleSignature)) {
		return nil, refuse(phrase.New("table.xls"))
	}
	archive, err := zip.NewReader(bytes.NewReader(data), int64(len(data)))
	if err != nil {
		return nil, refuse(phrase.New("table.damaged"))
	}
	w := &workbook{parts: map[string]*zip.File{}}
	for _, f := range archive.File {
		w.parts[strings.ToLower(strings.ReplaceAll(f.Name, `\`, "/"))] = f
	}
	var sheets []sheet
	switch {
	case w.parts["xl/workbook.xml"] != nil:
		sheets, err = w.readXLSX()
	case w.parts["content.xml"] != nil:
		sheets, err = w.readODS()
	default:
		err = refuse(phrase.New("table.other-format", "ZIP"))
	}
	if _, ok := phrase.AsRefusal(err); err != nil && !ok {
		return nil, refuse(phrase.New("table.damaged"))
	}
	return sheets, err
}

// partReader counts unpacked bytes, so that neither a ZIP bomb nor one endless tag fills the memory.
type partReader struct {
	*bufio.Reader
	workbook   *workbook
	tokenBytes int
}

func (r *partReader) ReadByte() (byte, error) {
	r.tokenBytes++
	r.workbook.xmlBytes++
	if r.tokenBytes > maxTokenBytes || r.workbook.xmlBytes > maxXMLBytes {
		return 0, errTooLarge()
	}
	return r.Reader.ReadByte()
}

// scan passes each token of an XML part to visit. Names are compared without their namespaces, which differ between
// the strict and the transitional form of xlsx.
func (w *workbook) scan(name string, visit func(xml.Token) error) error {
	part := w.parts[strings.ToLower(name)]
	if part == nil {
		return io.ErrUnexpectedEOF
	}
	if part.UncompressedSize64 > maxXMLBytes {
		return errTooLarge()
	}
	content, err := part.Open()
	if err != nil {
		return err
	}
	defer func() { _ = content.Close() }()
	in := &partReader{Reader: bufio.NewReader(content), workbook: w}
	decoder, depth := xml.NewDecoder(in), 0
	for {
		in.tokenBytes = 0
		token, err := decoder.RawToken() // Token would keep a stack as deep as the file likes
		if errors.Is(err, io.EOF) && depth == 0 {
			return nil
		} else if err != nil {
			return err
		}
		switch token.(type) {
		case xml.StartElement:
			depth++
		case xml.EndElement:
			depth--
		}
		if err := visit(token); err != nil {
			return err
		}
	}
}

func attribute(e xml.StartElement, name string) string {
	for _, a := range e.Attr {
		if a.Name.Local == name {
			return a.Value
		}
	}
	return ""
}

// formatNumber writes a stored number with the 15 digits that spreadsheets show, so that 29.989999999999998 is 29.99.
func formatNumber(stored string) string {
	value, err := strconv.ParseFloat(stored, 64)
	if err != nil {
		return stored
	}
	value, _ = strconv.ParseFloat(strconv.FormatFloat(value, 'e', 14, 64), 64) // FormatFloat's output parses
	text := strconv.FormatFloat(value, 'f', -1, 64)
	if _, decimals, _ := strings.Cut(text, "."); len(decimals) == 3 {
		text += "0" // so that the point cannot pass for a thousands separator
	}
	return text
}

// setCell returns cells with a text at an index, growing them as needed.
func setCell(cells []string, index int, text string) ([]string, error) {
	if text == "" {
		return cells, nil
	}
	if index >= maxColumns {
		return nil, errTooLarge()
	}
	for len(cells) <= index {
		cells = append(cells, "")
	}
	cells[index] = text
	return cells, nil
}

// verticalMerge is a cell that spans several rows of one column, such as a status beside a group of people.
type verticalMerge struct{ column, firstLine, lastLine int }

// fillMerges gives the text of each merged cell to all rows that it spans.
func (w *workbook) fillMerges(s *sheet, merges []verticalMerge) (err error) {
	for _, m := range merges {
		first, found := slices.BinarySearchFunc(s.rows, m.firstLine, func(r Row, line int) int { return r.Line - line })
		if !found {
			continue
		}
		text := s.rows[first].Cell(m.column)
		for i := first + 1; text != "" && i < len(s.rows) && s.rows[i].Line <= m.lastLine; i++ {
			w.cells += max(1, m.column+1-len(s.rows[i].Cells))
			w.textBytes += len(text)
			if w.cells > maxCells || w.textBytes > maxTextBytes {
				return errTooLarge()
			}
			if s.rows[i].Cells, err = setCell(s.rows[i].Cells, m.column, text); err != nil {
				return err
			}
		}
	}
	return nil
}
