package picker

import (
	"net/mail"
	"strings"
	"unicode"

	"grange/internal/lib/phrase"
)

// Format writes one entry of a field. The target is a mail address, a login or the name of a group.
func Format(name, target string) string {
	switch {
	case name == "" || name == target:
		return target
	case strings.ContainsAny(name, `()<>[]:;@\,"`):
		return `"` + strings.NewReplacer(`\`, `\\`, `"`, `\"`).Replace(name) + `" <` + target + ">"
	}
	return name + " <" + target + ">"
}

// splitEntries cuts a field at the commas, semicolons and line breaks that are outside quotes. picker.js does the same.
func splitEntries(text string) (entries []string) {
	start := 0
	cut := func(end int) {
		if entry := strings.TrimSpace(text[start:end]); entry != "" {
			entries = append(entries, entry)
		}
		start = end + 1
	}
	quoted := false
	for i := 0; i < len(text); i++ {
		switch c := text[i]; {
		case quoted && c == '\\':
			i++
		case c == '"':
			quoted = !quoted
		case !quoted && (c == ',' || c == ';' || c == '\n'):
			cut(i)
		}
	}
	cut(len(text))
	return entries
}

// parseEntry takes "Name <target>" apart. For an entry without angle brackets, bracketed is false and target is all of
// it.
func parseEntry(entry string) (name, target string, bracketed bool) {
	open := strings.LastIndexByte(entry, '<')
	if open < 0 || !strings.HasSuffix(entry, ">") {
		return "", unquote(entry), false
	}
	name = strings.TrimSpace(entry[:open])
	if !strings.HasPrefix(name, `"`) && strings.ContainsAny(name, "<>") { // two entries without a comma between them
		return "", entry, false
	}
	return unquote(name), strings.TrimSpace(entry[open+1 : len(entry)-1]), true
}

func unquote(text string) string {
	if len(text) < 2 || text[0] != '"' || text[len(text)-1] != '"' {
		return text
	}
	return strings.NewReplacer(`\\`, `\`, `\"`, `"`).Replace(text[1 : len(text)-1])
}

// parseAddress checks one mail address, which may have been copied from a mailto link.
func parseAddress(target string) (address string, ok bool) {
	const scheme = "mailto:"
	if len(target) > len(scheme) && strings.EqualFold(target[:len(scheme)], scheme) {
		target = target[len(scheme):]
	}
	parsed, err := mail.ParseAddress(target)
	if err != nil || strings.ContainsAny(target, "<>") {
		return "", false
	}
	return parsed.Address, true
}

// Words splits a name or an address into words without case and accents. The result is for Matches.
func Words(text string) []string {
	return strings.FieldsFunc(phrase.FoldForSearch(text), func(r rune) bool {
		return !unicode.IsLetter(r) && !unicode.IsDigit(r) && !unicode.IsMark(r)
	})
}

// Matches tells whether each word of a query begins one of the words.
func Matches(words, query []string) bool {
	for _, wanted := range query {
		found := false
		for _, word := range words {
			found = found || strings.HasPrefix(word, wanted)
		}
		if !found {
			return false
		}
	}
	return true
}
