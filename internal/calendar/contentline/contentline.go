// Package contentline reads and writes the lines that iCalendar (RFC 5545, 3.1) and vCard (RFC 6350, 3.3) are made
// of. The work is linear in the input, and each line comes with the bytes that its author wrote.
//
// The decoders of go-ical and go-vcard are not used: their time grows with the square of a line's length, the first
// panics on some lines, and the second drops those of vCard 2.1.
package contentline

import (
	"bytes"
	"crypto/sha256"
	"fmt"
	"iter"
	"maps"
	"slices"
	"strings"
	"unicode/utf8"
)

const (
	// LinesMax bounds the lines and parameters of what is parsed as a whole, and so its memory.
	LinesMax = 100_000
	// valuesMax bounds the values of parameters in one line.
	valuesMax = 200
	lineBytes = 75
)

// Line is one unfolded line.
type Line struct {
	Group  string              // "item1" of item1.TEL
	Name   string              // in upper case; empty if the line is malformed
	Params map[string][]string // by names in upper case; never nil in a line that was read
	Value  string              // with its escapes
	Raw    []byte              // as written, with its folds and its end
}

// Component returns what a BEGIN or END line names, in upper case.
func (l Line) Component() string { return strings.ToUpper(strings.TrimSpace(l.Value)) }

// QuotedPrintable reports whether the value has the encoding of vCard 2.1.
func (l Line) QuotedPrintable() bool {
	return len(l.Params["ENCODING"]) > 0 && strings.EqualFold(l.Params["ENCODING"][0], "QUOTED-PRINTABLE")
}

// All returns the lines of data, empty and malformed ones too.
func All(data []byte) iter.Seq[Line] {
	return func(yield func(Line) bool) {
		var text []byte
		for rest := data; len(rest) > 0; {
			start := bytes.TrimPrefix(rest, []byte("\uFEFF"))
			var part []byte
			part, rest = cut(start)
			text = append(text[:0], part...)
			soft := bytes.HasSuffix(part, []byte("=")) && parse(string(part)).QuotedPrintable()
			for len(rest) > 0 {
				if soft && bytes.HasSuffix(part, []byte("=")) && !bytes.HasPrefix(rest, []byte("END:V")) {
					text = text[:len(text)-1]
				} else if rest[0] == ' ' || rest[0] == '\t' {
					rest = rest[1:]
				} else {
					break
				}
				part, rest = cut(rest)
				text = append(text, part...)
			}
			line := parse(string(text))
			line.Raw = start[:len(start)-len(rest)]
			if !yield(line) {
				return
			}
		}
	}
}

// cut ends a line at CRLF, LF or CR. A file that was converted twice has CRCRLF.
func cut(data []byte) (line, rest []byte) {
	i := bytes.IndexAny(data, "\r\n")
	if i < 0 {
		return data, nil
	}
	return data[:i], bytes.TrimPrefix(bytes.TrimLeft(data[i:], "\r"), []byte("\n"))
}

func isName(s string) bool {
	return s != "" && !strings.ContainsFunc(s, func(r rune) bool {
		return !(r >= 'A' && r <= 'Z' || r >= 'a' && r <= 'z' || r >= '0' && r <= '9' || r == '-' || r == '_')
	})
}

func parse(s string) Line {
	i := strings.IndexAny(s, ";:")
	if i < 0 {
		return Line{}
	}
	line := Line{Name: strings.TrimSpace(s[:i]), Params: map[string][]string{}}
	if group, name, ok := strings.Cut(line.Name, "."); ok && isName(group) {
		line.Group, line.Name = group, name
	}
	if !isName(line.Name) {
		return Line{}
	}
	line.Name, s = strings.ToUpper(line.Name), s[i:]
	for name, values := "", 0; s[0] != ':'; values++ {
		// s begins with ";" before a name, or with "=" or "," before a value.
		end := endOfWord(s)
		if end < 0 || values > 2*valuesMax {
			return Line{}
		}
		word := strings.ReplaceAll(s[1:end], `"`, "")
		switch {
		case s[0] == ';' && s[end] == '=':
			name, s = strings.ToUpper(strings.TrimSpace(word)), s[end:]
			continue
		case s[0] == ';':
			name = impliedName(word)
		}
		if isName(name) {
			line.Params[name] = append(line.Params[name], fromCarets.Replace(word))
		}
		s = s[end:]
	}
	line.Value = s[1:]
	return withWholeZone(line)
}

