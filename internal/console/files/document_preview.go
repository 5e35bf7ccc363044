package files

// This file shows text documents and spreadsheets on the page of their file. Only their text gets there, through the
// template's escaping.

import (
	"context"
	"errors"
	"fmt"
	"io"
	"slices"
	"strconv"
	"strings"
	"time"

	"grange/internal/lib/document"
	"grange/internal/store"
)

const (
	maxPreviewRows    = 1000
	maxPreviewColumns = 100
	maxPreviewItems   = 20_000
	maxPreviewBytes   = 512 << 10
	// previewTimeout bounds the wait for another preview, and then the reading.
	previewTimeout = 4 * time.Second
)

// documentPreview is a text document, or one sheet of a spreadsheet.
type documentPreview struct {
	Text, Notes []textBlock

	Tabs    []sheetTab
	Columns []string // the letters of those that are not empty
	Rows    []gridRow

	Truncated, MoreRows, MoreColumns bool
	Omitted                          document.Omissions
}

// textBlock is a list, a table, a heading or a paragraph.
type textBlock struct {
	Items   []document.Block
	Rows    [][]textCell
	Heading int // its level
	Text    string
}

type textCell struct {
	Blocks              []textBlock
	ColumnSpan, RowSpan int
}

type sheetTab struct {
	Name, Number string
	IsShown      bool
}

type gridRow struct {
	Number int
	Cells  []gridCell
}

type gridCell struct {
	Text     string
	IsNumber bool
	Span     int
}

// addDocument sets the page's Document, or else its Unreadable.
func (c *request) addDocument(p *filePage, o *store.Object) error {
	const bytesPerFileByte = 100 // for a well-compressed file, its text, and the page
	if err := c.Budget.Take(int(min(o.Size*bytesPerFileByte, 4*maxPreviewBytes))); err != nil {
		return err
	}
	waiting, cancel := context.WithTimeout(c.Ctx, previewTimeout)
	defer cancel()
	if c.app.documentReaders.Acquire(waiting, 1) != nil {
		p.Unreadable = c.Language.Say("document.busy")
		return c.Ctx.Err()
	}
	defer c.app.documentReaders.Release(1)
	sheet, _ := strconv.Atoi(c.Param("sheet"))
	sheet = max(sheet, 1)
	d, err := document.Read(c.Ctx, p.Path, objectReader{c, o}, o.Size, document.Options{
		MaxBytes: maxPreviewBytes, MaxItems: maxPreviewItems, MaxRows: maxPreviewRows, MaxColumns: maxPreviewColumns,
		OnlySheet: sheet, Language: c.Language.Code, Timeout: previewTimeout,
	})
	switch {
	case err == nil:
		p.Document = layOutDocument(d, sheet)
	case errors.Is(err, document.ErrEncrypted):
		p.Unreadable = c.Language.Say("document.encrypted")
	case errors.Is(err, document.ErrTooComplex):
		p.Unreadable = c.Language.Say("document.too-large")
	case errors.Is(err, document.ErrDamaged):
		p.Unreadable = c.Language.Say("document.damaged")
	case !document.IsUnreadable(err):
		return err
	}
	return nil
}

// objectReader reads parts of a file for a request.
type objectReader struct {
	request *request
	object  *store.Object
}

// ReadAt implements io.ReaderAt, for ranges within the file.
func (r objectReader) ReadAt(p []byte, offset int64) (int, error) {
	body, err := r.object.Open(r.request.Ctx, offset, int64(len(p)))
	if err != nil {
		return 0, fmt.Errorf("open a document: %w", err)
	}
	defer body.Close()
	return io.ReadFull(body, p)
}

func layOutDocument(d *document.Document, shownSheet int) *documentPreview {
	p := &documentPreview{
		Text: layOutText(d.Blocks), Notes: layOutText(d.Notes), Truncated: d.Truncated, Omitted: d.Omitted,
	}
	for i, sheet := range d.Sheets {
		p.Tabs = append(p.Tabs, sheetTab{Name: sheet.Name, Number: strconv.Itoa(i + 1), IsShown: i+1 == shownSheet})
		if i+1 == shownSheet {
			p.Columns, p.Rows = layOutSheet(sheet)
			p.MoreRows, p.MoreColumns = sheet.MoreRows, sheet.MoreColumns
		}
	}
	return p
}

// LastColumn has the letters of the last column that can be shown.
func (*documentPreview) LastColumn() string { return document.ColumnName(maxPreviewColumns - 1) }

// layOutText joins neighbouring list items to lists.
func layOutText(blocks []document.Block) (all []textBlock) {
	const maxIndents = 4
	for _, b := range blocks {
		if b.Kind == document.ListItem {
			if len(all) == 0 || all[len(all)-1].Items == nil {
				all = append(all, textBlock{})
			}
			b.Level = min(b.Level, maxIndents)
			all[len(all)-1].Items = append(all[len(all)-1].Items, b)
			continue
		}
		block := textBlock{Heading: b.Level, Text: strings.TrimSpace(b.Marker + " " + b.Text)}
		for _, row := range b.Rows {
			cells := make([]textCell, len(row))
			for i, cell := range row {
				cells[i] = textCell{layOutText(cell.Blocks), cell.ColumnSpan, cell.RowSpan}
			}
			block.Rows = append(block.Rows, cells)
		}
		all = append(all, block)
	}
	return all
}

// layOutSheet leaves out empty columns. A text runs on over the empty cells to its right, as in a spreadsheet, so that
// a title does not widen its column.
func layOutSheet(sheet document.Sheet) (letters []string, rows []gridRow) {
	var used []int
	for _, row := range sheet.Rows {
		for _, cell := range row.Cells {
			if i, found := slices.BinarySearch(used, cell.Column); !found {
				used = slices.Insert(used, i, cell.Column)
			}
		}
	}
	for _, column := range used {
		letters = append(letters, document.ColumnName(column))
	}
	for _, row := range sheet.Rows {
		var cells []gridCell
		next := 0
		skipTo := func(index int) {
			switch last := len(cells) - 1; {
			case index == next:
			case last >= 0 && !cells[last].IsNumber:
				cells[last].Span += index - next
			default:
				cells = append(cells, gridCell{Span: index - next})
			}
		}
		for _, cell := range row.Cells {
			index, _ := slices.BinarySearch(used, cell.Column)
			skipTo(index)
			cells = append(cells, gridCell{Text: cell.Text, IsNumber: cell.IsNumber, Span: 1})
			next = index + 1
		}
		skipTo(len(used))
		rows = append(rows, gridRow{Number: row.Number, Cells: cells})
	}
	return letters, rows
}
