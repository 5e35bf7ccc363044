package migrate

import (
	"bufio"
	"bytes"
	"context"
	"errors"
	"io"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"time"

	"grange/internal/mail/message"
)

// The format is that of RFC 4155. One ">" is removed from quoted From lines, as in mboxrd. A message whose
// Content-Length leads exactly to the next one (mboxcl2) is taken as it is.

const (
	// mboxLookahead is the size of the read buffer. A Content-Length beyond it cannot be checked, and is ignored.
	mboxLookahead = 2 << 20
	// separatorBytes are enough for a From_ line and the name of the field after it.
	separatorBytes = 1024
)

var (
	// fromLine has a sender, which Mailman writes as "name at domain", and what may be a date.
	fromLine = regexp.MustCompile(`^From (?:"[^"]*"\S*|\S*(?: at \S+)?) *` +
		`\b((?:Mon|Tue|Wed|Thu|Fri|Sat|Sun),? .*?)(?: remote from \S+)?\s*$`)
	// fieldName begins a header. Some delivery agents keep an earlier From_ line, quoted.
	fieldName = regexp.MustCompile(`^(?:[!-9;-~]+:|>From )`)
	// traceField is a first field that only mail software writes.
	traceField = regexp.MustCompile(`^(?i:Return-Path|Received|Delivered-To|X-Mozilla-Status|X-Account-Key|X-GM-THRID):`)
)

// fromLineDate reads the date of a From_ line in the spellings that Dovecot accepts. It is zero for any other line.
func fromLineDate(line []byte) time.Time {
	match := fromLine.FindSubmatch(line)
	if match == nil {
		return time.Time{}
	}
	date := strings.Join(strings.Fields(string(match[1])), " ")
	for _, clock := range []string{"15:04:05", "15:04"} {
		for _, zone := range []string{"", " -0700", " MST"} {
			for _, layout := range []string{
				"Mon Jan 2 " + clock + " 2006" + zone, "Mon Jan 2 " + clock + zone + " 2006", "Mon, 2 Jan 2006 " + clock + zone,
			} {
				if t, err := time.ParseInLocation(layout, date, time.UTC); err == nil {
					return t
				}
			}
		}
	}
	return time.Time{}
}

// cutFromLine tells whether text begins with "From " and continues with a header field in its second line.
func cutFromLine(text []byte) (line, header []byte, ok bool) {
	line, header, _ = bytes.Cut(text, []byte("\n"))
	return line, header, bytes.HasPrefix(line, []byte("From ")) && fieldName.Match(header)
}

// isMbox tells whether a file begins like an mbox.
func isMbox(r *bufio.Reader) bool {
	line, _, hasHeader := cutFromLine(peek(r, separatorBytes))
	return hasHeader || !fromLineDate(line).IsZero()
}

func isBlank(line []byte) bool { return string(line) == "\n" || string(line) == "\r\n" }

// quotedFrom tells how many ">" stand before "From " in a line; -1: it is no such line.
func quotedFrom(line []byte) int {
	if rest := bytes.TrimLeft(line, ">"); bytes.HasPrefix(rest, []byte("From ")) {
		return len(line) - len(rest)
	}
	return -1
}

// mboxReader splits an mbox into messages.
type mboxReader struct {
	*bufio.Reader
	// isUndated: the file's first From_ line has no date that we can read, so the others need none either.
	isUndated bool
}

// beginsMessage tells whether text, which starts a line, is the From_ line of a message.
func (r *mboxReader) beginsMessage(text []byte, afterBlank bool) bool {
	line, header, ok := cutFromLine(text)
	if !ok {
		return false
	}
	if !fromLineDate(line).IsZero() {
		return true
	}
	isBare := len(bytes.Trim(line[len("From"):], " -\r")) == 0 // as Thunderbird writes it
	if traceField.Match(header) {
		return afterBlank || isBare
	}
	return afterBlank && (isBare || r.isUndated)
}

