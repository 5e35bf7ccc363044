package table

import (
	"encoding/csv"
	"fmt"
	"io"
	"regexp"
	"slices"
	"strings"
	"sync"

	"grange/internal/lib/textfile"
)

// Dialect is a form of CSV.
type Dialect string

// The dialects. Excel reads a file without a byte order mark as Windows-1252, and takes the separator and the decimal
// mark from the system's language. A "sep=" line is no way out: Excel then ignores the byte order mark.
const (
	Plain   Dialect = ""   // for programs: commas, decimal points, LF, no byte order mark
	English Dialect = "en" // commas, decimal points, CRLF, a byte order mark
	French  Dialect = "fr" // semicolons, decimal commas, CRLF, a byte order mark
)

// Dialects are all of them.
var Dialects = []Dialect{Plain, English, French}

// A spreadsheet runs a cell that begins with one of formulaMarks, also behind blanks and quotes. Where a cell begins
// depends on the separator that the reader chooses, and quoting protects only against the one that we write.
const (
	cellStart    = `(^|[,;|\t\r\n])`
	formulaMarks = `(['"\v\f\p{Z}\p{Cf}]*[-=+@＝＋－＠])`
)

var (
	possibleFormula = sync.OnceValue(func() *regexp.Regexp { return regexp.MustCompile(cellStart + formulaMarks) })
	guardedFormula  = sync.OnceValue(func() *regexp.Regexp { return regexp.MustCompile(cellStart + `'` + formulaMarks) })
	plainNumber     = sync.OnceValue(func() *regexp.Regexp { return regexp.MustCompile(`^-?[0-9]+([.,][0-9]+)?$`) })
)

// Guard puts an apostrophe wherever a spreadsheet could begin a formula in a text. Parse takes them out again.
func Guard(text string) string { return possibleFormula().ReplaceAllString(text, "$1'$2") }

func unguard(text string) string {
	if !strings.Contains(text, "'") {
		return text
	}
	return guardedFormula().ReplaceAllString(text, "$1$2")
}

// Write writes CSV in which no cell is a formula. amountColumns are the indexes of the columns whose numbers get the
// dialect's decimal mark.
func Write(w io.Writer, dialect Dialect, rows [][]string, amountColumns ...int) error {
	if dialect != Plain {
		if _, err := io.WriteString(w, textfile.ByteOrderMark); err != nil {
			return fmt.Errorf("write table: %w", err)
		}
	}
	out := csv.NewWriter(w)
	out.UseCRLF = dialect != Plain
	if dialect == French {
		out.Comma = ';'
	}
	for _, row := range rows {
		cells := slices.Clone(row)
		for i, cell := range cells {
			if !plainNumber().MatchString(cell) {
				cells[i] = Guard(cell)
			} else if dialect == French && slices.Contains(amountColumns, i) {
				cells[i] = strings.Replace(cell, ".", ",", 1)
			}
		}
		if err := out.Write(cells); err != nil {
			return fmt.Errorf("write table: %w", err)
		}
	}
	out.Flush()
	return out.Error()
}
