package message

import (
	"bytes"
	"fmt"
	"io"
	"slices"
	"sync"
)

// Message is Content whose header has been parsed. Prepend and EditFields derive new messages without parsing again,
// and Parse reads the MIME tree of a Message only once, however many callers ask. A Message never changes and is safe
// for concurrent use.
type Message struct {
	Content
	// Header is cut at MaxHeaderBytes.
	Header Header

	bodyStart int64
	tree      struct {
		once sync.Once
		root *Part
		err  error
	}
}

// Read parses the header of c.
func Read(c Content) (*Message, error) {
	if m, ok := c.(*Message); ok {
		return m, nil
	}
	root, err := ParseHeader(c)
	if err != nil {
		return nil, fmt.Errorf("read header: %w", err)
	}
	return &Message{Content: c, Header: root.Header, bodyStart: root.BodyStart}, nil
}

// Prepend returns the message with more header fields at its top. Each field ends in CRLF.
func (m *Message) Prepend(fields string) *Message {
	return m.withHeader(slices.Concat(Header(fields), m.Header))
}

// EditFields returns the message with each header field replaced by the result of edit; nil removes a field.
func (m *Message) EditFields(edit func(Field) Field) *Message {
	edited := make(Header, 0, len(m.Header))
	for f := range m.Header.Fields() {
		edited = append(edited, edit(f)...)
	}
	return m.withHeader(edited)
}

// withHeader replaces the bytes of m.Header. What an oversized header has beyond them stays as it is.
func (m *Message) withHeader(h Header) *Message {
	replaced := int64(len(m.Header))
	return &Message{
		Content:   Join(bytes.NewReader(h), io.NewSectionReader(m.Content, replaced, m.Size()-replaced)),
		Header:    h[:min(len(h), MaxHeaderBytes)],
		bodyStart: m.bodyStart - replaced + int64(len(h)),
	}
}

// root parses the body on its first call.
func (m *Message) root() (*Part, error) {
	m.tree.once.Do(func() {
		p := newParser(m.Content, m.bodyStart, parseBufferBytes)
		p.parts, p.headerBytes = 1, len(m.Header)
		root := p.body(&Part{content: m.Content, Header: m.Header, BodyStart: m.bodyStart}, "text/plain", 0)
		if p.err != nil {
			m.tree.err = p.err
			return
		}
		m.tree.root = root
	})
	return m.tree.root, m.tree.err
}
