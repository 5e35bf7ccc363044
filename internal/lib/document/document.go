// Package document reads the files that people write, for search and for previews.
//
// [Text] returns the words of plain text, Markdown, PDF, docx, odt, xlsx and ods. [Read] returns the structure of the
// last four and of CSV: headings, paragraphs, lists and tables, or sheets with cells as their author saw them.
//
// Any file may be given. A call takes at most 20 seconds and some tens of megabytes, and a panic becomes an error. A
// file beyond the limits gives its beginning; only one that gives nothing within them is ErrTooComplex.
package document

import (
	"context"
	"errors"
	"fmt"
	"io"
	"path"
	"slices"
	"strings"
	"time"
	"unicode/utf8"

	"grange/internal/lib/document/pdftext"
	"grange/internal/lib/panics"
)

// The faults of a file. Reading it again gives the same one.
var (
	ErrDamaged     = pdftext.ErrDamaged
	ErrEncrypted   = pdftext.ErrEncrypted
	ErrTooComplex  = pdftext.ErrTooComplex
	ErrUnsupported = errors.New("the file's format is not supported")
)

// IsUnreadable tells a fault of the file from a failure of its io.ReaderAt or its context, which may pass.
func IsUnreadable(err error) bool {
	return errors.Is(err, ErrDamaged) || errors.Is(err, ErrEncrypted) || errors.Is(err, ErrTooComplex) ||
		errors.Is(err, ErrUnsupported) || panics.Is(err)
}

const maxTime = 20 * time.Second

type fileFormat int

const (
	unknownFormat fileFormat = iota
	plainFormat
	csvFormat
	pdfFormat
	officeFormat // which of the four, the content says
)

func formatOf(name string) fileFormat {
	switch strings.ToLower(path.Ext(name)) {
	case ".txt", ".text", ".md", ".markdown", ".rst", ".org", ".tex", ".srt":
		return plainFormat
	case ".csv", ".tsv":
		return csvFormat
	case ".pdf":
		return pdfFormat
	case ".docx", ".docm", ".dotx", ".odt", ".ott", ".xlsx", ".xlsm", ".xltx", ".ods", ".ots":
		return officeFormat
	}
	return unknownFormat
}

// HasText reports whether Text reads files of this name.
func HasText(name string) bool { return formatOf(name) != unknownFormat }

// HasStructure reports whether Read reads files of this name.
func HasStructure(name string) bool {
	return formatOf(name) == officeFormat || formatOf(name) == csvFormat
}

// Text returns the first maxBytes of a file's text, as valid UTF-8. Paragraphs and rows are lines, and tabs separate
// cells. Hidden sheets, rows and columns are included. r is read in blocks of 256 KiB, by one goroutine.
func Text(ctx context.Context, name string, r io.ReaderAt, size int64, maxBytes int) (string, error) {
	maxBytes = max(0, maxBytes)
	var text string
	err := guard(ctx, r, size, maxTime, func(ctx context.Context, src *source) (found bool, err error) {
		switch formatOf(name) {
		case plainFormat, csvFormat:
			text, _, err = readPlain(src, maxBytes)
		case pdfFormat:
			text, err = pdftext.Extract(ctx, src, size, maxBytes)
		case officeFormat:
			b := newBuilder(Options{MaxBytes: maxBytes, includeHidden: true})
			err = readOffice(ctx, src, b)
			text = b.document.text()
		default:
			err = ErrUnsupported
		}
		return text != "", err
	})
	if err != nil {
		return "", err
	}
	return cutText(strings.ToValidUTF8(text, ""), maxBytes), nil
}

// Options say how much Read returns. A limit of 0 leaves only the package's own.
type Options struct {
	// MaxBytes bounds all text.
	MaxBytes int
	// MaxItems bounds the number of blocks and cells.
	MaxItems int
	// MaxRows and MaxColumns bound each sheet. Empty rows do not count.
	MaxRows, MaxColumns int
	// Language is "en" or "fr". An xlsx file leaves decimal marks, names of months and the default date to its reader.
	Language string
	// OnlySheet counts from 1. The other sheets then have only their names.
	OnlySheet int
	// Timeout bounds the time.
	Timeout time.Duration

	includeHidden bool
}

// Read returns the structure of a text document or a spreadsheet.
func Read(ctx context.Context, name string, r io.ReaderAt, size int64, o Options) (*Document, error) {
	b := newBuilder(o)
	err := guard(ctx, r, size, b.Timeout, func(ctx context.Context, src *source) (found bool, err error) {
		switch formatOf(name) {
		case csvFormat:
			err = readCSV(src, b)
		case officeFormat:
			err = readOffice(ctx, src, b)
		default:
			err = ErrUnsupported
		}
		b.document.Truncated = b.document.Truncated || err != nil
		return !b.document.IsEmpty(), err
	})
	if err != nil {
		return nil, err
	}
	return &b.document, nil
}

