package association

import (
	"bytes"
	"encoding/csv"
	"errors"
	"io"
	"regexp"
	"slices"
	"strings"
	"sync"
	"unicode/utf8"

	"golang.org/x/text/encoding/charmap"
	"golang.org/x/text/encoding/unicode"

	"grange/internal/lib/phrase"
)

// Bounds of a CSV file.
const (
	CSVMax      = 4 << 20 // bytes
	csvRowsMax  = 20_000
	csvCellsMax = 1000 // of a line
)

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

// AsText puts an apostrophe wherever a spreadsheet could begin a formula in a text. ReadTable takes them out again.
func AsText(text string) string { return possibleFormula().ReplaceAllString(text, "$1'$2") }

// Row is one of a CSV file, without blanks around its cells.
type Row struct {
	Line  int
	Cells []string
}

// Blame names the line in a refusal.
func (r Row) Blame(err error) error {
	if e, ok := phrase.AsRefusal(err); ok {
		return Refuse(phrase.New("affairs.line", r.Line, e.Phrase))
	}
	return err
}

// TextOf decodes a file in UTF-8, Windows-1252, or UTF-16 with a byte order mark.
func TextOf(data []byte) string {
	if decoded, err := unicode.UTF16(unicode.LittleEndian, unicode.ExpectBOM).NewDecoder().Bytes(data); err == nil &&
		len(data) > 1 {
		return string(decoded)
	}
	if data = bytes.TrimPrefix(data, []byte("\ufeff")); !utf8.Valid(data) {
		data, _ = charmap.Windows1252.NewDecoder().Bytes(data) // every byte means something
	}
	return string(data)
}

// separator is the most frequent one in the first line that has any: banks put a title above their tables.
func separator(text string) rune {
	const separators = ";\t,"
	line, _, _ := strings.Cut(text[max(0, strings.IndexAny(text, separators)):], "\n")
	return slices.MaxFunc([]rune(separators), func(a, b rune) int {
		return strings.Count(line, string(a)) - strings.Count(line, string(b))
	})
}

// ReadTable reads the rows that are not empty, as spreadsheets write them: UTF-8 or Windows-1252, with commas,
// semicolons or tabs.
func ReadTable(data []byte) (rows []Row, _ error) {
	if len(data) > CSVMax {
		return nil, Refuse(phrase.New("affairs.too-many"))
	}
	// Excel still offers line ends of CR alone.
	text := strings.NewReplacer("\r\n", "\n", "\r", "\n").Replace(TextOf(data))
	if strings.Contains(text, `="`) { // ="0012" keeps its zeros in a spreadsheet, and is no CSV
		text = regexp.MustCompile(`(?m)(^|;)=("[^";,\n]+")`).ReplaceAllString(text, "$1$2")
	}
	r := csv.NewReader(strings.NewReader(text))
	r.FieldsPerRecord, r.Comma = -1, separator(text)
	r.TrimLeadingSpace = r.Comma != '\t'
	for line := range strings.Lines(text) {
		if strings.Count(line, string(r.Comma)) > csvCellsMax {
			return nil, Refuse(phrase.New("affairs.too-many"))
		}
	}
	for len(rows) <= csvRowsMax {
		cells, err := r.Read()
		if e, broken := errors.AsType[*csv.ParseError](err); broken {
			return nil, Row{Line: e.StartLine}.Blame(Refuse(phrase.New("affairs.quotes")))
		} else if errors.Is(err, io.EOF) {
			return rows, nil
		} else if err != nil {
			return nil, err
		}
		for i, cell := range cells {
			cell = guardedFormula().ReplaceAllString(cell, "$1$2")
			cells[i] = strings.TrimSpace(cell)
		}
		if line, _ := r.FieldPos(0); strings.Join(cells, "") != "" {
			rows = append(rows, Row{line, cells})
		}
	}
	return nil, Refuse(phrase.New("affairs.too-many"))
}

// WriteTable writes CSV in which no cell is a formula: members choose their own names.
func WriteTable(w io.Writer, rows [][]string) error {
	for _, cells := range rows {
		for i, cell := range cells {
			if !plainNumber().MatchString(cell) {
				cells[i] = AsText(cell)
			}
		}
	}
	return csv.NewWriter(w).WriteAll(rows)
}
