package table

import (
	"maps"
	"slices"
	"strconv"

	"grange/internal/lib/phrase"
)

// Table is a file as it was understood.
type Table struct {
	Schema     *Schema
	IsWorkbook bool
	// Sheets are the names of a workbook's sheets that are not empty, and Sheet is the one that was read.
	Sheets []string
	Sheet  string
	// Encoding is one of Encodings, or "" for Unicode.
	Encoding string
	// HeaderLine is the number of the line with the headings, or NoHeader. Width is the number of its cells.
	HeaderLine, Width int
	// Fingerprint is the same for all files with this header. Remembered reports that an earlier file's layout applies.
	Fingerprint string
	Remembered  bool

	Columns []Column
	Records []Record
	Skipped []SkippedRow
	Values  []Value

	// DateOrder and DecimalMark are "" if the user has to choose, or if nothing depends on them.
	DateOrder   DateOrder
	DecimalMark DecimalMark
	// AmbiguousDate and AmbiguousAmount are the first cells that can be read in two ways. Their Text is "" if none can.
	AmbiguousDate, AmbiguousAmount Example

	separator    byte
	columnsOf    map[string][]int // indexes, by field
	valueIndex   map[valueKey]int // into Values
	guesses      []phrase.Phrase
	guessedOrder bool  // DateOrder is no choice of the user
	question     error // the first thing that the user has to choose, besides columns
}

// Example is the text of a cell, shortened, with its line.
type Example struct {
	Line int
	Text string
}

// ask notes a question. flags tells how the command line answers it; the console has a form for that.
func (t *Table) ask(line int, what phrase.Phrase, flags string) {
	if t.question == nil {
		t.question = refuseWithFlags(linePhrase(line, what), flags)
	}
}

func refuseWithFlags(why phrase.Phrase, flags string) error {
	e := &phrase.Error{Phrase: why}
	if flags != "" {
		e.Detail = why.String() + " (" + flags + ")"
	}
	return e
}

// MissingField returns a required field that has no column, or "".
func (t *Table) MissingField() string {
	if missing := t.Schema.missingFields(slices.Collect(maps.Keys(t.columnsOf))); missing != nil {
		return missing[0]
	}
	return ""
}

// FirstRows returns the rows down to the header and the first records, at most limit besides the header.
func (t *Table) FirstRows(limit int) (rows []Row) {
	for _, r := range t.Skipped[:min(len(t.Skipped), limit)] {
		rows = append(rows, r.Row)
	}
	for _, r := range t.Records[:min(len(t.Records), limit)] {
		rows = append(rows, r.Row)
	}
	byLine := func(a, b Row) int { return a.Line - b.Line }
	slices.SortFunc(rows, byLine)
	rows = rows[:min(len(rows), limit)]
	if t.HeaderLine != NoHeader {
		header := Row{Line: t.HeaderLine}
		for _, c := range t.Columns {
			header.Cells = append(header.Cells, c.Heading)
		}
		rows = append(rows, header)
		slices.SortFunc(rows, byLine)
	}
	return rows
}

// Problem returns the first thing that the user has to settle before the records may be used, or nil.
func (t *Table) Problem() error {
	if err := t.columnProblem(); err != nil {
		return err
	}
	return t.question
}

// Has reports whether a field has a column.
func (t *Table) Has(field string) bool { return len(t.columnsOf[field]) > 0 }

// Column returns the first column of a field, or the zero Column.
func (t *Table) Column(field string) Column {
	if !t.Has(field) {
		return Column{}
	}
	return t.Columns[t.columnsOf[field][0]]
}

func (t *Table) eachCell(kind FieldKind, visit func(line int, cell string)) {
	var columns []int
	for _, f := range t.Schema.Fields {
		if f.Kind == kind {
			columns = append(columns, t.columnsOf[f.Name]...)
		}
	}
	for _, r := range t.Records {
		for _, i := range columns {
			if cell := r.Cell(i); cell != "" {
				visit(r.Line, cell)
			}
		}
	}
}

// UnusedColumns names the columns that have values and no field. It returns nil if there are none.
func (t *Table) UnusedColumns() *phrase.Phrase {
	labels := t.labels(func(c Column) bool { return c.Field == "" && len(c.Samples) > 0 })
	if labels == nil {
		return nil
	}
	return new(phrase.New("table.unused-columns", listOf(labels)))
}

// Guesses tells what was assumed about the file as a whole.
func (t *Table) Guesses() []phrase.Phrase {
	var notes []phrase.Phrase
	if len(t.Sheets) > 1 {
		others := slices.DeleteFunc(slices.Clone(t.Sheets), func(name string) bool { return name == t.Sheet })
		notes = append(notes, phrase.New("table.other-sheets", excerpt(t.Sheet), listOf(others)))
	}
	if t.Remembered {
		notes = append(notes, phrase.New("table.remembered"))
	}
	return append(notes, t.guesses...)
}

