package website

import (
	"fmt"
	"net/url"
	"regexp"
	"strings"
)

// LineError is a line that cannot be understood in one of the files "_redirects" and "_headers".
type LineError struct {
	File    string
	Line    int // from 1 on
	Message string
}

// Error says what is wrong where.
func (e *LineError) Error() string {
	return fmt.Sprintf("line %d of %s: %s", e.Line, e.File, e.Message)
}

// pattern stands for paths: ":name" is one segment of them, and "*" is anything.
type pattern struct {
	prefix string         // the path begins with it
	rest   *regexp.Regexp // of the path behind the prefix; nil: there is none
	names  []string       // of the groups in rest
}

var placeholder = regexp.MustCompile(`/:[A-Za-z_][A-Za-z0-9_]*|\*`)

var percentEscape = regexp.MustCompile(`%[0-9A-Fa-f]{2}`)

// unescape decodes the percent escapes in a rule. A "%" that begins none stands for itself.
func unescape(text string) string {
	return percentEscape.ReplaceAllStringFunc(text, func(escape string) string {
		decoded, _ := url.PathUnescape(escape) // it is well-formed
		return decoded
	})
}

// newPattern reads a pattern for decoded paths. One that ends with "/*" stands for the directory itself, too. decode is
// applied to the text between the placeholders, so that "%2A" is a star and no wildcard.
func newPattern(text string, decode func(string) string) pattern {
	first := placeholder.FindStringIndex(text)
	if first == nil {
		return pattern{prefix: decode(text)}
	}
	prefix := strings.TrimSuffix(text[:first[0]], "/")
	p := pattern{prefix: decode(prefix)}
	text = text[len(prefix):]
	// Package regexp refuses bytes that are not UTF-8 in an expression, and reads each as U+FFFD in a path.
	quote := func(literal string) string { return regexp.QuoteMeta(string([]rune(decode(literal)))) }
	var rest strings.Builder
	rest.WriteString("(?s)^")
	for {
		at := placeholder.FindStringIndex(text)
		switch {
		case at == nil:
			rest.WriteString(quote(text) + "$")
			p.rest = regexp.MustCompile(rest.String())
			return p
		case text == "/*":
			rest.WriteString("(?:/(.*))?")
			p.names = append(p.names, "splat")
		case text[at[0]] == '*':
			rest.WriteString(quote(text[:at[0]]) + "(.*)")
			p.names = append(p.names, "splat")
		default:
			rest.WriteString(quote(text[:at[0]]) + "/([^/]+)")
			p.names = append(p.names, text[at[0]+2:at[1]])
		}
		text = text[at[1]:]
	}
}

// match finds out what the placeholders stand for in a path.
func (p *pattern) match(path string) (values map[string]string, ok bool) {
	rest, ok := strings.CutPrefix(path, p.prefix)
	if !ok || p.rest == nil {
		return nil, ok && rest == ""
	}
	groups := p.rest.FindStringSubmatch(rest)
	if groups == nil {
		return nil, false
	}
	values = make(map[string]string, len(p.names))
	for i, name := range p.names {
		values[name] = groups[i+1]
	}
	return values, true
}

var reference = regexp.MustCompile(`:[A-Za-z_][A-Za-z0-9_]*`)

// fill puts values into the target of a rule; what is none of them stays as it is. In URLs they are escaped.
func fill(target string, values map[string]string, escaped bool) string {
	if len(values) == 0 {
		return target
	}
	return reference.ReplaceAllStringFunc(target, func(name string) string {
		value, ok := values[name[1:]]
		switch {
		case !ok:
			return name
		case !escaped:
			return value
		}
		segments := strings.Split(value, "/")
		for i, s := range segments {
			segments[i] = url.PathEscape(s)
		}
		return strings.Join(segments, "/")
	})
}
