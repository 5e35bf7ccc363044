package accounts

import (
	"cmp"
	"fmt"
	"strings"
	"unicode"

	"golang.org/x/text/unicode/norm"

	"grange/internal/identity/people"
	"grange/internal/migrate"
)

// maxDerivedName leaves room for a number in a name of 32 characters.
const maxDerivedName = 27

// deriveName makes a text fit the rules for names, apart from reserved words.
func deriveName(text string) string {
	text, _, _ = strings.Cut(strings.ToLower(text), "@")
	var name []byte
	for _, r := range norm.NFD.String(text) {
		switch {
		case r >= 'a' && r <= 'z', r >= '0' && r <= '9':
			name = append(name, byte(r))
		case unicode.Is(unicode.Mn, r), len(name) == 0, strings.IndexByte(".-_", name[len(name)-1]) >= 0:
		case r == '.', r == '_':
			name = append(name, byte(r))
		default:
			name = append(name, '-')
		}
	}
	if len(name) == 0 || name[0] <= '9' {
		name = append([]byte{'u'}, name...)
	}
	return strings.TrimRight(string(name[:min(len(name), maxDerivedName)]), ".-_")
}

// assignNames gives each person and group the name to ask the cluster for. Both share one set of names there. Names
// that the plan gives come first, then those that fit as they are, and people before groups.
func (s *source) assignNames(d *directory, report *migrate.Report) {
	type candidate struct {
		label, old string
		name       *string
	}
	var candidates []candidate
	logins := make(map[string]bool)
	for _, a := range d.accounts {
		a.Merge = containsFold(s.Merge, a.login)
		logins[strings.ToLower(a.login)] = true
		candidates = append(candidates, candidate{a.label(), a.login, &a.Name})
	}
	for _, g := range d.groups {
		g.Merge = g.Merge || containsFold(s.Merge, g.cn)
		if logins[strings.ToLower(g.cn)] {
			g.Identity.Name = ""
		}
		candidates = append(candidates, candidate{g.label(), g.cn, &g.Name})
	}
	renames := make(map[string]string)
	for old, name := range s.Rename {
		renames[strings.ToLower(old)] = name
	}
	taken := make(map[string]bool)
	take := func(c candidate, name string) {
		if *c.name == "" && !taken[name] && people.IsValidName(name) {
			*c.name = name
			taken[name] = true
		}
	}
	for _, c := range candidates {
		take(c, renames[strings.ToLower(c.old)])
	}
	for _, c := range candidates {
		take(c, strings.ToLower(c.old))
	}
	for _, c := range candidates {
		derived := deriveName(c.old)
		take(c, derived)
		for i := 2; *c.name == ""; i++ {
			take(c, fmt.Sprint(derived, i))
		}
		if wanted := cmp.Or(renames[strings.ToLower(c.old)], strings.ToLower(c.old)); *c.name != wanted {
			report.Notice(c.label, fmt.Sprintf("is named %s here, because %q is no valid name or is taken", *c.name, wanted))
		}
	}
}
