package message

import (
	"encoding/binary"
	"errors"
	"io"
	"slices"
	"strings"
	"unicode"

	"golang.org/x/net/html"
)

// Summary is what lists, sorting and most searches need of a message.
type Summary struct {
	Header        Header // the fields that are Indexed, in their order; at most 8 KiB
	Truncated     bool   // some of them are cut or missing: who needs them exactly reads the message
	Preview       string // the first words
	HasAttachment bool
}

const (
	maxSummaryBytes = 8 << 10
	previewRunes    = 160

	summaryVersion = 1
	flagTruncated  = 1
	flagAttachment = 2
)

// ErrSummary reports bytes that are no summary, or one of a newer program.
var ErrSummary = errors.New("message: summary is damaged or of a newer version")

// Indexed says whether summaries hold the fields of a name. It is part of the stored format.
func Indexed(name string) bool {
	name = strings.ToLower(name)
	return !slices.ContainsFunc([]string{
		"received", "x-received", "dkim", "domainkey-", "arc-", "authentication-results", "autocrypt", "face",
		"x-face", "x-google-", "x-gm-", "x-ms-", "x-microsoft-", "x-forefront-", "x-ymail-", "x-sg-", "x-spam-report",
	}, func(prefix string) bool { return strings.HasPrefix(name, prefix) })
}

// Summarize reads a message and makes its summary.
func Summarize(c Content) (s Summary, _ error) {
	root, err := Parse(c)
	if err != nil {
		return s, err
	}
	for f := range root.Header.Fields() {
		if Indexed(f.Name()) {
			s.Header = append(s.Header, f...)
		}
	}
	if len(s.Header) > maxSummaryBytes || len(root.Header) == MaxHeaderBytes {
		s.Header, s.Truncated = essentials(s.Header), true
	}
	bodies := Split(root)
	s.HasAttachment = slices.ContainsFunc(bodies.Attachments, func(p *Part) bool {
		disposition, _ := p.Disposition()
		return disposition == "attachment" || p.ContentID() == "" && !strings.HasSuffix(p.Subtype, "-signature")
	})
	if i := slices.IndexFunc(bodies.Text, func(p *Part) bool { return p.Type == "text" }); i >= 0 {
		s.Preview, err = preview(bodies.Text[i])
	}
	return s, err
}

// essentials keeps the beginning of each field that a list shows.
func essentials(h Header) (kept Header) {
	names := []string{"From", "To", "Cc", "Subject", "Date", "Message-ID", "In-Reply-To", "References"}
	for _, name := range names {
		if f := h.Field(name); f != nil {
			f = f[:min(len(f), maxSummaryBytes/len(names)-2)]
			kept = append(kept, strings.TrimRight(string(f), " \t\r\n")+"\r\n"...)
		}
	}
	return kept
}

func preview(p *Part) (string, error) {
	text, err := p.PlainText(64 << 10)
	var words []rune
	for line := range strings.Lines(text) {
		if line[0] == '>' {
			continue
		}
		for _, r := range line {
			switch {
			case len(words) == previewRunes:
				return strings.TrimSpace(string(words)), err
			case !unicode.IsSpace(r) && unicode.IsPrint(r):
				words = append(words, r)
			case unicode.IsSpace(r) && len(words) > 0 && words[len(words)-1] != ' ':
				words = append(words, ' ')
			}
		}
	}
	return strings.TrimSpace(string(words)), err
}

// PlainText reads at most so many bytes of Text. Of HTML it keeps only the words.
func (p *Part) PlainText(limit int64) (string, error) {
	raw, err := io.ReadAll(io.LimitReader(p.Text(), limit))
	text := strings.ToValidUTF8(string(raw), "")
	if p.Subtype != "html" {
		return text, err
	}
	var words strings.Builder
	for z, hidden := html.NewTokenizer(strings.NewReader(text)), false; ; {
		switch kind := z.Next(); kind {
		case html.ErrorToken:
			return words.String(), err
		case html.TextToken:
			if !hidden {
				words.Write(z.Text())
			}
		default:
			switch name, _ := z.TagName(); string(name) {
			case "style", "script", "title":
				hidden = kind != html.EndTagToken
			case "br", "p", "div", "li", "td", "th", "blockquote", "h1", "h2", "h3", "h4":
				words.WriteByte('\n')
			}
		}
	}
}

// Encode gives the stored form: version, flags, the length of the preview in two bytes, preview, header.
func (s Summary) Encode() []byte {
	b := append(make([]byte, 0, 4+len(s.Preview)+len(s.Header)), summaryVersion, 0)
	if s.Truncated {
		b[1] |= flagTruncated
	}
	if s.HasAttachment {
		b[1] |= flagAttachment
	}
	b = binary.BigEndian.AppendUint16(b, uint16(len(s.Preview)))
	return append(append(b, s.Preview...), s.Header...)
}

// DecodeSummary reads what Encode wrote. The Header is a piece of b.
func DecodeSummary(b []byte) (Summary, error) {
	if len(b) < 4 || b[0] != summaryVersion {
		return Summary{}, ErrSummary
	}
	end := 4 + int(binary.BigEndian.Uint16(b[2:]))
	if end > len(b) {
		return Summary{}, ErrSummary
	}
	return Summary{
		Header: b[end:], Preview: string(b[4:end]),
		Truncated: b[1]&flagTruncated != 0, HasAttachment: b[1]&flagAttachment != 0,
	}, nil
}

// ThreadRoot is the id of the message that began the conversation, as far as this one tells; or "".
func (s Summary) ThreadRoot() string {
	for _, name := range []string{"References", "In-Reply-To", "Message-ID"} {
		if ids := s.Header.MessageIDs(name); len(ids) > 0 {
			return ids[0]
		}
	}
	return ""
}
