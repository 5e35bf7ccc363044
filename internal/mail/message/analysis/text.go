package analysis

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"sync"
	"unicode/utf8"

	"grange/internal/mail/message"
)

// Fields is a set of the places in a message where text can be.
type Fields uint16

// The places. Their values are part of stored indexes.
const (
	Body     Fields = 1 << iota // all parts that are text, and the main header fields of attached messages
	FileName                    // the names of attachments
	Subject
	From
	To
	Cc
	Bcc
	_              // package fulltext has a field of its own
	AttachmentText // the text of attached documents: see WalkAttachments

	Recipients    = To | Cc | Bcc
	HeaderFields  = Subject | From | Recipients
	ContentFields = Body | FileName | AttachmentText
	AllFields     = ContentFields | HeaderFields
)

// Passage is a piece of the text of a message. It never ends inside a word of ordinary length.
type Passage struct {
	Field Fields // exactly one
	Text  string
	// Continued says that the text goes on from the passage before, so that a phrase may span both.
	Continued bool
}

// passageBytes is the size at which long texts are cut into passages.
const passageBytes = 32 << 10

func headerField(f message.Field) Fields {
	switch {
	case f.Is("Subject"):
		return Subject
	case f.Is("From"):
		return From
	case f.Is("To"):
		return To
	case f.Is("Cc"):
		return Cc
	case f.Is("Bcc"):
		return Bcc
	}
	return 0
}

// WalkHeader yields the decoded HeaderFields of a header. It returns false if yield did.
func WalkHeader(h message.Header, yield func(Passage) bool) bool {
	for f := range h.Fields() {
		if field := headerField(f); field != 0 && !yield(Passage{Field: field, Text: f.Text()}) {
			return false
		}
	}
	return true
}

// Walk yields all text that a reader can see in a message, until yield returns false: the header, then the parts in
// their order. Memory is bounded, whatever the size of the message. Errors come from reading only.
func Walk(root *message.Part, yield func(Passage) bool) error {
	more := WalkHeader(root.Header, yield)
	for p := range root.All() {
		if name := p.FileName(); more && name != "" {
			more = yield(Passage{Field: FileName, Text: name})
		}
		switch {
		case !more:
			return nil
		case p.Message != nil:
			more = WalkHeader(p.Message.Header, func(h Passage) bool { return yield(Passage{Field: Body, Text: h.Text}) })
		case p.Type == "text", p.Type == "message":
			continued := false
			err := PartText(p, func(text string) bool {
				more = yield(Passage{Field: Body, Text: text, Continued: continued})
				continued = true
				return more
			})
			if err != nil {
				return err
			}
		}
	}
	return nil
}

// textBuffers is the memory that PartText needs for one part.
type textBuffers struct {
	pending  [2 * passageBytes]byte
	transfer [4 << 10]byte
}

var textBufferPool = sync.Pool{New: func() any { return new(textBuffers) }}

// PartText yields the decoded text of one part in pieces, until yield returns false. Of HTML it yields what a browser
// shows, with each run of white space as one space.
func PartText(p *message.Part, yield func(string) bool) error {
	buffers := textBufferPool.Get().(*textBuffers) // it holds nothing else
	defer textBufferPool.Put(buffers)
	out := &textCutter{yield: yield, pending: buffers.pending[:0]}
	var err error
	if p.Subtype == "html" {
		err = copyHTMLText(out, p.Text())
	} else {
		_, err = io.CopyBuffer(out, p.Text(), buffers.transfer[:])
	}
	switch {
	case errors.Is(err, errStopped):
	case err != nil:
		return fmt.Errorf("read the text of a %s part: %w", p.MediaType(), err)
	case len(out.pending) > 0:
		yield(string(out.pending))
	}
	return nil
}

var errStopped = errors.New("analysis: the caller has seen enough")

// textCutter cuts a stream into pieces of at most passageBytes, at white space if there is any. The cuts do not depend
// on the sizes of the writes.
type textCutter struct {
	yield   func(string) bool
	pending []byte
}

func (c *textCutter) Write(p []byte) (int, error) {
	c.pending = append(c.pending, p...)
	rest := c.pending
	for len(rest) > passageBytes {
		cut := bytes.LastIndexAny(rest[:passageBytes], " \t\n") + 1
		if cut == 0 {
			cut = passageBytes
			for cut > passageBytes-utf8.UTFMax && !utf8.RuneStart(rest[cut]) {
				cut--
			}
		}
		if !c.yield(string(rest[:cut])) {
			return 0, errStopped
		}
		rest = rest[cut:]
	}
	if len(rest) < len(c.pending) {
		c.pending = c.pending[:copy(c.pending, rest)]
	}
	return len(p), nil
}