// withWholeZone repairs DTSTART;TZID=(UTC+01:00) Paris:20270105T100000, in which the name of the zone lacks its quotes.
func withWholeZone(line Line) Line {
	zone, colon := line.Params["TZID"], strings.LastIndexByte(line.Value, ':')
	if len(zone) > 0 && colon >= 0 && slices.Contains(ZonedNames, line.Name) && hasOpenOffset(zone[len(zone)-1]) {
		zone[len(zone)-1] += ":" + strings.ReplaceAll(line.Value[:colon], `"`, "")
		line.Value = line.Value[colon+1:]
	}
	return line
}

// hasOpenOffset reports whether a name ends with the hours of an offset, as "(UTC+01" does.
func hasOpenOffset(zone string) bool {
	before := strings.TrimRight(zone, "0123456789")
	return before != zone && (strings.HasSuffix(before, "+") || strings.HasSuffix(before, "-"))
}

// ZonedNames are the properties whose times can have a zone.
var ZonedNames = []string{"DTSTART", "DTEND", "DUE", "RECURRENCE-ID", "RDATE", "EXDATE"}

// endOfWord finds the separator after the one that s begins with.
func endOfWord(s string) int {
	quoted := false
	for i := 1; i < len(s); i++ {
		if c := s[i]; c == '"' {
			quoted = !quoted
		} else if !quoted && (c == ';' || c == ':' || c == ',' || c == '=' && s[0] == ';') {
			return i
		}
	}
	return -1
}

// impliedName names a parameter of vCard 2.1 that has only a value, as in TEL;CELL.
func impliedName(value string) string {
	switch strings.ToUpper(value) {
	case "":
		return ""
	case "QUOTED-PRINTABLE", "BASE64":
		return "ENCODING"
	}
	return "TYPE"
}

var (
	fromCarets = strings.NewReplacer("^^", "^", "^n", "\n", "^'", `"`) // RFC 6868
	toCarets   = strings.NewReplacer("^", "^^", "\n", "^n", `"`, "^'", "\r", "")
	oneLine    = strings.NewReplacer("\n", `\n`, "\r", "")
	escaper    = strings.NewReplacer(`\`, `\\`, ";", `\;`, ",", `\,`, "\n", `\n`, "\r", "")
	unescaper  = strings.NewReplacer(`\\`, `\`, `\;`, ";", `\,`, ",", `\n`, "\n", `\N`, "\n", `\:`, ":", `\"`, `"`)
)

// Escape writes text as a value (RFC 5545, 3.3.11).
func Escape(text string) string { return escaper.Replace(text) }

// Unescape reads a value as text. An unknown escape stays as it is.
func Unescape(value string) string { return unescaper.Replace(value) }

// Append appends the line, folded. No value or parameter can begin another line.
func (l Line) Append(to []byte) []byte {
	var b strings.Builder
	if l.Group != "" {
		b.WriteString(l.Group + ".")
	}
	b.WriteString(l.Name)
	for _, name := range slices.Sorted(maps.Keys(l.Params)) {
		before := ";" + name + "="
		for _, value := range l.Params[name] {
			if value = toCarets.Replace(value); strings.ContainsAny(value, ";:,") {
				value = `"` + value + `"`
			}
			b.WriteString(before + value)
			before = ","
		}
	}
	s := b.String() + ":" + oneLine.Replace(l.Value)
	if l.QuotedPrintable() { // there, "=" before the end of a line would be a fold
		return append(append(to, strings.TrimRight(s, "=")...), "\r\n"...)
	}
	for room := lineBytes; len(s) > room; room = lineBytes - 1 {
		for i := 1; i < utf8.UTFMax && !utf8.RuneStart(s[room]); i++ {
			room--
		}
		to, s = append(append(to, s[:room]...), "\r\n "...), s[room:]
	}
	return append(append(to, s...), "\r\n"...)
}

// AppendRaw appends the line as its author wrote and folded it, with CRLF for each end of a line.
func (l Line) AppendRaw(to []byte) []byte {
	for rest := l.Raw; len(rest) > 0; {
		var part []byte
		part, rest = cut(rest)
		to = append(append(to, part...), "\r\n"...)
	}
	return to
}

// WithUID gives a component a new UID that follows from its content, so that a second import doubles nothing. The time
// of the export, DTSTAMP, does not count.
func WithUID(component []byte) (with []byte, uid string) {
	hash := sha256.New()
	for line := range All(component) {
		if line.Name != "DTSTAMP" {
			hash.Write(line.Raw)
		}
	}
	uid = fmt.Sprintf("%x", hash.Sum(nil)[:16])
	added, depth := false, 0
	for line := range All(component) {
		if !added && len(with) > 0 && line.Name != "VERSION" {
			with, added = append(with, "UID:"+uid+"\r\n"...), true
		}
		switch line.Name {
		case "BEGIN":
			depth++
		case "END":
			depth--
		}
		if line.Name != "UID" || depth > 1 {
			with = line.AppendRaw(with)
		}
	}
	return with, uid
}
