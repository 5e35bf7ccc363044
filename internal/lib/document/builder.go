package document

import (
	"errors"
	"strings"
)

// The package's own limits.
const (
	maxTextBytes = 4 << 20
	maxItems     = 200_000
	maxColumns   = 16_384 // as in Excel and LibreOffice
	maxSheets    = 256
	maxStyles    = 1 << 16 // also bounds lists, number formats and relationships
	maxNameBytes = 256     // of a style, a sheet or a number format
	maxSpan      = 1000
)

// errFull ends a reader that has found as much as was asked for.
var errFull = errors.New("document: limit reached")

// builder collects a Document within its limits.
type builder struct {
	Options
	document     Document
	bytes, items int
}

func within[T ~int | ~int64](chosen, own T) T {
	if chosen <= 0 {
		return own
	}
	return min(chosen, own)
}

func newBuilder(o Options) *builder {
	o.Timeout = within(o.Timeout, maxTime)
	o.MaxBytes = within(o.MaxBytes, maxTextBytes)
	o.MaxItems = within(o.MaxItems, maxItems)
	o.MaxRows = within(o.MaxRows, maxItems)
	o.MaxColumns = within(o.MaxColumns, maxColumns)
	return &builder{Options: o}
}

// count accounts for blocks or cells, and returns errFull once they are too many.
func (b *builder) count(items, bytes int) error {
	b.items += items
	b.bytes += bytes
	if b.items > b.MaxItems || b.bytes > b.MaxBytes {
		return errFull
	}
	return nil
}

// write appends as much to a paragraph as the limit allows.
func (b *builder) write(paragraph *strings.Builder, text string) error {
	paragraph.WriteString(cutText(text, max(0, b.MaxBytes-b.bytes)))
	return b.count(0, len(text))
}

// addParagraph appends a block with a text, unless that is blank.
func (b *builder) addParagraph(to *[]Block, block Block, text string) error {
	block.Text = strings.TrimSpace(text)
	if block.Text == "" && (block.Marker == "" || block.Marker == bullet) {
		return nil
	}
	*to = append(*to, block)
	return b.count(1, len(block.Marker))
}

// hides reports whether something is left out because its author has hidden it.
func (b *builder) hides(isHidden bool) bool {
	if !isHidden || b.includeHidden {
		return false
	}
	b.document.Omitted.Hidden = true
	return true
}

// addSheet returns a sheet that is valid until the next call.
func (b *builder) addSheet(name string) (*Sheet, error) {
	if len(b.document.Sheets) == maxSheets {
		return nil, errFull
	}
	b.document.Sheets = append(b.document.Sheets, Sheet{Name: strings.Clone(cutText(name, maxNameBytes))})
	return &b.document.Sheets[len(b.document.Sheets)-1], nil
}

// skipsSheet reports whether the cells of the last added sheet are not wanted.
func (b *builder) skipsSheet() bool { return b.OnlySheet > 0 && b.OnlySheet != len(b.document.Sheets) }

// endOfSheet lets the sheets after a chosen one be listed when that one has used up the limits.
func (b *builder) endOfSheet(err error) error {
	if b.OnlySheet > 0 && errors.Is(err, errFull) {
		b.document.Truncated = true
		return nil
	}
	return err
}

// appendCell appends a cell to those of a row, unless it is blank, out of order or too far right.
func (b *builder) appendCell(sheet *Sheet, cells []SheetCell, cell SheetCell) []SheetCell {
	cell.Text = strings.TrimSpace(cell.Text)
	switch {
	case cell.Text == "", cell.Column < 0, len(cells) > 0 && cell.Column <= cells[len(cells)-1].Column:
		return cells
	case cell.Column >= b.MaxColumns:
		sheet.MoreColumns = true
		return cells
	}
	return append(cells, cell)
}

// addRow appends a row that is not empty. It sets MoreRows instead if the sheet is full.
func (b *builder) addRow(sheet *Sheet, number int, cells []SheetCell) (err error) {
	if len(cells) == 0 {
		return nil
	}
	if len(sheet.Rows) == b.MaxRows {
		sheet.MoreRows = true
		return nil
	}
	kept := 0
	for ; kept < len(cells) && err == nil; kept++ {
		err = b.count(1, len(cells[kept].Text))
	}
	sheet.Rows = append(sheet.Rows, SheetRow{Number: number, Cells: cells[:kept]})
	return err
}

// rowBytes bounds the cells of a row that is still being read.
type rowBytes int

func (r *rowBytes) add(text string) error {
	*r += rowBytes(len(text))
	if *r > maxTextBytes {
		return ErrTooComplex
	}
	return nil
}
