package vcard

import (
	"strings"

	"grange/internal/calendar/contentline"
)

// parts cuts a value at the semicolons that are not escaped, into at least n parts.
func parts(value string, n int) (all []string) {
	start := 0
	for i := 0; i < len(value); i++ {
		switch value[i] {
		case '\\':
			i++
		case ';':
			all, start = append(all, value[start:i]), i+1
		}
	}
	all = append(all, value[start:])
	return append(all, make([]string, max(0, n-len(all)))...)
}

// Part returns one part of an N, an ADR or an ORG as a person reads it. They count from 0.
func Part(f *Field, i int) string { return contentline.Unescape(parts(f.Value, i+1)[i]) }

// SetPart replaces one part of the named field, and leaves the others as they are.
func SetPart(name string, f *Field, i int, text string) {
	all := parts(f.Value, max(i+1, map[string]int{"N": 5, "ADR": 7}[name]))
	all[i] = strings.NewReplacer(`\`, `\\`, ";", `\;`, ",", `\,`).Replace(text)
	f.Value = strings.Join(all, ";")
}
