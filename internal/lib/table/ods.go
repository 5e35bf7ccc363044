package table

import (
	"bytes"
	"encoding/xml"
	"slices"
	"strconv"
	"strings"
)

// odsScanner reads content.xml of an OpenDocument spreadsheet (OpenDocument 1.3, part 3, section 9.1).
type odsScanner struct {
	*workbook
	sheets       []sheet
	merges       []verticalMerge
	line, column int
	cells        []string
	rowRepeats   int

	cell         xml.StartElement
	text         []byte
	inParagraph  bool
	ignoredDepth int // inside a comment or a drawing, whose text is not the cell's
}

func (w *workbook) readODS() ([]sheet, error) {
	s := &odsScanner{workbook: w}
	err := w.scan("content.xml", s.visit)
	return s.sheets, err
}

func (s *odsScanner) visit(token xml.Token) error {
	if len(s.text) > maxTokenBytes {
		return errTooLarge()
	}
	switch t := token.(type) {
	case xml.StartElement:
		if s.ignoredDepth > 0 || t.Name.Local == "annotation" || t.Name.Space == "draw" {
			s.ignoredDepth++
			return nil
		}
		return s.start(t)
	case xml.EndElement:
		if s.ignoredDepth > 0 {
			s.ignoredDepth--
		} else if len(s.sheets) > 0 {
			return s.end(&s.sheets[len(s.sheets)-1], t.Name.Local)
		}
	case xml.CharData:
		if s.inParagraph && s.ignoredDepth == 0 {
			s.text = append(s.text, t...)
		}
	}
	return nil
}

// repeatCount reads an attribute that defaults to 1. LibreOffice repeats the last empty row a million times.
func repeatCount(e xml.StartElement, name string) int {
	const maxRepeats = 1 << 24
	n, _ := strconv.Atoi(attribute(e, name))
	return min(max(n, 1), maxRepeats)
}

func (s *odsScanner) start(e xml.StartElement) error {
	switch e.Name.Local {
	case "table":
		if len(s.sheets) == maxSheets {
			return errTooLarge()
		}
		s.sheets = append(s.sheets, sheet{name: attribute(e, "name")})
		s.line = 1
	case "table-row":
		s.rowRepeats = repeatCount(e, "number-rows-repeated")
		s.column = 0
	case "table-cell", "covered-table-cell":
		s.cell = e.Copy()
		s.text = s.text[:0]
	case "p":
		s.inParagraph = true
	case "s":
		s.text = append(s.text, bytes.Repeat([]byte(" "), min(repeatCount(e, "c"), 100))...)
	case "tab":
		s.text = append(s.text, '\t')
	case "line-break":
		s.text = append(s.text, '\n')
	}
	return nil
}

func (s *odsScanner) end(current *sheet, element string) error {
	switch element {
	case "p":
		s.inParagraph = false
		s.text = append(s.text, '\n')
	case "table-cell":
		return s.endCell()
	case "covered-table-cell":
		s.column = min(s.column+repeatCount(s.cell, "number-columns-repeated"), maxColumns)
	case "table-row":
		for i := 0; i < s.rowRepeats && s.cells != nil; i++ {
			if err := s.addRow(current, s.line+i, slices.Clone(s.cells)); err != nil {
				return err
			}
		}
		s.line += s.rowRepeats
		s.cells = nil
	case "table":
		merges := s.merges
		s.merges = nil
		return s.fillMerges(current, merges)
	}
	return nil
}

func (s *odsScanner) endCell() (err error) {
	text, repeats := s.cellText(), repeatCount(s.cell, "number-columns-repeated")
	for i := 0; i < repeats && text != ""; i++ {
		if s.cells, err = setCell(s.cells, s.column+i, text); err != nil {
			return err
		}
	}
	rows := repeatCount(s.cell, "number-rows-spanned")
	if rows > 1 && repeatCount(s.cell, "number-columns-spanned") == 1 && len(s.merges) < maxRows {
		s.merges = append(s.merges, verticalMerge{s.column, s.line, s.line + rows - 1})
	}
	s.column = min(s.column+repeats, maxColumns)
	return nil
}

func (s *odsScanner) cellText() string {
	shown := strings.TrimSpace(string(s.text))
	switch attribute(s.cell, "value-type") {
	case "date":
		return formatTimestamp(attribute(s.cell, "date-value"))
	case "boolean":
		return attribute(s.cell, "boolean-value")
	case "float", "currency", "percentage":
		if strings.HasPrefix(shown, "0") && isDigits(strings.ReplaceAll(shown, " ", "")) && shown != "0" {
			return shown // a postal code or a telephone number
		}
		return formatNumber(attribute(s.cell, "value"))
	}
	if shown == "" && attribute(s.cell, "string-value") != "" {
		return attribute(s.cell, "string-value")
	}
	return shown
}
