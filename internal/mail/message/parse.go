package message

import (
	"bufio"
	"bytes"
	"errors"
	"io"
	"slices"
	"strings"
)

const (
	// MaxHeaderBytes is how much of one header is kept: enough for 10,000 recipients.
	MaxHeaderBytes = 512 << 10

	maxAllHeaderBytes = 2 << 20
	leastHeaderBytes  = 512 // are kept of each part in any case, for its type and name
	maxDepth          = 50
	maxParts          = 5000
	maxBoundaryBytes  = 256
	parseBufferBytes  = 32 << 10
)

// Parse reads a message once, and gives the tree of its parts. The parts read from c later. The tree of a
// *Message is shared between callers, who must not change it.
func Parse(c Content) (*Part, error) {
	if m, ok := c.(*Message); ok {
		return m.root()
	}
	p := newParser(c, 0, parseBufferBytes)
	root := p.part("text/plain", 0)
	if p.err != nil {
		return nil, p.err
	}
	return root, nil
}

// ParseHeader reads the header only. Of the part that it gives, Header and the offsets are set.
func ParseHeader(c Content) (*Part, error) {
	p := newParser(c, 0, 4<<10)
	root := p.header()
	root.End = c.Size()
	return root, p.err
}

// parser looks at one line at a time, or at one piece of a line that is longer than its buffer.
type parser struct {
	content Content
	in      *bufio.Reader
	err     error

	line     []byte // empty at the end
	offset   int64  // of line
	lines    int64  // how many line ends lie before it
	atStart  bool   // it begins a line
	lastByte byte   // before it
	lineEnd  int64  // the length of the line end before it, if that would belong to a boundary here
	boundary int    // which of boundaries it is, or -1

	boundaries         [][]byte // of the open multiparts, the outermost first
	parts, headerBytes int
}

// newParser starts at an offset, which must be the beginning of a line.
func newParser(c Content, offset, bufferBytes int64) *parser {
	size := c.Size() - offset
	in := bufio.NewReaderSize(io.NewSectionReader(c, offset, size), int(min(bufferBytes, size+1)))
	p := &parser{content: c, in: in, offset: offset, atStart: true}
	p.next()
	return p
}

func (p *parser) next() {
	if n := len(p.line); n > 0 {
		if n > 1 {
			p.lastByte = p.line[n-2]
		}
		if p.atStart = p.line[n-1] == '\n'; p.atStart {
			p.lines, p.lineEnd = p.lines+1, 1
			if p.lastByte == '\r' {
				p.lineEnd = 2
			}
		}
		p.offset, p.lastByte = p.offset+int64(n), p.line[n-1]
	}
	var err error
	p.line, err = p.in.ReadSlice('\n')
	if err != nil && !errors.Is(err, io.EOF) && !errors.Is(err, bufio.ErrBufferFull) {
		p.line, p.err = nil, err
	}
	p.findBoundary()
}

// findBoundary compares the beginning of the line (RFC 2046, 5.1.1). The longest boundary wins, then the innermost.
func (p *parser) findBoundary() {
	p.boundary = -1
	if !p.atStart || p.parts >= maxParts || !bytes.HasPrefix(p.line, []byte("--")) {
		return
	}
	longest := 0
	for i, b := range slices.Backward(p.boundaries) {
		if len(b) > longest && bytes.HasPrefix(p.line[2:], b) {
			p.boundary, longest = i, len(b)
		}
	}
}

func (p *parser) inPart() bool { return len(p.line) > 0 && p.boundary < 0 }

func (p *parser) skipToBoundary() {
	for p.inPart() {
		p.next()
	}
}

func (p *parser) header() *Part {
	part := &Part{content: p.content, Start: p.offset}
	room := min(MaxHeaderBytes, max(leastHeaderBytes, maxAllHeaderBytes-p.headerBytes))
	for ended := false; !ended && p.inPart(); p.next() {
		if ended = p.atStart && (string(p.line) == "\r\n" || string(p.line) == "\n"); !ended {
			part.Header = append(part.Header, p.line[:min(len(p.line), room-len(part.Header))]...)
		}
	}
	p.headerBytes += len(part.Header)
	part.BodyStart, p.lineEnd = p.offset, 0
	return part
}

func (p *parser) part(defaultType string, depth int) *Part {
	p.parts++
	return p.body(p.header(), defaultType, depth)
}

// body completes a part whose header has been read.
func (p *parser) body(part *Part, defaultType string, depth int) *Part {
	firstLine := p.lines
	mediaType, params := ParseParams(part.Header.Get("Content-Type"))
	if kind, subtype, _ := strings.Cut(mediaType, "/"); kind == "" || subtype == "" {
		mediaType, params = defaultType, nil
	}
	part.Type, part.Subtype, _ = strings.Cut(mediaType, "/")
	part.Params = params
	isMessage := (mediaType == "message/rfc822" || mediaType == "message/global") && part.decoder() == nil
	switch {
	case (isMessage || part.IsMultipart()) && depth >= maxDepth:
		part.Type, part.Subtype = "application", "octet-stream"
	case isMessage:
		part.Message = p.part("text/plain", depth+1)
	case part.IsMultipart():
		p.multipart(part, depth)
	}
	p.skipToBoundary()
	part.End, part.Lines = p.offset, p.lines-firstLine
	if p.boundary >= 0 && p.lineEnd > 0 {
		part.End, part.Lines = part.End-p.lineEnd, part.Lines-1
	}
	if part.IsMultipart() && len(part.Parts) == 0 { // its boundary is missing or wrong: keep it readable
		part.Parts = []*Part{{
			content: p.content, Type: "text", Subtype: "plain",
			Start: part.BodyStart, BodyStart: part.BodyStart, End: part.End, Lines: part.Lines,
		}}
	}
	return part
}

func (p *parser) multipart(part *Part, depth int) {
	boundary := strings.TrimRight(part.Params.Get("boundary"), " ")
	if boundary == "" || len(boundary) > maxBoundaryBytes {
		return
	}
	defaultType := "text/plain"
	if part.Subtype == "digest" {
		defaultType = "message/rfc822"
	}
	own := len(p.boundaries)
	p.boundaries = append(p.boundaries, []byte(boundary))
	p.findBoundary()
	p.skipToBoundary()
	for p.boundary == own {
		last := bytes.HasPrefix(p.line[2+len(boundary):], []byte("--"))
		if last {
			p.boundaries = p.boundaries[:own]
		}
		for p.next(); !p.atStart && len(p.line) > 0; {
			p.next()
		}
		if !last {
			part.Parts = append(part.Parts, p.part(defaultType, depth+1))
		}
	}
	p.boundaries = p.boundaries[:own]
}
