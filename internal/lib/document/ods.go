package document

import (
	"cmp"
	"strings"
)

// maxRowNumber keeps sums of repeated rows from overflowing.
const maxRowNumber = 1 << 30

// odsSheet is a sheet that is being read (9.1).
type odsSheet struct {
	*Sheet
	hiddenColumns [maxColumns]bool
	columns, rows int // that were declared, and read
}

func (r *odfReader) readSheets(x *xmlReader) error {
	return x.children(func(e element) error {
		if e.name != "table" || r.hides(r.hidden[e.key("style-name")]) {
			return nil
		}
		sheet, err := r.addSheet(e.attribute("name"))
		if err != nil || r.skipsSheet() {
			return err
		}
		return r.endOfSheet(r.readRows(x, &odsSheet{Sheet: sheet}))
	})
}

func isCollapsed(e element) bool {
	return e.attribute("visibility") == "collapse" || e.attribute("visibility") == "filter"
}

func (r *odfReader) readRows(x *xmlReader, s *odsSheet) error {
	return x.children(func(e element) error {
		switch {
		case s.MoreRows:
			return nil
		case e.name == "table-column":
			for end := min(s.columns+e.number("number-columns-repeated", 1), maxColumns); s.columns < end; s.columns++ {
				s.hiddenColumns[s.columns] = isCollapsed(e)
			}
			return nil
		case e.name == "table-row":
			return r.readRow(x, e, s)
		case e.name == "shapes":
			r.document.Omitted.Pictures = true
			return nil
		}
		return r.readRows(x, s)
	})
}

func (r *odfReader) readRow(x *xmlReader, row element, s *odsSheet) error {
	var cells []SheetCell
	var size rowBytes
	column := 0
	err := x.children(func(e element) error {
		first := column
		column = min(column+max(1, e.number("number-columns-repeated", 1)), maxColumns)
		if e.name != "table-cell" {
			return nil
		}
		cell, err := r.readCell(x, e)
		for cell.Column = first; err == nil && cell.Text != "" && cell.Column < column; cell.Column++ {
			if !r.hides(s.hiddenColumns[cell.Column] || isCollapsed(row)) {
				cells = r.appendCell(s.Sheet, cells, cell)
			}
			if cell.Column >= r.MaxColumns || isCollapsed(row) && !r.includeHidden {
				break
			}
			err = size.add(cell.Text)
		}
		return cmp.Or(err, x.archive.interrupted())
	})
	first := s.rows + 1
	s.rows = min(s.rows+max(1, row.number("number-rows-repeated", 1)), maxRowNumber)
	for number := first; len(cells) > 0 && number <= s.rows && !s.MoreRows; number++ {
		if full := r.addRow(s.Sheet, number, cells); full != nil || err != nil {
			return cmp.Or(err, full)
		}
	}
	return err
}

// readCell returns the text that the cell's author saw, which the file keeps beside the value.
func (r *odfReader) readCell(x *xmlReader, e element) (SheetCell, error) {
	p := &odfParagraph{write: func(to *strings.Builder, text string) error {
		to.WriteString(text)
		if to.Len() > maxTokenBytes {
			return ErrTooComplex
		}
		return nil
	}}
	hasParagraph := false
	err := x.children(func(child element) error {
		if child.name != "p" && child.name != "h" {
			r.document.Omitted.Pictures = r.document.Omitted.Pictures || child.name == "frame"
			r.omits(child)
			return nil
		}
		hasParagraph = true
		return cmp.Or(r.readSpans(x, p), p.write(&p.text, "\n"))
	})
	kind := e.attribute("value-type")
	cell := SheetCell{Text: strings.TrimSpace(p.text.String()), IsNumber: kind != "" && kind != "string"}
	if hasParagraph {
		return cell, err
	}
	cell.Text = cmp.Or(e.attribute("value"), e.attribute(kind+"-value"))
	if formula := e.attribute("formula"); kind == "" && formula != "" {
		cell.Text = strings.TrimPrefix(formula, "of:")
		r.document.Omitted.Formulas = true
	}
	return cell, err
}