// guard runs a reader under the time limit, and decides what its error means. A limit is no error if the reader has
// found text before it. An empty file is an empty document.
func guard(
	ctx context.Context, r io.ReaderAt, size int64, timeout time.Duration,
	read func(context.Context, *source) (bool, error),
) error {
	if size <= 0 {
		return nil
	}
	limited, cancel := context.WithTimeout(ctx, timeout)
	defer cancel()
	src := &source{r: r, size: size, interrupted: limited.Err}
	found := false
	err := panics.Do("reading a document", func() (err error) {
		found, err = read(limited, src)
		return err
	})
	switch {
	case ctx.Err() != nil:
		return ctx.Err()
	case src.failure != nil:
		return fmt.Errorf("read document: %w", src.failure)
	case err == nil, errors.Is(err, errFull):
		return nil
	case errors.Is(err, ErrTooComplex), limited.Err() != nil:
		if found {
			return nil
		}
		return ErrTooComplex
	case IsUnreadable(err):
		return err
	}
	return fmt.Errorf("%w: %.200s", ErrDamaged, err.Error())
}

// cutText shortens a text without splitting a character.
func cutText(text string, maxBytes int) string {
	if len(text) <= maxBytes {
		return text
	}
	for maxBytes > 0 && !utf8.RuneStart(text[maxBytes]) {
		maxBytes--
	}
	return text[:maxBytes]
}

// Document is a text document, with Blocks, or a spreadsheet, with Sheets.
type Document struct {
	Blocks []Block
	// Notes are the footnotes, endnotes, headers and footers of a text document.
	Notes  []Block
	Sheets []Sheet
	// Truncated reports that a limit ended the reading.
	Truncated bool
	Omitted   Omissions
}

// Omissions say what a file has beyond its Document.
type Omissions struct {
	Pictures bool // or charts, or drawings
	Comments bool
	Hidden   bool // text, sheets, rows or columns
	Changes  bool // that are tracked; the text is as if they were accepted
	Formulas bool // whose result the file does not have; their cells show the formula
}

// BlockKind says what a Block is.
type BlockKind string

// The kinds of block.
const (
	Paragraph BlockKind = "paragraph"
	Heading   BlockKind = "heading"
	ListItem  BlockKind = "item"
	Table     BlockKind = "table"
)

// Block is a paragraph or a table.
type Block struct {
	Kind BlockKind
	// Level counts from 1, for a heading or a list item.
	Level int
	// Marker is the bullet or the number before the text.
	Marker string
	// Text can have tabs and line breaks.
	Text string
	Rows [][]TableCell
}

// TableCell is a cell in a text document. The cells that it covers are left out, as in HTML.
type TableCell struct {
	Blocks              []Block
	ColumnSpan, RowSpan int
}

// Sheet has the cells of a sheet that are not empty.
type Sheet struct {
	Name string
	Rows []SheetRow
	// MoreRows and MoreColumns report cells beyond the limits of the Options.
	MoreRows, MoreColumns bool
}

// SheetRow is a row. Its Number counts from 1.
type SheetRow struct {
	Number int
	Cells  []SheetCell
}

// SheetCell is a cell. Its Column counts from 0, and rises within a row.
type SheetCell struct {
	Column   int
	Text     string
	IsNumber bool // or a date
}

// IsEmpty reports whether there is nothing to show.
func (d *Document) IsEmpty() bool {
	hasRows := func(s Sheet) bool { return len(s.Rows) > 0 }
	return len(d.Blocks)+len(d.Notes) == 0 && !slices.ContainsFunc(d.Sheets, hasRows)
}

func (d *Document) text() string {
	var text strings.Builder
	writeBlocks(&text, d.Blocks, "\n")
	if len(d.Notes) > 0 {
		text.WriteString("\n")
		writeBlocks(&text, d.Notes, "\n")
	}
	for _, sheet := range d.Sheets {
		if len(sheet.Rows) > 0 {
			text.WriteString("\n" + sheet.Name)
		}
		for _, row := range sheet.Rows {
			separator := "\n"
			for _, cell := range row.Cells {
				text.WriteString(separator + cell.Text)
				separator = "\t"
			}
		}
	}
	return strings.TrimSpace(text.String())
}

func writeBlocks(text *strings.Builder, blocks []Block, separator string) {
	for i, block := range blocks {
		if i > 0 {
			text.WriteString(separator)
		}
		if block.Marker != "" && block.Marker != bullet {
			text.WriteString(block.Marker + " ")
		}
		text.WriteString(block.Text)
		for r, row := range block.Rows {
			if r > 0 {
				text.WriteString(separator)
			}
			for c, cell := range row {
				if c > 0 {
					text.WriteString("\t")
				}
				writeBlocks(text, cell.Blocks, " ")
			}
		}
	}
}
