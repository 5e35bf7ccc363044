package tally

import (
	"errors"
	"fmt"
	"slices"
	"strings"

	"grange/internal/lib/phrase"
	"grange/internal/lib/table"
)

// IsTable reports whether the start of a file is that of a table of ballots, and not of a file for Read.
func IsTable(start []byte) bool {
	if table.IsWorkbook(start) {
		return true
	}
	text, err := table.DecodeText(start)
	if err != nil {
		return false
	}
	for line := range strings.Lines(text) {
		marks, _, _ := strings.Cut(line, "#")
		marks = strings.ToLower(strings.Trim(marks, ", \t\n"))
		switch {
		case strings.HasPrefix(strings.TrimSpace(line), "#:"), slices.Contains(answers, marks):
			return false
		case marks != "":
			return strings.HasPrefix(marks, "sep=") || !strings.Contains(marks, "=")
		}
	}
	return false
}

// answerWords are the normalized ways to write each of answers.
var answerWords = map[string]string{
	"yes": "yes,oui,pour,for", "no": "no,non,contre,against", "abstain": "abstain,abstention",
}

func answerOf(cell string) string {
	for answer, words := range answerWords {
		if table.InList(table.Normalize(cell), words) {
			return answer
		}
	}
	return cell
}

// ReadTable reads a table with one ballot in each row, as online forms export them: a column of grades for each
// candidate, or without given grades one column of answers to a motion. The notes tell what was left out.
func ReadTable(data []byte, given Rules, choices table.Choices) (_ *File, notes []phrase.Phrase, _ error) {
	r := &reader{File: File{Rules: given}, graded: map[string]int{}}
	isMark := func(cell string) bool {
		if given.Grades == nil {
			return slices.Contains(answers, answerOf(cell))
		}
		return r.grade(cell) >= 0
	}
	t, err := table.Parse(data, ballotSchema(given.Grades == nil, isMark), choices)
	if err != nil {
		return nil, nil, err
	}
	if t.MissingField() != "" {
		return nil, nil, errors.New("no column has yes, no and abstain, or the grades given with --grades")
	}
	if err := t.Problem(); err != nil {
		return nil, nil, err
	}
	var columns []table.Column
	for _, c := range t.Columns {
		if c.Field == "" {
			continue
		}
		if isMark(c.Heading) {
			return nil, nil, fmt.Errorf("line %d is a ballot: the table needs a header that names its columns", t.HeaderLine)
		}
		columns = append(columns, c)
		if c.Field == "candidate" {
			r.Candidates = append(r.Candidates, candidateName(c.Heading))
		}
	}
	if given.Grades == nil && len(columns) > 1 {
		return nil, nil, fmt.Errorf("the columns %q and %q both have answers: leave one out with --column %d=ignore",
			columns[0].Label(), columns[1].Label(), columns[1].Number)
	}
	for _, record := range t.Records {
		if err := r.ballot(spellRecord(record, columns), ""); err != nil {
			return nil, nil, fmt.Errorf("line %d: %w", record.Line, err)
		}
	}
	notes = t.Notes()
	if unused := t.UnusedColumns(); unused != nil {
		notes = append(notes, *unused)
	}
	f, err := r.finish()
	return f, notes, err
}

func ballotSchema(isMotion bool, isMark func(string) bool) *table.Schema {
	// Repeatable also for a motion, so that a second column of answers is refused and not passed over.
	field := table.Field{Name: "candidate", Repeatable: true, Detect: func(_ *table.Table, values []string) bool {
		return slices.ContainsFunc(values, isMark)
	}}
	if isMotion {
		field.Name = "answer"
	}
	return &table.Schema{
		Fields: []table.Field{field}, Required: [][]string{{field.Name}},
		Classify: func(r table.Record, suggested table.RowKind) table.RowKind {
			switch {
			case suggested == table.TotalRow:
				return suggested
			case slices.ContainsFunc(r.Cells, isMark), suggested == table.RecordRow:
				return table.RecordRow
			}
			return table.DoubtfulRow // a blank or mistyped ballot changes the result
		},
	}
}

// candidateName takes "Ada" from "Your opinion [Ada]", which Google Forms and LimeSurvey write for a grid.
func candidateName(heading string) string {
	if open := strings.LastIndexByte(heading, '['); open >= 0 && strings.HasSuffix(heading, "]") {
		heading = heading[open+1 : len(heading)-1]
	}
	return strings.TrimSpace(heading)
}

// spellRecord writes a record as a line of a ballot file.
func spellRecord(record table.Record, columns []table.Column) string {
	var marks []string
	for _, c := range columns {
		switch cell := record.Cell(c.Number - 1); {
		case c.Field == "answer":
			marks = append(marks, answerOf(cell))
		case cell != "":
			marks = append(marks, candidateName(c.Heading)+"="+cell)
		}
	}
	return strings.Join(marks, ",")
}
