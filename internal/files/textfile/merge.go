package textfile

import (
	"cmp"
	"slices"
	"strings"

	"github.com/sergi/go-diff/diffmatchpatch"
)

// maxDistinctLines is how many lines can be numbered by runes without reaching the surrogates.
const maxDistinctLines = 0xd7ff

// hunk replaces the lines of the base from start up to end.
type hunk struct {
	start, end int
	text       string
}

// lineTable numbers lines, so that the library compares them as characters.
type lineTable struct {
	numbers map[string]rune
	lines   []string
}

// encode takes a text in which every line has an ending.
func (t *lineTable) encode(text string) (encoded []rune) {
	for line := range strings.Lines(text) {
		number, isKnown := t.numbers[line]
		if !isKnown {
			number = rune(len(t.lines))
			t.numbers[line] = number
			t.lines = append(t.lines, line)
		}
		encoded = append(encoded, number)
	}
	return encoded
}

// hunks lists the changes from base to changed. After a second the library makes do with larger ones.
func (t *lineTable) hunks(base, changed []rune) (all []hunk) {
	at := 0
	for _, diff := range diffmatchpatch.New().DiffMainRunes(base, changed, false) {
		lines := []rune(diff.Text)
		if diff.Type == diffmatchpatch.DiffEqual {
			at += len(lines)
			continue
		}
		if len(all) == 0 || all[len(all)-1].end < at {
			all = append(all, hunk{start: at, end: at})
		}
		last := &all[len(all)-1]
		if diff.Type == diffmatchpatch.DiffDelete {
			at += len(lines)
			last.end = at
		} else {
			last.text += t.decode(lines)
		}
	}
	return all
}

func (t *lineTable) decode(encoded []rune) string {
	var text strings.Builder
	for _, number := range encoded {
		text.WriteString(t.lines[number])
	}
	return text.String()
}

// Merge combines two edits of a base text, line by line. ok is false if they differ at the same or at neighbouring
// lines. All texts must be normalized.
func Merge(base, ours, theirs string) (merged string, ok bool) {
	table := &lineTable{numbers: map[string]rune{}}
	baseLines, ourLines, theirLines := table.encode(base+"\n"), table.encode(ours+"\n"), table.encode(theirs+"\n")
	if len(table.lines) > maxDistinctLines {
		return "", false
	}
	all := append(table.hunks(baseLines, ourLines), table.hunks(baseLines, theirLines)...)
	slices.SortFunc(all, func(a, b hunk) int { return cmp.Compare(a.start, b.start) })
	var text strings.Builder
	at := 0
	for i, h := range slices.Compact(all) {
		if i > 0 && h.start <= at {
			return "", false
		}
		text.WriteString(table.decode(baseLines[at:h.start]) + h.text)
		at = h.end
	}
	text.WriteString(table.decode(baseLines[at:]))
	return strings.TrimSuffix(text.String(), "\n"), true
}
