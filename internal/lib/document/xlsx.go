package document

import (
	"cmp"
	"errors"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"sync"
	"time"
)

// The shared strings of a workbook are read up to these limits. Writers store them in the order of their first use.
const (
	maxSharedStrings     = 500_000
	maxSharedStringBytes = 8 << 20
)

// errPartFull ends the reading of one part.
var errPartFull = errors.New("document: enough of this part")

// xlsxReader reads SpreadsheetML. The sections cited are those of ECMA-376, part 1.
type xlsxReader struct {
	*builder
	formatter   numberFormatter
	strings     []string
	moreStrings bool     // than the limits allow
	formats     []string // the format code of each cell style
}

// readXLSX reads the workbook part, whose root element x is in.
func readXLSX(x *xmlReader, related []relationship, b *builder) error {
	r := &xlsxReader{builder: b, formatter: numberFormatter{locale: localeOf(b.Language)}}
	type listedSheet struct{ id, name string }
	var sheets []listedSheet
	err := x.descendants(func(e element) {
		if e.name == "workbookPr" && e.isTrue("date1904") {
			r.formatter.from1904 = true
		}
		if e.name == "sheet" && len(sheets) <= maxSheets && !b.hides(cmp.Or(e.attribute("state"), "visible") != "visible") {
			sheets = append(sheets, listedSheet{e.key("id"), e.key("name")})
		}
	})
	if err != nil {
		return err
	}
	if err := r.readStyles(x.archive, targetOf(related, "styles")); err != nil {
		return err
	}
	if err := r.readSharedStrings(x.archive, targetOf(related, "sharedStrings")); err != nil {
		return err
	}
	for _, sheet := range sheets {
		i := slices.IndexFunc(related, func(part relationship) bool { return part.id == sheet.id })
		if i < 0 {
			return errors.New("a sheet is missing")
		}
		if err := r.readSheet(x.archive, sheet.name, related[i].target); err != nil {
			return err
		}
	}
	return nil
}

func (r *xlsxReader) readStyles(a *archive, part string) error {
	custom := map[int]string{}
	return a.readChildren(part, func(x *xmlReader, list element) error {
		return x.children(func(e element) error {
			id := e.number("numFmtId", 0)
			switch {
			case list.name == "numFmts" && len(custom) < maxLists:
				custom[id] = e.key("formatCode")
			case list.name == "cellXfs" && len(r.formats) < maxStyles:
				r.formats = append(r.formats, cmp.Or(custom[id], r.formatter.builtIn(id)))
			}
			return nil
		})
	})
}

func (r *xlsxReader) readSharedStrings(a *archive, part string) error {
	size := 0
	err := a.readChildren(part, func(x *xmlReader, e element) error {
		if len(r.strings) == maxSharedStrings || size > maxSharedStringBytes || a.xmlBytes > maxXMLBytes/2 {
			r.moreStrings = true
			return errPartFull
		}
		if e.name != "si" {
			return nil
		}
		text, err := readRichText(x)
		r.strings = append(r.strings, text)
		size += len(text)
		return err
	})
	if errors.Is(err, errPartFull) {
		return nil
	}
	return err
}

// readRichText returns the text of a string (18.4.8), without its phonetic reading.
func readRichText(x *xmlReader) (string, error) {
	var all strings.Builder
	var visit func(element) error
	visit = func(e element) error {
		switch {
		case all.Len() > maxTokenBytes:
			return ErrTooComplex
		case e.name == "r":
			return x.children(visit)
		case e.name == "t":
			text, err := x.text()
			all.WriteString(text)
			return err
		}
		return nil
	}
	err := x.children(visit)
	return unescapeString(all.String()), err
}

var escapedCharacter = sync.OnceValue(func() *regexp.Regexp { return regexp.MustCompile(`_x[0-9A-Fa-f]{4}_`) })

// unescapeString follows 22.9.2.19.
func unescapeString(text string) string {
	if !strings.Contains(text, "_x") {
		return text
	}
	return escapedCharacter().ReplaceAllStringFunc(text, func(escape string) string {
		code, _ := strconv.ParseUint(escape[2:6], 16, 16) // the pattern has checked the digits
		if code < ' ' && code != '\n' && code != '\t' {
			return ""
		}
		return string(rune(code))
	})
}

// xlsxSheet is a worksheet that is being read (18.3.1).
type xlsxSheet struct {
	*Sheet
	hiddenColumns [maxColumns]bool
	columns, row  int // the last that were declared, and read
}

