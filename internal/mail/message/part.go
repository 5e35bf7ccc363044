package message

import (
	"cmp"
	"io"
	"iter"
	"strings"

	"golang.org/x/text/transform"
)

// Part is a message, or a part of one. Start <= BodyStart <= End, and a part lies within the body of its parent.
type Part struct {
	Header        Header
	Type, Subtype string // in lower case; never empty
	Params        Params // of Content-Type

	Start, BodyStart, End int64 // offsets in the whole message
	Lines                 int64 // how many line ends the body has

	Parts   []*Part // of a multipart: at least one
	Message *Part   // what a message/rfc822 holds, unless it is encoded

	content Content
}

// MediaType is like "text/plain".
func (p *Part) MediaType() string { return p.Type + "/" + p.Subtype }

// IsMultipart says whether the part consists of Parts.
func (p *Part) IsMultipart() bool { return p.Type == "multipart" }

// Encoding is the Content-Transfer-Encoding in lower case.
func (p *Part) Encoding() string {
	name, _ := ParseParams(p.Header.Get("Content-Transfer-Encoding"))
	return cmp.Or(name, "7bit")
}

// KnownEncoding says whether Decoded understands the Encoding. If not, it gives the body as it is.
func (p *Part) KnownEncoding() bool {
	name := p.Encoding()
	return name == "7bit" || name == "8bit" || name == "binary" || p.decoder() != nil
}

func (p *Part) decoder() transform.Transformer {
	switch p.Encoding() {
	case "base64":
		return &fromBase64{}
	case "quoted-printable":
		return fromQuotedPrintable{}
	}
	return nil
}

// Disposition is "inline", "attachment" or "" (RFC 2183), with its parameters.
func (p *Part) Disposition() (string, Params) {
	return ParseParams(p.Header.Get("Content-Disposition"))
}

// FileName is the name that the sender suggests, in UTF-8. It may hold slashes and dots.
func (p *Part) FileName() string {
	_, params := p.Disposition()
	return DecodeWords(cmp.Or(params.Get("filename"), p.Params.Get("name")))
}

// ContentID is what a "cid:" link names, without angle brackets.
func (p *Part) ContentID() string { return strings.Trim(p.Header.Get("Content-ID"), "<> ") }

// Body reads the body as it was written.
func (p *Part) Body() *io.SectionReader {
	return io.NewSectionReader(p.content, p.BodyStart, p.End-p.BodyStart)
}

// Decoded reads the body without its transfer encoding.
func (p *Part) Decoded() io.Reader {
	if decoder := p.decoder(); decoder != nil && !p.IsMultipart() {
		return transform.NewReader(p.Body(), decoder)
	}
	return p.Body()
}

// DecodedSize is how much Decoded gives. It reads an encoded body to find out.
func (p *Part) DecodedSize() (int64, error) {
	if p.decoder() == nil {
		return p.End - p.BodyStart, nil
	}
	return io.Copy(io.Discard, p.Decoded())
}

// Text reads the decoded body as valid UTF-8.
func (p *Part) Text() io.Reader {
	decoder, _ := Charset(p.Params.Get("charset"))
	return transform.NewReader(p.Decoded(), decoder)
}

// All yields the part and all within it, also within attached messages, in the order in which they are written.
func (p *Part) All() iter.Seq[*Part] { return func(yield func(*Part) bool) { p.walk(yield) } }

func (p *Part) walk(yield func(*Part) bool) bool {
	if !yield(p) {
		return false
	}
	for _, part := range p.Parts {
		if !part.walk(yield) {
			return false
		}
	}
	return p.Message == nil || p.Message.walk(yield)
}

// Bodies is a message as people see it. A program shows either all of Text or all of HTML, one after the other. Both
// may hold plain text, HTML and pictures.
type Bodies struct{ Text, HTML, Attachments []*Part }

// Split finds the bodies and the attachments of a message (RFC 8621, 4.1.4).
func Split(root *Part) (b Bodies) {
	b.add([]*Part{root}, "mixed", false, true, true)
	return b
}

func (b *Bodies) add(parts []*Part, subtype string, inAlternative, toText, toHTML bool) {
	texts, htmls := len(b.Text), len(b.HTML)
	for i, p := range parts {
		disposition, _ := p.Disposition()
		plain, html := p.MediaType() == "text/plain", p.MediaType() == "text/html"
		media := p.Type == "image" || p.Type == "audio" || p.Type == "video"
		inline := disposition != "attachment" && (plain || html || media) &&
			(i == 0 || subtype != "related" && (media || p.FileName() == ""))
		switch {
		case p.IsMultipart():
			b.add(p.Parts, p.Subtype, inAlternative || p.Subtype == "alternative", toText, toHTML)
		case !inline, subtype == "alternative" && media:
			b.Attachments = append(b.Attachments, p)
		case subtype == "alternative" && plain:
			b.Text = append(b.Text, p)
		case subtype == "alternative":
			b.HTML = append(b.HTML, p)
		default:
			if inAlternative {
				toText, toHTML = toText && !html, toHTML && !plain
			}
			if toText {
				b.Text = append(b.Text, p)
			}
			if toHTML {
				b.HTML = append(b.HTML, p)
			}
			if media && !(toText && toHTML) || !toText && !toHTML {
				b.Attachments = append(b.Attachments, p)
			}
		}
	}
	if subtype == "alternative" && toText && toHTML {
		if texts == len(b.Text) {
			b.Text = append(b.Text, b.HTML[htmls:]...)
		} else if htmls == len(b.HTML) {
			b.HTML = append(b.HTML, b.Text[texts:]...)
		}
	}
}
