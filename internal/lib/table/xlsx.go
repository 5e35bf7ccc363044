package table

import (
	"cmp"
	"encoding/xml"
	"errors"
	"math"
	"path"
	"regexp"
	"strconv"
	"strings"
	"sync"
	"time"
)

// The sections cited here are those of ECMA-376, part 1.

var errBadReference = errors.New("reference to a missing cell, row or string")

// xlsxFile is what the sheets of a workbook share.
type xlsxFile struct {
	*workbook
	sharedStrings []string
	styles        []numberStyle
	epoch         time.Time
}

// numberStyle is what a number format says about the meaning of a number.
type numberStyle struct {
	isDate bool
	digits int // of a postal code or a telephone number, with its leading zeros
}

func (w *workbook) readXLSX() ([]sheet, error) {
	f := &xlsxFile{workbook: w, epoch: time.Date(1899, 12, 30, 0, 0, 0, 0, time.UTC)}
	partByID, partByType, err := f.readRelationships()
	if err != nil {
		return nil, err
	}
	var sheets []sheet
	var parts []string
	err = w.scan("xl/workbook.xml", func(token xml.Token) error {
		e, _ := token.(xml.StartElement)
		switch {
		case e.Name.Local == "workbookPr" && InList(attribute(e, "date1904"), "1,true"):
			f.epoch = time.Date(1904, 1, 1, 0, 0, 0, 0, time.UTC)
		case e.Name.Local == "sheet" && len(sheets) == maxSheets:
			return errTooLarge()
		case e.Name.Local == "sheet":
			hidden := InList(attribute(e, "state"), "hidden,veryHidden")
			sheets = append(sheets, sheet{name: attribute(e, "name"), hidden: hidden})
			parts = append(parts, partByID[attribute(e, "id")])
		}
		return nil
	})
	if part := partByType["sharedStrings"]; err == nil && part != "" {
		err = f.readSharedStrings(part)
	}
	if part := partByType["styles"]; err == nil && part != "" {
		err = f.readStyles(part)
	}
	for i := 0; err == nil && i < len(sheets); i++ {
		err = f.readSheet(&sheets[i], parts[i])
	}
	return sheets, err
}

func (f *xlsxFile) readRelationships() (byID, byType map[string]string, err error) {
	byID, byType = map[string]string{}, map[string]string{}
	err = f.scan("xl/_rels/workbook.xml.rels", func(token xml.Token) error {
		e, _ := token.(xml.StartElement)
		if e.Name.Local != "Relationship" {
			return nil
		}
		target, absolute := strings.CutPrefix(attribute(e, "Target"), "/")
		if !absolute {
			target = path.Join("xl", target)
		}
		byID[attribute(e, "Id")] = target
		byType[path.Base(attribute(e, "Type"))] = target
		if len(byID)+len(byType) > 20*maxSheets {
			return errTooLarge()
		}
		return nil
	})
	return byID, byType, err
}

// richText collects the text of a string (18.4.8), without its phonetic reading.
type richText struct {
	text               []byte
	inText, inPhonetic bool
}

func (r *richText) visit(token xml.Token) {
	switch t := token.(type) {
	case xml.StartElement:
		r.inText = t.Name.Local == "t" || t.Name.Local == "v"
		r.inPhonetic = r.inPhonetic || t.Name.Local == "rPh"
	case xml.EndElement:
		r.inText = false
		r.inPhonetic = r.inPhonetic && t.Name.Local != "rPh"
	case xml.CharData:
		if r.inText && !r.inPhonetic {
			r.text = append(r.text, t...)
		}
	}
}

var escapedCharacter = sync.OnceValue(func() *regexp.Regexp { return regexp.MustCompile(`_x[0-9A-Fa-f]{4}_`) })

// take returns the collected text with its escapes (22.9.2.19) decoded, and starts the next one.
func (r *richText) take() string {
	text := string(r.text)
	r.text = r.text[:0]
	if !strings.Contains(text, "_x") {
		return text
	}
	return escapedCharacter().ReplaceAllStringFunc(text, func(escape string) string {
		code, _ := strconv.ParseUint(escape[2:6], 16, 16) // the pattern has checked the digits
		if code == '\r' || code == 0 {
			return ""
		}
		return string(rune(code))
	})
}

func (f *xlsxFile) readSharedStrings(part string) error {
	var text richText
	size := 0
	return f.scan(part, func(token xml.Token) error {
		text.visit(token)
		if len(f.sharedStrings) > maxCells || size+len(text.text) > maxTextBytes {
			return errTooLarge()
		}
		if e, ok := token.(xml.EndElement); ok && e.Name.Local == "si" {
			size += len(text.text)
			f.sharedStrings = append(f.sharedStrings, text.take())
		}
		return nil
	})
}

func (f *xlsxFile) readStyles(part string) error {
	const maxStyles = 1 << 16
	custom, inCellFormats := map[string]numberStyle{}, false
	return f.scan(part, func(token xml.Token) error {
		if end, ok := token.(xml.EndElement); ok && end.Name.Local == "cellXfs" {
			inCellFormats = false
		}
		e, _ := token.(xml.StartElement)
		switch id := attribute(e, "numFmtId"); {
		case len(custom) > maxStyles || len(f.styles) > maxStyles:
			return errTooLarge()
		case e.Name.Local == "numFmt":
			custom[id] = parseNumberFormat(attribute(e, "formatCode"))
		case e.Name.Local == "cellXfs":
			inCellFormats = true
		case e.Name.Local == "xf" && inCellFormats:
			style, ok := custom[id]
			if !ok { // the built-in formats of 18.8.30
				style.isDate = InList(id, "14,15,16,17,22,27,28,29,30,31,36,50,51,54,57,58")
			}
			f.styles = append(f.styles, style)
		}
		return nil
	})
}

