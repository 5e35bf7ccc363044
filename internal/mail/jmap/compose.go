package jmap

import (
	"bufio"
	"cmp"
	"context"
	"crypto/rand"
	"encoding/base64"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"maps"
	"mime"
	"mime/quotedprintable"
	"slices"
	"strings"
	"time"

	"grange/internal/lib/spool"
	"grange/internal/mail/mailbox"
	"grange/internal/mail/message"
)

const maxDraftParts, maxDraftDepth = 200, 10

// draftPart is an EmailBodyPart that a client wants written.
type draftPart struct {
	header                 message.Header // without Content-Type
	partID, blobID         string
	mediaType, charset     string
	name, disposition, cid string
	parts                  []*draftPart
}

// composer writes the message for the properties of a new Email (RFC 8621, 4.6).
type composer struct {
	*call
	file   *spool.File
	w      *bufio.Writer // its first error stays, and Flush tells it
	values map[string]struct {
		Value                          string
		IsTruncated, IsEncodingProblem bool
	}
	parts int
}

// takeHeader takes the properties out that are header fields, and those that are null.
func takeHeader(properties fields) (h message.Header, _ error) {
	maps.DeleteFunc(properties, func(_ string, raw json.RawMessage) bool { return string(raw) == "null" })
	if len(properties) > maxProperties {
		return nil, refused("tooLarge")
	}
	for _, name := range slices.Sorted(maps.Keys(properties)) {
		if p, isHeader := parseHeaderProperty(name); isHeader {
			written, valid := p.format(properties[name])
			if !valid || h.Field(p.field) != nil || among("content-type content-transfer-encoding", strings.ToLower(p.field)) {
				return nil, invalidProperties(name)
			}
			h = append(h, written...)
			delete(properties, name)
		}
	}
	return h, nil
}

// withField adds a field unless it is empty or there already.
func withField(h message.Header, name, value string) message.Header {
	if value == "" || h.Field(name) != nil {
		return h
	}
	return append(h, name+":"+fold(len(name), " "+strings.NewReplacer("\r", "", "\n", "").Replace(value))+"\r\n"...)
}

func (c *call) compose(ctx context.Context, to *spool.File, properties fields) error {
	h, err := takeHeader(properties)
	if err != nil {
		return err
	}
	m := &composer{call: c, file: to, w: bufio.NewWriterSize(to, 32<<10)}
	root, err := m.readBody(properties)
	if err != nil {
		return err
	}
	for f := range root.header.Fields() {
		if h.Field(f.Name()) != nil {
			return invalidProperties("header:" + f.Name())
		}
	}
	h = append(h, root.header...)
	domain := cmp.Or(append(h.Addresses("From"), message.Address{})[0].Domain, "grange.invalid")
	h = withField(h, "Message-ID", bracketed(strings.ToLower(rand.Text())+"@"+domain))
	h = withField(h, "Date", time.Now().UTC().Format(time.RFC1123Z))
	root.header = withField(h, "MIME-Version", "1.0")
	return m.write(ctx, root)
}

func (m *composer) readBody(properties fields) (*draftPart, error) {
	var structure fields
	var text, html, attachments []fields
	err := assign(properties, object{
		"bodyValues": &m.values, "bodyStructure": &structure, "textBody": &text, "htmlBody": &html,
		"attachments": &attachments,
	})
	switch {
	case err != nil:
		return nil, err
	case len(text) > 1, len(html) > 1, structure != nil && len(text)+len(html)+len(attachments) > 0:
		return nil, invalidProperties("bodyStructure", "textBody", "htmlBody")
	case structure != nil:
		return m.readPart(structure, 0)
	}
	var plain, related, attached []*draftPart
	for i, properties := range slices.Concat(text, html, attachments) {
		p, err := m.readPart(properties, 0)
		switch {
		case err != nil:
			return nil, err
		case i < len(text):
			plain = append(plain, p)
		case i < len(text)+len(html):
			p.mediaType, related = cmp.Or(p.mediaType, "text/html"), append(related, p)
		case p.cid != "" && p.disposition != "attachment" && len(html) > 0:
			related = append(related, p)
		default:
			p.disposition, attached = cmp.Or(p.disposition, "attachment"), append(attached, p)
		}
	}
	bodies := multipart("alternative", append(plain, multipart("related", related)...))
	return append(multipart("mixed", append(bodies, attached...)), new(draftPart))[0], nil
}

// multipart makes one part of several.
func multipart(subtype string, parts []*draftPart) []*draftPart {
	if len(parts) < 2 {
		return parts
	}
	return []*draftPart{{mediaType: "multipart/" + subtype, parts: parts}}
}

