package table

import (
	"bytes"
	"fmt"
	"strings"
	"unicode"

	"golang.org/x/text/unicode/norm"

	"grange/internal/lib/phrase"
)

// MaxBytes is the size of the largest file that is read.
const MaxBytes = 4 << 20

const (
	maxRows      = 25_000 // of a sheet, without empty rows
	maxColumns   = 1000
	maxSheets    = 100
	maxCells     = 1_000_000 // of all sheets, with the empty cells inside rows
	maxTextBytes = 16 << 20  // of all cells, after shared strings and repeated cells are expanded
)

// Row is a row that has some text.
type Row struct {
	// Line counts from 1, as the editor or the spreadsheet shows it.
	Line int
	// Cells have no surrounding spaces. A workbook's date is "2026-03-05" or "2026-03-05 18:23:00", and its number has a
	// decimal point.
	Cells []string
}

// Cell returns the cell with an index from 0, or "" if the row has no such cell.
func (r Row) Cell(index int) string {
	if index < 0 || index >= len(r.Cells) {
		return ""
	}
	return r.Cells[index]
}

// Text joins the cells that are not empty.
func (r Row) Text() string { return strings.Join(r.filled(), " ") }

func (r Row) filled() (cells []string) {
	for _, cell := range r.Cells {
		if cell != "" {
			cells = append(cells, cell)
		}
	}
	return cells
}

// AtLine adds a line number to a refusal. It returns other errors, and nil, unchanged.
func AtLine(line int, err error) error {
	if e, ok := phrase.AsRefusal(err); ok {
		return refuse(linePhrase(line, e.Phrase))
	}
	return err
}

func linePhrase(line int, what phrase.Phrase) phrase.Phrase {
	return phrase.New("table.line", line, what)
}

func refuse(why phrase.Phrase) error { return &phrase.Error{Phrase: why} }

// excerpt shortens a text of the file for a message, and puts it on one line.
func excerpt(text string) string {
	return strings.Join(strings.FieldsFunc(fmt.Sprintf("%.60s", text), isBlank), " ")
}

func isBlank(r rune) bool { return unicode.IsSpace(r) || unicode.IsControl(r) }

type sheet struct {
	name   string
	hidden bool
	rows   []Row
}

// IsWorkbook reports whether a file is a ZIP archive or an OLE container, as spreadsheets' own formats are.
func IsWorkbook(data []byte) bool {
	return bytes.HasPrefix(data, []byte("PK\x03\x04")) || bytes.HasPrefix(data, []byte(oleSignature))
}

// cellBudget counts what the sheets of one file hold.
type cellBudget struct{ cells, textBytes int }

func errTooLarge() error {
	return refuse(phrase.New("table.too-large", maxRows, maxColumns, maxCells))
}

// addRow appends a row to a sheet, unless all of its cells are empty. It keeps and changes cells.
func (b *cellBudget) addRow(s *sheet, line int, cells []string) error {
	size := 0
	for _, cell := range cells {
		size += len(cell)
	}
	if size == 0 {
		return nil
	}
	b.cells += len(cells)
	b.textBytes += size
	if b.cells > maxCells || b.textBytes > maxTextBytes || len(s.rows) >= maxRows {
		return errTooLarge()
	}
	empty := true
	for i, cell := range cells {
		cells[i] = norm.NFC.String(strings.TrimFunc(cell, isPadding))
		empty = empty && cells[i] == ""
	}
	if !empty {
		s.rows = append(s.rows, Row{Line: line, Cells: cells})
	}
	return nil
}

// isPadding includes the invisible characters that come along when text is pasted from a web page.
func isPadding(r rune) bool {
	return unicode.IsSpace(r) || r == '\ufeff' || r == '\u200b' || r == '\u200e' || r == '\u202a' || r == '\u202c'
}

// Normalize returns the form in which headings and words are compared: lower case without accents, with one space in
// place of whatever is no letter or digit. "Date d’entrée" becomes "date d entree".
func Normalize(text string) string {
	isGap := func(r rune) bool { return !unicode.IsLetter(r) && !unicode.IsDigit(r) }
	return strings.Join(strings.FieldsFunc(phrase.Fold(text), isGap), " ")
}

// InList reports whether a comma-separated list has a text.
func InList(text, list string) bool { return listIndex(text, list) >= 0 }

func listIndex(text, list string) int {
	index := 0
	for entry := range strings.SplitSeq(list, ",") {
		if entry == text && text != "" {
			return index
		}
		index++
	}
	return -1
}

// HasWord reports whether a normalized text contains an entry of a comma-separated list as whole words.
func HasWord(normalized, list string) bool {
	padded := " " + normalized + " "
	for entry := range strings.SplitSeq(list, ",") {
		if strings.Contains(padded, " "+entry+" ") {
			return true
		}
	}
	return false
}

// StartsWithWord reports whether a normalized text begins with an entry of a comma-separated list as whole words.
func StartsWithWord(normalized, list string) bool {
	for entry := range strings.SplitSeq(list, ",") {
		if rest, ok := strings.CutPrefix(normalized, entry); ok && (rest == "" || rest[0] == ' ') {
			return true
		}
	}
	return false
}
