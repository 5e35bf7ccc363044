package tally

import (
	"bufio"
	"bytes"
	"cmp"
	"errors"
	"fmt"
	"io"
	"slices"
	"strconv"
	"strings"

	"golang.org/x/text/encoding/unicode"
	"golang.org/x/text/transform"
	"golang.org/x/text/unicode/norm"

	"grange/internal/lib/phrase"
)

const (
	lineBytesMax = 1 << 20
	ballotsMax   = 2_000_000
	marksMax     = 100_000_000 // of all ballots together
)

// File is ballots with their rules. The format is in docs/formats/votes.md.
type File struct {
	Rules
	Ballots []Ballot
	// Ungraded is, for each candidate, how many of the ballots that were read have left her out.
	Ungraded []int
}

// Spell writes marks as a file has them.
func (r Rules) Spell(m Marks) string {
	if r.IsMotion() {
		return answers[m[0]]
	}
	pairs := make([]string, len(m))
	for c, grade := range m {
		pairs[c] = r.Candidates[c] + "=" + r.Grades[grade]
	}
	return strings.Join(pairs, ",")
}

// Bytes writes the file, below comments for people.
func (f *File) Bytes(comments ...string) []byte {
	var out bytes.Buffer
	oneLine := strings.NewReplacer("\n", " ", "\r", " ").Replace
	for _, comment := range comments {
		fmt.Fprintln(&out, "#", oneLine(comment))
	}
	fmt.Fprintln(&out, "#: format 1")
	if f.IsMotion() {
		fmt.Fprintln(&out, "#: majority", f.Majority)
	} else {
		fmt.Fprintf(&out, "#: grades %s\n#: candidates %s\n#: seats %d\n",
			strings.Join(f.Grades, ","), strings.Join(f.Candidates, ","), f.Seats)
	}
	for _, b := range f.Ballots {
		if out.WriteString(f.Spell(b.Marks)); b.Note != "" {
			out.WriteString(" # " + oneLine(b.Note))
		}
		out.WriteByte('\n')
	}
	return out.Bytes()
}

// List reads names with commas between them.
func List(text string) (names []string) {
	if strings.TrimSpace(text) != "" {
		for name := range strings.SplitSeq(text, ",") {
			names = append(names, strings.TrimSpace(name))
		}
	}
	return names
}

// Read reads a file. given are rules that it need not state, and must not contradict. A candidate whom a ballot leaves
// out gets the worst grade. It is UTF-8, or UTF-16 with a byte order mark, as PowerShell writes it.
func Read(from io.Reader, given Rules) (*File, error) {
	from = transform.NewReader(from, unicode.BOMOverride(transform.Nop))
	r, lines, number := &reader{File: File{Rules: given}, graded: map[string]int{}}, bufio.NewScanner(from), 1
	lines.Buffer(nil, lineBytesMax)
	for ; lines.Scan(); number++ {
		var err error
		line := strings.TrimSpace(strings.TrimPrefix(lines.Text(), "\ufeff"))
		marks, note, _ := strings.Cut(line, "#")
		marks = strings.Trim(marks, ", \t") // a spreadsheet fills short rows with commas
		switch rule, isRule := strings.CutPrefix(line, "#:"); {
		case strings.Contains(line, "\r"): // a comment would hide all ballots after it
			err = errors.New("it has a carriage return: save the file with the line ends of Unix or Windows")
		case isRule:
			err = r.rule(strings.TrimSpace(rule))
		case marks != "":
			err = r.ballot(strings.TrimSpace(marks), strings.TrimSpace(note))
		}
		if err != nil {
			return nil, fmt.Errorf("line %d: %w", number, err)
		}
	}
	if err := lines.Err(); err != nil {
		return nil, fmt.Errorf("line %d: %w", number, err)
	}
	return r.finish()
}

func (r *reader) finish() (*File, error) {
	if len(r.Ballots) == 0 {
		return nil, errors.New("there are no ballots")
	}
	for i := range r.Ballots {
		r.Ballots[i].Marks = r.filled(r.Ballots[i].Marks)
	}
	for _, name := range r.Candidates {
		r.Ungraded = append(r.Ungraded, len(r.Ballots)-r.graded[name])
	}
	return &r.File, nil
}

type reader struct {
	File
	listed bool           // the rules name the candidates, so ballots add none
	graded map[string]int // ballots by candidate
}

