package accesslog

import (
	"strconv"
	"time"
)

// Record is a request as its log tells of it (S3: "Amazon S3 server access log format"). An empty text, and a number or
// time below zero, is not known.
type Record struct {
	Time       time.Time // when it came
	Address    string
	Requester  string
	RequestID  string
	Operation  string
	Key        string // of the object, encoded as in URLs
	Method     string
	URI        string
	Protocol   string
	Status     int
	Code       string // of the error
	Sent       int64
	Size       int64 // of the object
	Total      time.Duration
	TurnAround time.Duration
	Referer    string
	UserAgent  string
	Version    string
	HostID     string
	Signature  string
	Cipher     string
	Auth       string
	Host       string
	TLS        string
}

// line appends the text of the record.
func (r *Record) line(b []byte, s Source) []byte {
	b = field(b[:0], s.Account)
	b = field(b, s.Bucket)
	b = r.Time.UTC().AppendFormat(b, "[02/Jan/2006:15:04:05 -0700] ")
	b = field(b, r.Address)
	b = field(b, r.Requester)
	b = field(b, r.RequestID)
	b = field(b, r.Operation)
	b = field(b, r.Key)
	if r.Method == "" {
		b = append(b, "- "...)
	} else {
		b = quoted(b, r.Method+" "+r.URI+" "+r.Protocol)
	}
	b = number(b, int64(r.Status))
	b = field(b, r.Code)
	b = number(b, r.Sent)
	b = number(b, r.Size)
	b = millis(b, r.Total)
	b = millis(b, r.TurnAround)
	if r.Method == "" {
		b = append(b, "- - "...)
	} else {
		b = quoted(b, r.Referer)
		b = quoted(b, r.UserAgent)
	}
	b = field(b, r.Version)
	b = field(b, r.HostID)
	b = field(b, r.Signature)
	b = field(b, r.Cipher)
	b = field(b, r.Auth)
	b = field(b, r.Host)
	b = field(b, r.TLS)
	b = append(b, "- - "...) // access points, and whether a list decided
	b = field(b, s.Region)
	b[len(b)-1] = '\n'
	return b
}

// number leaves out what is not there: S3 writes no zeros.
func number(b []byte, n int64) []byte {
	if n <= 0 {
		return append(b, "- "...)
	}
	return append(strconv.AppendInt(b, n, 10), ' ')
}

func millis(b []byte, d time.Duration) []byte {
	if d < 0 {
		return append(b, "- "...)
	}
	return append(strconv.AppendInt(b, d.Milliseconds(), 10), ' ')
}

// field appends a text without quotes: no space or control character ends it, whatever a client sent.
func field(b []byte, text string) []byte {
	if text == "" {
		text = "-"
	}
	return append(escaped(b, text, false), ' ')
}

// quoted appends a text between quotes, in which spaces may be.
func quoted(b []byte, text string) []byte {
	if text == "" {
		text = "-"
	}
	return append(escaped(append(b, '"'), text, true), '"', ' ')
}

// escaped writes what could end a field or a line, and what is no ASCII, as in URLs.
func escaped(b []byte, text string, spaces bool) []byte {
	const hex = "0123456789ABCDEF"
	for i := range len(text) {
		if c := text[i]; c > ' ' && c < 0x7f && c != '"' || c == ' ' && spaces {
			b = append(b, c)
		} else {
			b = append(b, '%', hex[c>>4], hex[c&15])
		}
	}
	return b
}
