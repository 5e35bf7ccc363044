package table

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"

	"grange/internal/lib/phrase"
)

// maxTitleRows is how many rows can stand above the header, unless the header line is chosen.
const maxTitleRows = 30

// Column is a column of the file, with the field that it fills.
type Column struct {
	// Number counts from 1.
	Number  int
	Heading string
	// Field is "" if the column is left out.
	Field string
	// Chosen reports that Field is no guess: it was given or remembered.
	Chosen bool
	// Samples are the first distinct values. A column without any is empty.
	Samples []string

	guessed string // the field without any choices
}

// Label is the heading, or the number of a column that has none.
func (c Column) Label() string { return cmp.Or(excerpt(c.Heading), strconv.Itoa(c.Number)) }

// NormalizeHeading is Normalize without the currency that banks put after a heading.
func NormalizeHeading(heading string) string {
	const maxHeadingBytes = 200
	name := Normalize(heading[:min(len(heading), maxHeadingBytes)])
	for _, unit := range []string{" euros", " euro", " eur", " en", " in"} {
		name = strings.TrimSuffix(name, unit)
	}
	return name
}

func normalizeHeadings(cells []string) []string {
	names := make([]string, len(cells))
	for i, cell := range cells {
		names[i] = NormalizeHeading(cell)
	}
	return names
}

// headingIndex gives, for each field of a schema, the rank of each heading: lower is better.
type headingIndex []map[string]int

// fallbackRank is the rank of the first of a field's fallbacks.
const fallbackRank = 1000

func newHeadingIndex(s *Schema) (index headingIndex) {
	for _, f := range s.Fields {
		ranks := map[string]int{Normalize(f.Name): fallbackRank - 1}
		for i, heading := range strings.Split(f.Fallbacks, ",") {
			ranks[heading] = fallbackRank + i
		}
		for i, heading := range strings.Split(f.Headings, ",") {
			ranks[heading] = i
		}
		delete(ranks, "")
		index = append(index, ranks)
	}
	return index
}

// matchHeadings returns the field of each column, or "". A unique field gets all its matches, for columnProblem.
func (p *parser) matchHeadings(headings []string) []string {
	fields := make([]string, len(headings))
	for n, f := range p.schema.Fields {
		ranks := p.index[n]
		var matches []int
		for i, heading := range headings {
			if _, ok := ranks[heading]; ok && fields[i] == "" {
				matches = append(matches, i)
			}
		}
		if len(matches) == 0 {
			continue
		}
		best := slices.MinFunc(matches, func(a, b int) int { return ranks[headings[a]] - ranks[headings[b]] })
		matches = slices.DeleteFunc(matches, func(i int) bool { return i != best && ranks[headings[i]] >= fallbackRank })
		if !f.Repeatable && !f.Unique {
			matches = []int{best}
		}
		for _, i := range matches {
			fields[i] = f.Name
		}
	}
	return fields
}

func (s *Schema) missingFields(fields []string) []string {
	for _, group := range s.Required {
		if !slices.ContainsFunc(group, func(name string) bool { return slices.Contains(fields, name) }) {
			return group
		}
	}
	return nil
}

// Scores of a header, added to the number of its known headings.
const (
	completeScore   = 10 * maxColumns
	rememberedScore = 20 * maxColumns
)

// findHeader returns the index of the row that is most like a header, and its score. The index is NoHeader for a file
// that needs none.
func (p *parser) findHeader(rows []Row) (index, score int) {
	for i, row := range rows[:min(len(rows), maxTitleRows+1)] {
		if p.schema.Headerless != nil && p.schema.Headerless(row) != nil {
			if i == 0 {
				return NoHeader, 1
			}
			break // a record must not be skipped as a title
		}
		if rowScore := p.scoreHeader(row); rowScore > score {
			index, score = i, rowScore
		}
	}
	if score < completeScore {
		// A title can have a known word, too. The header is the first row that is about as full as the rows below it.
		top := rows[:min(len(rows), maxTitleRows+1)]
		fullest := 0
		for _, row := range top {
			fullest = max(fullest, len(row.filled()))
		}
		isFull := func(r Row) bool { return 2*len(r.filled()) > fullest }
		if len(top) > 0 && (score == 0 || !isFull(top[index])) {
			index = slices.IndexFunc(top, isFull)
		}
	}
	return index, score
}