// endsAfter tells whether the file ends, or the next message begins, after a body of that length.
func (r *mboxReader) endsAfter(length int) bool {
	if length > mboxLookahead-separatorBytes {
		return false
	}
	ahead := peek(r.Reader, length+separatorBytes)
	if len(ahead) < length {
		return false
	}
	rest := bytes.TrimLeft(ahead[length:], "\r\n")
	return len(rest) == 0 && len(ahead) < length+separatorBytes || r.beginsMessage(rest, true)
}

// readLine reads a line, or as much of it as fits the buffer. At the end of the file it returns nothing.
func (r *mboxReader) readLine() (piece []byte, isWhole bool, err error) {
	piece, err = r.ReadSlice('\n')
	if err == io.EOF || errors.Is(err, bufio.ErrBufferFull) { //nolint:errorlint // a wrapped EOF is a failure
		return piece, false, nil
	}
	return piece, true, err
}

// readMessage reads from a From_ line up to the next one. It returns the fields for flags that stand before all others,
// which belong to the file and not to the message.
func (r *mboxReader) readMessage(m *fileMessage) (status message.Header, err error) {
	line, _, err := r.readLine()
	if err != nil {
		return nil, err
	}
	m.received = fromLineDate(line)
	var blank []byte // the empty line before this one, which belongs to the file if a message follows
	inHeader, contentLength := true, -1
	for atLineStart := true; ; {
		if atLineStart && r.beginsMessage(peek(r.Reader, separatorBytes), blank != nil) {
			return status, nil
		}
		line, isWhole, err := r.readLine()
		if err != nil || len(line) == 0 {
			return status, err
		}
		m.text.write(blank)
		blank = nil
		switch field := message.Field(line); {
		case !atLineStart:
			m.text.write(line)
		case m.text.lines == 0 && len(status) < 4096 && isWhole &&
			slices.ContainsFunc([]string{"Status", "X-Status", "X-Keywords"}, field.Is):
			status = append(status, line...)
		case isBlank(line):
			blank = bytes.Clone(line)
			if inHeader && contentLength >= 0 && r.endsAfter(contentLength) {
				m.text.write(blank)
				return status, r.readCountedBody(m.text, contentLength)
			}
			inHeader = false
		case quotedFrom(line) > 0:
			m.text.write(line[1:])
		default:
			if inHeader && field.Is("Content-Length") {
				contentLength, _ = strconv.Atoi(field.Value()) // endsAfter refutes a wrong one
			}
			m.text.write(line)
		}
		atLineStart = isWhole
	}
}

// readCountedBody reads a body that endsAfter has found in the buffer, and the empty lines after it.
func (r *mboxReader) readCountedBody(t *text, length int) error {
	for line := range bytes.Lines(peek(r.Reader, length)) {
		t.write(line)
	}
	_, err := r.Discard(length)
	skipBlankLines(r.Reader)
	return err
}

func (in *fileImport) importMbox(ctx context.Context, path string, content io.Reader) error {
	if in.mboxBuffer == nil {
		in.mboxBuffer = bufio.NewReaderSize(nil, mboxLookahead)
	}
	in.mboxBuffer.Reset(content)
	r := &mboxReader{Reader: in.mboxBuffer}
	first, _, _ := cutFromLine(peek(r.Reader, separatorBytes))
	r.isUndated = fromLineDate(first).IsZero()
	for {
		_, err := r.Peek(1)
		if err == io.EOF { //nolint:errorlint // a wrapped EOF is a failure
			return nil
		}
		if err != nil {
			return err
		}
		m := in.newMessage(path, path)
		status, err := r.readMessage(m)
		if err != nil {
			m.text.file.Close()
			return err
		}
		if err := in.store(ctx, m, func(h message.Header) { m.readMboxStatus(append(status, h...)) }); err != nil {
			return err
		}
	}
}
