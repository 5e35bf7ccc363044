package table

import (
	"fmt"
	"slices"
	"strconv"

	"grange/internal/lib/phrase"
)

// maxSamples is how many values of a column a preview shows.
const maxSamples = 3

type parser struct {
	schema     *Schema
	index      headingIndex
	choices    Choices
	remembered []Layout
}

// Parse reads a file for a schema. remembered are the layouts of earlier files (see Table.Layout); the one for this
// file's header applies where choices say nothing. An error means that there is no table to show; what the user can
// settle with other choices is the table's Problem.
func Parse(data []byte, schema *Schema, choices Choices, remembered ...Layout) (*Table, error) {
	if len(data) > MaxBytes {
		return nil, refuse(phrase.New("table.file-size", phrase.Bytes(MaxBytes)))
	}
	if err := choices.check(schema); err != nil {
		return nil, err
	}
	p := &parser{schema: schema, index: newHeadingIndex(schema), choices: choices, remembered: remembered}
	t := &Table{Schema: schema, IsWorkbook: IsWorkbook(data)}
	read := p.readText
	if t.IsWorkbook {
		read = p.readBestSheet
	}
	rows, err := read(t, data)
	if err != nil {
		return nil, err
	}
	if len(rows) == 0 {
		return nil, refuse(phrase.New("table.empty"))
	}
	if err := p.interpret(t, rows); err != nil {
		return nil, err
	}
	return t, nil
}

func (p *parser) headerScore(rows []Row) int {
	_, score := p.findHeader(rows)
	return score
}

func (p *parser) readText(t *Table, data []byte) ([]Row, error) {
	decoded, err := decodeText(data, p.choices.Encoding)
	if err != nil {
		return nil, err
	}
	t.Encoding = decoded.encoding
	if decoded.doubtful {
		t.guesses = append(t.guesses, phrase.New("table.encoding", t.Encoding))
	}
	s, separator, err := readCSV(decoded.text, p.findHeader)
	t.separator = separator
	return s.rows, err
}

// readBestSheet returns the rows of the chosen sheet, or else of the first visible sheet that has a complete header.
func (p *parser) readBestSheet(t *Table, data []byte) ([]Row, error) {
	sheets, err := readWorkbook(data)
	if err != nil {
		return nil, err
	}
	best, bestRank := -1, -1
	for i, s := range sheets {
		if len(s.rows) == 0 {
			continue
		}
		t.Sheets = append(t.Sheets, s.name)
		rank := 0
		switch {
		case s.name == p.choices.Sheet:
			rank = 4
		case strconv.Itoa(i+1) == p.choices.Sheet:
			rank = 3
		case s.hidden:
		case p.headerScore(s.rows) >= completeScore:
			rank = 2
		default:
			rank = 1
		}
		if rank > bestRank {
			best, bestRank = i, rank
		}
	}
	if best < 0 {
		return nil, nil
	}
	if p.choices.Sheet != "" && bestRank < 3 {
		return nil, errChoice(p.choices.Sheet, t.Sheets)
	}
	t.Sheet = sheets[best].name
	return sheets[best].rows, nil
}

func (p *parser) interpret(t *Table, rows []Row) error {
	header, err := p.splitAtHeader(t, rows)
	if err != nil {
		return err
	}
	var remembered Layout
	if found := p.rememberedFor(t.Fingerprint); found != nil && t.HeaderLine != NoHeader {
		remembered = *found
	}
	// A remembered layout can name a column that only the earlier file had, to the right of the header.
	t.Remembered = !remembered.IsZero() && t.chooseColumns(remembered.Columns) == nil
	chosen := p.choices.Layout
	if chosen.Header != "" && chosen.Header != t.Fingerprint {
		chosen = Layout{}
	}
	if err := t.chooseColumns(chosen.Columns); err != nil {
		return err
	}
	t.indexColumns()
	t.dropInapplicable()
	t.classifyRows(header, p.choices.Lines)
	t.detectColumns()
	for i := range t.Columns {
		for _, value := range t.distinctValues(i, maxSamples) {
			t.Columns[i].Samples = append(t.Columns[i].Samples, excerpt(value))
		}
	}
	t.checkRows()
	t.settleDateOrder(chosen.DateOrder, remembered.DateOrder)
	t.settleDecimalMark(chosen.DecimalMark, remembered.DecimalMark)
	t.settleValues(remembered.Values, chosen.Values)
	return nil
}

// splitAtHeader sets the titles and the columns, and takes all rows below the header for records. It returns the
// normalized headings.
func (p *parser) splitAtHeader(t *Table, rows []Row) (headings []string, _ error) {
	index := NoHeader
	switch line := p.choices.HeaderLine; {
	case line == 0:
		index, _ = p.findHeader(rows)
	case line != NoHeader:
		index = slices.IndexFunc(rows, func(r Row) bool { return r.Line == line })
		if index < 0 {
			return nil, AtLine(line, refuse(phrase.New("table.empty-line")))
		}
	}
	var header Row
	var fields []string
	t.HeaderLine = NoHeader
	if index != NoHeader {
		header = rows[index]
		headings = normalizeHeadings(header.Cells)
		fields = p.matchHeadings(headings)
		t.HeaderLine = header.Line
	} else if p.schema.Headerless != nil {
		fields = p.schema.Headerless(rows[0])
	}
	t.Fingerprint = fingerprint(headings)
	t.Width = len(fields)
	for _, title := range rows[:max(index, 0)] {
		t.Skipped = append(t.Skipped, SkippedRow{title, TitleRow})
	}
	width := t.Width
	t.Records = make([]Record, 0, len(rows))
	for _, row := range rows[index+1:] {
		t.Records = append(t.Records, Record{Row: row, table: t})
		width = max(width, len(row.Cells))
	}
	for i := range width {
		field := Row{Cells: fields}.Cell(i)
		t.Columns = append(t.Columns, Column{Number: i + 1, Heading: header.Cell(i), Field: field, guessed: field})
	}
	return headings, nil
}

// checkRows asks about doubtful rows, and about CSV records that an unquoted separator has made too long.
func (t *Table) checkRows() {
	if i := slices.IndexFunc(t.Skipped, func(r SkippedRow) bool { return r.Kind == DoubtfulRow }); i >= 0 {
		row := t.Skipped[i]
		t.ask(row.Line, row.Reason(), fmt.Sprintf("--include-lines %d or --exclude-lines %[1]d", row.Line))
	}
	if t.IsWorkbook || t.Width == 0 {
		return
	}
	for _, r := range t.Records {
		for i := t.Width; i < len(r.Cells); i++ {
			if r.Cells[i] != "" && !t.Columns[i].Chosen {
				t.ask(r.Line, phrase.New("table.cells"), "")
				return
			}
		}
	}
}