var formatLiteral = sync.OnceValue(func() *regexp.Regexp { return regexp.MustCompile(`"[^"]*"|\[[^\]]*\]|[\\_*].`) })

// parseNumberFormat reads a format code (18.8.31).
func parseNumberFormat(code string) numberStyle {
	code, _, _ = strings.Cut(strings.ToLower(formatLiteral().ReplaceAllString(code, "")), ";")
	code = strings.ReplaceAll(code, " ", "")
	style := numberStyle{isDate: strings.ContainsAny(code, "dy")}
	if strings.HasPrefix(code, "0") && strings.Trim(code, "0#") == "" {
		style.digits = min(len(code), 20)
	}
	return style
}

// sheetScanner reads the rows of a worksheet (18.3.1).
type sheetScanner struct {
	*xlsxFile
	sheet        *sheet
	merges       []verticalMerge
	line, column int
	cells        []string

	// Of the current cell:
	text        richText
	kind, style string
	hasFormula  bool
}

func (f *xlsxFile) readSheet(s *sheet, part string) error {
	scanner := &sheetScanner{xlsxFile: f, sheet: s}
	if err := f.scan(part, scanner.visit); err != nil {
		return err
	}
	return f.fillMerges(s, scanner.merges)
}

func (s *sheetScanner) visit(token xml.Token) error {
	s.text.visit(token)
	if len(s.text.text) > maxTokenBytes {
		return errTooLarge()
	}
	switch e := token.(type) {
	case xml.StartElement:
		return s.start(e)
	case xml.EndElement:
		return s.end(e.Name.Local)
	}
	return nil
}

func (s *sheetScanner) start(e xml.StartElement) error {
	switch e.Name.Local {
	case "row":
		line, _ := strconv.ParseInt(attribute(e, "r"), 10, 32) // the attribute is optional
		s.line = max(s.line+1, int(line))
		s.column = -1
	case "c":
		s.column++
		if reference := attribute(e, "r"); reference != "" {
			s.column, _ = parseCellReference(reference)
		}
		s.kind, s.style = attribute(e, "t"), attribute(e, "s")
		s.hasFormula = false
		s.text.take()
	case "f":
		s.hasFormula = true
	case "mergeCell":
		from, to, _ := strings.Cut(attribute(e, "ref"), ":")
		column, firstLine := parseCellReference(from)
		if lastColumn, lastLine := parseCellReference(to); lastColumn == column && len(s.merges) < maxRows {
			s.merges = append(s.merges, verticalMerge{column, firstLine, lastLine})
		}
	}
	return nil
}

func (s *sheetScanner) end(element string) error {
	switch element {
	case "c":
		text, err := s.cellText(s.text.take())
		if err != nil || s.column < 0 {
			return cmp.Or(err, errBadReference)
		}
		s.cells, err = setCell(s.cells, s.column, text)
		return err
	case "row":
		cells := s.cells
		s.cells = nil
		return s.addRow(s.sheet, s.line, cells)
	}
	return nil
}

// parseCellReference turns "B7" into the column index 1 and the line 7. The index is -1 without letters.
func parseCellReference(reference string) (column, line int) {
	digits := strings.TrimLeft(reference, "ABCDEFGHIJKLMNOPQRSTUVWXYZ")
	for _, letter := range reference[:len(reference)-len(digits)] {
		column = min(column*26+int(letter-'A')+1, maxColumns+1)
	}
	number, _ := strconv.ParseInt(digits, 10, 32) // 0 matches no row
	return column - 1, int(number)
}

// uncomputedFormula stands for a formula whose result the file does not have, so that it is not read as an empty cell.
const uncomputedFormula = "=?"

func (s *sheetScanner) cellText(stored string) (string, error) {
	switch {
	case stored == "" && s.hasFormula && s.kind != "str":
		return uncomputedFormula, nil
	case stored == "":
		return "", nil
	case s.kind == "s":
		index, err := strconv.Atoi(stored)
		if err != nil || index < 0 || index >= len(s.sharedStrings) {
			return "", errBadReference
		}
		return s.sharedStrings[index], nil
	case s.kind == "b":
		return strconv.FormatBool(stored == "1"), nil
	case s.kind == "d":
		return formatTimestamp(stored), nil
	case s.kind != "" && s.kind != "n":
		return stored, nil
	}
	var style numberStyle
	if index, err := strconv.Atoi(cmp.Or(s.style, "0")); err == nil && index >= 0 && index < len(s.styles) {
		style = s.styles[index]
	}
	const lastSerial = 2958465 // 9999-12-31
	if days, err := strconv.ParseFloat(stored, 64); err == nil && style.isDate && days >= 1 && days <= lastSerial {
		moment := time.Unix(s.epoch.Unix()+int64(math.Round(days*24*60*60)), 0).UTC()
		return formatTimestamp(moment.Format(time.DateTime)), nil
	}
	number := formatNumber(stored)
	if isDigits(number) {
		number = strings.Repeat("0", max(0, style.digits-len(number))) + number
	}
	return number, nil
}

// formatTimestamp writes an ISO 8601 time with a space for the T, and without a time of midnight.
func formatTimestamp(iso string) string {
	return strings.TrimSuffix(strings.Replace(iso, "T", " ", 1), " 00:00:00")
}

func isDigits(text string) bool { return text != "" && strings.Trim(text, "0123456789") == "" }
