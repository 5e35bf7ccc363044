package table

import (
	"slices"
	"strings"

	"grange/internal/lib/phrase"
)

// separators are in the order of preference: a comma also occurs inside amounts and addresses.
const separators = ";\t|,"

// checkIsText refuses other formats by name. Some programs give a web page the extension .xls.
func checkIsText(text string) error {
	start := strings.ToLower(strings.TrimSpace(text[:min(len(text), 200)]))
	for _, format := range [][2]string{
		{"%pdf", "PDF"}, {"<!doctype", "HTML"}, {"<html", "HTML"}, {"<table", "HTML"}, {"<?xml", "XML"}, {`{\rtf`, "RTF"},
	} {
		if strings.HasPrefix(start, format[0]) {
			return refuse(phrase.New("table.other-format", format[1]))
		}
	}
	if strings.ContainsRune(text, 0) {
		return refuse(phrase.New("table.format"))
	}
	return nil
}

// headerFinder returns the index of the header among rows, and a score that is 0 if no heading is known.
type headerFinder func(rows []Row) (index, score int)

// readCSV reads a text with the separator that it declares, or else the one that gives the best header.
func readCSV(text string, findHeader headerFinder) (s sheet, separator byte, err error) {
	if err := checkIsText(text); err != nil {
		return s, 0, err
	}
	scanner := csvScanner{rest: text, line: 1}
	first, rest, _ := strings.Cut(text, "\n")
	first = strings.Trim(first, `"`)
	if len(first) > len("sep=") && strings.EqualFold(first[:len("sep=")], "sep=") && first[len("sep=")] < 0x80 {
		scanner = csvScanner{rest: rest, line: 2, separator: first[len("sep=")]}
	} else {
		scanner.separator = guessSeparator(text, findHeader)
	}
	s, err = scanner.readRows(maxRows + 1)
	return s, scanner.separator, err
}

func guessSeparator(text string, findHeader headerFinder) (best byte) {
	var bestScore []int
	for _, separator := range []byte(separators) {
		scanner := csvScanner{rest: text, line: 1, separator: separator}
		sample, _ := scanner.readRows(2 * maxTitleRows) // an error shows again if this separator wins
		width, count := commonWidth(sample.rows)
		header, known := findHeader(sample.rows)
		if known > 0 && header != NoHeader && len(sample.rows[header].Cells) == 1 {
			width, count = 0, 0 // one column, where a comma in a cell separates nothing
		}
		if len(sample.rows) == 0 && strings.IndexByte(text, separator) >= 0 {
			count = 1 // nothing but separators
		}
		score := []int{known, count, width}
		if slices.Compare(score, bestScore) > 0 {
			best, bestScore = separator, score
		}
	}
	return best
}

// commonWidth returns the most frequent number of cells above 1, and how many rows have it.
func commonWidth(rows []Row) (width, count int) {
	counts := map[int]int{}
	for _, r := range rows {
		n := len(r.Cells)
		counts[n]++
		if n > 1 && (counts[n] > count || counts[n] == count && n > width) {
			width, count = n, counts[n]
		}
	}
	return width, count
}

// csvScanner reads RFC 4180, and what encoding/csv accepts only together with unclosed quotes, which swallow the rows
// after them: quotes inside a cell, spaces around a quoted cell, and Excel's ="0012".
type csvScanner struct {
	rest      string
	line      int
	separator byte
}

// readRows reads up to limit rows that are not empty. With an error it also returns the rows before it.
func (c *csvScanner) readRows(limit int) (s sheet, _ error) {
	var budget cellBudget
	var cells []string
	for c.rest != "" && len(s.rows) < limit {
		line := c.line
		cells = cells[:0]
		for more := true; more; {
			cell, ok := c.readCell()
			if !ok {
				return s, AtLine(line, refuse(phrase.New("table.quotes")))
			}
			if len(cells) == maxColumns {
				return s, errTooLarge()
			}
			cells = append(cells, unguard(cell))
			more = c.rest != "" && c.rest[0] == c.separator
			c.rest = c.rest[min(1, len(c.rest)):]
		}
		c.line++
		if err := budget.addRow(&s, line, slices.Clone(cells)); err != nil {
			return s, err
		}
	}
	return s, nil
}

// readCell stops at the separator or the line ending after the cell. ok is false if its quotes do not match.
func (c *csvScanner) readCell() (cell string, ok bool) {
	end := 0
	for end < len(c.rest) && c.rest[end] != c.separator && c.rest[end] != '\n' {
		end++
	}
	plain, start := c.rest[:end], c.skipSpaces(c.rest)
	if strings.HasPrefix(start, `="`) {
		start = start[1:]
	}
	if strings.HasPrefix(start, `"`) {
		if cell, ok := c.readQuoted(start[1:]); ok {
			return cell, true
		}
		if strings.Count(plain, `"`)%2 != 0 {
			return "", false
		}
		if inner, ok := strings.CutSuffix(strings.TrimSpace(plain), `"`); ok { // inner quotes were not doubled
			plain = strings.TrimPrefix(inner, `"`)
		}
	}
	c.rest = c.rest[end:]
	return plain, true
}

func (c *csvScanner) readQuoted(text string) (cell string, ok bool) {
	for end := 0; ; end += 2 {
		next := strings.IndexByte(text[end:], '"')
		if next < 0 {
			return "", false
		}
		end += next
		if strings.HasPrefix(text[end:], `""`) {
			continue
		}
		rest := c.skipSpaces(text[end+1:])
		if rest != "" && rest[0] != c.separator && rest[0] != '\n' {
			return "", false
		}
		c.rest = rest
		c.line += strings.Count(text[:end], "\n")
		return strings.ReplaceAll(text[:end], `""`, `"`), true
	}
}

func (c *csvScanner) skipSpaces(text string) string {
	if c.separator == ' ' {
		return text
	}
	return strings.TrimLeft(text, " ")
}
