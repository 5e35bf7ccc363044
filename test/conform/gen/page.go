package main

import (
	"bytes"
	"errors"
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
)

// sources are what the page is made of.
type sources struct {
	notes  string          // coverage.md.in
	tests  []test          // of package conform
	routes map[string]bool // whether each operation is carried out
	beside map[string]bool // tests of other packages that the notes may name
}

// besideDirs are the packages whose tests the notes may name.
var besideDirs = []string{
	"internal/s3", "internal/store", "internal/store/access", "internal/store/access/policy",
	"internal/store/access/acl", "internal/store/lifecycle", "internal/netx/cors", "internal/web/website",
}

func makePage(root string) ([]byte, error) {
	s, err := read(root)
	if err != nil {
		return nil, err
	}
	return s.page()
}

func read(root string) (s sources, err error) {
	notes, err := os.ReadFile(filepath.Join(root, "test/conform/gen/coverage.md.in"))
	if err != nil {
		return s, err
	}
	s.notes = string(notes)
	conform, err := parseDir(filepath.Join(root, "test/conform"), "*_test.go")
	if err != nil {
		return s, err
	}
	if s.tests, err = namedTests(conform); err != nil {
		return s, err
	}
	frontend, err := parseDir(filepath.Join(root, "internal/s3"), "*.go")
	if err != nil {
		return s, err
	}
	if s.routes, err = routesOf(frontend); err != nil {
		return s, err
	}
	s.beside = map[string]bool{}
	for _, dir := range besideDirs {
		files, err := parseDir(filepath.Join(root, dir), "*_test.go")
		if err != nil {
			return s, err
		}
		for _, f := range functions(files) {
			s.beside[f.Name.Name] = true
		}
	}
	return s, nil
}

// page puts the page together.
func (s *sources) page() ([]byte, error) {
	if err := s.check(); err != nil {
		return nil, err
	}
	var b bytes.Buffer
	inTable := false
	for line := range strings.Lines(s.notes) {
		line = strings.TrimRight(line, "\n")
		switch cells := cellsOf(line); {
		case cells == nil:
			inTable = false
		case cells[0] == "Operation":
			inTable = true
			line += " Named behaviours |"
		case !inTable:
		case strings.HasPrefix(cells[0], "---"):
			line += " --- |"
		default:
			line += " " + s.shownBy(operationsIn(cells[0])) + " |"
		}
		b.WriteString(line + "\n")
	}
	s.writeBehaviours(&b)
	return b.Bytes(), nil
}

// cellsOf are the cells of a table's row; nil: the line is none.
func cellsOf(line string) (cells []string) {
	if !strings.HasPrefix(line, "| ") {
		return nil
	}
	for c := range strings.SplitSeq(strings.Trim(line, "|"), "|") {
		cells = append(cells, strings.TrimSpace(c))
	}
	return cells
}

var operation = regexp.MustCompile(`\b[A-Z][A-Za-z0-9]+\b`)

// operationsIn are the names in a row's first cell.
func operationsIn(cell string) []string { return operation.FindAllString(cell, -1) }

// shownBy names the tests of package conform that are about operations, with the number of their behaviours that come
// to them. Where none is, it names those that come to them on the way.
func (s *sources) shownBy(operations []string) string {
	list := s.showing(operations, test.isAbout)
	if len(list) == 0 {
		list = s.showing(operations, func(t test, operation string) bool { return t.reaching(operation) > 0 })
	}
	return strings.Join(list, ", ")
}

func (s *sources) showing(operations []string, is func(t test, operation string) bool) (list []string) {
	for _, t := range s.tests {
		n := 0
		for _, o := range operations {
			if is(t, o) {
				n = max(n, t.reaching(o))
			}
		}
		if n > 0 {
			list = append(list, fmt.Sprintf("[%s](#%s): %d", t.title(), strings.ToLower(t.title()), n))
		}
	}
	return list
}

func (t test) title() string { return strings.TrimPrefix(t.name, "Test") }

// writeBehaviours writes the names of all behaviours.
func (s *sources) writeBehaviours(b *bytes.Buffer) {
	all := 0
	for _, t := range s.tests {
		all += len(t.behaviours)
	}
	fmt.Fprintf(b,
		"\n## Named behaviours\n\nThese are the %d tests of `test/conform` (`make conform`). Each uses aws-sdk-go-v2 "+
			"and runs twice: against one node,\n"+
			"and against three nodes in three zones, with requests sent round-robin.\n", all)
	for _, t := range s.tests {
		fmt.Fprintf(b, "\n### %s\n\n", t.title())
		for _, behaviour := range t.behaviours {
			fmt.Fprintf(b, "- %s\n", escape(behaviour.name))
		}
	}
}

// escape keeps Markdown from reading signs of its own in a name.
func escape(name string) string {
	return strings.NewReplacer(`\`, `\\`, "*", `\*`, "_", `\_`, "<", `\<`, "`", "\\`", "#", `\#`, "|", `\|`).Replace(name)
}

var testName = regexp.MustCompile(`\b(Test|Fuzz)[A-Z][A-Za-z0-9]+\b`)

// check compares the notes with the code.
func (s *sources) check() error {
	var all []error
	for _, name := range testName.FindAllString(s.notes, -1) {
		if !s.beside[name] {
			all = append(all, fmt.Errorf("coverage.md.in names %s, which is no test", name))
		}
	}
	said := map[string]bool{}
	for line := range strings.Lines(s.notes) {
		cells := cellsOf(strings.TrimRight(line, "\n"))
		if len(cells) < 2 {
			continue
		}
		for _, name := range operationsIn(cells[0]) {
			if real, ok := s.routes[name]; ok && !said[name] {
				said[name] = true
				all = append(all, stateIsRight(name, cells[1], real))
			}
		}
	}
	for _, name := range slices.Sorted(maps.Keys(s.routes)) {
		if !said[name] {
			all = append(all, fmt.Errorf("%s has no row in coverage.md.in", name))
		}
	}
	return errors.Join(all...)
}

// stateIsRight compares what is said of an operation with what its handler does.
func stateIsRight(name, state string, real bool) error {
	switch present := strings.HasPrefix(state, "yes"); {
	case present && !real:
		return fmt.Errorf("coverage.md.in says %q of %s, whose handler only refuses, or answers for what is not configured",
			state, name)
	case real && (strings.HasPrefix(state, "as not configured") || strings.HasPrefix(state, "not yet")):
		return fmt.Errorf("coverage.md.in says %q of %s, which is carried out", state, name)
	}
	return nil
}
