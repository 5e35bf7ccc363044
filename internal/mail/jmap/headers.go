package jmap

import (
	"encoding/json"
	"mime"
	"net/mail"
	"strings"
	"time"

	"golang.org/x/text/unicode/norm"

	"grange/internal/mail/message"
)

// headerProperty is one like "header:To:asAddresses:all" (RFC 8621, 4.1.3).
type headerProperty struct {
	field, form string
	all         bool
}

var shortProperties = map[string]headerProperty{
	"messageId": {field: "Message-ID", form: "MessageIds"}, "inReplyTo": {field: "In-Reply-To", form: "MessageIds"},
	"references": {field: "References", form: "MessageIds"}, "sender": {field: "Sender", form: "Addresses"},
	"from": {field: "From", form: "Addresses"}, "to": {field: "To", form: "Addresses"},
	"cc": {field: "Cc", form: "Addresses"}, "bcc": {field: "Bcc", form: "Addresses"},
	"replyTo": {field: "Reply-To", form: "Addresses"}, "subject": {field: "Subject", form: "Text"},
	"sentAt": {field: "Date", form: "Date"},
}

// fieldsByForm are those of RFC 5322 and RFC 2369: they have this form and Raw only (RFC 8621, 4.1.2).
var fieldsByForm = map[string]string{
	"Raw": "received return-path", "Text": "subject comments keywords", "Date": "date",
	"Addresses": "from sender reply-to to cc bcc", "MessageIds": "message-id in-reply-to references",
	"URLs": "list-help list-unsubscribe list-subscribe list-post list-owner list-archive",
}

func parseHeaderProperty(name string) (p headerProperty, valid bool) {
	rest, isHeader := strings.CutPrefix(name, "header:")
	if !isHeader {
		p, valid = shortProperties[name]
		return p, valid
	}
	rest, p.all = strings.CutSuffix(rest, ":all")
	if p.field, p.form, valid = strings.Cut(rest, ":as"); !valid {
		p.form = "Raw"
	}
	form := strings.Replace(p.form, "GroupedAddresses", "Addresses", 1)
	for own, names := range fieldsByForm {
		if form != "Raw" && form != own && among(names, strings.TrimPrefix(strings.ToLower(p.field), "resent-")) {
			return p, false
		}
	}
	return p, fieldsByForm[form] != "" && p.field != "" &&
		!strings.ContainsFunc(p.field, func(r rune) bool { return r <= ' ' || r > '~' || r == ':' })
}

type address struct {
	Name  *string `json:"name"`
	Email string  `json:"email"`
}

type addressGroup struct {
	Name      *string   `json:"name"`
	Addresses []address `json:"addresses"`
}

// A property tells no more than this: else a stranger's message could make each list too large that has it.
const maxFieldBytes, maxAddresses = 32 << 10, 500

// of gives the value of the last field of the name, or those of all.
func (p headerProperty) of(h message.Header) any {
	var chosen []message.Field
	room := maxFieldBytes
	for f := range h.Fields() {
		if f.Is(p.field) && (room > 0 || !p.all) {
			chosen, room = append(chosen, f[:min(len(f), maxFieldBytes)]), room-len(f)
		}
	}
	switch {
	case p.all:
		values := make([]any, len(chosen))
		for i, f := range chosen {
			values[i] = p.parse(f)
		}
		return values
	case chosen == nil:
		return nil
	}
	return p.parse(chosen[len(chosen)-1])
}

func rawValue(f message.Field) string { return strings.ReplaceAll(string(f.Raw()), "\x00", "") }

func (p headerProperty) parse(f message.Field) any {
	switch p.form {
	case "Raw":
		return rawValue(f)
	case "Text":
		return norm.NFC.String(f.Text())
	case "MessageIds", "URLs": // both stand in angle brackets
		return message.ParseMessageIDs(f.Value())
	case "Date":
		if date := message.ParseDate(f.Value()); !date.IsZero() {
			return date.Format(time.RFC3339)
		}
		return nil
	}
	name := func(s string) *string {
		if s == "" {
			return nil
		}
		return new(norm.NFC.String(s))
	}
	groups, all := []addressGroup{}, []address{}
	for _, g := range message.ParseAddresses(f.Value()) {
		first := len(all)
		for _, a := range g.Members[:min(len(g.Members), maxAddresses-first)] {
			all = append(all, address{name(a.Name), a.Email()})
		}
		groups = append(groups, addressGroup{name(message.DecodeWords(g.RawName)), all[first:]})
	}
	if p.form == "Addresses" {
		return all
	}
	return groups
}

// format writes the fields for a value. No value can begin another field, or end the header.
func (p headerProperty) format(raw json.RawMessage) (h message.Header, valid bool) {
	values := []json.RawMessage{raw}
	if p.all {
		if values = nil; json.Unmarshal(raw, &values) != nil {
			return nil, false
		}
	}
	for _, value := range values {
		text, err := p.formatValue(value)
		if p.form != "Raw" {
			if text == "" && err == nil {
				continue
			}
			text = fold(len(p.field), " "+text)
		}
		for i, line := range strings.Split(text, "\r\n") {
			folded := strings.TrimSpace(line) != "" && (line[0] == ' ' || line[0] == '\t')
			if err != nil || strings.ContainsAny(line, "\r\n\x00") || i > 0 && !folded {
				return nil, false
			}
		}
		h = append(h, p.field+":"+text+"\r\n"...)
	}
	return h, true
}

func (p headerProperty) formatValue(raw json.RawMessage) (string, error) {
	switch p.form {
	case "Raw":
		return withValue(raw, func(s string) string { return s })
	case "Text":
		return withValue(raw, func(s string) string { return mime.QEncoding.Encode("utf-8", s) })
	case "Date":
		return withValue(raw, func(t time.Time) string { return t.Format(time.RFC1123Z) })
	case "MessageIds":
		return withValue(raw, joiner(" ", bracketed))
	case "URLs":
		return withValue(raw, joiner(", ", bracketed))
	case "Addresses":
		return withValue(raw, joiner(", ", address.String))
	}
	return withValue(raw, joiner(", ", func(g addressGroup) string {
		members := joiner(", ", address.String)(g.Addresses)
		if g.Name == nil {
			return members
		}
		return strings.TrimSuffix(address{g.Name, "a@b"}.String(), "<a@b>") + ": " + members + ";"
	}))
}

func bracketed(s string) string { return "<" + s + ">" }

func joiner[T any](separator string, format func(T) string) func([]T) string {
	return func(list []T) string {
		texts := make([]string, len(list))
		for i, item := range list {
			texts[i] = format(item)
		}
		return strings.Join(texts, separator)
	}
}

func (a address) String() string {
	written := mail.Address{Address: a.Email}
	if a.Name != nil {
		written.Name = *a.Name
	}
	return written.String()
}

// fold breaks a value before spaces (RFC 5322, 2.2.3). Its first line has some columns already.
func fold(column int, value string) string {
	var b strings.Builder
	for i, word := range strings.Split(value, " ")[1:] {
		if column += 1 + len(word); column > 76 && i > 0 && word != "" {
			b.WriteString("\r\n")
			column = 1 + len(word)
		}
		b.WriteString(" " + word)
	}
	return b.String()
}
