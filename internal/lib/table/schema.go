package table

import (
	"crypto/sha256"
	"fmt"
	"slices"
	"strings"

	"grange/internal/lib/phrase"
)

// Schema describes the table that an importer wants.
type Schema struct {
	// Fields get their columns in this order.
	Fields []Field
	// Required lists groups of field names. Each group needs a column for at least one of its fields.
	Required [][]string
	// Classify corrects the kind that a row's shape suggests; nil: the suggestion holds. The shape suits lists of people.
	Classify func(r Record, suggested RowKind) RowKind
	// Headerless returns the fields of a row's columns if the row is a record of a file that needs no header, or else
	// nil. A nil function requires a header.
	Headerless func(Row) []string
	// Sections gives subheadings their meanings; nil: subheadings mean nothing.
	Sections *Vocabulary
	// IsSectionTitle reports whether a normalized title or sheet name counts as a subheading; nil: none does.
	IsSectionTitle func(normalized string) bool
}

// FieldKind says which cells tell the date order and the decimal mark of a file.
type FieldKind int

// The kinds of fields.
const (
	TextField FieldKind = iota
	DateField
	AmountField
)

// Field is something that an importer takes from a column.
type Field struct {
	// Name is how Choices and Record refer to the field. Its normalized form is also a heading.
	Name string
	// Headings is a comma-separated list of normalized headings (see Normalize), the best first.
	Headings string
	// Fallbacks are headings that count only if no column has one of Headings.
	Fallbacks string
	Kind      FieldKind
	// Repeatable fields take all columns that match. Other fields take the best one.
	Repeatable bool
	// Unique makes a second matching column a Problem.
	Unique bool
	// Detect recognizes a column by its distinct values, if no heading matches; nil: it does not. It may use
	// the records, and the fields that were found by their headings.
	Detect func(t *Table, values []string) bool
	// Applies reports whether a column that was found by its heading is used; nil: it is. Fields are asked in order.
	Applies func(*Table) bool
	// Vocabulary limits the field to a few meanings; nil: it is free text.
	Vocabulary *Vocabulary
}

// Vocabulary maps the words of a file to the few things that they can mean.
type Vocabulary struct {
	Meanings []string
	// Guess returns the meaning of a normalized text, or "" if the user has to choose.
	Guess func(normalized string) string
}

func (s *Schema) field(name string) *Field {
	for i := range s.Fields {
		if s.Fields[i].Name == name {
			return &s.Fields[i]
		}
	}
	return nil
}

// FieldNames lists the names of all fields.
func (s *Schema) FieldNames() (names []string) {
	for _, f := range s.Fields {
		names = append(names, f.Name)
	}
	return names
}

// Values of Choices with a special meaning.
const (
	// Ignore as the field of a column leaves the column out.
	Ignore = "ignore"
	// NoHeader as the header line reads all rows as records.
	NoHeader = -1
)

// Choices override what Parse would guess. The zero value overrides nothing.
type Choices struct {
	// Sheet is the name of a workbook's sheet, or its number from 1.
	Sheet string `json:"sheet,omitempty"`
	// Encoding is one of Encodings. It has no effect on Unicode files.
	Encoding string `json:"encoding,omitempty"`
	// HeaderLine is the number of the line with the headings, or NoHeader.
	HeaderLine int `json:"header_line,omitempty"`
	// Lines says for a line number whether the line is a record (true) or is left out (false).
	Lines map[int]bool `json:"lines,omitempty"`
	Layout
}

// LineChoices returns the value of Choices.Lines that includes some lines and leaves others out.
func LineChoices(include, exclude []int) map[int]bool {
	lines := map[int]bool{}
	for _, line := range include {
		lines[line] = true
	}
	for _, line := range exclude {
		lines[line] = false
	}
	return lines
}

// Layout is the part of Choices that holds for every file with the same header.
type Layout struct {
	// Header is a Table.Fingerprint. If it is set, the layout applies only to a table with that fingerprint.
	Header string `json:"header,omitempty"`
	// Columns maps a heading, or a column's number from 1, to the name of a field or to Ignore.
	Columns map[string]string `json:"columns,omitempty"`
	// Values maps a cell's text or a subheading to one of the meanings of its Vocabulary.
	Values      map[string]string `json:"values,omitempty"`
	DateOrder   DateOrder         `json:"date_order,omitempty"`
	DecimalMark DecimalMark       `json:"decimal_mark,omitempty"`
}

// IsZero reports whether the layout overrides nothing.
func (l Layout) IsZero() bool {
	return len(l.Columns)+len(l.Values) == 0 && l.DateOrder == "" && l.DecimalMark == ""
}

// Remember puts a layout first in a list of at most limit layouts, in place of an earlier one for its header.
func Remember(layouts []Layout, l Layout, limit int) []Layout {
	kept := slices.DeleteFunc(slices.Clone(layouts), func(old Layout) bool { return old.Header == l.Header })
	if !l.IsZero() {
		kept = slices.Insert(kept, 0, l)
	}
	return kept[:min(len(kept), limit)]
}

// meanings lists those of all vocabularies.
func (s *Schema) meanings() (all []string) {
	if s.Sections != nil {
		all = slices.Clone(s.Sections.Meanings)
	}
	for _, f := range s.Fields {
		if f.Vocabulary != nil {
			all = append(all, f.Vocabulary.Meanings...)
		}
	}
	slices.Sort(all)
	return slices.Compact(all)
}

func (c Choices) check(s *Schema) error {
	meanings := s.meanings()
	for _, meaning := range c.Values {
		if !slices.Contains(meanings, meaning) {
			return errChoice(meaning, meanings)
		}
	}
	switch {
	case c.Encoding != "" && !slices.Contains(Encodings, c.Encoding):
		return errChoice(c.Encoding, Encodings)
	case c.DateOrder != "" && c.DateOrder != DayFirst && c.DateOrder != MonthFirst:
		return errChoice(string(c.DateOrder), []string{string(DayFirst), string(MonthFirst)})
	case c.DecimalMark != "" && c.DecimalMark != DecimalComma && c.DecimalMark != DecimalPoint:
		return errChoice(string(c.DecimalMark), []string{string(DecimalComma), string(DecimalPoint)})
	}
	return nil
}

func errChoice(given string, possible []string) error {
	return refuse(phrase.New("table.choice", excerpt(given), listOf(possible)))
}

// listOf joins texts of the file for a message.
func listOf(texts []string) string {
	const maxListed = 40
	var listed []string
	for _, text := range texts[:min(len(texts), maxListed)] {
		listed = append(listed, excerpt(text))
	}
	if len(texts) > maxListed {
		listed = append(listed, fmt.Sprintf("… (+%d)", len(texts)-maxListed))
	}
	return strings.Join(listed, ", ")
}

func fingerprint(headings []string) string {
	sum := sha256.Sum256([]byte(strings.TrimRight(strings.Join(headings, ","), ",")))
	return fmt.Sprintf("%x", sum[:8])
}
