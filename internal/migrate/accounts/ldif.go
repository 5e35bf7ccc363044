package accounts

import (
	"bytes"
	"encoding/base64"
	"errors"
	"fmt"
	"io"
	"iter"
	"os"
	"slices"
	"strings"
	"unicode/utf8"

	"grange/internal/lib/textfile"
)

// maxFileBytes bounds an LDIF file or a table.
const maxFileBytes = 256 << 20

func readFile(path string) ([]byte, error) {
	file, err := os.Open(path)
	if err != nil {
		return nil, err
	}
	defer func() { _ = file.Close() }()
	var content bytes.Buffer
	if info, err := file.Stat(); err == nil && info.Size() <= maxFileBytes {
		content.Grow(int(info.Size()) + bytes.MinRead)
		if _, err := content.ReadFrom(io.LimitReader(file, maxFileBytes+1)); err != nil {
			return nil, fmt.Errorf("read %s: %w", path, err)
		}
		if content.Len() <= maxFileBytes {
			return content.Bytes(), nil
		}
	}
	return nil, fmt.Errorf("%s is larger than %d MiB", path, maxFileBytes>>20)
}

// logicalLines joins folded lines, and yields each with the number of its first line.
func logicalLines(text string) iter.Seq2[int, string] {
	return func(yield func(int, string) bool) {
		var joined strings.Builder
		number, start := 0, 0
		for line := range strings.SplitSeq(text, "\n") {
			number++
			if strings.HasPrefix(line, " ") && joined.Len() > 0 {
				joined.WriteString(line[1:])
				continue
			}
			if start > 0 && !yield(start, joined.String()) {
				return
			}
			joined.Reset()
			start = number
			if strings.TrimSpace(line) != "" {
				joined.WriteString(line)
			}
		}
		yield(start, joined.String())
	}
}

// parseLDIF reads the content records of RFC 2849, as slapcat and ldapsearch write them. Errors name the line and never
// quote it, since it may hold a password.
func parseLDIF(raw []byte, filter attributeFilter) ([]*entry, error) {
	text, err := textfile.Decode(raw)
	if err != nil {
		return nil, err
	}
	var entries []*entry
	var current *entry
	for number, line := range logicalLines(string(text)) {
		if line == "" {
			current = nil
			continue
		}
		if line[0] == '#' {
			continue
		}
		attribute, value, err := parseLDIFLine(line)
		switch name := strings.ToLower(attribute); {
		case err != nil:
		case name == "dn" && current != nil:
			err = errors.New("an empty line is missing before this entry")
		case name == "dn" && value != "" && normalDN(value) == "":
			err = errors.New("this is no DN")
		case name == "dn" && len(entries) == maxEntries:
			err = errTooManyEntries
		case name == "dn":
			current = &entry{dn: strings.TrimSpace(value)}
			entries = append(entries, current)
		case current == nil:
			err = checkOutsideEntry(name, value)
		case name != "changetype":
			filter.add(current, attribute, value)
		case !strings.EqualFold(strings.TrimSpace(value), "add"):
			err = errors.New("this file has changes to a directory, not its content: make one with slapcat")
		}
		if err != nil {
			return nil, fmt.Errorf("line %d: %w", number, err)
		}
	}
	return entries, nil
}

func parseLDIFLine(line string) (attribute, value string, err error) {
	const nameCharacters = "abcdefghijklmnopqrstuvwxyz0123456789-_.;="
	attribute, value, found := strings.Cut(line, ":")
	if !found || attribute == "" || strings.Trim(strings.ToLower(attribute), nameCharacters) != "" {
		return "", "", errors.New(`this is not LDIF: expected "attribute: value"`)
	}
	if encoded, ok := strings.CutPrefix(value, ":"); ok {
		decoded, err := base64.StdEncoding.DecodeString(strings.TrimSpace(encoded))
		if err != nil {
			return "", "", fmt.Errorf("the value of %s is not base64", attribute)
		}
		return attribute, string(decoded), nil
	}
	if strings.HasPrefix(value, "<") {
		return "", "", fmt.Errorf("the value of %s is in another file, which is not read", attribute)
	}
	if !utf8.ValidString(value) {
		return "", "", textfile.ErrEncoding
	}
	return attribute, strings.TrimLeft(value, " "), nil
}

// checkOutsideEntry accepts the version, and the result that ldapsearch writes without -L if that is success.
func checkOutsideEntry(attribute, value string) error {
	switch {
	case attribute == "result" && !strings.HasPrefix(value, "0 "):
		return fmt.Errorf("the search that wrote this file ended early: %.60s", value)
	case slices.Contains([]string{"version", "search", "result", "control", "pagedresults"}, attribute):
		return nil
	}
	return errors.New(`an entry must begin with "dn:"`)
}

// ldifWriter writes content records.
type ldifWriter struct{ bytes.Buffer }

func (w *ldifWriter) begin(dn string, classes ...string) {
	w.WriteByte('\n')
	w.add("dn", dn)
	w.add("objectClass", classes...)
}

// add writes the values that are not empty, in base64 unless they are a SAFE-STRING.
func (w *ldifWriter) add(attribute string, values ...string) {
	for _, value := range values {
		switch {
		case value == "":
		case strings.ContainsAny(value[:1], " :<"), strings.HasSuffix(value, " "),
			strings.ContainsFunc(value, func(r rune) bool { return r < ' ' || r > '~' }):
			fmt.Fprintf(w, "%s:: %s\n", attribute, base64.StdEncoding.EncodeToString([]byte(value)))
		default:
			fmt.Fprintf(w, "%s: %s\n", attribute, value)
		}
	}
}