func (p *parser) scoreHeader(row Row) (score int) {
	headings := normalizeHeadings(row.Cells)
	fields := p.matchHeadings(headings)
	for i, heading := range headings {
		for name, field := range p.choices.Columns {
			if heading != "" && heading == NormalizeHeading(name) {
				fields[i] = field
			}
		}
		if fields[i] != "" {
			score++
		}
	}
	id := fingerprint(headings)
	switch {
	case id == p.choices.Header || p.rememberedFor(id) != nil:
		score += rememberedScore
	case score > 0 && p.schema.missingFields(fields) == nil:
		score += completeScore
	}
	return score
}

func (p *parser) rememberedFor(header string) *Layout {
	for i := range p.remembered {
		if p.remembered[i].Header == header {
			return &p.remembered[i]
		}
	}
	return nil
}

// chooseColumns applies the columns of a layout. A field that it gives to one column is taken from the others.
func (t *Table) chooseColumns(chosen map[string]string) error {
	headings := make([]string, len(t.Columns))
	for i, c := range t.Columns {
		headings[i] = NormalizeHeading(c.Heading)
	}
	fields := map[int]string{}
	for _, name := range slices.Sorted(maps.Keys(chosen)) {
		index := slices.Index(headings, cmp.Or(NormalizeHeading(name), "?"))
		if number, err := strconv.Atoi(name); err == nil && number >= 1 && number <= len(t.Columns) {
			index = number - 1
		}
		if index < 0 {
			return errChoice(name, t.labels(func(Column) bool { return true }))
		}
		if chosen[name] != Ignore && t.Schema.field(chosen[name]) == nil {
			return errChoice(chosen[name], append(t.Schema.FieldNames(), Ignore))
		}
		fields[index] = chosen[name]
	}
	taken := slices.Collect(maps.Values(fields))
	for i := range t.Columns {
		c := &t.Columns[i]
		switch field, ok := fields[i]; {
		case field == Ignore:
			c.Field, c.Chosen = "", true
		case ok:
			c.Field, c.Chosen = field, true
		case slices.Contains(taken, c.Field) && !t.Schema.field(c.Field).Repeatable:
			c.Field = ""
		}
	}
	return nil
}

// detectColumns gives fields that have no column yet to the columns whose values they recognize.
func (t *Table) detectColumns() {
	for _, f := range t.Schema.Fields {
		if f.Detect == nil || t.Has(f.Name) && !f.Repeatable {
			continue
		}
		for i := range t.Columns {
			c := &t.Columns[i]
			if c.Field != "" || c.Chosen {
				continue
			}
			if values := t.distinctValues(i, maxValues); len(values) == 0 || !f.Detect(t, values) {
				continue
			}
			c.Field, c.guessed = f.Name, f.Name
			if !f.Repeatable {
				break
			}
		}
		t.indexColumns()
	}
}

// dropInapplicable leaves out the guessed columns of fields that do not apply to this table.
func (t *Table) dropInapplicable() {
	for _, f := range t.Schema.Fields {
		if f.Applies == nil || !t.Has(f.Name) || f.Applies(t) {
			continue
		}
		for _, i := range t.columnsOf[f.Name] {
			c := &t.Columns[i]
			c.guessed = ""
			if !c.Chosen {
				c.Field = ""
			}
		}
		t.indexColumns()
	}
}

func (t *Table) indexColumns() {
	t.columnsOf = map[string][]int{}
	for i, c := range t.Columns {
		if c.Field != "" {
			t.columnsOf[c.Field] = append(t.columnsOf[c.Field], i)
		}
	}
}

// distinctValues returns the first distinct texts of the records in a column.
func (t *Table) distinctValues(column, limit int) (values []string) {
	for _, r := range t.Records {
		if cell := r.Cell(column); cell != "" && !slices.Contains(values, cell) {
			values = append(values, cell)
		}
		if len(values) == limit {
			break
		}
	}
	return values
}

func (t *Table) labels(wanted func(Column) bool) (labels []string) {
	for _, c := range t.Columns {
		if wanted(c) {
			labels = append(labels, c.Label())
		}
	}
	return labels
}

func (t *Table) columnProblem() error {
	var fields []string
	for _, c := range t.Columns {
		first := slices.Index(fields, c.Field)
		if c.Field != "" && first >= 0 && !t.Schema.field(c.Field).Repeatable {
			return refuseWithFlags(phrase.New("table.column-twice", t.Columns[first].Label(), c.Label()),
				fmt.Sprintf("--column %d=%s", c.Number, Ignore))
		}
		fields = append(fields, c.Field)
	}
	if missing := t.MissingField(); missing != "" {
		return refuseWithFlags(phrase.New("table.no-column", listOf(t.labels(func(Column) bool { return true }))),
			"--column COLUMN="+missing)
	}
	return nil
}