func (r *xlsxReader) readSheet(a *archive, name, part string) error {
	sheet, err := r.addSheet(name)
	if err != nil || r.skipsSheet() {
		return err
	}
	related, err := a.relationships(part)
	if err != nil {
		return err
	}
	omitted := &r.document.Omitted
	omitted.Pictures = omitted.Pictures || targetOf(related, "drawing") != ""
	omitted.Comments = omitted.Comments || targetOf(related, "comments") != ""
	s := &xlsxSheet{Sheet: sheet}
	err = a.read(part, func(x *xmlReader, _ element) error {
		return x.children(func(list element) error {
			return x.children(func(e element) error {
				switch {
				case list.name == "cols" && e.isTrue("hidden"):
					s.columns = max(s.columns, e.number("min", 1)-1)
					for ; s.columns < min(e.number("max", 0), maxColumns); s.columns++ {
						s.hiddenColumns[s.columns] = true
					}
				case list.name == "sheetData":
					return r.readRow(x, e, s)
				}
				return nil
			})
		})
	})
	if errors.Is(err, errPartFull) {
		return nil
	}
	return r.endOfSheet(err)
}

func (r *xlsxReader) readRow(x *xmlReader, row element, s *xlsxSheet) error {
	s.row = max(s.row+1, row.number("r", 0))
	var cells []SheetCell
	var size rowBytes
	column := -1
	err := x.children(func(e element) error {
		column = columnOf(e.attribute("r"), column+1)
		if e.name != "c" || column >= maxColumns {
			return nil
		}
		cell, err := r.readCell(x, e)
		if err != nil || cell.Text == "" || r.hides(s.hiddenColumns[column] || row.isTrue("hidden")) {
			return err
		}
		cell.Column = column
		cells = r.appendCell(s.Sheet, cells, cell)
		return size.add(cell.Text)
	})
	err = cmp.Or(err, r.addRow(s.Sheet, s.row, cells))
	if err == nil && s.MoreRows {
		return errPartFull
	}
	return err
}

// columnOf turns "B7" into 1. It returns fallback for a reference without letters.
func columnOf(reference string, fallback int) int {
	column := 0
	for i := 0; i < len(reference) && 'A' <= reference[i] && reference[i] <= 'Z'; i++ {
		column = min(column*26+int(reference[i]-'A')+1, maxColumns+1)
	}
	if column == 0 {
		return fallback
	}
	return column - 1
}

// ColumnName returns the letters of a column, which counts from 0.
func ColumnName(column int) (name string) {
	for ; column >= 0; column = column/26 - 1 {
		name = string(rune('A'+column%26)) + name
	}
	return name
}

func (r *xlsxReader) readCell(x *xmlReader, c element) (SheetCell, error) {
	var value, formula string
	hasFormula := false
	err := x.children(func(e element) (err error) {
		switch e.name {
		case "v":
			value, err = x.text()
		case "is":
			value, err = readRichText(x)
		case "f":
			hasFormula = true
			formula, err = x.text()
		}
		return err
	})
	if err != nil {
		return SheetCell{}, err
	}
	var code string
	if style := c.number("s", 0); style < len(r.formats) {
		code = r.formats[style]
	}
	switch kind := cmp.Or(c.attribute("t"), "n"); {
	case value == "" && hasFormula && kind != "str":
		r.document.Omitted.Formulas = true
		return SheetCell{Text: "=" + formula}, nil
	case value == "":
	case kind == "s":
		return r.sharedString(value)
	case kind == "b" && value == "1":
		value = r.formatter.yes
	case kind == "b":
		value = r.formatter.no
	case kind == "str":
		value = unescapeString(value)
	case kind == "d":
		return SheetCell{Text: r.formatTimestamp(value, code), IsNumber: true}, nil
	case kind == "n":
		if number, err := strconv.ParseFloat(strings.TrimSpace(value), 64); err == nil {
			return SheetCell{Text: r.formatter.format(number, code), IsNumber: true}, nil
		}
	}
	return SheetCell{Text: value}, nil
}

func (r *xlsxReader) sharedString(reference string) (SheetCell, error) {
	index, err := strconv.Atoi(strings.TrimSpace(reference))
	switch {
	case err == nil && 0 <= index && index < len(r.strings):
		return SheetCell{Text: r.strings[index]}, nil
	case r.moreStrings:
		r.document.Truncated = true
		return SheetCell{Text: "…"}, nil
	}
	return SheetCell{}, errors.New("a cell names a missing string")
}

// formatTimestamp formats a date in ISO 8601, as the strict form of xlsx stores them.
func (r *xlsxReader) formatTimestamp(iso, code string) string {
	for _, layout := range []string{"2006-01-02T15:04:05", time.DateOnly} {
		if t, err := time.Parse(layout, strings.TrimSuffix(iso, "Z")); err == nil && code != "" {
			seconds := float64(t.Unix()-r.formatter.epoch().Unix()) + float64(t.Nanosecond())/1e9
			return r.formatter.format(seconds/secondsPerDay, code)
		}
	}
	return iso
}
