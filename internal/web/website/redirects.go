package website

import (
	"cmp"
	"fmt"
	"net/url"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"grange/internal/lib/textfile"
)

// RedirectsFile is the name of the file with a site's redirects, in the format that Netlify made common.
const RedirectsFile = "_redirects"

// Bounds of both files.
const (
	// LinesMax is how many rules one of them may have.
	LinesMax = 2000
	// FileMax is how large it may be, in bytes.
	FileMax = 256 << 10
)

// Redirects are the rules of a file "_redirects", in its order. They are read-only.
type Redirects struct{ rules []line }

// line is a rule.
type line struct {
	host      string // of a rule for one of the site's names; empty: for all
	from      pattern
	params    []param
	to        string
	status    int
	force     bool     // it goes before a file of that name
	languages []string // in lower case; none: for everybody
}

// param is what the query must have: this value, or any, which gets a name.
type param struct{ key, value, name string }

// Visit is a request as rules look at it.
type Visit struct {
	Host   string
	Path   string // decoded, with the leading '/'
	Params url.Values
	// Languages are what the visitor reads, best first, such as "fr-ca"; in lower case.
	Languages []string
}

// Match is what a rule makes of a request.
type Match struct {
	Status int
	// Location is where to, of a redirection. Else Path is the file to show with that status, with the leading '/'.
	Location string
	Path     string
}

var (
	statusWord    = regexp.MustCompile(`^[0-9]{3}!?$`)
	conditionWord = regexp.MustCompile(`^(Country|Language|Role|Cookie)=`)
	statuses      = []int{200, 301, 302, 303, 307, 308, 404, 410}
)

// ParseRedirects reads a file. The error is a *LineError.
func ParseRedirects(text []byte) (*Redirects, error) {
	r := new(Redirects)
	return r, eachLine(RedirectsFile, text, func(text string) error {
		words := strings.Fields(text)
		if i := slices.IndexFunc(words, func(w string) bool { return w[0] == '#' }); i >= 0 {
			words = words[:i]
		}
		if len(words) == 0 {
			return nil
		}
		if len(r.rules) == LinesMax {
			return fmt.Errorf("there are more than %d rules", LinesMax)
		}
		rule, err := parseLine(words)
		r.rules = append(r.rules, rule)
		return err
	})
}

// eachLine calls f for each line, and says where it failed.
func eachLine(file string, text []byte, f func(string) error) error {
	if len(text) > FileMax {
		return &LineError{file, 1, fmt.Sprintf("the file is larger than %d KiB", FileMax>>10)}
	}
	text, err := textfile.Decode(text)
	if err != nil {
		return &LineError{file, 1, err.Error()}
	}
	n := 0
	for l := range strings.Lines(string(text)) {
		n++
		if err := f(strings.TrimRight(l, "\r\n")); err != nil {
			return &LineError{file, n, err.Error()}
		}
	}
	return nil
}

func isTarget(word string) bool { return word[0] == '/' || strings.Contains(word, "://") }

func parseLine(words []string) (l line, err error) {
	from, words := words[0], words[1:]
	if !isTarget(from) {
		return l, fmt.Errorf("%q is no path: a rule is \"/old /new 301\", and paths begin with '/'", from)
	}
	if u, err := url.Parse(from); err == nil && u.Host != "" {
		l.host, from = strings.ToLower(u.Hostname()), "/"+strings.TrimPrefix(cmp.Or(u.RawPath, u.EscapedPath()), "/")
	}
	l.from = newPattern(trimSlash(from), unescape)
	for len(words) > 0 && !isTarget(words[0]) && strings.Contains(words[0], "=") && !conditionWord.MatchString(words[0]) {
		key, value, _ := strings.Cut(words[0], "=")
		p := param{key: unescape(key), value: unescape(value)}
		if name, ok := strings.CutPrefix(value, ":"); ok {
			p = param{key: p.key, name: name}
		}
		l.params, words = append(l.params, p), words[1:]
	}
	if len(words) == 0 || !isTarget(words[0]) {
		return l, fmt.Errorf("it does not say where %s leads to: a rule is \"/old /new 301\"", from)
	}
	l.to, l.status, words = words[0], 301, words[1:]
	if len(words) > 0 && statusWord.MatchString(words[0]) {
		text, force := strings.CutSuffix(words[0], "!")
		l.status, _ = strconv.Atoi(text) // three digits
		l.force, words = force, words[1:]
	}
	return l, l.finish(words)
}

// finish reads the conditions, and checks the rule.
func (l *line) finish(conditions []string) error {
	for _, word := range conditions {
		list, ok := strings.CutPrefix(word, "Language=")
		if !ok {
			return fmt.Errorf("%q is not understood; there may be a status such as 302 or 302!, and Language=fr,en", word)
		}
		l.languages = append(l.languages, strings.Split(strings.ToLower(list), ",")...)
	}
	switch {
	case !slices.Contains(statuses, l.status):
		return fmt.Errorf("the status %d is none that a rule can have: there are %v", l.status, statuses)
	case !l.redirects() && l.to[0] != '/':
		return fmt.Errorf("a site cannot show what is at %s: say 301 or 302 to send visitors there", l.to)
	}
	return nil
}

func (l *line) redirects() bool { return l.status >= 300 && l.status < 400 }

func trimSlash(path string) string {
	if len(path) > 1 {
		return strings.TrimSuffix(path, "/")
	}
	return path
}

// Match finds the first rule for a request. With forced only rules are looked at that go before a file of that name.
func (r *Redirects) Match(v *Visit, forced bool) (m Match, ok bool) {
	path := trimSlash(v.Path)
	for i := range r.rules {
		l := &r.rules[i]
		if forced && !l.force || l.host != "" && l.host != v.Host || !l.reads(v.Languages) {
			continue
		}
		values, ok := l.from.match(path)
		if !ok || !l.fits(v.Params, &values) {
			continue
		}
		m = Match{Status: l.status}
		if !l.redirects() {
			m.Path = fill(unescape(l.to), values, false)
			return m, true
		}
		m.Location = fill(l.to, values, true)
		if len(l.params) == 0 && len(v.Params) > 0 && !strings.Contains(l.to, "?") {
			m.Location += "?" + v.Params.Encode()
		}
		return m, true
	}
	return m, false
}

// fits tells whether the query has what the rule asks for, and notes the values that have names.
func (l *line) fits(query url.Values, values *map[string]string) bool {
	for _, p := range l.params {
		value := query.Get(p.key)
		if !query.Has(p.key) || p.name == "" && value != p.value {
			return false
		}
		if p.name != "" {
			if *values == nil {
				*values = map[string]string{}
			}
			(*values)[p.name] = value
		}
	}
	return true
}

// reads tells whether the rule is for somebody who reads these languages: the first one that the visitor names counts.
func (l *line) reads(languages []string) bool {
	if len(l.languages) == 0 {
		return true
	}
	if len(languages) == 0 {
		return false
	}
	best, _, _ := strings.Cut(languages[0], "-")
	return slices.Contains(l.languages, languages[0]) || slices.Contains(l.languages, best)
}
