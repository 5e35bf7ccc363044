package policy

import (
	"slices"
	"strings"
	"unicode/utf8"
)

type pieceKind uint8

const (
	literal  pieceKind = iota
	anyOne             // "?": one character
	anyMany            // "*": any characters, also none
	variable           // "${key}": the value of a condition key, taken literally
)

// piece is a part of a pattern.
type piece struct {
	kind     pieceKind
	text     string // of a literal; the key of a variable
	fallback string // of a variable without a value
	falls    bool   // there is a fallback
}

// pattern is a text with wildcards and variables (IAM: "Policy elements: Variables and tags").
type pattern []piece

// syntax says what is special in a text.
type syntax struct {
	wildcards bool
	variables bool
}

// compilePattern reads a pattern; false if it has a variable that is none.
func compilePattern(text string, s syntax) (pattern, bool) {
	var p pattern
	add := func(k pieceKind, t string) {
		if last := len(p) - 1; k == literal && last >= 0 && p[last].kind == literal {
			p[last].text += t
		} else if k != anyMany || last < 0 || p[last].kind != anyMany {
			p = append(p, piece{kind: k, text: t})
		}
	}
	special := ""
	if s.wildcards {
		special += "*?"
	}
	if s.variables {
		special += "$"
	}
	for text != "" {
		i := strings.IndexAny(text, special)
		if special == "" || i < 0 {
			add(literal, text)
			break
		}
		if i > 0 {
			add(literal, text[:i])
		}
		text = text[i:]
		switch {
		case text[0] == '*':
			add(anyMany, "")
			text = text[1:]
		case text[0] == '?':
			add(anyOne, "")
			text = text[1:]
		case !strings.HasPrefix(text, "${"):
			add(literal, "$")
			text = text[1:]
		default:
			inner, rest, ok := strings.Cut(text[2:], "}")
			if !ok {
				return nil, false
			}
			text = rest
			if inner == "*" || inner == "?" || inner == "$" { // the character itself
				add(literal, inner)
				continue
			}
			v, ok := compileVariable(inner)
			if !ok {
				return nil, false
			}
			p = append(p, v)
		}
	}
	return p, true
}

// compileVariable reads what stands in "${…}": a key, or a key and what counts when it has no value: "${key, 'text'}".
func compileVariable(inner string) (piece, bool) {
	key, rest, falls := strings.Cut(inner, ",")
	v := piece{kind: variable, text: canonicalKey(strings.TrimSpace(key)), falls: falls}
	if v.text == "" || strings.ContainsAny(v.text, "${'\"") {
		return piece{}, false
	}
	if falls {
		rest = strings.TrimSpace(rest)
		if len(rest) < 2 || rest[0] != '\'' || rest[len(rest)-1] != '\'' {
			return piece{}, false
		}
		v.fallback = rest[1 : len(rest)-1]
	}
	return v, true
}

func (p pattern) has(kinds ...pieceKind) bool {
	return slices.ContainsFunc(p, func(one piece) bool { return slices.Contains(kinds, one.kind) })
}

// resolve puts the values of variables in their place; false if one has none, or more than one.
func (p pattern) resolve(c Context) (pattern, bool) {
	if !p.has(variable) {
		return p, true
	}
	resolved := make(pattern, len(p))
	for i, v := range p {
		if v.kind == variable {
			values := c.Values(v.text)
			switch {
			case len(values) == 1:
				v.text = values[0]
			case len(values) == 0 && v.falls:
				v.text = v.fallback
			default:
				return nil, false
			}
			v.kind = literal
		}
		resolved[i] = v
	}
	return resolved, true
}

// literal is the text of a pattern without wildcards and variables.
func (p pattern) literal() string {
	if len(p) == 1 {
		return p[0].text
	}
	var b strings.Builder
	for i := range p {
		b.WriteString(p[i].text)
	}
	return b.String()
}

// match tells whether a resolved pattern matches the whole text. It goes back to the last "*" only, which is enough,
// and so takes at most the length of the pattern times that of the text.
func (p pattern) match(s string) bool {
	at, from := 0, 0 // in the pattern, in the text
	star, starFrom := -1, 0
	for {
		if at < len(p) && p[at].kind == anyMany {
			star, starFrom = at, from
			at++
			continue
		}
		if width, ok := p.step(at, s[from:]); ok {
			at, from = at+1, from+width
			continue
		}
		if at == len(p) && from == len(s) {
			return true
		}
		if star < 0 || starFrom == len(s) {
			return false
		}
		_, width := utf8.DecodeRuneInString(s[starFrom:])
		starFrom += width
		at, from = star+1, starFrom
	}
}

// step matches one piece at the beginning of the text.
func (p pattern) step(at int, s string) (width int, ok bool) {
	switch {
	case at == len(p):
		return 0, false
	case p[at].kind == anyOne:
		_, width = utf8.DecodeRuneInString(s)
		return width, width > 0
	default:
		return len(p[at].text), strings.HasPrefix(s, p[at].text)
	}
}
