package smtp

import (
	"bytes"
	"io"
)

// lines mends how go-smtp (0.26) reads DATA. After an even number of CRs it does not see that an LF ends a line. So
// it neither takes the dot off the next line (RFC 5321, 4.5.2) nor sees the end of the message there. This reader does
// both, for just those lines. It can go when go-smtp does: the tests will then fail with it.
//
// After such an end go-smtp takes the commands that follow for more of the message. The caller must end the connection.
type lines struct {
	r   io.Reader
	crs int // how many were read last, in a row
	at  position
}

type position int

const (
	elsewhere  position = iota
	atStart             // of a line that go-smtp has missed
	afterDot            // with which that begins
	afterDotCR          // and a CR
	atEnd               // of the message
)

// missedEnd is the shortest end of a message that go-smtp misses.
const missedEnd = "\r\r\n.\r\n"

func (l *lines) Read(p []byte) (n int, err error) {
	for n < len(p) && err == nil && l.at != atEnd {
		// go-smtp waits until it has all that it is asked for. So it is never asked for more than is sure to come.
		ask := 1
		if l.at == elsewhere && l.crs == 0 {
			ask = len(missedEnd)
		}
		piece := p[n:min(n+ask, len(p))]
		var got int
		got, err = l.r.Read(piece)
		if ask > 1 && bytes.IndexByte(piece[:got], '\r') < 0 { // in the middle of a line, as most pieces are
			n += got
			continue
		}
		for _, c := range piece[:got] {
			if l.keeps(c) {
				p[n] = c
				n++
			}
		}
	}
	if l.at == atEnd {
		err = io.EOF
	}
	return n, err
}

// keeps goes on by one byte, and tells whether that is of the message. As in go-smtp, a CR goes with a dot before it:
// only a client that does not double its dots sends that.
func (l *lines) keeps(c byte) bool {
	before, crs := l.at, l.crs
	if l.crs++; c != '\r' {
		l.crs = 0
	}
	switch {
	case before == atStart && c == '.':
		l.at = afterDot
	case before == afterDot && c == '\r':
		l.at = afterDotCR
	case before == afterDotCR && c == '\n':
		l.at = atEnd
	case c == '\n' && crs > 0 && crs%2 == 0:
		l.at = atStart
	default:
		l.at = elsewhere
	}
	return l.at == elsewhere || l.at == atStart
}