func (r *reader) rule(text string) (err error) {
	if len(r.Ballots) > 0 {
		return errors.New("rules stand before the first ballot")
	}
	was := r.Rules
	name, value, _ := strings.Cut(text, " ")
	switch name {
	case "format":
		if value != "1" {
			return fmt.Errorf("the format %q takes a newer grange", value)
		}
	case "majority":
		r.Majority = Majority(value)
	case "grades":
		r.Grades = List(value)
	case "candidates":
		r.Candidates = List(value)
	case "seats":
		if r.Seats, err = strconv.Atoi(value); err != nil {
			return fmt.Errorf("%q is no number of seats", value)
		}
	default:
		return fmt.Errorf("there is no rule %q", name)
	}
	if was.Majority != "" && was.Majority != r.Majority || was.Seats != 0 && was.Seats != r.Seats ||
		was.Grades != nil && !slices.Equal(was.Grades, r.Grades) ||
		was.Candidates != nil && !slices.Equal(was.Candidates, r.Candidates) {
		return fmt.Errorf("the file says %q, and something else was given before", text)
	}
	return nil
}

func (r *reader) ballot(text, note string) error {
	if len(r.Ballots) == 0 {
		if r.listed = r.Candidates != nil; r.Grades == nil && !strings.Contains(text, "=") {
			r.Majority = cmp.Or(r.Majority, Simple)
		} else if r.Seats = cmp.Or(r.Seats, 1); r.Grades == nil {
			return errors.New("the grades are not known: give them with --grades, the best first")
		}
		if err := r.Check(); err != nil {
			return err
		}
	}
	marks, err := r.marks(text)
	r.Ballots = append(r.Ballots, Ballot{marks, note})
	if len(r.Ballots) > min(ballotsMax, marksMax/max(1, len(r.Candidates))) {
		return errors.New("there are too many ballots")
	}
	return err
}

func (r *reader) marks(text string) (marks Marks, _ error) {
	if r.IsMotion() {
		answer := slices.Index(answers, strings.ToLower(text))
		if answer < 0 {
			return nil, fmt.Errorf("%q is not yes, no or abstain", text)
		}
		return Marks{byte(answer)}, nil
	}
	var named []string
	known := len(r.Candidates)
	for _, pair := range List(text) {
		if pair == "" {
			continue
		}
		name, word, ok := strings.Cut(pair, "=")
		if !ok || strings.Contains(word, "=") {
			return nil, fmt.Errorf("%.60q is not CANDIDATE=GRADE: write them as in ada=Good,bob=Fair", pair)
		}
		if name, word = strings.TrimSpace(name), strings.TrimSpace(word); !r.listed {
			name = norm.NFC.String(name)
		}
		if err := checkName(name, named); err != nil {
			return nil, err
		}
		c, grade := slices.Index(r.Candidates, name), r.grade(word)
		switch {
		case grade < 0:
			return nil, fmt.Errorf("%q is not one of the grades %s", word, strings.Join(r.Grades, ", "))
		case c < 0 && (r.listed || len(r.Candidates) == candidatesMax):
			return nil, fmt.Errorf("%q is not one of the %d candidates", name, len(r.Candidates))
		case c < 0:
			c, r.Candidates = len(r.Candidates), append(r.Candidates, name)
		}
		named, marks = append(named, name), r.filled(marks)
		marks[c] = byte(grade)
		r.graded[name]++
	}
	// Taken for somebody new, "Ada" would give "ada" the worst grade.
	for _, name := range r.Candidates[known:] {
		for _, other := range r.Candidates[:known] {
			if phrase.Fold(name) == phrase.Fold(other) && !slices.Contains(named, other) {
				return nil, fmt.Errorf(`%q may be %q: write them alike, or name both in a first line "#: candidates …"`,
					name, other)
			}
		}
	}
	return marks, nil
}

// grade finds one whatever its capitals and accents, unless only those tell two apart; -1: there is none.
func (r *reader) grade(word string) int {
	if exact := slices.Index(r.Grades, word); exact >= 0 {
		return exact
	}
	alike := func(grade string) bool { return phrase.Fold(grade) == phrase.Fold(word) }
	first := slices.IndexFunc(r.Grades, alike)
	if slices.ContainsFunc(r.Grades[first+1:], alike) {
		return -1
	}
	return first
}

// filled gives the worst grade to the candidates that have none yet.
func (r *reader) filled(m Marks) Marks {
	for len(m) < len(r.Candidates) {
		m = append(m, byte(len(r.Grades)-1))
	}
	return m
}