func (m *composer) readPart(properties fields, depth int) (_ *draftPart, err error) {
	if m.parts++; m.parts > maxDraftParts || depth > maxDraftDepth {
		return nil, refused("tooLarge")
	}
	p := new(draftPart)
	var languages []string
	var location string
	var subParts []fields
	if p.header, err = takeHeader(properties); err == nil {
		err = assign(properties, object{
			"partId": &p.partID, "blobId": &p.blobID, "type": &p.mediaType, "charset": &p.charset, "name": &p.name,
			"disposition": &p.disposition, "cid": &p.cid, "language": &languages, "location": &location,
			"subParts": &subParts, "size": new(uint64),
		})
	}
	if p.mediaType = strings.ToLower(p.mediaType); len(subParts) > 0 {
		p.mediaType = cmp.Or(p.mediaType, "multipart/mixed")
	}
	switch value, known := m.values[p.partID]; {
	case err != nil:
		return nil, err
	case strings.HasPrefix(p.mediaType, "multipart/") != (len(subParts) > 0):
		return nil, invalidProperties("type", "subParts")
	case len(subParts) == 0 && known == (p.blobID != ""), value.IsTruncated, value.IsEncodingProblem:
		return nil, invalidProperties("partId", "blobId", "bodyValues")
	case p.cid != "":
		p.header = withField(p.header, "Content-ID", bracketed(p.cid))
	}
	p.header = withField(p.header, "Content-Language", strings.Join(languages, ", "))
	p.header = withField(p.header, "Content-Location", location)
	p.parts = make([]*draftPart, len(subParts))
	for i := 0; i < len(subParts) && err == nil; i++ {
		p.parts[i], err = m.readPart(subParts[i], depth+1)
	}
	return p, err
}

func formatParams(value string, params map[string]string) string {
	maps.DeleteFunc(params, func(_, value string) bool { return value == "" })
	return mime.FormatMediaType(value, params)
}

func (m *composer) write(ctx context.Context, p *draftPart) (err error) {
	var boundary, encoding string
	switch {
	case len(p.parts) > 0:
		boundary = rand.Text()
	case p.blobID == "":
		p.mediaType, p.charset, encoding = cmp.Or(p.mediaType, "text/plain"), "utf-8", "quoted-printable"
	case strings.HasPrefix(p.mediaType, "message/"): // may not be encoded (RFC 2045, 6.4)
		encoding = "8bit"
	default:
		p.mediaType, encoding = cmp.Or(p.mediaType, "application/octet-stream"), "base64"
	}
	contentType := formatParams(p.mediaType, map[string]string{"boundary": boundary, "charset": p.charset, "name": p.name})
	if contentType == "" {
		return invalidProperties("type")
	}
	h := withField(withField(p.header, "Content-Type", contentType), "Content-Transfer-Encoding", encoding)
	h = withField(h, "Content-Disposition", formatParams(p.disposition, map[string]string{"filename": p.name}))
	fmt.Fprintf(m.w, "%s\r\n", h)
	switch {
	case boundary != "":
		for i := 0; i < len(p.parts) && err == nil; i++ {
			fmt.Fprintf(m.w, "--%s\r\n", boundary)
			err = m.write(ctx, p.parts[i])
			fmt.Fprint(m.w, "\r\n")
		}
		fmt.Fprintf(m.w, "--%s--\r\n", boundary)
	case p.blobID == "":
		encoder := quotedprintable.NewWriter(m.w)
		fmt.Fprint(encoder, m.values[p.partID].Value)
		err = encoder.Close()
	default:
		err = m.withBlob(ctx, m.box, p.blobID, func(content message.Content) error { return m.attach(content, encoding) })
		if errors.Is(err, mailbox.ErrNoMessage) {
			return &callError{Type: "blobNotFound", NotFound: []string{p.blobID}}
		}
	}
	if err = cmp.Or(err, m.w.Flush()); err == nil && m.file.Size() > m.o.MessageBytes {
		return refused("tooLarge")
	}
	return err
}

func (m *composer) attach(content message.Content, encoding string) (err error) {
	r := bufio.NewReaderSize(message.Reader(content), 32<<10)
	if encoding != "base64" {
		_, err = r.WriteTo(m.w)
		return err
	}
	line := make([]byte, 57)
	for left := content.Size(); left > 0 && err == nil; left -= int64(len(line)) {
		line = line[:min(left, int64(len(line)))]
		if _, err = io.ReadFull(r, line); err == nil {
			_, err = m.w.Write(append(base64.StdEncoding.AppendEncode(m.w.AvailableBuffer(), line), "\r\n"...))
		}
	}
	return err
}
