// Package pdf writes plain documents on A4 paper: headings, paragraphs and tables of figures.
//
// The same input gives the same bytes, so a document can be made again instead of stored. The Go fonts are embedded.
// They cover the Latin, Greek and Cyrillic alphabets; any other character is printed as an empty box.
package pdf

import (
	"bytes"
	"fmt"
	"io"
	"strings"
	"time"
	"unicode"

	"codeberg.org/go-pdf/fpdf"
	"golang.org/x/image/font/gofont/gobold"
	"golang.org/x/image/font/gofont/goregular"
	"golang.org/x/text/unicode/norm"
)

// Lengths are in millimetres, sizes of fonts in points.
const (
	margin     = 20.0
	width      = 210 - 2*margin
	bottom     = 297 - margin
	lineHeight = 5.5
	cellGap    = 4.0
	textSize   = 10.0

	font = "go"
	bold = "B"
)

// Document is a PDF file that is being put together. It is not safe for concurrent use.
type Document struct{ f *fpdf.Fpdf }

// Row is a row of a table. Its first cell is wide, the others are aligned to the right.
type Row struct {
	Cells  []string
	Strong bool // in bold: a head or a total
}

// New begins a document, and prints the title at the top of its first page.
func New(title string, made time.Time) *Document {
	f := fpdf.New("P", "mm", "A4", "")
	f.SetCatalogSort(true)
	f.SetCreationDate(made.UTC())
	f.SetModificationDate(made.UTC())
	f.SetTitle(printable(title), true)
	// The library pads tables of the font in place, so each document needs its own copy.
	f.AddUTF8FontFromBytes(font, "", bytes.Clone(goregular.TTF))
	f.AddUTF8FontFromBytes(font, bold, bytes.Clone(gobold.TTF))
	f.SetMargins(margin, margin, margin)
	f.SetCellMargin(0)
	f.SetAutoPageBreak(true, margin)
	f.SetDrawColor(200, 200, 200)
	f.SetFooterFunc(func() {
		f.SetY(bottom + lineHeight)
		f.SetFont(font, "", 8)
		f.CellFormat(width, lineHeight, fmt.Sprint(f.PageNo()), "", 0, "C", false, 0, "")
	})
	f.AddPage()
	d := &Document{f}
	d.paragraph(title, bold, 17)
	return d
}

// Heading begins a section. It never stands alone at the end of a page.
func (d *Document) Heading(text string) {
	d.f.Ln(lineHeight / 2)
	d.keepTogether(4)
	d.paragraph(text, bold, 12)
}

// Text adds a paragraph. Long lines are wrapped, and line breaks are kept.
func (d *Document) Text(text string) { d.paragraph(text, "", textSize) }

func (d *Document) paragraph(text, style string, size float64) {
	d.f.SetFont(font, style, size)
	d.f.MultiCell(width, lineHeight*size/textSize, printable(text), "", "L", false)
	d.f.Ln(lineHeight / 2)
}

// Table adds a table over the width of the page. A cell that is too long for its column is wrapped.
func (d *Document) Table(rows ...Row) {
	widths := d.columns(rows)
	for _, row := range rows {
		d.f.SetFont(font, "", textSize)
		if row.Strong {
			d.f.SetFontStyle(bold)
		}
		cells, height := make([][]string, len(row.Cells)), 1
		for i, cell := range row.Cells {
			cells[i] = d.f.SplitText(printable(cell), widths[i]-cellGap/2)
			height = max(height, len(cells[i]))
		}
		d.keepTogether(height)
		for line := range height {
			align := "L"
			for i, lines := range cells {
				text := ""
				if line < len(lines) {
					text = lines[line]
				}
				d.f.CellFormat(widths[i], lineHeight, text, "", 0, align, false, 0, "")
				align = "R"
			}
			d.f.Ln(lineHeight)
		}
		d.f.Line(margin, d.f.GetY(), margin+width, d.f.GetY())
	}
	d.f.Ln(lineHeight / 2)
}

// columns returns the width of each column. The first gets what the others leave, and a quarter of the page at least.
func (d *Document) columns(rows []Row) []float64 {
	d.f.SetFont(font, bold, textSize)
	widths := []float64{width}
	for _, row := range rows {
		for i := 1; i < len(row.Cells); i++ {
			if i == len(widths) {
				widths = append(widths, 0)
			}
			widths[i] = max(widths[i], min(width/2, d.f.GetStringWidth(printable(row.Cells[i]))+cellGap))
		}
	}
	wanted := 0.0
	for _, w := range widths[1:] {
		wanted += w
	}
	for i := 1; i < len(widths); i++ {
		widths[i] *= min(1, width*3/4/wanted)
		widths[0] -= widths[i]
	}
	return widths
}

// keepTogether begins a new page if this one has no room for so many lines.
func (d *Document) keepTogether(lines int) {
	if d.f.GetY()+float64(lines)*lineHeight > bottom {
		d.f.AddPage()
	}
}

// Write ends the document and writes it. Nothing can be added afterwards.
func (d *Document) Write(w io.Writer) error {
	if err := d.f.Output(w); err != nil {
		return fmt.Errorf("write PDF: %w", err)
	}
	return nil
}

// printable leaves what the library can print: it knows neither combining accents nor characters beyond 16 bits.
func printable(text string) string {
	return strings.Map(func(r rune) rune {
		switch {
		case r == '\n':
			return r
		case r == '\r':
			return -1
		case unicode.IsSpace(r) || unicode.IsControl(r):
			return ' '
		case r >= unicode.ReplacementChar:
			return '□'
		}
		return r
	}, norm.NFC.String(text))
}
