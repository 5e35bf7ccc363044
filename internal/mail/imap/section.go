package imap

import (
	"bytes"
	"io"
	"math"
	"slices"
	"strings"

	"grange/internal/mail/imapwire"
	"grange/internal/mail/message"
)

// section is a piece of a message, as in BODY[1.2.HEADER]<0.100> (RFC 9051, 6.4.5.1).
type section struct {
	path           []uint32
	text           string   // "", HEADER, HEADER.FIELDS, HEADER.FIELDS.NOT, TEXT or MIME
	fields         []string // of HEADER.FIELDS
	partial        bool
	offset, length int64
}

const digits = "0123456789"

func parseSection(p *imapwire.Parser) *section {
	s := &section{length: math.MaxInt64}
	more := !p.Expect("[").Peek("]")
	for more && p.PeekAny(digits) {
		s.path = append(s.path, p.Positive())
		more = p.Take(".")
	}
	if more {
		switch s.text = p.Word(); {
		case s.text == "HEADER", s.text == "TEXT", s.text == "MIME" && len(s.path) > 0:
		case s.text == "HEADER.FIELDS", s.text == "HEADER.FIELDS.NOT":
			for range p.Space().List() {
				s.fields = append(s.fields, p.AString())
			}
			if len(s.fields) == 0 {
				p.Fail("some names of fields")
			}
		default:
			p.Fail("a section")
		}
	}
	if s.partial = p.Expect("]").Take("<"); s.partial {
		s.offset = p.Number64()
		if s.length = p.Expect(".").Number64(); s.length == 0 {
			p.Fail("a length over 0")
		}
		p.Expect(">")
	}
	return s
}

// writeName repeats the section in a response.
func (s *section) writeName(w *imapwire.Writer) {
	w.Raw("[")
	for i, n := range s.path {
		if w.Number(int64(n)); i+1 < len(s.path) || s.text != "" {
			w.Raw(".")
		}
	}
	if w.Raw(s.text); s.fields != nil {
		w.Raw(" (").AString(s.fields[0])
		for _, name := range s.fields[1:] {
			w.Raw(" ").AString(name)
		}
		w.Raw(")")
	}
	if w.Raw("]"); s.partial {
		w.Raw("<").Number(s.offset).Raw(">")
	}
}

// part follows the path; nil: there is no such part. What is no multipart is its own part 1.
func (s *section) part(root *message.Part) *message.Part {
	p := root
	for i, n := range s.path {
		if i > 0 && p.Message != nil {
			p = p.Message
		}
		switch {
		case int64(n) <= int64(len(p.Parts)):
			p = p.Parts[n-1]
		case n > 1:
			return nil
		}
	}
	return p
}

// of finds the section in a message. One that does not exist is empty. Without a path, only the header of root counts.
func (s *section) of(c message.Content, root *message.Part) message.Content {
	p := s.part(root)
	if p != nil && len(s.path) > 0 && s.text != "" && s.text != "MIME" {
		p = p.Message
	}
	switch {
	case p == nil:
		return bytes.NewReader(nil)
	case s.fields != nil:
		return s.filter(p.Header)
	case s.text == "HEADER", s.text == "MIME":
		return io.NewSectionReader(c, p.Start, p.BodyStart-p.Start)
	case s.text == "" && len(s.path) == 0:
		return c
	}
	return p.Body()
}

// filter gives the chosen fields of a header, and an empty line.
func (s *section) filter(h message.Header) message.Content {
	var chosen []byte
	for f := range h.Fields() {
		if slices.ContainsFunc(s.fields, f.Is) != strings.HasSuffix(s.text, ".NOT") {
			if chosen = append(chosen, f...); f[len(f)-1] != '\n' {
				chosen = append(chosen, "\r\n"...)
			}
		}
	}
	return bytes.NewReader(append(chosen, "\r\n"...))
}

// inSummary says whether the summary of a message has all of the section.
func (s *section) inSummary() bool {
	return len(s.path) == 0 && s.text == "HEADER.FIELDS" &&
		!slices.ContainsFunc(s.fields, func(name string) bool { return !message.Indexed(name) })
}

// window is what the client wants of so many bytes.
func (s *section) window(size int64) (offset, length int64) {
	offset = min(s.offset, size)
	return offset, min(s.length, size-offset)
}
