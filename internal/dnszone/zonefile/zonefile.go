// Package zonefile reads and checks the DNS records that operators write: zone files (RFC 1035, 5) and single records.
//
// Its errors are one line for the operator. Every record that it returns can be sent, stored as text and read again.
// Origins are in lower case and end with a dot.
package zonefile

import (
	"bytes"
	"fmt"
	"regexp"
	"strings"

	"github.com/miekg/dns"

	"grange/internal/textfile"
)

const (
	// MaxRecords bounds the records of a file.
	MaxRecords = 5000
	// MaxBytes bounds a file.
	MaxBytes = 512 << 10
	// computedMark is the comment of a record that Grange computes. Parse skips those, so that exporting a zone and
	// importing it again does not freeze the sites' addresses.
	computedMark = "; computed by Grange"
	// Computed is the reason for which a record with that mark is skipped.
	Computed = "Grange computes it"
)

// Entry is a record of a file.
type Entry struct {
	Line   int // on which the record ends
	Record dns.RR
	// Skipped says why the record is not to be imported; empty if it is.
	Skipped string
}

// LineError reports what is wrong in a file.
type LineError struct {
	Line   int
	Reason string
}

// Error implements error.
func (e *LineError) Error() string { return fmt.Sprintf("line %d: %s", e.Line, e.Reason) }

// Parse reads a zone file in any encoding that editors save. It stops at the first error, which is a *LineError unless
// the file is too large or not text. $INCLUDE is refused.
func Parse(origin string, file []byte) ([]Entry, error) {
	if len(file) > MaxBytes {
		return nil, fmt.Errorf("a zone file has at most %d KiB", MaxBytes>>10)
	}
	text, err := textfile.Decode(file)
	if err != nil {
		return nil, fmt.Errorf("the zone file is %w", err)
	}
	text = append(bytes.Clone(text), '\n')
	reader := bytes.NewReader(text) // an io.ByteReader, so the parser does not read ahead
	parser := dns.NewZoneParser(reader, origin, "")
	parser.SetDefaultTTL(DefaultTTL)
	line, counted := 1, 0
	currentLine := func() int {
		end := max(len(text)-reader.Len()-1, counted)
		line += bytes.Count(text[counted:end], []byte("\n"))
		counted = end
		return line
	}
	var entries []Entry
	for rr, ok := parser.Next(); ok; rr, ok = parser.Next() {
		entry := Entry{Line: currentLine(), Record: rr, Skipped: managedReason(origin, rr)}
		if len(entries) == MaxRecords {
			return nil, &LineError{entry.Line, fmt.Sprintf("a zone file has at most %d records", MaxRecords)}
		}
		if strings.TrimSpace(parser.Comment()) == computedMark {
			entry.Skipped = Computed
		}
		if err := entry.check(origin); err != nil {
			return nil, &LineError{entry.Line, err.Error()}
		}
		entries = append(entries, entry)
	}
	if err := parser.Err(); err != nil {
		return nil, syntaxError(err, currentLine(), text)
	}
	return entries, nil
}

func (e *Entry) check(origin string) (err error) {
	h := e.Record.Header()
	// Some providers export the SOA's name without its final dot.
	if name := dns.CanonicalName(h.Name); h.Rrtype == dns.TypeSOA && name != origin && name != origin+origin {
		return fmt.Errorf("this is the zone file of %s, not of %s", strings.TrimSuffix(name, "."),
			strings.TrimSuffix(origin, "."))
	}
	if e.Skipped == "" {
		e.Record, err = normalize(origin, e.Record)
	}
	return err
}

// parserMessage matches the errors of dns.ZoneParser, which has no fields for their parts.
var parserMessage = regexp.MustCompile(`^dns: (.*) at line: \d+:\d+$`)

func syntaxError(err error, line int, text []byte) error {
	reason := parserMessage.ReplaceAllString(err.Error(), "$1")
	lines := bytes.Split(bytes.TrimRight(text, "\n"), []byte("\n"))
	line = min(line, len(lines))
	if len(reason) > 160 {
		reason = reason[:160] + "..."
	}
	return &LineError{line, fmt.Sprintf("%s, in %.80q", reason, bytes.TrimSpace(lines[line-1]))}
}

// Line writes a record as a line of a zone file, marked if Grange computes it.
func Line(rr dns.RR, computed bool) string {
	if computed {
		return rr.String() + " " + computedMark + "\n"
	}
	return rr.String() + "\n"
}