// Notes is Guesses, with the meanings that were given to words and with the rows that are left out.
func (t *Table) Notes() []phrase.Phrase {
	const maxListedRows = 50
	notes := t.Guesses()
	for _, v := range t.Values {
		if v.Meaning != "" && v.Meaning != normalizeValue(v.Text) {
			notes = append(notes, phrase.New("table.value-read", v.Text, v.Meaning, v.Records))
		}
	}
	for _, r := range t.Skipped[:min(len(t.Skipped), maxListedRows)] {
		notes = append(notes, linePhrase(r.Line, r.Reason()))
	}
	if more := len(t.Skipped) - maxListedRows; more > 0 {
		notes = append(notes, phrase.New("table.more-skipped", more))
	}
	return notes
}

// Reason says why the row is left out, and quotes it.
func (r SkippedRow) Reason() phrase.Phrase {
	text := excerpt(r.Text())
	switch r.Kind {
	case TitleRow:
		return phrase.New("table.skipped-title", text)
	case HeaderRow:
		return phrase.New("table.skipped-header")
	case NoteRow:
		return phrase.New("table.skipped-note", text)
	case TotalRow:
		return phrase.New("table.skipped-total", text)
	case DoubtfulRow:
		return phrase.New("table.doubtful", text)
	default:
		return phrase.New("table.skipped-chosen", text)
	}
}

// Layout returns what is worth remembering for the next file with this header: the choices that differ from the
// guesses. A file without a header has nothing to be recognized by.
func (t *Table) Layout() Layout {
	l := Layout{Header: t.Fingerprint}
	if t.HeaderLine == NoHeader {
		return l
	}
	l.Columns, l.Values = map[string]string{}, map[string]string{}
	for _, c := range t.Columns {
		switch {
		case c.Field != c.guessed && c.Field != "":
			l.Columns[strconv.Itoa(c.Number)] = c.Field
		case c.Chosen && c.Field == "" && (c.guessed != "" || slices.ContainsFunc(c.Samples, LooksLikeDate)):
			l.Columns[strconv.Itoa(c.Number)] = Ignore // importers ask about unknown dates
		}
	}
	for _, v := range t.Values {
		if v.Meaning != v.guessed {
			l.Values[v.Text] = v.Meaning
		}
	}
	if !t.guessedOrder || t.DateOrder == MonthFirst {
		l.DateOrder = t.DateOrder
	}
	l.DecimalMark = t.DecimalMark
	return l
}

// Digest changes with everything that decides how the records are read. A form keeps it to tell whether the choices
// that come back are those whose effect was shown.
func (t *Table) Digest() string {
	parts := []string{t.Sheet, t.Encoding, strconv.Itoa(t.HeaderLine), string(t.DateOrder), string(t.DecimalMark)}
	for _, c := range t.Columns {
		parts = append(parts, c.Field)
	}
	for _, v := range t.Values {
		parts = append(parts, v.Meaning)
	}
	for _, r := range t.Skipped {
		parts = append(parts, strconv.Itoa(r.Line), string(r.Kind))
	}
	return fingerprint(append(parts, strconv.FormatBool(t.Problem() == nil)))
}

// Record is a row with data.
type Record struct {
	Row
	// Section is the subheading above the record, or "".
	Section string

	table *Table
}

// Has reports whether a field has a column.
func (r Record) Has(field string) bool { return r.table.Has(field) }

// Get returns the first text among the columns of a field, or "".
func (r Record) Get(field string) string {
	for _, i := range r.table.columnsOf[field] {
		if cell := r.Cell(i); cell != "" {
			return cell
		}
	}
	return ""
}

// All returns the texts of a repeatable field that are not empty.
func (r Record) All(field string) (texts []string) {
	for _, i := range r.table.columnsOf[field] {
		if cell := r.Cell(i); cell != "" {
			texts = append(texts, cell)
		}
	}
	return texts
}

// Date returns a field as "2026-03-05". If the cell is no date, Date returns its text, for the caller to refuse.
func (r Record) Date(field string) string {
	text := r.Get(field)
	if date, ok := ParseDate(text, r.table.DateOrder); ok {
		return date
	}
	return text
}

// Amount returns a field as money.
func (r Record) Amount(field string) Amount {
	amount, _, _ := parseAmount(r.Get(field), r.table.DecimalMark)
	return amount
}

// Meaning returns the meaning of a field that has a vocabulary, or "" for an empty cell.
func (r Record) Meaning(field string) string { return r.table.meaning(field, r.Get(field)) }

// SectionMeaning returns the meaning of the record's subheading, or "" without one.
func (r Record) SectionMeaning() string { return r.table.meaning("", r.Section) }
