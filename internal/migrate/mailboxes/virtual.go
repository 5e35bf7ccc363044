package mailboxes

import (
	"fmt"
	"strings"
)

// Comments by which an export says what virtual(5) cannot.
const (
	// exactDirective keeps an alias with one target from becoming an address of that target's owner.
	exactDirective       = "# grange: exact"
	membersOnlyDirective = "# grange: members-only "
)

// virtualEntry is a logical line of a file in the format of Postfix's virtual(5).
type virtualEntry struct {
	line int
	// pattern is "user@domain", "@domain", or a word without "@", in lower case.
	pattern string
	targets []string
}

type virtualTable struct {
	entries     []virtualEntry
	exact       bool
	membersOnly map[string]bool
}

// parseVirtual reads decoded text. A line that begins with white space continues the one before.
func parseVirtual(text string) (*virtualTable, error) {
	table := &virtualTable{membersOnly: make(map[string]bool)}
	number := 0
	for line := range strings.Lines(text) {
		number++
		trimmed := strings.TrimSpace(line)
		if address, ok := strings.CutPrefix(trimmed, membersOnlyDirective); ok {
			table.membersOnly[strings.ToLower(address)] = true
		}
		if trimmed == exactDirective {
			table.exact = true
		}
		if trimmed == "" || trimmed[0] == '#' {
			continue
		}
		if strings.ContainsRune(line, 0) {
			return nil, fmt.Errorf("line %d is no text: name the table's source, not the file that postmap made", number)
		}
		words := strings.FieldsFunc(trimmed, func(r rune) bool { return r == ' ' || r == '\t' || r == ',' })
		if len(words) == 0 {
			continue
		}
		if last := len(table.entries) - 1; last >= 0 && (line[0] == ' ' || line[0] == '\t') {
			table.entries[last].targets = append(table.entries[last].targets, words...)
			continue
		}
		table.entries = append(table.entries, virtualEntry{number, strings.ToLower(words[0]), words[1:]})
	}
	return table, nil
}

// declaresDomain tells that the entry is "example.org anything".
func (e *virtualEntry) declaresDomain() bool {
	return !strings.ContainsAny(e.pattern, `@/:\^$`) && strings.Contains(e.pattern, ".") && len(e.targets) > 0 &&
		!strings.Contains(strings.Join(e.targets, ""), "@")
}

// check gives the reason why an entry that is no domain cannot become an address; "": it can.
func (e *virtualEntry) check() string {
	switch {
	case strings.HasPrefix(e.pattern, "/") || e.pattern == "if" || e.pattern == "endif":
		return "regular expressions are not supported"
	case !strings.Contains(e.pattern, "@") || strings.HasSuffix(e.pattern, ":"):
		return "write the alias with its domain and without a colon, as in Postfix's virtual table"
	case len(e.targets) == 0:
		return "it has no target"
	}
	for _, target := range e.targets {
		if strings.ContainsAny(target[:1], `|/:"\#`) || target[0] == '@' && (len(e.targets) > 1 || e.pattern[0] != '@') {
			return fmt.Sprintf("the target %q is no address or user name", target)
		}
	}
	return ""
}
